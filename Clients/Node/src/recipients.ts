// The types of the list of suppressed recipients, and how its pages are read.

import { Failure } from "./errors";

export interface RecipientsOptions {
  /** The `next` of the previous page. */
  after?: string | null;
  /** At most 1,000. The default is 100. */
  limit?: number;
  /** Only the records for this stream or for all mail. */
  stream?: string;
  reason?: string;
}

/** An active suppression, or an exception that is in effect (`suppressed` is then false). */
export interface ListedRecord {
  stream: string | null;
  topic: string | null;
  reason: string;
  suppressed: boolean;
  since: string | null;
  source: string | null;
  until?: string;
  ref?: string;
  domain?: string;
}

export interface RecipientsPage {
  /** `recipient` is the hash. A page before the last one can be empty. */
  recipients: { recipient: string; address: string | null; records: ListedRecord[] }[];
  /** Null on the last page. */
  next: string | null;
}

/** @internal */
export function readRecipients({ recipients, next }: Record<string, unknown>): RecipientsPage {
  if (Array.isArray(recipients) && (next === null || typeof next === "string")) {
    return { recipients, next: next as string | null };
  }
  throw new Failure("the response has no `recipients` and `next`");
}
