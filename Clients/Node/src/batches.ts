// Splits long lists into requests, and joins concurrent calls that ask the same question.
//
// A batch accepts addresses until it is sent. It is sent in the next turn of the event loop, or
// later if too many requests are running. No call ever joins a request that has already left.

import { setImmediate } from "node:timers";

import type { Attributes } from "./arguments";

/** What a node accepts in one request. The bytes leave room for the other fields. */
const BATCH_ADDRESSES = 10_000;
const BATCH_BYTES = (4 << 20) - (64 << 10);
/** Requests that one client runs at once, apart from hedged ones. */
const RUNNING_BATCHES = 16;

export interface Item {
  address: string;
  ref: string | null;
  attributes?: Attributes;
}

/** Returns one result for each item, by `deadline` on the clock of `performance.now()`. */
type Run<T> = (items: Item[], deadline: number) => Promise<T[]>;

interface Batch<T> {
  question: string;
  items: Item[];
  bytes: number;
  deadline: number;
  run: Run<T>;
  settle(results: Promise<T[]>): void;
  results: Promise<T[]>;
}

/** An upper bound of an item's size in JSON, where a character takes up to 6 bytes. */
function bytesOf({ address, ref, attributes }: Item): number {
  // A node also limits a body to 65,536 values, so each attribute counts as 128 bytes more.
  const own = attributes && JSON.stringify(attributes).length * 3 +
    128 * Object.keys(attributes).length;
  return 6 * (address.length + (ref?.length ?? 0)) + 13 + (own ?? 0);
}

/** Parts that each fit into one request. */
export function* split(items: readonly Item[], most = BATCH_ADDRESSES): Generator<Item[]> {
  let [start, bytes] = [0, 0];
  for (const [index, item] of items.entries()) {
    if (index - start === most || bytes + bytesOf(item) > BATCH_BYTES) {
      yield items.slice(start, index);
      [start, bytes] = [index, 0];
    }
    bytes += bytesOf(item);
  }
  if (start < items.length) yield items.slice(start);
}

export class Batches<T> {
  /** For each question, the batch that the next call may join. */
  readonly #open = new Map<string, Batch<T>>();
  #created: Batch<T>[] = [];
  readonly #queued: Batch<T>[] = [];
  #running = 0;

  constructor(private readonly deadlineMillis: number) {}

  /** Calls with the same `question` must pass equivalent `run` functions. */
  async ask(question: string, items: readonly Item[], run: Run<T>): Promise<T[]> {
    const results: T[][] = [];
    for (const part of split(items)) results.push(await this.#join(question, part, run));
    return results.flat();
  }

  async #join(question: string, part: Item[], run: Run<T>): Promise<T[]> {
    const bytes = part.reduce((sum, item) => sum + bytesOf(item), 0);
    const open = this.#open.get(question);
    const fits = open && open.items.length + part.length <= BATCH_ADDRESSES &&
      open.bytes + bytes <= BATCH_BYTES;
    const batch = fits ? open : this.#create(question, run);
    const start = batch.items.length;
    batch.items.push(...part);
    batch.bytes += bytes;
    return (await batch.results).slice(start, start + part.length);
  }

  #create(question: string, run: Run<T>): Batch<T> {
    let settle!: Batch<T>["settle"];
    const results = new Promise<T[]>((resolve) => {
      settle = resolve;
    });
    const batch: Batch<T> = { question, items: [], bytes: 0, deadline: 0, run, settle, results };
    this.#open.set(question, batch);
    if (this.#created.push(batch) === 1) setImmediate(() => this.#enqueue());
    return batch;
  }

  /** The deadline starts here, so that the caller's own synchronous work does not use it up. */
  #enqueue(): void {
    for (const batch of this.#created) {
      batch.deadline = performance.now() + this.deadlineMillis;
      this.#queued.push(batch);
    }
    this.#created = [];
    this.#start();
  }

  #start(): void {
    for (const batch of this.#queued.splice(0, RUNNING_BATCHES - this.#running)) {
      if (this.#open.get(batch.question) === batch) this.#open.delete(batch.question);
      this.#running += 1;
      batch.settle(batch.run(batch.items, batch.deadline).finally(() => {
        this.#running -= 1;
        this.#start();
      }));
    }
  }
}
