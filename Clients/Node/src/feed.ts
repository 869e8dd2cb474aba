// Reads the change feed as server-sent events, and resumes on the next node after a failure.
//
// A node sends an event at least once a second, so silence means that it is gone or frozen.

import { setTimeout as pause } from "node:timers/promises";

import { type Endpoint, parseObject } from "./endpoint";
import { Failure } from "./errors";

export interface FeedOptions {
  /** The last cursor that you stored. Omit it for all records, or pass `$` for future changes. */
  after?: string | null;
  /** Only the records that apply to this stream. */
  stream?: string;
  /** Adds the stored `address` to each change; needs the scope `addresses`. */
  addresses?: boolean;
  /** Ends the iteration. */
  signal?: AbortSignal;
}

/** The current state of one suppression record. */
export interface Change {
  type: "change";
  cursor: string;
  /** The recipient hash, which `people` returns for an address. */
  person: string;
  ref: string | null;
  stream: string | null;
  topic: string | null;
  reason: string;
  /** False if a consent removed this suppression. The recipient may have others. */
  suppressed: boolean;
  since: string | null;
  until: string | null;
  source: string | null;
  domain?: string;
  feedback?: string;
  address?: string | null;
}

/** You have received every change that was durable `stalenessMs` ago. */
export interface Fresh {
  type: "fresh";
  cursor: string;
  /** Null while more changes are pending. */
  stalenessMs: number | null;
}

/** No node could be read. The client continues to try. */
export interface Disconnected {
  type: "disconnected";
  cursor: string;
  reason: string;
}

export type FeedEvent = Change | Fresh | Disconnected;

const SILENCE_MILLIS = 5000;
/** The pause after each node has been tried once. */
const PAUSE_MILLIS = 1000;
/** Far above the longest entry, which has a few KiB of feedback. */
const EVENT_CHARACTERS = 1 << 20;
/** A read that takes this long has waited for the node, so nothing older was buffered. */
const WAITED_MILLIS = 100;

/** @internal Ends when one of `signals` is aborted. Throws if the nodes refuse the request. */
export async function* follow(
  nodes: readonly Endpoint[], cursor: string, query: string, signals: AbortSignal[],
): AsyncGenerator<FeedEvent, void> {
  const ended = new AbortController();
  const end = (): void => ended.abort();
  for (const signal of signals) {
    if (signal.aborted) end();
    signal.addEventListener("abort", end);
  }
  const path = `/v1/changes${query ? `?${query}` : ""}`;
  try {
    while (!ended.signal.aborted) {
      const failures: [string, Failure][] = [];
      let wasConnected = false;
      for (const node of nodes) {
        try {
          for await (const event of read(node, path, cursor, ended.signal)) {
            if (ended.signal.aborted) return;
            wasConnected = true;
            cursor = event.cursor;
            yield event;
          }
        } catch (error) {
          failures.push([node.name, Failure.from(error)]);
        }
        if (ended.signal.aborted) return;
      }
      if (!wasConnected) {
        const failure = Failure.of(failures);
        if (failure.isRefusal) throw failure.toError();
        yield { type: "disconnected", cursor, reason: failure.message };
      }
      await pause(PAUSE_MILLIS, undefined, { signal: ended.signal }).catch(end);
    }
  } finally {
    for (const signal of signals) signal.removeEventListener("abort", end);
  }
}

/** The events of one connection. Always ends by throwing. */
async function* read(
  node: Endpoint, path: string, cursor: string, ended: AbortSignal,
): AsyncGenerator<Change | Fresh, void> {
  const connection = new AbortController();
  const disconnect = (): void => connection.abort();
  ended.addEventListener("abort", disconnect);

  // Only time spent waiting for the node counts as silence, not the time that the consumer takes.
  async function unlessSilent<T>(result: Promise<T>): Promise<T> {
    const timer = setTimeout(disconnect, SILENCE_MILLIS);
    try {
      return await result;
    } catch (error) {
      throw connection.signal.aborted ? new Failure("timed out") : error;
    } finally {
      clearTimeout(timer);
    }
  }

  try {
    let caughtUpAt = performance.now();
    const headers = { Accept: "text/event-stream", "Last-Event-ID": cursor };
    const reply =
      await unlessSilent(node.stream({ method: "GET", path, headers }, connection.signal));
    if (!reply.headers["content-type"]?.startsWith("text/event-stream")) {
      throw new Failure("the response is not an event stream");
    }
    const [parts, decoder] = [reply[Symbol.asyncIterator](), new TextDecoder()];
    let incomplete = "";
    for (;;) {
      const askedAt = performance.now();
      const part = await unlessSilent(parts.next());
      if (part.done) throw new Failure("the node closed the feed");
      if (performance.now() - askedAt >= WAITED_MILLIS) caughtUpAt = performance.now();
      const text = incomplete + decoder.decode(part.value, { stream: true });
      const blocks = text.split(/\r?\n\r?\n/);
      incomplete = blocks.pop() ?? "";
      if (incomplete.length > EVENT_CHARACTERS) throw new Failure("an event is too long");
      for (const block of blocks) {
        const event = parseEvent(block, performance.now() - caughtUpAt);
        if (event) yield event;
      }
    }
  } finally {
    ended.removeEventListener("abort", disconnect);
    disconnect();
  }
}

/** `bufferedMillis` is how long the event may have waited for a slow consumer. */
function parseEvent(block: string, bufferedMillis: number): Change | Fresh | undefined {
  const field = (name: string): string | undefined =>
    block.split(/\r?\n/).find((line) => line.startsWith(`${name}:`))?.slice(name.length + 1).trim();
  const [kind, cursor, text] = [field("event"), field("id"), field("data")];
  // Comments, and kinds of events that later releases may add.
  if (text === undefined || (kind !== undefined && kind !== "fresh")) return undefined;
  const entry = parseObject(text);
  if (!entry || !cursor) throw new Failure("an event is unreadable");
  if (kind === "fresh") {
    const age = entry.staleness_ms;
    const stalenessMs = typeof age === "number" ? age + Math.ceil(bufferedMillis) : null;
    return { type: "fresh", cursor, stalenessMs };
  }
  if (typeof entry.person !== "string" || typeof entry.suppressed !== "boolean") {
    throw new Failure("a change has no `person` and `suppressed`");
  }
  return { ...entry, type: "change", cursor } as Change;
}
