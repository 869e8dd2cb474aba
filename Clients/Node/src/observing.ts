// Reports messages to `/v1/observe`, without letting a failure stop or slow the sender.

import type { Logger, Quell } from "./client";
import type { QuellError } from "./errors";

/** After a failure, Quell is not called for this long, so that an outage does not slow mail. */
const PAUSE_MILLIS = 5000;

/** @internal What is reported about a message. */
export interface Observation {
  rule?: string;
  stream?: string;
  topic?: string;
  outcome?: "skip" | "error";
}

/** @internal */
export class Reporter {
  #unobserved = 0;
  #pausedUntil = 0;

  /** `quell` has the short deadline. */
  constructor(private readonly quell: Quell, private readonly logger: Logger) {}

  /** Calls `read` before it returns. Never rejects. */
  async report(read: () => [string[], Observation | (() => Promise<Observation>)]): Promise<void> {
    let count = 0;
    try {
      const [addresses, given] = read();
      count = addresses.length;
      if (performance.now() < this.#pausedUntil) {
        this.#unobserved += count;
        return;
      }
      const observation = typeof given === "function" ? await given() : given;
      if (await this.quell.count(addresses, observation) && !observation.outcome) {
        const { stream, topic = "*" } = observation;
        this.logger.warn(
          `Quell does not know the stream or topic ${stream}/${topic}, and would refuse its mail`);
      }
    } catch (error) {
      this.#unobserved += count;
      if (performance.now() < this.#pausedUntil) return;
      this.#pausedUntil = performance.now() + PAUSE_MILLIS;
      const { message } = error as QuellError;
      this.logger.warn(
        `Quell has not observed ${this.#unobserved} recipients since start: ${message}`);
    }
  }
}
