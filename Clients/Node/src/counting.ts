// Keeps a check from counting twice when several of its attempts reach a node.
//
// A frequency cap counts a recipient once for each message ID, so all attempts share an ID. A
// campaign counts every request with `tag`, so only one attempt at a time has it. The others send
// `uncounted_tag`, which only the rules and the links get.

import { randomUUID } from "node:crypto";

/** What may differ between two spellings of a local part, once its accents are split off. */
const VARIABLE = /[^a-z\d._+-]/g;
/** A domain that may be a spelling of any other. */
const UNUSUAL_DOMAIN = /[^a-z\d.-]|\.$/;

/** @internal Undefined if two addresses may be one person, whom a cap must count twice. */
export function sharedMessageId(addresses: readonly string[]): string | undefined {
  const domains = new Map<string, Set<string>>();
  for (const address of addresses) {
    const text = address.normalize("NFKD").toLowerCase();
    const at = text.lastIndexOf("@");
    if (at < 0) continue;
    const local = text.slice(0, at).replace(VARIABLE, "");
    const domain = UNUSUAL_DOMAIN.test(text.slice(at + 1)) ? "*" : text.slice(at + 1);
    const seen = domains.get(local);
    if (seen && (domain === "*" || seen.has(domain) || seen.has("*"))) return undefined;
    domains.set(local, (seen ?? new Set<string>()).add(domain));
  }
  return randomUUID();
}

/** @internal The right to send `tag`, which goes to the first attempt that connects. */
export class TagClaim {
  #holder?: object;

  take(attempt: object): boolean {
    // Its first connection was reset, so its next response does not show what was counted.
    if (this.#holder === attempt) this.#holder = {};
    if (this.#holder) return false;
    this.#holder = attempt;
    return true;
  }

  /** Call this when an attempt is known to have counted none of the undecided addresses. */
  release(attempt: object): void {
    if (this.#holder === attempt) this.#holder = undefined;
  }
}
