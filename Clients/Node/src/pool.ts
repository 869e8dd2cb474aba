// The connections to one URL, and when to replace them.
//
// Behind one URL there may be several addresses and nodes, so a connection that fails says little
// about the next. A new connection starts in a pool of its own, which replaces the old pool if it
// gets a decision. In an outage, the old connections therefore stay, and cost no handshakes.

import type { Agent } from "node:http";
import { isIP, type LookupFunction, type Socket, type TcpNetConnectOpts } from "node:net";

import type { Dial, Dialer } from "./dialing";

/** A node closes a connection after 30 s of silence, so the client closes it first. */
const IDLE_MILLIS = 25_000;
/** A node accepts 256 connections per worker thread from one IP address. */
const CONNECTIONS = 32;
/** The time between two new connections that look for a better node during an outage. */
const RENEWAL_MILLIS = 1000;
/** How long an outage is remembered after the last call that failed. */
const OUTAGE_MILLIS = 5000;

/** Node's types lack this method of an agent, which gets a request's options, also `dial`. */
interface Connector {
  createConnection(
    options: TcpNetConnectOpts & { host: string; dial: Dial },
    done?: (error: Error | null, socket?: Socket) => void,
  ): Socket | undefined;
}

/** @internal */
export class Pool {
  /** True if the last response was `unknown` or 503. */
  needsRenewal = false;
  #downUntil = 0;
  #agent: Agent;
  #renewsAt = 0;
  readonly #turns = new WeakMap<Agent, { running: number; waiting: (() => void)[] }>();

  constructor(private readonly agentClass: typeof Agent, readonly dialer: Dialer) {
    this.#agent = this.newAgent();
  }

  get agent(): Agent {
    return this.#agent;
  }

  /** True after a call whose repeats have all failed. Repeats then need `takeRenewal`. */
  get isDown(): boolean {
    return performance.now() < this.#downUntil;
  }

  set isDown(value: boolean) {
    this.#downUntil = value ? performance.now() + OUTAGE_MILLIS : 0;
  }

  /** Its requests need the option `dial`. Without `keepAlive`, it serves one endless response. */
  newAgent(keepAlive = true): Agent {
    const agent = new this.agentClass(
      keepAlive ? { keepAlive, maxSockets: CONNECTIONS, timeout: IDLE_MILLIS } : {});
    const connector = agent as unknown as Connector;
    const connect = connector.createConnection.bind(agent);
    connector.createConnection = (options, done) => {
      if (isIP(options.host)) return connect(options);
      this.dialer.dial(options.host, options.dial, ({ address, family }) => {
        const lookup: LookupFunction = (_name, _options, found) =>
          queueMicrotask(() => found(null, address, family));
        return connect({ ...options, lookup, autoSelectFamily: false })!;
      }).then((socket) => done?.(null, socket), done);
      return undefined;
    };
    return agent;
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

  /** Limits the agent to `CONNECTIONS` requests. Its `maxSockets` ignores those still dialing. */
  async inTurn<T>(agent: Agent, run: () => Promise<T>): Promise<T> {
    const turns = this.#turns.get(agent) ?? { running: 0, waiting: [] };
    this.#turns.set(agent, turns);
    if (turns.running < CONNECTIONS) turns.running++;
    else await new Promise<void>((resolve) => turns.waiting.push(resolve));
    try {
      return await run();
    } finally {
      const next = turns.waiting.shift();
      if (next) next();
      else turns.running--;
    }
  }
}

/** @internal */
export function closeIdle(agent: Agent): void {
  for (const socket of Object.values(agent.freeSockets).flat()) socket?.destroy();
}
