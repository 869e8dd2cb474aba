// UTF-8, base64 and percent-encoding.

import { decode, encode } from "./natives";

export function bytesOf(source: ArrayBuffer | ArrayBufferView): Uint8Array {
  if (source instanceof ArrayBuffer) return new Uint8Array(source);
  if (!ArrayBuffer.isView(source)) throw new TypeError("expected an ArrayBuffer or a typed array");
  return new Uint8Array(source.buffer, source.byteOffset, source.byteLength);
}

export class TextEncoder {
  get encoding(): string { return "utf-8"; }
  encode(text = ""): Uint8Array { return encode(text); }
}

export class TextDecoder {
  readonly fatal: boolean;
  readonly ignoreBOM: boolean;

  constructor(label = "utf-8", options: { fatal?: boolean; ignoreBOM?: boolean } = {}) {
    if (!/^\s*utf-?8\s*$/i.test(label)) throw new RangeError("TextDecoder supports only UTF-8");
    this.fatal = Boolean(options.fatal);
    this.ignoreBOM = Boolean(options.ignoreBOM);
  }

  get encoding(): string { return "utf-8"; }

  decode(source?: ArrayBuffer | ArrayBufferView, options?: { stream?: boolean }): string {
    if (options?.stream) throw new TypeError("TextDecoder does not support streaming");
    const text = source === undefined ? "" : decode(bytesOf(source), this.fatal);
    return this.ignoreBOM ? text : withoutBOM(text);
  }
}

export const withoutBOM = (text: string): string => text[0] === "\ufeff" ? text.slice(1) : text;

const BASE64 = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

function invalidCharacter(message: string): Error {
  return Object.assign(new Error(message), { name: "InvalidCharacterError" });
}

export function btoa(input: string): string {
  const text = String(input);
  if (/[\u0100-\uffff]/.test(text)) throw invalidCharacter("btoa accepts only Latin-1 text");
  let result = "";
  for (let at = 0; at < text.length; at += 3) {
    const bits = text.charCodeAt(at) << 16 | text.charCodeAt(at + 1) << 8 | text.charCodeAt(at + 2);
    result += BASE64[bits >> 18] + BASE64[bits >> 12 & 63]
      + (at + 1 < text.length ? BASE64[bits >> 6 & 63] : "=")
      + (at + 2 < text.length ? BASE64[bits & 63] : "=");
  }
  return result;
}

export function atob(input: string): string {
  let text = String(input).replace(/[\t\n\f\r ]/g, "");
  if (text.length % 4 === 0) text = text.replace(/==?$/, "");
  if (text.length % 4 === 1 || /[^A-Za-z0-9+/]/.test(text)) {
    throw invalidCharacter("atob accepts only base64");
  }
  let result = "";
  for (let at = 0, bits = 0, count = 0; at < text.length; at++) {
    bits = bits << 6 | BASE64.indexOf(text[at]);
    count += 6;
    if (count >= 8) result += String.fromCharCode(bits >> (count -= 8) & 255);
  }
  return result;
}

/** Percent-encodes the UTF-8 of everything that `unsafe`, a global pattern, matches. */
export function percentEncode(text: string, unsafe: RegExp): string {
  return text.replace(unsafe, (found) => {
    let result = "";
    for (const byte of encode(found)) result += (byte < 16 ? "%0" : "%") + byte.toString(16);
    return result.toUpperCase();
  });
}

/** Unlike decodeURIComponent, this keeps malformed escapes and replaces invalid UTF-8. */
export function percentDecode(text: string): string {
  if (!text.includes("%")) return text;
  try {
    return decodeURIComponent(text);
  } catch {
    return text.replace(/(?:%[0-9a-f]{2})+/gi, (run) =>
      decode(Uint8Array.from(run.slice(1).split("%"), (digits) => parseInt(digits, 16))));
  }
}
