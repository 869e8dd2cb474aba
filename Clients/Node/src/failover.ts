// Sends one request to several nodes until one gives a usable response.
//
// The next node is asked when one fails, and also when one is slow, because a frozen process
// accepts connections and never responds. One deadline bounds all attempts.

import { setImmediate } from "node:timers";

import type { Endpoint, Request } from "./endpoint";
import { Failure } from "./errors";

export interface Call<T> {
  request: Request;
  /** Converts a response, or throws a `Failure`. */
  read(body: Record<string, unknown>): T;
  /** On the clock of `performance.now()`. */
  deadline: number;
  /** How long to wait for a node before asking the next one too. */
  patienceMillis: number;
  /** Aborted when the client is closed. */
  closed: AbortSignal;
}

type Attempt<T> = { node: Endpoint; value: T } | { node: Endpoint; failure: Failure };

/** The requests of one call. They keep running between two responses, until `stop`. */
export class Race<T> {
  readonly #running = new Map<Endpoint, { attempt: Promise<Attempt<T>>; stop: AbortController }>();
  readonly #failures: [string, Failure][] = [];

  constructor(private readonly waiting: Endpoint[]) {}

  /** The next usable response, which may belong to an earlier call's request. */
  async nextUsable(call: Call<T>): Promise<{ node: Endpoint; value: T } | Failure> {
    const [waiting, running, failures] = [this.waiting, this.#running, this.#failures];
    while (waiting.length + running.size > 0) {
      if (call.closed.aborted) return new Failure("the client is closed", undefined, true);
      const left = call.deadline - performance.now();
      if (left <= 0) break;
      const next = waiting.shift();
      if (next) {
        const stop = new AbortController();
        running.set(next, { attempt: attempt(next, call, stop.signal), stop });
      }
      const finished = await within(
        waiting.length > 0 ? Math.min(left, call.patienceMillis) : left,
        [...running.values()].map((one) => one.attempt));
      if (!finished) continue;
      running.delete(finished.node);
      if ("value" in finished) return finished;
      // This node knows of a newer opt-out. A node that lacks it must not overrule the conflict.
      if (call.request.method === "PUT" && finished.failure.status === 409) return finished.failure;
      if (!finished.failure.isRefusal) finished.node.rest();
      failures.push([finished.node.name, finished.failure]);
    }
    for (const node of running.keys()) failures.push([node.name, new Failure("timed out")]);
    return Failure.of(failures);
  }

  stop(): void {
    for (const [node, { stop }] of this.#running) {
      stop.abort();
      node.rest();
    }
  }
}

async function attempt<T>(node: Endpoint, call: Call<T>, signal: AbortSignal): Promise<Attempt<T>> {
  try {
    return { node, value: call.read(await node.call(call.request, signal)) };
  } catch (error) {
    return { node, failure: Failure.from(error) };
  }
}

/** The first result, or undefined after `millis`. */
async function within<T>(millis: number, results: Promise<T>[]): Promise<T | undefined> {
  let timer: ReturnType<typeof setTimeout> | undefined;
  const timeout = new Promise<undefined>((resolve) => {
    // Timers run before I/O. If the program was busy, read what has arrived before giving up.
    timer = setTimeout(() => setImmediate(() => resolve(undefined)), millis);
  });
  try {
    return await Promise.race([...results, timeout]);
  } finally {
    clearTimeout(timer);
  }
}
