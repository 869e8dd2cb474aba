// Connects Quell to a Nodemailer transporter.
//
// Nodemailer's `use` hooks can change a message or fail it, but not split it, and each recipient
// needs a link of their own. The plugin therefore wraps the transport's `send`, which also sees the
// recipients as all other plugins have left them.

import { requireKnown, requirePositive } from "../arguments";
import type { Logger, Quell } from "../client";
import { FailOpen } from "../outage";
import { type Context, Delivery } from "./delivery";
import { Observer } from "./observer";
import { MAIL_OPTIONS, type MailOptions } from "./options";
import { BATCH_RECIPIENTS, Outbox } from "./outbox";
import { applyStreamClass, Planner } from "./planner";
import {
  type RecipientResult, type SendResult, summarize, summarizeSkipped, unwrap,
} from "./results";
import { type Classify, Rules } from "./rules";
import { type Mail, type Mailer, POOL, submit, type Transport } from "./shapes";
import { signQuellHeaders, Template } from "./template";

/** The defaults for all messages of a transporter. */
export interface PluginOptions extends MailOptions {
  /** Copies that the transport sends at once. The default is a pool's `maxConnections`, or 20. */
  concurrency?: number;
  /**
   * - `observe`: only counts what enforcement would do. `sendMail` returns the transport's result.
   * - `suppress`: drops denied recipients, and keeps your unsubscribe headers and envelope sender.
   * - `enforce`, the default: also adds Quell's headers and return path.
   */
  mode?: "observe" | "suppress" | "enforce";
  /** True makes observe mode count unclassified mail by sender, and errors by cause. */
  observeDetails?: boolean;
  /** Rules that choose the stream, such as `from news@example.com marketing/news`. */
  rules?: readonly string[];
  /** Chooses the stream before the rules do. */
  classify?: Classify;
  /** The transactional streams whose mail is sent without a check while Quell cannot answer. */
  failOpenStreams?: readonly string[];
  /** How long those streams, and observe mode, wait for Quell. The default is 1,000. */
  failOpenAfterMs?: number;
  /** True rejects with the transport's own error instead of a `SendError` that wraps it. */
  nativeErrors?: boolean;
  /** The default is `console`. */
  logger?: Logger;
}

const PLUGIN_OPTIONS = [
  ...MAIL_OPTIONS, "concurrency", "mode", "rules", "classify", "failOpenStreams", "failOpenAfterMs",
  "nativeErrors", "observeDetails", "logger",
];

interface Transporter {
  sendMail(mail: never): unknown;
}

/** A transporter whose `sendMail` has the types of the plugin. */
export type QuellMailer<T extends Transporter> = {
  sendMail(mail: Parameters<T["sendMail"]>[0] & { quell?: MailOptions }): Promise<SendResult>;
} & T;

const DEFAULT_CONCURRENCY = 20;
const wrapped = new WeakSet<Transport>();

/**
 * Makes a transporter check every recipient, and send each allowed one a copy with their own
 * unsubscribe headers and return path. Changes the transporter, and returns it.
 */
export function useQuell<T extends Transporter>(
  transporter: T, quell: Quell, options: PluginOptions = {},
): QuellMailer<T> {
  const mailer = transporter as unknown as Mailer;
  const transport = mailer?.transporter;
  if (typeof transport?.send !== "function" || typeof quell?.prepare !== "function") {
    throw new TypeError("useQuell takes the result of createTransport, and a Quell client");
  }
  if (wrapped.has(transport)) throw new TypeError("this transporter already uses Quell");
  requireKnown(options, PLUGIN_OPTIONS);
  const {
    concurrency, mode = "enforce", rules, classify, failOpenStreams, failOpenAfterMs = 1000,
    nativeErrors, observeDetails, logger = console, ...defaults
  } = options;
  if (!["observe", "suppress", "enforce"].includes(mode)) {
    throw new TypeError("`mode` must be observe, suppress or enforce");
  }
  if (typeof logger?.warn !== "function") throw new TypeError("`logger` needs the method `warn`");
  requirePositive(failOpenAfterMs, "failOpenAfterMs");
  const planner = new Planner(new Rules(rules, classify), defaults,
    mode === "suppress" ? { unsubscribeHeaders: false, returnPath: false } : {});
  const failOpen = failOpenStreams &&
    new FailOpen(failOpenStreams, quell.hurried(failOpenAfterMs, true), logger);
  const context: Context = {
    quell, failOpen, hurried: failOpen ? quell.hurried(failOpenAfterMs) : quell, logger,
    keepsSender: false, losesHeaders: false,
  };
  const connections = transport.name === POOL && Number(transport.options?.maxConnections);
  const usual = Math.min(connections || DEFAULT_CONCURRENCY, BATCH_RECIPIENTS);
  const original = { name: transport.name, send: transport.send.bind(transport) };
  const outbox = new Outbox(original, requirePositive(concurrency ?? usual, "concurrency"));

  async function send(mail: Mail): Promise<SendResult> {
    const template = await Template.read(mail, original);
    const { recipients, messageId } = template;
    let plan = planner.plan(template);
    if (plan.marketingError) plan = await applyStreamClass(plan, quell.hurried(failOpenAfterMs));
    const { options: chosen, refs, error } = plan;
    if (error) throw error;
    if (!chosen) {
      return summarizeSkipped(recipients, messageId, await submit(original, template.skipped()));
    }
    const invalid = template.invalid.map((address): RecipientResult =>
      ({ address, status: "suppressed", reason: "invalid" }));
    if (recipients.length + invalid.length === 0) {
      throw Object.assign(new Error("No recipients defined"), { code: "EENVELOPE" });
    }
    if (mode === "enforce") signQuellHeaders(mail, mailer.dkim ? mailer.dkim.options : undefined);
    const deliveries: Delivery[] = [];
    const finished = recipients.map((address, index) =>
      new Promise<RecipientResult>((finish) => {
        deliveries.push(new Delivery(context, template, address, chosen, refs[index], finish));
      }));
    outbox.add(deliveries);
    const results = await Promise.all(finished);
    failOpen?.count(chosen.stream, results.filter((one) => one.status === "unchecked").length);
    return summarize([...results, ...invalid], messageId);
  }

  wrapped.add(transport);
  if (mode === "observe") {
    const observer = new Observer(quell.hurried(failOpenAfterMs), planner, logger, observeDetails);
    transport.send = (mail, callback) => {
      const observed = observer.observe(mail, original);
      // The result waits for the count, because a short program may exit right after it.
      return original.send(mail, (...outcome) => void observed.finally(() => callback(...outcome)));
    };
  } else {
    replaceSend(mailer, (mail) => send(mail).catch((error: Error) => {
      throw nativeErrors ? unwrap(error) : error;
    }));
  }
  return transporter as QuellMailer<T>;
}

function replaceSend(mailer: Mailer, send: (mail: Mail) => Promise<SendResult>): void {
  const transport = mailer.transporter;
  let unfinished = 0;
  transport.send = (mail, callback) => {
    unfinished += 1;
    // The SES transport tells the signer through this object what to skip. The copies share it.
    if (mail.data.dkim || mailer.dkim) mail.data._dkim ??= {};
    send(mail).then((result) => callback(null, result), callback).finally(() => {
      unfinished -= 1;
      if (transport.isIdle && unfinished === BATCH_RECIPIENTS - 1) mailer.emit("idle");
    });
  };
  // Programs fill a pool until it is no longer idle. The queue is now the outbox, not the pool's.
  if (transport.isIdle) transport.isIdle = () => unfinished < BATCH_RECIPIENTS;
}
