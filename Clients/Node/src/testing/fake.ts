// A client for your own tests. Only the node is replaced, so all client code still runs.

import { requireKnown } from "../arguments";
import { Quell } from "../client";
import { Records } from "./records";
import { FakeNode } from "./routes";

/** The defaults are the streams of `quell dev`. */
export interface FakeOptions {
  /** The topics of each stream. */
  streams?: Record<string, readonly string[]>;
  /** The streams whose class is transactional. */
  transactional?: readonly string[];
}

/** A `Quell` that keeps one tenant in memory, and needs no cluster. */
export class FakeQuell extends Quell {
  readonly #node: FakeNode;

  constructor(options: FakeOptions = {}) {
    requireKnown(options, ["streams", "transactional"]);
    const node = new FakeNode(new Records(
      options.streams ?? { marketing: ["news", "offers"] },
      options.transactional ?? ["transactional"]));
    super({ nodes: [node as never], key: "fake" });
    this.#node = node;
  }

  /** Set this to simulate an outage. */
  get isDown(): boolean {
    return this.#node.isDown;
  }

  set isDown(value: boolean) {
    this.#node.isDown = value;
  }

  /** Unsubscribes as the recipient would. Takes a link or a `List-Unsubscribe` value. */
  click(url: string): void {
    const link = this.#node.links.get(url.replace(/[<>\s]/g, ""));
    if (!link) throw new TypeError("this fake did not create that link");
    this.#node.records.add(...link);
  }
}
