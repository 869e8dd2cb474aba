// UTF-8, base64 and percent-encoding.

import { decode, encode, natives } from "./natives";

export function bytesOf(source: ArrayBuffer | ArrayBufferView): Uint8Array {
  if (source instanceof ArrayBuffer) return new Uint8Array(source);
  if (!ArrayBuffer.isView(source)) throw new TypeError("expected an ArrayBuffer or a typed array");
  return new Uint8Array(source.buffer, source.byteOffset, source.byteLength);
}

export const isPlainBytes = (value: object): boolean => value.constructor === Uint8Array;

export const copyOf = (source: ArrayBuffer | ArrayBufferView): Uint8Array =>
  natives.copy(source) ?? bytesOf(source).slice();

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

/** The most that base64.c converts at once. */
const PIECE_BYTES = 768, PIECE_DIGITS = 1024;

function invalidCharacter(message: string): never {
  throw Object.assign(new Error(message), { name: "InvalidCharacterError" });
}

function inPieces(
  text: string, size: number, convert: (piece: string) => string | undefined,
): string | undefined {
  let result = "";
  for (let at = 0; at < text.length; at += size) {
    const piece = convert(text.slice(at, at + size));
    if (piece === undefined) return undefined;
    result += piece;
  }
  return result;
}

export function btoa(input: string): string {
  return inPieces(String(input), PIECE_BYTES, natives.toBase64)
    ?? invalidCharacter("btoa accepts only Latin-1 text");
}

function fromBase64(text: string): string | undefined {
  const padding = text.length % 4 > 0 ? 0 : text.endsWith("==") ? 2 : text.endsWith("=") ? 1 : 0;
  if (text.length % 4 === 1) return undefined;
  return inPieces(text.slice(0, text.length - padding), PIECE_DIGITS, natives.fromBase64);
}

export function atob(input: string): string {
  const text = String(input);
  return fromBase64(text) ?? fromBase64(text.replace(/[\t\n\f\r ]/g, ""))
    ?? invalidCharacter("atob accepts only base64");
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
