// The text of a header as a recipient reads it, from any form in which Nodemailer takes it.

import { Buffer } from "node:buffer";

import { isRecord } from "../arguments";

/** An encoded word (RFC 2047), with the white space before a next one. */
const ENCODED_WORD = /=\?([\w-]+)(?:\*[\w-]+)?\?([bq])\?([^?\s]*)\?=(?:\s+(?==\?))?/gi;

/** A string, an address, a prepared value or a list of them, as one string. */
export function flatten(value: unknown): string {
  if (Array.isArray(value)) return value.map(flatten).join(", ");
  if (!isRecord(value)) return String(value ?? "");
  if ("value" in value) return flatten(value.value);
  if (!("address" in value)) return String(value);
  return value.name ? `${value.name} <${value.address}>` : String(value.address);
}

/** A word in an unknown character set stays encoded. */
export function decodeWords(text: string): string {
  return text.replace(ENCODED_WORD, (word, charset: string, kind: string, content: string) => {
    const bytes = kind.toLowerCase() === "b" ? Buffer.from(content, "base64") : Buffer.from(
      content.replace(/_/g, " ")
        .replace(/=([0-9a-f]{2})/gi, (_, hex) => String.fromCharCode(parseInt(hex, 16))),
      "latin1");
    try {
      return new TextDecoder(charset).decode(bytes);
    } catch {
      return word;
    }
  });
}
