// One recipient's copy of a message: asks Quell about it, and passes it to the transport.

import { PassThrough, type Readable } from "node:stream";
import { setTimeout as pause } from "node:timers/promises";

import { type Answer, Expiry, type Link } from "../answers";
import type { Logger, Quell } from "../client";
import type { FailOpen } from "../outage";
import type { ChosenOptions } from "./options";
import { watchHeaders } from "./providers";
import {
  throttlingErrorIn, isNetworkError, isThrottled, refusalStatus, refusesSender,
} from "./refusals";
import type { RecipientResult } from "./results";
import { type Mail, obeysEnvelope, POOL, submit, type Transport } from "./shapes";
import { NO_LINK, type Template } from "./template";

/** The pauses before a throttled copy is sent again. Providers limit messages per second. */
const THROTTLE_PAUSES_MILLIS = [1000, 2000, 4000];
/** An unchecked copy that waits longer than an `allow` lasts is checked again too. */
const UNCHECKED_MILLIS = 60_000;

/** What all copies of one transporter share. */
export interface Context {
  quell: Quell;
  failOpen?: FailOpen;
  /** Has the deadline of `failOpen`, for copies of its streams that cannot leave unchecked. */
  hurried: Quell;
  logger: Logger;
  /** True once the provider has refused Quell's return path. */
  keepsSender: boolean;
  /** True once the transport has sent a copy without its unsubscribe headers. */
  losesHeaders: boolean;
}

export class Delivery {
  /** The ID under which a frequency cap counts all checks of this copy. */
  capId?: string;
  #link?: Link;
  #answer?: Answer;
  #checkError?: Error;
  /** Set if the last check got no answer, and the copy may be sent without one. */
  #unchecked?: Expiry;
  /** True once the transport has read the whole copy. */
  #wasRead = false;
  /** True if the last check, made while the transport waited, stopped the copy. */
  #wasStopped = false;

  constructor(
    private readonly context: Context,
    readonly template: Template,
    readonly address: string,
    private readonly options: ChosenOptions,
    private readonly ref: string | null,
    readonly finish: (result: RecipientResult) => void,
  ) {
    this.capId = options.message;
  }

  get maySend(): boolean {
    return this.#unchecked ? !this.#unchecked.hasPassed : this.#answer?.maySend ?? false;
  }

  /** The outage policy, if it applies to this copy's stream. */
  get failOpen(): FailOpen | undefined {
    const { failOpen } = this.context;
    return failOpen?.covers(this.options.stream) ? failOpen : undefined;
  }

  get isUnknown(): boolean {
    return !this.#unchecked && (this.#answer?.isUnknown ?? false);
  }

  /** True once Quell has allowed the copy, even if that answer has expired. */
  get isPrepared(): boolean {
    return this.#link !== undefined;
  }

  /** Asks Quell. The client joins concurrent calls into one request. Never rejects. */
  async check(): Promise<void> {
    const { stream, topic, tag, attributes } = this.options;
    const question = { stream, topic, attributes, message: this.capId };
    const { failOpen, context } = this;
    const mayFailOpen = failOpen && !this.template.errorWith(this.#link ?? NO_LINK);
    const quell = mayFailOpen ? failOpen.quell : failOpen ? context.hurried : context.quell;
    this.#answer = this.#unchecked = undefined;
    try {
      if (this.#link) {
        // The campaign counts the recipient once.
        const { toSend, toDrop, toRetry } =
          await quell.check([this.address], { ...question, uncountedTag: tag });
        this.#answer = toSend[0] ?? toDrop[0] ?? toRetry[0];
      } else {
        const { toSend, toDrop, toRetry } =
          await quell.prepare([this.address], { ...question, tag, refs: [this.ref] });
        // The first request for the stream's class may have had no answer.
        const error = toSend[0]?.isTransactional === false && this.template.uncheckedError;
        if (error) throw error;
        this.#answer = toSend[0] ?? toDrop[0] ?? toRetry[0];
        if (toSend[0]) this.#link = this.#chooseLink(toSend[0]);
      }
      if (mayFailOpen && this.failOpen && this.#answer.isOutage) {
        this.#unchecked = new Expiry(UNCHECKED_MILLIS);
      }
    } catch (error) {
      this.#checkError = error as Error;
    }
  }

  /** The result for a copy that the last check did not allow. */
  notAllowed(): RecipientResult {
    const { address } = this;
    if (!this.#answer) return this.#failure("failed", this.#checkError as Error);
    const { askAgain, reason, notBefore } = this.#answer;
    return askAgain ? { address, status: "retry", reason, notBefore } :
      { address, status: "suppressed", reason };
  }

  /** Sends the copy, and repeats only after a refusal that the plugin caused. Never rejects. */
  async send(transport: Transport): Promise<RecipientResult> {
    const { context } = this;
    // Splitting a message multiplies the requests, and its caller cannot repeat just one copy.
    const pauses = this.template.recipients.length > 1 ? [...THROTTLE_PAUSES_MILLIS] : [];
    for (;;) {
      const acceptedBefore = this.template.acceptedCopies;
      const returnPath = context.keepsSender ? undefined : this.#link?.returnPath;
      const result = await this.#sendOnce(transport, { ...this.#link ?? NO_LINK, returnPath });
      if (result.error && returnPath && refusesSender(result.error, returnPath)) {
        if (!context.keepsSender) {
          context.logger.warn("Quell: the provider refuses the return path, so bounces will not " +
            "reach Quell by mail; verify Quell's mail domain there, or set returnPath: false");
        }
        context.keepsSender = true;
      } else if (result.error && isThrottled(result.error) && pauses.length > 0) {
        await pause(pauses[0]);
        // The last pause repeats while the provider accepts other copies of the message.
        if (pauses.length > 1 || this.template.acceptedCopies === acceptedBefore) pauses.shift();
      } else {
        return result;
      }
      if (!this.maySend) await this.check();
      if (!this.maySend) return this.notAllowed();
    }
  }

  async #sendOnce(transport: Transport, link: Link): Promise<RecipientResult> {
    this.#wasRead = false;
    let copy: Mail;
    try {
      copy = this.template.copyFor(this.address, link);
      copy.data.signal?.throwIfAborted();
    } catch (error) {
      return this.#failure("failed", error as Error);
    }
    const read = copy.message.createReadStream.bind(copy.message);
    copy.message.createReadStream = (options) => this.#open(() => read(options), transport);
    const hasLostHeaders = "List-Unsubscribe" in link.headers && !obeysEnvelope(transport) ?
      watchHeaders(copy, transport) : undefined;
    try {
      const result = await submit(transport, copy);
      const throttling = throttlingErrorIn(result);
      if (throttling) return this.#failure("retry", throttling);
      this.template.acceptedCopies += 1;
      if (hasLostHeaders?.() && !this.context.losesHeaders) {
        this.context.losesHeaders = true;
        this.context.logger.warn(`Quell: the transport ${transport.name} does not send the ` +
          "unsubscribe headers; use Nodemailer's SMTP transport with your provider's relay");
      }
      const { rejected, rejectedErrors } =
        (result ?? {}) as { rejected?: unknown[]; rejectedErrors?: Error[] };
      const status = this.#unchecked ? "unchecked" : "sent";
      if (!rejected?.length) return { address: this.address, status, result };
      // LMTP and some third-party transports report a refusal without an error.
      const error = rejectedErrors?.[0] ?? new Error("the transport rejected the recipient");
      return this.#failure(refusalStatus(error, transport) ?? "failed", error);
    } catch (thrown) {
      if (this.#wasStopped) return this.notAllowed();
      const error = thrown instanceof Error ? thrown :
        Object.assign(new Error(String((thrown as Error).message ?? thrown)), thrown);
      const isUncertain = this.#wasRead || !obeysEnvelope(transport);
      const otherwise = isUncertain ? "uncertain" : isNetworkError(error) ? "retry" : "failed";
      return this.#failure(refusalStatus(error, transport) ?? otherwise, error);
    }
  }

  /**
   * The content, at the moment when the transport is ready to transmit it. A rate limit or a slow
   * connection can outlast the `allow`, in which case Quell is asked again first.
   */
  #open(read: () => Readable, transport: Transport): Readable {
    // A pool queues a message again if its connection closes, even after the end of the content.
    if (this.#wasRead && transport.name === POOL) {
      return new PassThrough().destroy(new Error("the mail server did not confirm the message"));
    }
    let content: Readable;
    if (this.maySend) {
      content = read();
    } else {
      const gate = new PassThrough();
      this.check().then(() => {
        this.#wasStopped = !this.maySend;
        if (this.#wasStopped) throw new Error("Quell no longer allows the message");
        read().on("error", (error) => gate.destroy(error)).pipe(gate);
      }).catch((error: Error) => gate.destroy(error));
      content = gate;
    }
    return content.on("end", () => {
      this.#wasRead = true;
    });
  }

  #chooseLink({ url, headers, returnPath, isTransactional }: Answer & Link): Link {
    // A click on an unsubscribe button in a receipt would also stop password resets.
    const hasHeaders = this.options.unsubscribeHeaders ?? !isTransactional;
    return {
      url,
      headers: hasHeaders ? headers : {},
      returnPath: this.options.returnPath === false ? undefined : returnPath,
    };
  }

  #failure(status: RecipientResult["status"], error: Error): RecipientResult {
    return { address: this.address, status, reason: error.message, error };
  }
}
