// Connects to one of a name's addresses, without waiting long for a dead one.
//
// Node's `autoSelectFamily` closes a slow connection before it tries the next address, so it never
// connects over a long line. Here every connection keeps running until one is ready (RFC 8305).

import { ADDRCONFIG, lookup, type LookupAddress } from "node:dns";
import type { Socket } from "node:net";

/** @internal How long to wait for one address before also trying the next. */
export const DIAL_MILLIS = 250;

/** @internal */
export interface Dial {
  signal: AbortSignal;
  staggerMillis: number;
}

/** @internal Connects to one host. An address that has failed is tried after the others. */
export class Dialer {
  #addresses: LookupAddress[] = [];
  /** Addresses that have failed, the most recent one last. */
  #avoided: string[] = [];

  constructor(private readonly readyEvent: "connect" | "secureConnect") {}

  get addressCount(): number {
    return this.#addresses.length;
  }

  avoid(address: string | undefined): void {
    if (address) this.#avoided = [...this.#avoided.filter((one) => one !== address), address];
  }

  /** The first connection that is ready for a request. `open` starts one. */
  dial(name: string, { signal, staggerMillis }: Dial, open: (to: LookupAddress) => Socket):
    Promise<Socket> {
    return new Promise((resolve, reject) => {
      const started = new Map<Socket, string>();
      let waiting: LookupAddress[] = [];
      let timer: ReturnType<typeof setTimeout> | undefined;
      let failures = 0;
      let cause: Error | undefined;
      let isOver = false;

      const finish = (winner?: Socket): void => {
        isOver = true;
        clearTimeout(timer);
        signal.removeEventListener("abort", fail);
        for (const socket of started.keys()) if (socket !== winner) socket.destroy();
      };
      const fail = (): void => {
        finish();
        reject(cause ?? signal.reason);
      };
      const onError = (error: Error & { syscall?: string }): void => {
        if (isOver) return;
        // A wrong certificate explains more than another address that has no route.
        if (!cause || error.syscall !== "connect") cause = error;
        if (++failures >= started.size && waiting.length === 0) fail();
        else startNext();
      };
      const startNext = (): void => {
        clearTimeout(timer);
        const next = waiting.shift();
        if (!next) return;
        timer = setTimeout(startNext, staggerMillis);
        let socket: Socket;
        try {
          socket = open(next);
        } catch (error) {
          cause = error as Error;
          fail();
          return;
        }
        const earlier = [...started.values()];
        started.set(socket, next.address);
        socket.on("error", onError).once(this.readyEvent, () => {
          for (const address of earlier) this.avoid(address);
          finish(socket);
          resolve(socket);
        });
      };

      if (signal.aborted) return fail();
      signal.addEventListener("abort", fail);
      return lookup(name, { all: true, hints: ADDRCONFIG }, (error, found) => {
        if (error) return onError(error);
        waiting = isOver ? [] : this.#order(found);
        return startNext();
      });
    });
  }

  /** Alternates between IPv6 and IPv4, and puts the addresses that have failed last. */
  #order(found: LookupAddress[]): LookupAddress[] {
    const rank = (one: LookupAddress): number => this.#avoided.indexOf(one.address);
    const turn = (one: LookupAddress): number =>
      found.filter((other) => other.family === one.family).indexOf(one);
    this.#addresses = found;
    this.#avoided = this.#avoided.filter((one) => found.some(({ address }) => address === one));
    return [...found].sort((one, other) => rank(one) - rank(other) || turn(one) - turn(other));
  }
}
