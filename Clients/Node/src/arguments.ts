// Checks of arguments for callers without a type checker. An option that was silently ignored,
// such as `topics` for `topic`, would make the client ask about the wrong mail.

import { Buffer } from "node:buffer";

export function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** Throws unless `options` is an object that has only the `known` keys. */
export function requireKnown(options: unknown, known: readonly string[]): void {
  if (!isRecord(options)) throw new TypeError(`expected an object with ${known.join(", ")}`);
  const unknown = Object.keys(options).find((name) => !known.includes(name));
  if (unknown !== undefined) {
    throw new TypeError(`unknown option \`${unknown}\`; the options are ${known.join(", ")}`);
  }
}

export function requireText(value: unknown, name: string): string {
  if (typeof value === "string" && value !== "") return value;
  throw new TypeError(`\`${name}\` must be a string that is not empty`);
}

export function optionalText(value: unknown, name: string): string | undefined {
  return value === undefined || value === null ? undefined : requireText(value, name);
}

export function requireHeaderValue(value: unknown, name: string): string {
  const text = requireText(value, name).trim();
  if (/^[ -~]+$/.test(text)) return text;
  throw new TypeError(`\`${name}\` must consist of printable ASCII characters`);
}

/** The upper bound is that of `setTimeout`, which runs a longer timer at once. */
export function requirePositive(value: unknown, name: string): number {
  if (typeof value === "number" && value > 0 && value < 2 ** 31) return value;
  throw new TypeError(`\`${name}\` must be a number above 0 and below 2 ** 31`);
}

/** Checked here because a node would refuse the whole batch, with other callers' addresses. */
export function optionalRef(value: unknown): string | null {
  if (value === undefined || value === null) return null;
  const isValid = typeof value === "string" && /^[^@\p{Cc}\p{Cs}]+$/u.test(value) &&
    Buffer.byteLength(value) <= 64;
  if (isValid) return value;
  throw new TypeError("a `ref` must be a string of 1 to 64 bytes without `@` or control codes");
}

/** Values for the cluster's rules, such as `{ country: "DE" }`. */
export type Attributes = Readonly<Record<string, string | null | undefined>>;

/** Checked here because a node would refuse the whole batch, with other callers' addresses. */
export function optionalAttributes(value: unknown): Attributes | undefined {
  if (value === undefined || value === null) return undefined;
  if (!isRecord(value)) throw new TypeError("`attributes` must be an object");
  const given = Object.entries(value).filter(([, one]) => (one ?? "") !== "");
  let bytes = 0;
  for (const [name, one] of given) {
    if (!/^[a-z][a-z0-9_]{0,31}$/.test(name)) {
      throw new TypeError("an attribute's name must have 1 to 32 of a-z 0-9 _, a letter first");
    }
    if (typeof one !== "string" || /[\p{Cc}\p{Cs}]/u.test(one) || Buffer.byteLength(one) > 128) {
      throw new TypeError(
        `the attribute \`${name}\` must be a string of up to 128 bytes without control codes`);
    }
    bytes += name.length + Buffer.byteLength(one);
  }
  if (given.length > 16 || bytes > 1024) {
    throw new TypeError("a message can have 16 attributes, with 1,024 bytes of names and values");
  }
  return given.length > 0 ? Object.fromEntries(given) as Attributes : undefined;
}
