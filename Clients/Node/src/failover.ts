// Sends one request to several nodes until one gives a usable response.
//
// The next node is asked when one fails, and also when one is slow, because a frozen process
// accepts connections and never responds. When no node is left, a request may be repeated on a new
// connection, because one bad connection is no outage. One deadline bounds all attempts.

import { setImmediate } from "node:timers";

import { DIAL_MILLIS } from "./dialing";
import { Attempt, type Endpoint, type Request } from "./endpoint";
import { Failure } from "./errors";
import { closeIdle } from "./pool";

/** New connections of one call, after each node has had its attempt. */
const REPEATS = 3;

export interface Call<T> {
  request: Request;
  /** Converts a response, or throws a `Failure`. */
  read(body: Record<string, unknown>): T;
  /** For a check, the decisions in a converted response. */
  decisions?(value: T): string[];
  /** Called for an attempt that the node has certainly not carried out. */
  onRefusal?(attempt: Attempt): void;
  /** Whether a node may carry out the request twice. */
  isRepeatable: boolean;
  /** Whether mail is sent unchecked if the call gets no decision. */
  failsOpen?: boolean;
  /** On the clock of `performance.now()`. */
  deadline: number;
  /** How long to wait for a node before asking the next one too. */
  patienceMillis: number;
  /** Aborted when the client is closed. */
  closed: AbortSignal;
}

type Success<T> = { attempt: Attempt; value: T };
type Outcome<T> = Success<T> | { attempt: Attempt; failure: Failure };

/** The requests of one call. They keep running between two responses, until `stop`. */
export class Race<T> {
  readonly #running = new Map<Attempt, Promise<Outcome<T>>>();
  readonly #attempts: Attempt[] = [];
  /** The attempts that have been repeated, or that a new connection cannot improve on. */
  readonly #spent = new Set<Attempt>();
  readonly #failures = new Map<Endpoint, Failure>();
  #isDecided = false;

  constructor(private readonly waiting: Endpoint[]) {}

  /** The next usable response, which may belong to an earlier call's request. */
  async nextUsable(call: Call<T>): Promise<Success<T> | Failure> {
    const [waiting, running, failures] = [this.waiting, this.#running, this.#failures];
    for (;;) {
      if (call.closed.aborted) {
        if (waiting.length + running.size === 0) break;
        return new Failure("the client is closed", undefined, true);
      }
      const now = performance.now();
      const left = call.deadline - now;
      if (left <= 0) break;
      const next = waiting.shift() ?? (this.#overdueAt() <= now ? this.#repeat(call) : undefined);
      if (next) this.#start(next, call, left);
      if (running.size === 0) break;
      const pause = waiting.length > 0 ? call.patienceMillis : this.#overdueAt() - now;
      const ended = await within(pause > 0 ? Math.min(left, pause) : left, [...running.values()]);
      if (!ended) continue;
      const { attempt } = ended;
      running.delete(attempt);
      if ("value" in ended) {
        this.#noteResponse(attempt, call.decisions?.(ended.value) ?? []);
        return ended;
      }
      const { failure } = ended;
      this.#noteFailure(attempt, failure, call);
      // This node knows of a newer opt-out. A node that lacks it must not overrule the conflict.
      if (call.request.method === "PUT" && failure.status === 409) return failure;
    }
    for (const { node } of running.keys()) {
      if (!failures.has(node)) failures.set(node, new Failure("timed out"));
    }
    return Failure.of([...failures].map(([node, failure]) => [node.name, failure]));
  }

  stop(): void {
    for (const attempt of this.#running.keys()) {
      attempt.stop.abort();
      attempt.node.rest();
      if (performance.now() < attempt.slowAt) continue;
      attempt.node.pool.dialer.avoid(attempt.address);
      // A firewall that has forgotten one idle connection has forgotten the others too.
      if (attempt.wasReused) closeIdle(attempt.agent);
    }
    for (const { node: { pool }, agent, isRenewal, isRepeat } of this.#attempts) {
      if (!this.#isDecided && (isRepeat || pool.isDown)) pool.isDown = true;
      if (!isRenewal || agent === pool.agent) continue;
      closeIdle(agent);
      agent.maxFreeSockets = 0;
      if (!this.#isDecided) pool.postponeRenewal();
    }
  }

  #start(node: Endpoint, call: Call<T>, left: number): void {
    const { pool } = node;
    const isRepeat = this.#attempts.some((one) => one.node === node);
    // A call that fails open begins on the old connection, where a cut-off node still denies.
    const isRenewal = isRepeat || !call.failsOpen && pool.needsRenewal && pool.takeRenewal();
    const silence = call.failsOpen ? Math.min(call.patienceMillis, left / 3) : left / 2;
    const attempt = new Attempt(node, isRenewal, isRepeat, Math.min(DIAL_MILLIS, left / 4));
    attempt.overdueAt = performance.now() + silence;
    attempt.slowAt = performance.now() + Math.min(call.patienceMillis, silence);
    this.#attempts.push(attempt);
    this.#running.set(attempt, node.call(call.request, attempt)
      .then((body) => ({ attempt, value: call.read(body) }))
      .catch((error: unknown) => ({ attempt, failure: Failure.from(error) })));
  }

  /** When all running attempts will have been silent for long enough to justify a repeat. */
  #overdueAt(): number {
    return Math.max(0, ...[...this.#running.keys()].map((one) => one.overdueAt));
  }

  /** The node to ask again on a new connection, if any. */
  #repeat(call: Call<T>): Endpoint | undefined {
    const most = REPEATS - Number(this.#attempts.some((one) => one.hasReconnected));
    if (this.#attempts.filter((one) => one.isRepeat).length >= most) return undefined;
    // After a rejection, mail does not fail open.
    const failsOpen = call.failsOpen && ![...this.#failures.values()].some((one) => one.isRejected);
    const failed = this.#attempts.find((one) => {
      if (this.#spent.has(one)) return false;
      if (one.wasReused && this.#running.has(one)) return failsOpen || call.isRepeatable;
      const { pool } = one.node;
      // Repeats must not pile up on a node that is slow or accepts no connection.
      // The silence of a reused connection says nothing about the node.
      const count = this.#attempts.filter((other) => other.node === one.node && !other.wasReused &&
        (this.#running.has(other) || !other.address)).length;
      return failsOpen && (one.isUndecided || count < Math.max(2, pool.dialer.addressCount)) &&
        (!pool.isDown || pool.takeRenewal());
    });
    if (!failed) return undefined;
    this.#spent.add(failed);
    failed.node.pool.dialer.avoid(failed.address);
    return failed.node;
  }

  #noteResponse(attempt: Attempt, decisions: string[]): void {
    const { pool } = attempt.node;
    pool.needsRenewal = attempt.isUndecided = decisions.includes("unknown");
    if (attempt.isUndecided) {
      attempt.node.rest();
      pool.dialer.avoid(attempt.address);
      return;
    }
    this.#isDecided = true;
    // A node that is cut off still denies.
    if (attempt.isRepeat || decisions.includes("allow")) pool.isDown = false;
    if (attempt.isRenewal) pool.adopt(attempt.agent);
  }

  #noteFailure(attempt: Attempt, failure: Failure, call: Call<T>): void {
    const { node } = attempt;
    const { status } = failure;
    if (status === 503) node.pool.needsRenewal = attempt.isUndecided = true;
    if (status !== undefined && status < 500) this.#spent.add(attempt);
    else node.pool.dialer.avoid(attempt.address);
    // A gateway can return 500, 502 or 504 for a request that a node has carried out.
    if (status !== undefined && (status < 500 || status === 503)) call.onRefusal?.(attempt);
    if (!failure.isRefusal) node.rest();
    if (!this.#failures.get(node)?.isRejected) this.#failures.set(node, failure);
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
