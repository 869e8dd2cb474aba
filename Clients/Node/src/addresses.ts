// From a recipient as applications write it to the bare address that a node expects.

import { isRecord } from "./arguments";

/** `ann@example.com`, `Ann Lee <ann@example.com>`, or any object with such an `address`. */
export type Recipient = string | { readonly address: string };

/** Several times the longest address (254 bytes) with a display name. */
const LONGEST_RECIPIENT = 2000;
const NAME_AND_ADDRESS = /^((?:"(?:[^"\\]|\\.)*"|[^"<>])*)<([^<>]*)>$/;
const TRAILING_COMMENT = /\s\([^()<>@]*\)$/;
const LONE_SURROGATE = /\p{Cs}/u;
const QUOTED = /"(?:[^"\\]|\\.)*"/g;
/** A comment that no library can take for a list of recipients. */
const COMMENT = /\([^()\\,;:]*\)/g;

/**
 * @internal Removes the display name. Text that may name a second recipient stays as it is, and
 * the node reports it as invalid: a mail library would send to an address that was not checked.
 */
export function bareAddress(recipient: Recipient): string {
  const given: unknown = isRecord(recipient) ? recipient.address : recipient;
  if (typeof given !== "string") {
    throw new TypeError("a recipient must be a string, or an object with the string `address`");
  }
  const whole = given.trim();
  if (whole.length > LONGEST_RECIPIENT || /[\r\n]/.test(whole)) return whole;
  const text = whole.replace(TRAILING_COMMENT, "").trim();
  const match = NAME_AND_ADDRESS.exec(text);
  if (!match) return text;
  const [name, address] = [match[1].trim(), match[2].trim()];
  if (name.toLowerCase() === address.toLowerCase()) return address;
  // Before a comma, even a quoted name counts as a recipient in some libraries.
  const unquoted = name.replace(QUOTED, "");
  return (/[,;]/.test(unquoted) ? name : unquoted.replace(COMMENT, "")).includes("@") ?
    whole : address;
}

/** @internal False for text that is no address and would make a node refuse the whole request. */
export function fitsInRequest(address: string): boolean {
  return address.length <= LONGEST_RECIPIENT && !LONE_SURROGATE.test(address);
}
