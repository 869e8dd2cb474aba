// Keeps a check from counting twice when several of its attempts reach a node.
//
// A frequency cap counts a recipient once for each message ID, so all attempts share an ID. A
// campaign counts every request with `tag`, so only one attempt at a time has it. The others send
// `uncounted_tag`, which only the rules see.

import { randomUUID } from "node:crypto";

/** An address that differs from the node's spelling of it at most in case. */
const PLAIN_ADDRESS = /^[\w.%+'=-]+@[a-z\d.-]*[a-z\d]$/i;

/** @internal Undefined if two addresses may be one person, whom a cap must count twice. */
export function sharedMessageId(addresses: readonly string[]): string | undefined {
  const people = addresses.filter((one) => one.includes("@"));
  const areDistinct = people.length < 2 || people.every((one) => PLAIN_ADDRESS.test(one)) &&
    new Set(people.map((one) => one.toLowerCase())).size === people.length;
  return areDistinct ? randomUUID() : undefined;
}

/** @internal The right to send `tag`, which goes to the first attempt that connects. */
export class TagClaim {
  #holder?: object;

  take(attempt: object): boolean {
    if (this.#holder) return false;
    this.#holder = attempt;
    return true;
  }

  /** Call this when an attempt is known to have counted none of the undecided addresses. */
  release(attempt: object): void {
    if (this.#holder === attempt) this.#holder = undefined;
  }
}
