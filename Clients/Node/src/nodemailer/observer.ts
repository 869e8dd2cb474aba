// Observe mode: tells Quell about each message, which the transport sends unchanged.

import type { Observation, Quell } from "../client";
import type { QuellError } from "../errors";
import type { Logger } from "./options";
import type { Planner } from "./planner";
import type { Mail } from "./shapes";
import { Template } from "./template";

/** After a failure, Quell is not called for this long, so that an outage does not slow mail. */
const PAUSE_MILLIS = 5000;

/** @internal */
export class Observer {
  #unobserved = 0;
  #pausedUntil = 0;

  constructor(
    private readonly quell: Quell,
    private readonly planner: Planner,
    private readonly logger: Logger,
  ) {}

  /** Reads the message before it returns, because transports change it. Never rejects. */
  async observe(mail: Mail, transport: { name?: string }): Promise<void> {
    let addresses: string[] = [];
    try {
      const template = new Template(mail, transport);
      // An empty address is invalid to a node too.
      addresses = [...template.recipients, ...template.invalid.map(() => "")];
      if (performance.now() < this.#pausedUntil) this.#unobserved += addresses.length;
      else await this.quell.observe(addresses, this.#describe(template));
    } catch (error) {
      this.#unobserved += addresses.length;
      if (performance.now() < this.#pausedUntil) return;
      this.#pausedUntil = performance.now() + PAUSE_MILLIS;
      const { status, message } = error as QuellError;
      const hint = status === 404 ? "observe mode needs Quell 0.4.0; " : "";
      this.logger.warn(
        `Quell has not observed ${this.#unobserved} recipients since start: ${hint}${message}`);
    }
  }

  #describe(template: Template): Observation {
    const { rule, options, error } = this.planner.plan(template);
    if (error) this.logger.warn(`Quell would refuse a message: ${error.message}`);
    if (error || !options) return { rule, outcome: error ? "error" : "skip" };
    return { rule, stream: options.stream, topic: options.topic };
  }
}
