// Finds the arguments of `ctx.suppress` that never reach the node, for `quell fn test`.
//
// That command repeats each fixture with 1 in the last byte of the request's header. The response
// then has the type `quell/warnings`, and one warning on each line. A unit test returns such lines.

import { encode, natives } from "./natives";

const TAG_BYTES = 64;
const KNOWN = [
  "address", "reason", "stream", "topic", "at", "unlessKnown", "tag", "inferred", "bounceStatus"];
const WARNINGS_COUNT = 8;

/** A bounce's status code as the ABI has it: 51010 for 5.1.10, 550 for 550, and otherwise 0. */
export function statusNumber(status: unknown): number {
  if (typeof status !== "string" && typeof status !== "number") return 0;
  return natives.statusNumber(`${status}`.trim());
}

export class ArgumentWarnings {
  private readonly _lines = new Set<string>();

  inspect(suppression: unknown): void {
    for (const [name, value] of Object.entries(suppression ?? {})) {
      if (value === undefined || value === null) continue;
      if (!KNOWN.includes(name)) {
        this._lines.add(`the node ignores \`${name.slice(0, 40)}\` in ctx.suppress`);
      } else if (name === "tag" && !this._fits(value)) {
        this._lines.add(`the node ignores a tag that is not a string of up to ${TAG_BYTES} bytes`);
      } else if (name === "bounceStatus" && !statusNumber(value)) {
        this._lines.add("the node ignores a bounceStatus that is not a code such as 5.1.1 or 550");
      }
    }
  }

  inspectTenant(tenant: unknown): void {
    if (typeof tenant !== "string") this.add("the node refuses a tenant that is not a string");
  }

  add(line: string): void { this._lines.add(line); }

  get text(): string { return [...this._lines].slice(0, WARNINGS_COUNT).join("\n"); }

  private _fits(tag: unknown): boolean {
    return typeof tag === "string" && encode(tag).byteLength <= TAG_BYTES;
  }
}
