// The results of `check` and `prepare`.
//
// In JavaScript every object and every promise is truthy, so `if (await check(address))` would
// send to a suppressed recipient. The client therefore returns no single answer, only lists that
// are already sorted by what to do.

import { isRecord } from "./arguments";
import { Failure } from "./errors";

/** What `prepare` adds to the answer for an allowed recipient. */
export interface Link {
  /** The recipient's unsubscribe link; empty for transactional mail without a `public_url`. */
  readonly url: string;
  /** `List-Unsubscribe` and related headers. Add them without encoding or folding them. */
  readonly headers: Readonly<Record<string, string>>;
  /** The envelope sender, if Quell has a mail domain. */
  readonly returnPath?: string;
}

/** Each recipient of a call is in exactly one list. The lists keep the order of the call. */
export interface Answers<R, Allowed = Answer<R>> {
  /** Allowed. Send while `maySend` is true. */
  readonly toSend: Allowed[];
  /** Suppressed or invalid. Discard the message. */
  readonly toDrop: Answer<R>[];
  /** Undecided or postponed. Keep the message queued and check again. */
  readonly toRetry: Answer<R>[];
}

/** @internal The end of an `allow`. */
export class Expiry {
  // The monotonic clock stops while the machine sleeps, and the wall clock can be set back.
  readonly #monotonic: number;
  readonly #wall: number;

  constructor(millis: number) {
    this.#monotonic = performance.now() + millis;
    this.#wall = Date.now() + millis;
  }

  get hasPassed(): boolean {
    return performance.now() >= this.#monotonic || Date.now() >= this.#wall;
  }
}

/** @internal A node's result for one address. */
export type Verdict = { hash?: string } & (
  | { decision: "allow"; expiry: Expiry; link?: Link; isTransactional: boolean; isUnchecked?: true }
  | { decision: "deny"; reason: string; notBefore?: Date; rule?: string; ruleReason?: string }
  | { decision: "unknown"; reason: string; isRejected?: boolean }
);

/** Whether a message may be sent to one recipient. */
export class Answer<R = unknown> {
  /** The value that you passed. */
  readonly recipient: R;
  /** Its position in your list. */
  readonly index: number;
  /** The address that was checked, without a display name. */
  readonly address: string;
  // Private, so that a copy in a job queue or in another process allows nothing.
  readonly #verdict: Verdict;

  /** @internal */
  constructor(recipient: R, index: number, address: string, verdict: Verdict) {
    this.recipient = recipient;
    this.index = index;
    this.address = address;
    this.#verdict = verdict;
    if (verdict.decision === "allow") Object.assign(this, verdict.link);
  }

  /** True only for an `allow` that has not expired. */
  get maySend(): boolean {
    return this.#verdict.decision === "allow" && !this.#verdict.expiry.hasPassed;
  }

  /** True if the result is unknown, postponed or expired. */
  get askAgain(): boolean {
    return this.#verdict.decision === "deny" ? this.notBefore !== undefined : !this.maySend;
  }

  /** True if no node could decide. */
  get isUnknown(): boolean {
    return this.#verdict.decision === "unknown";
  }

  /** True if the recipient is allowed only because of `failOpenAfterMs`. */
  get isUnchecked(): boolean {
    return this.#verdict.decision === "allow" && this.#verdict.isUnchecked === true;
  }

  /** The suppression reason, `invalid`, `function`, or what failed. Empty while `maySend`. */
  get reason(): string {
    if (this.#verdict.decision !== "allow") return this.#verdict.reason;
    return this.maySend ? "" : "the answer has expired";
  }

  /** When to check again, if a function postponed the message. */
  get notBefore(): Date | undefined {
    return this.#verdict.decision === "deny" ? this.#verdict.notBefore : undefined;
  }

  /** The check function that denied or postponed the message. */
  get rule(): string | undefined {
    return this.#verdict.decision === "deny" ? this.#verdict.rule : undefined;
  }

  /** That function's reason, or Quell's, such as `frequency_cap`. */
  get ruleReason(): string | undefined {
    return this.#verdict.decision === "deny" ? this.#verdict.ruleReason : undefined;
  }

  /** From `prepare`: the recipient hash, which the change feed calls `person`. */
  get person(): string | undefined {
    return this.#verdict.hash;
  }

  /** @internal */
  get isTransactional(): boolean {
    return this.#verdict.decision === "allow" && this.#verdict.isTransactional;
  }

  /** @internal Unknown, and not because the request was rejected, which may be permanent. */
  get isOutage(): boolean {
    return this.#verdict.decision === "unknown" && !this.#verdict.isRejected;
  }

  /** For logs, so without the address. */
  toString(): string {
    return this.maySend ? "send" : `${this.askAgain ? "retry" : "drop"}: ${this.reason}`;
  }

  /** Makes `answer != "deny"` and `answer == true` throw. */
  valueOf(): never {
    throw new TypeError("an answer cannot be compared; read `maySend`");
  }

  /** @internal What `console.log` prints. It would otherwise omit the getters. */
  [Symbol.for("nodejs.util.inspect.custom")](): string {
    return `Answer { #${this.index} ${this.toString()} }`;
  }
}

/** @internal */
export function sorted<R>(answers: readonly Answer<R>[]): Answers<R> {
  const lists: Answers<R> = { toSend: [], toDrop: [], toRetry: [] };
  for (const answer of answers) {
    (answer.maySend ? lists.toSend : answer.askAgain ? lists.toRetry : lists.toDrop).push(answer);
  }
  return lists;
}

/** @internal Reads a response. If any part does not match the request, none of it is used. */
export function readVerdicts(
  body: Record<string, unknown>, addresses: readonly string[], expiry: Expiry, needsLinks: boolean,
): Verdict[] {
  const { results } = body;
  if (!Array.isArray(results) || results.length !== addresses.length) {
    throw new Failure("the response does not have one result for each address");
  }
  return results.map((result: unknown, index): Verdict => {
    if (!isRecord(result) || result.address !== addresses[index]) {
      throw new Failure("a result is for another address");
    }
    const hash = typeof result.recipient === "string" ? result.recipient : undefined;
    const notBefore = readTime(result.not_before);
    if (result.decision === "allow" && !notBefore) {
      const isTransactional = body.class === "transactional";
      const link = needsLinks ? readLink(result, isTransactional) : undefined;
      return { decision: "allow", expiry, link, hash, isTransactional };
    }
    if (result.decision === "allow" || result.decision === "deny") {
      const reason = typeof result.reason === "string" ? result.reason : "function";
      const [rule, ruleReason] = [result.rule, result.rule_reason]
        .map((text) => typeof text === "string" ? text : undefined);
      return { decision: "deny", reason, notBefore, hash, rule, ruleReason };
    }
    if (result.decision !== "unknown") throw new Failure("a result has no known decision");
    return { decision: "unknown", reason: "the node cannot confirm that it is up to date", hash };
  });
}

function readTime(text: unknown): Date | undefined {
  if (text === undefined || text === null) return undefined;
  const time = new Date(typeof text === "string" ? text : NaN);
  if (Number.isNaN(time.getTime())) throw new Failure("a result has an unreadable time");
  return time;
}

/** These values go into a message unchanged, so a line break in one would add a header. */
function readLink(
  { url, headers, return_path: returnPath }: Record<string, unknown>, isTransactional: boolean,
): Link {
  if (isTransactional && url === undefined) return { url: "", headers: {} };
  const isLine = (text: unknown): text is string =>
    typeof text === "string" && /^[^\r\n]+$/.test(text);
  const isValid = isLine(url) && isRecord(headers) && "List-Unsubscribe" in headers &&
    Object.entries(headers).every(([name, value]) => /^[\w-]+$/.test(name) && isLine(value));
  if (!isValid) throw new Failure("an allowed recipient has no valid `url` and `headers`");
  const link = { url, headers: headers as Record<string, string> };
  if (returnPath === undefined || returnPath === null) return link;
  if (!isLine(returnPath)) throw new Failure("a result has an invalid `return_path`");
  return { ...link, returnPath };
}
