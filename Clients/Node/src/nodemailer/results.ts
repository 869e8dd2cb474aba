// Turns the outcomes of a message's copies into the result of `sendMail`.
//
// `sendMail` rejects only if no copy was accepted. A job queue that repeats a rejected call then
// cannot send an accepted copy again.

export interface RecipientResult {
  address: string;
  /**
   * - `sent`: the mail server accepted the copy.
   * - `unchecked`: the same, but without a check, because of a `skip` rule or an outage.
   * - `suppressed`: Quell denied it.
   * - `retry`: it was not sent, and a later attempt may succeed.
   * - `failed`: it was not sent, and a later attempt would fail too.
   * - `uncertain`: the mail server did not confirm it, but may have accepted it.
   */
  status: "sent" | "unchecked" | "suppressed" | "retry" | "failed" | "uncertain";
  /** Quell's reason, or the message of `error`. */
  reason?: string;
  /** When to retry, if a function postponed the message. */
  notBefore?: Date;
  error?: Error;
  /** What the transport returned for this copy. */
  result?: object;
}

/** What `sendMail` resolves with. It also has the transport's fields for the first copy sent. */
export interface SendResult {
  messageId: string;
  response?: string;
  envelope: { from: string | false; to: string[] };
  /** The recipients with the status `sent` or `unchecked`. */
  accepted: string[];
  /** All other recipients. */
  rejected: string[];
  /** The rejected recipients with the status `retry`. */
  pending: string[];
  rejectedErrors: Error[];
  recipients: RecipientResult[];
}

/** No copy was accepted, and at least one recipient is not suppressed. */
export class SendError extends Error {
  override readonly name = "SendError";
  /** `EQUELLRETRY` if Quell could not allow the message yet, or else the code of `cause`. */
  readonly code?: string;
  /** The SMTP status, if the mail server refused the message. */
  readonly responseCode?: number;
  /** True if repeating the call may succeed, and cannot cause a duplicate. */
  readonly mayRetry: boolean;
  /** When to retry, if a function postponed the message. */
  readonly notBefore?: Date;
  readonly recipients: RecipientResult[];

  /** @internal */
  constructor(worst: RecipientResult, recipients: RecipientResult[]) {
    const { error, reason } = worst;
    const message = error ? reason : `Quell cannot allow the message yet: ${reason}`;
    super(message, error && { cause: error });
    // Code that handles Nodemailer's errors reads their fields, such as `responseCode`.
    Object.assign(this, error ?? { code: "EQUELLRETRY" }, { name: "SendError" });
    this.mayRetry = worst.status === "retry";
    this.notBefore = worst.notBefore;
    this.recipients = recipients;
  }
}

/** @internal */
export function summarize(recipients: RecipientResult[], messageId: string): SendResult {
  const having = (status: RecipientResult["status"]): RecipientResult[] =>
    recipients.filter((one) => one.status === status);
  const addresses = (some: RecipientResult[]): string[] => some.map((one) => one.address);
  const isSent = ({ status }: RecipientResult): boolean => ["sent", "unchecked"].includes(status);
  const sent = recipients.filter(isSent);
  const [worst] = [...having("uncertain"), ...having("retry"), ...having("failed")];
  if (sent.length === 0 && worst) throw new SendError(worst, recipients);
  const first: Partial<SendResult> =
    sent.length > 0 ? { ...sent[0].result } : { response: "Not sent: suppressed by Quell" };
  return {
    messageId,
    ...first,
    envelope: { from: first.envelope?.from ?? false, to: addresses(sent) },
    accepted: addresses(sent),
    rejected: addresses(recipients.filter((one) => !isSent(one))),
    pending: addresses(having("retry")),
    rejectedErrors: recipients.flatMap((one) => one.error ?? []),
    recipients,
  };
}

/** @internal The transport's result for a skipped message, with the fields that it lacks. */
export function summarizeSkipped(
  addresses: string[], messageId: string, result: Partial<SendResult> = {},
): SendResult {
  const { accepted = addresses, rejected = [], pending = [], rejectedErrors = [] } = result;
  const recipients = addresses.map((address): RecipientResult =>
    ({ address, status: rejected.includes(address) ? "failed" : "unchecked" }));
  const envelope = { from: false as const, to: addresses };
  const lists = { accepted, rejected, pending, rejectedErrors, recipients };
  return { messageId, envelope, ...result, ...lists };
}

/** @internal The error that caused a `SendError`, with the fields that say what to repeat. */
export function unwrap(error: Error): Error {
  if (!(error instanceof SendError) || !error.cause || error.code === "EQUELL") return error;
  const { mayRetry, recipients } = error;
  // `recipients` refers to this error, so JSON could not serialize an enumerable property.
  return Object.defineProperty(
    Object.assign(error.cause as Error, { mayRetry }), "recipients",
    { value: recipients, configurable: true });
}
