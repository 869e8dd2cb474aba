// The digests and HMAC of the Web Cryptography API. The node computes them; this file checks the
// arguments. The engine loads it only for a script that uses `crypto.subtle`.

import { atob, bytesOf, copyOf } from "./encoding";
import { Bytes, natives } from "./natives";

type Source = ArrayBuffer | ArrayBufferView;
type Algorithm = string | { name: string; hash?: Algorithm; length?: number };
interface JsonWebKey { kty?: string; k?: string; alg?: string; use?: string; key_ops?: string[] }

/** By their numbers in Docs/reference/abi.md. */
const HASHES = ["", "SHA-1", "SHA-256", "SHA-384", "SHA-512"];
const VERIFY = Object.freeze(["verify"]);
const secrets = new WeakMap<CryptoKey, { hash: number; bytes: Uint8Array }>();

function fail(name: string, message: string): never {
  throw Object.assign(new Error(message), { name });
}

const nameOf = (algorithm?: Algorithm): string =>
  String(typeof algorithm === "object" ? algorithm?.name : algorithm).toUpperCase();

function hashNumber(algorithm?: Algorithm): number {
  if (algorithm === "SHA-256") return 2;
  const number = HASHES.indexOf(nameOf(algorithm));
  if (number < 1) fail("NotSupportedError", `the hash must be one of:${HASHES.join(" ")}`);
  return number;
}

function requireHMAC(algorithm: Algorithm): void {
  if (algorithm === "HMAC" || nameOf(algorithm) === "HMAC") return;
  fail("NotSupportedError", "the algorithm must be HMAC, or a public key's that the bundle names");
}

function usagesOf(wanted: string[]): readonly string[] {
  // The usual case is shared, because freezing an array is slow.
  if (Array.isArray(wanted) && wanted.length === 1 && wanted[0] === "verify") return VERIFY;
  const usages = [...new Set(wanted)];
  if (usages.length === 0 || !usages.every((usage) => usage === "sign" || usage === "verify")) {
    fail("SyntaxError", 'the usages must be "sign", "verify" or both');
  }
  return Object.freeze(usages);
}

function keyBytes(
  format: string, key: unknown, hash: number, usages: readonly string[],
): Uint8Array {
  if (format === "raw") return copyOf(key as Source);
  if (format !== "jwk") fail("NotSupportedError", 'the format must be "raw" or "jwk"');
  const { kty, k, alg, use, key_ops: operations } = key as JsonWebKey;
  if (kty !== "oct" || typeof k !== "string" || !/^[\w-]*={0,2}$/.test(k)) {
    fail("DataError", 'the key needs `kty: "oct"`, and `k` in base64url');
  }
  if (alg !== undefined && alg !== `HS${HASHES[hash].slice(4)}` || (use ?? "sig") !== "sig"
    || usages.some((usage) => operations?.includes(usage) === false)) {
    fail("DataError", "the key's `alg`, `use` or `key_ops` does not allow this use");
  }
  return Uint8Array.from(atob(k.replace(/-/g, "+").replace(/_/g, "/")), (c) => c.charCodeAt(0));
}

class CryptoKey {
  readonly type = "secret";

  constructor(
    readonly algorithm: object, readonly extractable: boolean, readonly usages: readonly string[],
  ) {
    Object.freeze(this);
  }

  get [Symbol.toStringTag](): string { return "CryptoKey"; }
}

const readable = (source: Source): Bytes =>
  source instanceof ArrayBuffer || source instanceof Uint8Array ? source : bytesOf(source);

function hmac(algorithm: Algorithm, key: CryptoKey, usage: string, data: Source): ArrayBuffer {
  requireHMAC(algorithm);
  const secret = secrets.get(key);
  if (!secret) throw new TypeError("the key must be the awaited result of importKey");
  if (!key.usages.includes(usage)) fail("InvalidAccessError", `the key's usages lack "${usage}"`);
  return natives.hash(secret.hash, readable(data), secret.bytes);
}

const subtle = {
  async digest(algorithm: Algorithm, data: Source): Promise<ArrayBuffer> {
    return natives.hash(hashNumber(algorithm), readable(data));
  },

  async importKey(
    format: string, source: unknown, algorithm: Algorithm, extractable: boolean, wanted: string[],
  ): Promise<CryptoKey> {
    requireHMAC(algorithm);
    const { hash: name, length } = algorithm as Exclude<Algorithm, string>;
    const hash = hashNumber(name);
    const usages = usagesOf(wanted);
    const bytes = keyBytes(format, source, hash, usages);
    const bits = 8 * bytes.length;
    if (bits === 0) fail("DataError", "the key is empty; is its secret set?");
    if ((length ?? bits) !== bits) fail("DataError", "`length` must be the key's length in bits");
    const described = { name: "HMAC", hash: { name: HASHES[hash] }, length: bits };
    const key = new CryptoKey(described, Boolean(extractable), usages);
    secrets.set(key, { hash, bytes });
    return key;
  },

  async sign(algorithm: Algorithm, key: CryptoKey, data: Source): Promise<ArrayBuffer> {
    return hmac(algorithm, key, "sign", data);
  },

  async verify(
    algorithm: Algorithm, key: CryptoKey, signature: Source, data: Source,
  ): Promise<boolean> {
    return natives.areEqual(hmac(algorithm, key, "verify", data), readable(signature));
  },
};

Object.assign(globalThis, { crypto: { subtle }, CryptoKey });
