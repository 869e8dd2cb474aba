// Decides which mail is sent while Quell cannot answer, and counts that mail.

import { requireText } from "../arguments";
import type { Quell } from "../client";
import type { Logger } from "./options";

/** @internal */
export class FailOpen {
  readonly #streams: Set<string>;
  #sent = 0;

  /** `quell` has the short deadline. */
  constructor(streams: readonly string[], readonly quell: Quell, private readonly logger: Logger) {
    if (!Array.isArray(streams)) throw new TypeError("`failOpenStreams` must be an array");
    this.#streams = new Set(streams.map((one) => requireText(one, "failOpenStreams")));
    if (streams.some((one) => /^marketing$|[*/:]/.test(one))) {
      throw new TypeError("`failOpenStreams` takes only transactional streams, without a topic");
    }
  }

  covers(stream: string): boolean {
    if (this.quell.isMarketing(stream) && this.#streams.delete(stream)) {
      this.logger.warn(`Quell: ${stream} is a marketing stream; remove it from failOpenStreams`);
    }
    return this.#streams.has(stream);
  }

  count(stream: string, recipients: number): void {
    if (recipients === 0) return;
    this.#sent += recipients;
    this.logger.warn(`Quell did not answer; sent ${recipients} recipients of stream ${stream} ` +
      `unchecked (${this.#sent} since start)`);
  }
}
