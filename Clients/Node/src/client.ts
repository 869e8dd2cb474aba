// The client's methods. Each validates its arguments, builds a request and reads the response.

import { randomUUID } from "node:crypto";
import { env } from "node:process";

import { bareAddress, fitsInRequest, type Recipient } from "./addresses";
import {
  Answer, type Answers, Expiry, type Link, readVerdicts, sorted, type Verdict,
} from "./answers";
import {
  type Attributes, optionalAttributes, optionalRef, optionalText, requireHeaderValue, requireKnown,
  requirePositive, requireText,
} from "./arguments";
import { Batches, type Item, split } from "./batches";
import { sharedMessageId, TagClaim } from "./counting";
import { type Attempt, Endpoint, type Request, type TlsOptions } from "./endpoint";
import { Failure } from "./errors";
import { Race } from "./failover";
import { type FeedEvent, type FeedOptions, follow } from "./feed";
import { type Observation, Reporter } from "./observing";
import { FailOpen } from "./outage";
import {
  type ManageLink, type PreferenceChange, type Preferences, readManageLink, readPreferences,
} from "./preferences";
import { readRecipients, type RecipientsOptions, type RecipientsPage } from "./recipients";

/** Receives warnings. */
export interface Logger {
  warn(message: string): unknown;
}

export interface QuellOptions {
  /** The URLs of the nodes' public listeners. The default is `QUELL_NODES`. */
  nodes?: string | readonly string[];
  /** The API key. The default is `QUELL_KEY`. */
  key?: string;
  /** The timeout of a call, for each 10,000 addresses. The default is 5,000. */
  deadlineMs?: number;
  /** How long to wait for a node before also asking the next one. The default is 250. */
  hedgeAfterMs?: number;
  /** How long `maySend` stays true. The default is 60,000. */
  freshForMs?: number;
  /** A private certificate authority or a client certificate. */
  tls?: TlsOptions;
  /** Receives the warnings of `observe` and `failOpenAfterMs`. The default is `console`. */
  logger?: Logger;
}

export interface CheckOptions {
  stream: string;
  /** Without a topic, an opt-out from any topic of the stream denies. */
  topic?: string;
  /** A message ID. A frequency cap counts all checks with one ID as one message. */
  message?: string;
  /** The campaign, for counts. */
  tag?: string;
  /** A tag that only the rules see, for a message that was counted before. */
  uncountedTag?: string;
  /** Values for the cluster's rules: one object for all recipients, or an entry for each. */
  attributes?: Attributes | readonly (Attributes | null | undefined)[];
  /** Spends no frequency cap and counts nothing. Do not send on its answers. */
  preview?: boolean;
}

export interface PrepareOptions extends Omit<CheckOptions, "preview"> {
  /** An external ID, or null, for each recipient. */
  refs?: readonly (string | null | undefined)[];
  /**
   * For transactional mail: recipients that no node decides within this time are in `toSend`, with
   * `isUnchecked`, and with an empty `url` and `headers`.
   */
  failOpenAfterMs?: number;
}

export interface SuppressOptions {
  /** A stream, or `*` for all mail. */
  stream: string;
  topic?: string;
  reason?: string;
  /** When a `pause` or `soft_bounce` expires. */
  until?: Date | string;
  ref?: string;
  tag?: string;
  /** The key of a failed call that you are repeating. */
  idempotencyKey?: string;
}

export interface Suppression {
  id: string;
  durability: string;
  until?: string | null;
  /** A warning that some mail continues. */
  note?: string;
}

export interface ObserveOptions {
  stream: string;
  topic?: string;
  /** The name of this kind of mail in the counts. The default is `message`. */
  rule?: string;
}

/** The fields of a check that all of its addresses share. */
interface Question {
  stream: string;
  message?: string;
  tag?: string;
  preview?: boolean;
}

const OBSERVE_MILLIS = 1000;
/** Pairs of a stream and a `failOpenAfterMs` that keep their queue; a program has a few. */
const FAIL_OPEN_POLICIES = 64;
/** What a node accepts in one observation. */
const OBSERVED_ADDRESSES = 500;
const CHECK_OPTIONS = ["stream", "topic", "message", "tag", "uncountedTag", "attributes"];
/** Several times what a node needs for one address of a batch. */
const PATIENCE_PER_ADDRESS_MILLIS = 0.05;
/** A node waits 2 s for a majority before it refuses a write. */
const WRITE_PATIENCE_MILLIS = 2500;

/** A client for one Quell cluster. Create one and share it. */
export class Quell {
  readonly #nodes: Endpoint[];
  readonly #deadlineMs: number;
  readonly #hedgeAfterMs: number;
  readonly #freshForMs: number;
  readonly #batches: Batches<Verdict>;
  readonly #logger: Logger;
  readonly #policies = new Map<string, FailOpen>();
  #reporter?: Reporter;
  #closed = new AbortController();
  #marketingStreams = new Set<string>();
  /** Only in a hurried client: when a node last responded. */
  #respondedAt?: number;
  #failsOpen = false;
  #calls = 0;

  constructor(options: QuellOptions = {}) {
    requireKnown(
      options, ["nodes", "key", "deadlineMs", "hedgeAfterMs", "freshForMs", "tls", "logger"]);
    this.#logger = options.logger ?? console;
    if (typeof this.#logger.warn !== "function") {
      throw new TypeError("`logger` needs the method `warn`");
    }
    const nodes = options.nodes ?? env.QUELL_NODES ?? [];
    const urls = typeof nodes === "string" ? nodes.split(/[\s,]+/).filter(Boolean) : nodes;
    if (urls.length === 0) throw new TypeError("pass `nodes`, or set QUELL_NODES");
    const given = options.key ?? env.QUELL_KEY;
    if (!given) throw new TypeError("pass `key`, or set QUELL_KEY");
    const key = requireHeaderValue(given, "key");
    this.#nodes = urls.map((url: unknown) =>
      url instanceof Endpoint ? url : new Endpoint(requireText(url, "nodes"), key, options.tls));
    this.#deadlineMs = requirePositive(options.deadlineMs ?? 5000, "deadlineMs");
    this.#hedgeAfterMs = requirePositive(options.hedgeAfterMs ?? 250, "hedgeAfterMs");
    this.#freshForMs = requirePositive(options.freshForMs ?? 60_000, "freshForMs");
    this.#batches = new Batches(this.#deadlineMs);
  }

  // `check` and `prepare` are not `async`, so that a wrong argument throws at once. A rejected
  // promise is truthy, and `if (quell.check(address))` would send before the rejection is noticed.

  /**
   * Sorts recipients by whether they may get a message now. Recipients that no node could decide
   * are in `toRetry`. Rejects if the nodes refuse the call, as they do for a misspelled topic.
   */
  check<R extends Recipient>(recipients: readonly R[], options: CheckOptions): Promise<Answers<R>> {
    requireKnown(options, [...CHECK_OPTIONS, "preview"]);
    return this.#decide("/v1/check", recipients, options);
  }

  /** Like `check`, and adds the unsubscribe link, headers and return path to each allow. */
  prepare<R extends Recipient>(
    recipients: readonly R[], options: PrepareOptions,
  ): Promise<Answers<R, Answer<R> & Link>> {
    requireKnown(options, [...CHECK_OPTIONS, "refs", "failOpenAfterMs"]);
    const failOpen = this.#policyFor(options);
    return (failOpen?.quell ?? this).#decide("/v1/prepare", recipients, options, failOpen) as
      Promise<Answers<R, Answer<R> & Link>>;
  }

  /** Has Quell count what `prepare` would decide. Logs a failure, and never rejects. */
  observe(recipients: readonly Recipient[], options: ObserveOptions): Promise<void> {
    requireKnown(options, ["stream", "topic", "rule"]);
    const addresses = requireList(recipients).map(bareAddress);
    const observation = {
      stream: requireText(options.stream, "stream"),
      topic: optionalText(options.topic, "topic"),
      rule: optionalText(options.rule, "rule") ?? "message",
    };
    this.#reporter ??= new Reporter(this.hurried(OBSERVE_MILLIS), this.#logger);
    return this.#reporter.report(() => [addresses, observation]);
  }

  /** Stops mail to a recipient, and resolves once that is durable. */
  async suppress(recipient: Recipient, options: SuppressOptions): Promise<Suppression> {
    requireKnown(options, ["stream", "topic", "reason", "until", "ref", "tag", "idempotencyKey"]);
    const { idempotencyKey = randomUUID(), until, ...fields } = options;
    const body = JSON.stringify({
      ...fields,
      address: bareAddress(recipient),
      // JSON would turn an invalid date into null, which means the default duration.
      until: until instanceof Date ? until.toISOString() : until,
    });
    const headers = { "Idempotency-Key": requireHeaderValue(idempotencyKey, "idempotencyKey") };
    const request: Request = { method: "POST", path: "/v1/suppressions", body, headers };
    return this.#call(request, WRITE_PATIENCE_MILLIS, (stored) => {
      const { id, durability } = stored;
      if (typeof id === "string" && typeof durability === "string") {
        return { ...stored, id, durability };
      }
      throw new Failure("the response does not say what was stored");
    });
  }

  /** Which topics of a stream a recipient gets. */
  async preferences(
    recipient: Recipient, options: { stream: string; language?: string },
  ): Promise<Preferences> {
    requireKnown(options, ["stream", "language"]);
    const query = new URLSearchParams(
      { address: bareAddress(recipient), stream: requireText(options.stream, "stream") });
    const headers = languageHeader(options.language);
    const request: Request = { method: "GET", path: `/v1/preferences?${query}`, headers };
    return this.#call(request, this.#hedgeAfterMs, readPreferences);
  }

  /** Turns topics on or off. Rejects with status 409 after an opt-out newer than `version`. */
  async setPreferences(recipient: Recipient, change: PreferenceChange): Promise<Preferences> {
    requireKnown(change, ["stream", "topics", "version", "evidence", "lift", "ref", "language"]);
    const { language, ...fields } = change;
    const body = JSON.stringify({ ...fields, address: bareAddress(recipient) });
    const request: Request =
      { method: "PUT", path: "/v1/preferences", body, headers: languageHeader(language) };
    return this.#call(request, WRITE_PATIENCE_MILLIS, readPreferences);
  }

  /** A link to the hosted preference center, for a recipient whom you have authenticated. */
  async manageLink(
    recipient: Recipient, options: { stream: string; ref?: string },
  ): Promise<ManageLink> {
    requireKnown(options, ["stream", "ref"]);
    const body = JSON.stringify({ ...options, address: bareAddress(recipient) });
    const request: Request = { method: "POST", path: "/v1/preferences/links", body };
    return this.#call(request, this.#hedgeAfterMs, readManageLink);
  }

  /** The hash of each recipient (`person` in the change feed), or null for an invalid address. */
  async people(recipients: readonly Recipient[]): Promise<(string | null)[]> {
    const items = requireList(recipients).map(bareAddress)
      .map((address) => ({ address: fitsInRequest(address) ? address : "", ref: null }));
    const hashes: (string | null)[][] = [];
    for (const part of split(items)) {
      const body = JSON.stringify({ addresses: part.map((item) => item.address) });
      const request: Request = { method: "POST", path: "/v1/people", body };
      hashes.push(await this.#call(request, this.#patience(part), ({ people }) => {
        if (Array.isArray(people) && people.length === part.length) return people;
        throw new Failure("the response does not have one hash for each address");
      }));
    }
    return hashes.flat();
  }

  /** A page of the suppressed recipients, for a tenant that stores addresses. */
  async recipients(options: RecipientsOptions = {}): Promise<RecipientsPage> {
    requireKnown(options, ["after", "limit", "stream", "reason"]);
    const query: Record<string, string> = {};
    for (const [name, value] of Object.entries(options)) {
      if (value !== undefined && value !== null) query[name] = String(value);
    }
    const path = `/v1/recipients?${new URLSearchParams(query)}`;
    return this.#call({ method: "GET", path }, WRITE_PATIENCE_MILLIS, readRecipients);
  }

  /** The change feed, without an end. Store each event's `cursor` after you have processed it. */
  changes(options: FeedOptions = {}): AsyncGenerator<FeedEvent, void> {
    requireKnown(options, ["after", "stream", "addresses", "signal"]);
    const cursor = requireHeaderValue(options.after ?? "0", "after");
    const signals = [this.#closed.signal, ...(options.signal ? [options.signal] : [])];
    const stream = optionalText(options.stream, "stream");
    const query: Record<string, string> = stream ? { stream } : {};
    if (options.addresses) query.include = "addresses";
    return follow(this.#order(), cursor, `${new URLSearchParams(query)}`, signals);
  }

  /** Closes all connections and ends all feeds. Idle connections do not keep a process alive. */
  close(): void {
    this.#closed.abort();
    for (const node of this.#nodes) node.close();
  }

  /** @internal A client with the same connections, a short deadline and its own queue. */
  hurried(deadlineMs: number, failsOpen = false): Quell {
    // Every node must get its turn before the deadline.
    const hedgeAfterMs = Math.min(this.#hedgeAfterMs, deadlineMs / (this.#nodes.length + 1));
    const made = new Quell({
      nodes: this.#nodes as never, key: "unused", deadlineMs, hedgeAfterMs,
      freshForMs: this.#freshForMs,
    });
    made.#closed = this.#closed;
    made.#marketingStreams = this.#marketingStreams;
    made.#respondedAt = 0;
    made.#failsOpen = failsOpen;
    return made;
  }

  /** @internal Whether a node has ever reported that class for the stream. */
  isMarketing(stream: string): boolean {
    return this.#marketingStreams.has(stream);
  }

  /**
   * @internal Has Quell count a message. It never hedges, because both nodes would count. True if
   * the outcome is `error`, for the first of the calls that share a request.
   */
  async count(addresses: readonly string[], observation: Observation): Promise<boolean> {
    let isError = false;
    const items = addresses.map((one) => ({ address: fitsInRequest(one) ? one : "", ref: null }));
    await this.#batches.ask(JSON.stringify(observation), items, async (batch) => {
      for (const part of split(batch, OBSERVED_ADDRESSES)) {
        const body = JSON.stringify({ ...observation, addresses: part.map((one) => one.address) });
        await this.#call({ method: "POST", path: "/v1/observe", body }, Infinity, (response) => {
          if (!Array.isArray(response.outcomes)) throw new Failure("the response has no outcomes");
          isError ||= response.outcomes.includes("error");
        });
      }
      return [];
    });
    return isError;
  }

  #policyFor({ stream, failOpenAfterMs }: PrepareOptions): FailOpen | undefined {
    if (failOpenAfterMs === undefined) return undefined;
    const key = `${requirePositive(failOpenAfterMs, "failOpenAfterMs")} ${stream}`;
    if (!this.#policies.has(key)) {
      if (this.#policies.size === FAIL_OPEN_POLICIES) this.#policies.clear();
      const streams = [requireText(stream, "stream")];
      const quell = this.hurried(failOpenAfterMs, true);
      this.#policies.set(key, new FailOpen(streams, quell, this.#logger, "failOpenAfterMs"));
    }
    return this.#policies.get(key);
  }

  #decide<R extends Recipient>(
    path: string, given: readonly R[], options: PrepareOptions & CheckOptions, failOpen?: FailOpen,
  ): Promise<Answers<R>> {
    const recipients = requireList(given);
    const question = {
      stream: requireText(options.stream, "stream"),
      topic: optionalText(options.topic, "topic") ?? "*",
      message: optionalText(options.message, "message"),
      tag: optionalText(options.tag, "tag"),
      uncounted_tag: optionalText(options.uncountedTag, "uncountedTag"),
      preview: options.preview ? true : undefined,
    };
    const { refs, attributes } = options;
    const each: unknown[] | undefined = Array.isArray(attributes) ? attributes : undefined;
    if (each && each.length !== recipients.length) {
      throw new TypeError("`attributes` must be an object, or have one entry for each recipient");
    }
    const shared = each ? undefined : optionalAttributes(attributes);
    if (refs && (!Array.isArray(refs) || refs.length !== recipients.length)) {
      throw new TypeError("`refs` must be an array with one entry for each recipient");
    }
    const items = recipients.map((recipient, index) => ({
      address: bareAddress(recipient),
      ref: optionalRef(refs?.[index]),
      attributes: shared ?? optionalAttributes(each?.[index]),
    }));
    // An empty address takes the place of one that cannot be sent, and is invalid too.
    const asked = items.map((one) => fitsInRequest(one.address) ? one : { ...one, address: "" });
    // A cluster may refuse external IDs, which must not fail the calls that have none.
    const key = JSON.stringify([path, question, items.some((item) => item.ref !== null)]);
    return this.#batches
      .ask(key, asked, (batch, deadline) => this.#decideBatch(path, question, batch, deadline))
      .then((verdicts) => {
        const answers = verdicts.map((verdict, index) =>
          new Answer(recipients[index], index, items[index].address, verdict));
        // A closed client gets no answer either, but that is no outage.
        if (!failOpen || this.#closed.signal.aborted) return sorted(answers);
        return sorted(failOpen.waive(question.stream, answers, new Expiry(this.#freshForMs)));
      });
  }

  /** Addresses that one node cannot decide, because it is cut off, go to the next node. */
  async #decideBatch(
    path: string, given: Question, items: Item[], deadline: number, claim = new TagClaim(),
    wasDelayed = false,
  ): Promise<Verdict[]> {
    const message = given.message ||
      (given.preview ? undefined : sharedMessageId(items.map((one) => one.address)));
    const question = { ...given, message };
    const busyBefore = busyMillis();
    // Waiting in the queue behind requests that succeed must not look like an outage.
    deadline = Math.max(deadline, (this.#respondedAt ?? 0) + this.#deadlineMs);
    const expiry = new Expiry(this.#freshForMs);
    // One node's `unknown` must not end the request to a slower node, which may know better.
    const race = new Race<Map<number, Verdict>>(this.#order());
    const verdicts: Verdict[] = [];
    let undecided = [...items.keys()];
    let failure: Failure | undefined;
    try {
      while (undecided.length > 0) {
        const asked = undecided;
        const addresses = asked.map((index) => items[index].address);
        const refs = asked.map((index) => items[index].ref);
        const attributes = asked.map((index) => items[index].attributes);
        const isShared = attributes.every((one) => one === attributes[0]);
        const fields = {
          ...question, addresses, refs: refs.some(Boolean) ? refs : undefined,
          attributes: isShared ? attributes[0] : attributes,
        };
        // A request for addresses that have been decided since must not count them again.
        const isCurrent = (): boolean =>
          asked.every((index) => (verdicts[index]?.decision ?? "unknown") === "unknown");
        const body = !question.tag ? JSON.stringify(fields) : (attempt: Attempt) => JSON.stringify(
          isCurrent() && claim.take(attempt) ? fields :
            { ...fields, tag: undefined, uncounted_tag: question.tag, tag_links: true });
        const found = await race.nextUsable({
          request: { method: "POST", path, body },
          read: (response) => {
            if (response.class === "marketing") this.#marketingStreams.add(question.stream);
            if (this.#respondedAt !== undefined) this.#respondedAt = performance.now();
            const read = readVerdicts(response, addresses, expiry, path === "/v1/prepare");
            return new Map(read.map((verdict, at) => [asked[at], verdict]));
          },
          decisions: (read) => asked.map((index) => (read.get(index) as Verdict).decision),
          onRefusal: (attempt) => claim.release(attempt),
          isRepeatable: Boolean(message || question.preview),
          failsOpen: this.#failsOpen && !this.isMarketing(question.stream),
          deadline,
          patienceMillis: this.#patience(items),
          closed: this.#closed.signal,
        });
        if (found instanceof Failure) {
          failure = found;
          break;
        }
        for (const index of asked) verdicts[index] = found.value.get(index) as Verdict;
        undecided = asked.filter((index) => verdicts[index].decision === "unknown");
        claim.release(found.attempt);
      }
    } finally {
      race.stop();
    }
    if (!failure) return verdicts;
    const { message: reason, isRejected } = failure;
    if (verdicts.length > 0) {
      return verdicts.map((one) => one.decision === "unknown" ? { ...one, isRejected } : one);
    }
    if (failure.isRefusal) throw failure.toError();
    // A program that was too busy to send the request in time has not seen an outage.
    const wasBusy = busyMillis() - busyBefore > this.#deadlineMs / 2;
    if (this.#respondedAt !== undefined && wasBusy && !wasDelayed && !isRejected) {
      const later = performance.now() + this.#deadlineMs;
      return this.#decideBatch(path, question, items, later, claim, true);
    }
    return items.map(() => ({ decision: "unknown", reason, isRejected }));
  }

  async #call<T>(
    request: Request, patienceMillis: number, read: (body: Record<string, unknown>) => T,
  ): Promise<T> {
    const deadline = performance.now() + this.#deadlineMs;
    const race = new Race<T>(this.#order());
    const isRepeatable = request.method !== "PUT" && request.path !== "/v1/observe";
    const closed = this.#closed.signal;
    const found = await race
      .nextUsable({ request, read, isRepeatable, deadline, patienceMillis, closed })
      .finally(() => race.stop());
    if (found instanceof Failure) throw found.toError(request.headers?.["Idempotency-Key"]);
    return found.value;
  }

  #patience(items: readonly Item[]): number {
    return this.#hedgeAfterMs + PATIENCE_PER_ADDRESS_MILLIS * items.length;
  }

  /** All nodes, beginning at another one for each call. Nodes that failed lately come last. */
  #order(): Endpoint[] {
    const first = this.#calls++ % this.#nodes.length;
    return [...this.#nodes.slice(first), ...this.#nodes.slice(0, first)]
      .sort((one, other) => Number(one.isResting) - Number(other.isResting));
  }
}

/** The time for which the event loop has not been waiting. */
function busyMillis(): number {
  const { nodeTiming } = performance as { nodeTiming?: { idleTime: number } };
  return nodeTiming ? performance.now() - nodeTiming.idleTime : 0;
}

/** A copy, so that the caller may change its array while the call runs. */
function requireList<R>(recipients: readonly R[]): R[] {
  if (Array.isArray(recipients)) return [...recipients];
  throw new TypeError("pass the recipients as an array, even if there is only one");
}

function languageHeader(language?: string): Record<string, string> {
  return language ? { "Accept-Language": requireHeaderValue(language, "language") } : {};
}
