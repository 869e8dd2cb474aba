// The connections to one URL, and when to replace them.
//
// Behind one URL there may be several addresses and nodes, so a connection that fails says little
// about the next. A new connection starts in a pool of its own, which replaces the old pool if it
// gets a decision. In an outage, the old connections therefore stay, and cost no handshakes.

import { lookup, type LookupAddress } from "node:dns";
import type { Agent, Lookup } from "node:http";

/** A node closes a connection after 30 s of silence, so the client closes it first. */
const IDLE_MILLIS = 25_000;
/** A node accepts 256 connections per worker thread from one IP address. */
const CONNECTIONS = 32;
/** The time between two new connections that look for a better node during an outage. */
const RENEWAL_MILLIS = 1000;
/** How long an outage is remembered after the last call that failed. */
const OUTAGE_MILLIS = 5000;

/** @internal */
export class Pool {
  /** True if the last response was `unknown` or 503. */
  needsRenewal = false;
  #downUntil = 0;
  #agent: Agent;
  #renewsAt = 0;
  #addresses: string[] = [];
  /** Addresses that have failed, the most recent one last. */
  #avoided: string[] = [];

  constructor(private readonly agentClass: typeof Agent) {
    this.#agent = this.newAgent();
  }

  get agent(): Agent {
    return this.#agent;
  }

  get addressCount(): number {
    return this.#addresses.length;
  }

  /** True after a call whose repeats have all failed. Repeats then need `takeRenewal`. */
  get isDown(): boolean {
    return performance.now() < this.#downUntil;
  }

  set isDown(value: boolean) {
    this.#downUntil = value ? performance.now() + OUTAGE_MILLIS : 0;
  }

  newAgent(): Agent {
    return new this.agentClass({ keepAlive: true, maxSockets: CONNECTIONS, timeout: IDLE_MILLIS });
  }

  /** The old connections close as soon as they are idle. */
  adopt(agent: Agent): void {
    this.#agent.maxFreeSockets = 0;
    closeIdle(this.#agent);
    this.#agent = agent;
  }

  /** True at most once a second. */
  takeRenewal(): boolean {
    if (performance.now() < this.#renewsAt) return false;
    this.postponeRenewal();
    return true;
  }

  postponeRenewal(): void {
    this.#renewsAt = performance.now() + RENEWAL_MILLIS;
  }

  /** Makes new connections try this address last. */
  avoid(address: string | undefined): void {
    if (address) this.#avoided = [...this.#avoided.filter((one) => one !== address), address];
  }

  /** Resolves the name, and puts the addresses that have failed last. */
  readonly lookup: Lookup = (name, options, done) => {
    lookup(name, { ...options, all: true }, (error, found) => {
      if (error) return done(error);
      const rank = (one: LookupAddress): number => this.#avoided.indexOf(one.address);
      this.#addresses = found.sort((one, other) => rank(one) - rank(other))
        .map((one) => one.address);
      this.#avoided = this.#avoided.filter((one) => this.#addresses.includes(one));
      return options.all ? done(null, found) : done(null, found[0].address, found[0].family);
    });
  };
}

/** @internal */
export function closeIdle(agent: Agent): void {
  for (const socket of Object.values(agent.freeSockets).flat()) socket.destroy();
}
