// Adds public keys to `crypto.subtle`. The node verifies the signatures; this file reads the keys.
// The engine loads it after crypto.ts, and only for a script that names one of the algorithms.

import { atob, bytesOf, copyOf } from "./encoding";
import { natives } from "./natives";

type Source = ArrayBuffer | ArrayBufferView;
type Algorithm = string | { name: string; hash?: Algorithm; namedCurve?: string };
type JsonWebKey = Record<string, string | undefined> & { key_ops?: string[] };
/** What the node gets, and the further properties of the key's `algorithm`. */
type Imported = [bytes: Uint8Array, details?: object];
type Method = (...values: unknown[]) => Promise<unknown>;

/** By their numbers in Docs/reference/abi.md. */
const NAMES = ["", "Ed25519", "ECDSA", "RSASSA-PKCS1-v1_5"];
const ED25519 = 1, ECDSA = 2, RSA = 3;
const JWK_TYPES = ["", "OKP Ed25519", "EC P-256", "RSA "];
const JWK_ALGORITHMS = [[], ["EdDSA", "Ed25519"], ["ES256"], ["RS256"]];
/** In DER: what precedes a raw key in a SubjectPublicKeyInfo, and the identifier of RSA. */
const ED25519_START = "MCowBQYDK2VwAyEA", P256_START = "MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgA";
const RSA_IDENTIFIER = "MA0GCSqGSIb3DQEBAQUA";

const { crypto: { subtle }, CryptoKey } = globalThis as unknown as {
  crypto: { subtle: Record<string, Method> }; CryptoKey: { prototype: object };
};
const { importKey, verify } = subtle;
const keys = new WeakMap<object, [algorithm: number, bytes: Uint8Array, mayVerify: boolean]>();

function check(holds: unknown, name: string, message: string): asserts holds {
  if (!holds) throw Object.assign(new Error(message), { name });
}

const nameOf = (algorithm?: Algorithm): string =>
  String(typeof algorithm === "object" ? algorithm?.name : algorithm).toUpperCase();
const numberOf = (algorithm: Algorithm): number =>
  ["", "ED25519", "ECDSA", "RSASSA-PKCS1-V1_5"].indexOf(nameOf(algorithm));

function requireSHA256(algorithm: Algorithm): void {
  const isRight = typeof algorithm === "object" && nameOf(algorithm.hash) === "SHA-256";
  check(isRight, "NotSupportedError", "with a public key, `hash` must be SHA-256");
}

// DER is handled as Latin-1 text, one character for each byte.
const toBytes = (text: string): Uint8Array => Uint8Array.from(text, (one) => one.charCodeAt(0));

function element(tag: string, content: string): string {
  const { length } = content;
  const size = length < 128 ? [length]
    : length < 256 ? [129, length] : [130, length >> 8, length & 255];
  return tag + String.fromCharCode(...size) + content;
}

/** The content of the first element, and what follows that element. */
function split(text: string): [content: string, rest: string] {
  const first = text.charCodeAt(1), start = first < 128 ? 2 : first - 126;
  const end = start + (first < 128 ? first
    : (start > 3 ? text.charCodeAt(2) << 8 : 0) + text.charCodeAt(start - 1));
  return [text.slice(start, end), text.slice(end)];
}

function rsaKey(modulus: string, exponent: string): [spki: string, details: object] {
  const [n, e] = [modulus, exponent].map((one) => one.replace(/^\0+/, ""));
  const modulusLength = 8 * n.length + 24 - Math.clz32(n.charCodeAt(0));
  check(modulusLength >= 1024 && modulusLength <= 4096 && e.length > 0 && e.length <= 8,
    "DataError", "the key must be an RSA public key of 1024 to 4096 bits");
  const numbers = [n, e].map((one) => element("\x02", one < "\x80" ? one : `\0${one}`)).join("");
  return [
    element("0", atob(RSA_IDENTIFIER) + element("\x03", `\0${element("0", numbers)}`)),
    { modulusLength, publicExponent: toBytes(e), hash: { name: "SHA-256" } }];
}

function fromJWK(number: number, key: JsonWebKey): Imported {
  check(`${key.kty} ${key.crv ?? ""}` === JWK_TYPES[number] && key.d === undefined,
    "DataError", `the key must be a public key of the type ${JWK_TYPES[number].trim()}`);
  check((key.alg === undefined || JWK_ALGORITHMS[number].includes(key.alg))
    && (key.use ?? "sig") === "sig" && key.key_ops?.includes("verify") !== false,
  "DataError", "the key's `alg`, `use` or `key_ops` does not allow this use");
  const part = (name: string): string => {
    const text = key[name];
    check(typeof text === "string" && /^[\w-]{2,700}={0,2}$/.test(text),
      "DataError", `the key needs \`${name}\` in base64url`);
    return atob(text.replace(/-/g, "+").replace(/_/g, "/"));
  };
  if (number === ED25519) return [toBytes(part("x"))];
  if (number === ECDSA) return [toBytes(`\x04${part("x")}${part("y")}`)];
  const [spki, details] = rsaKey(part("n"), part("e"));
  return [toBytes(spki), details];
}

function fromSPKI(number: number, bytes: Uint8Array): Imported {
  const text = String.fromCharCode(...bytes.subarray(0, 600));
  const problem = `the key must be the DER of a SubjectPublicKeyInfo for ${NAMES[number]}`;
  if (number !== RSA) {
    const start = atob(number === ECDSA ? P256_START : ED25519_START);
    check(text.startsWith(start), "DataError", problem);
    return [bytes.subarray(start.length)];
  }
  const [bits] = split(split(split(text)[0])[1]);
  const [modulus, rest] = split(split(bits.slice(1))[0]);
  const [spki, details] = rsaKey(modulus, split(rest)[0]);
  check(spki === text, "DataError", problem);
  return [bytes, details];
}

async function importPublicKey(
  format: string, source: unknown, algorithm: Algorithm, extractable: boolean, usages: string[],
): Promise<object> {
  const number = numberOf(algorithm);
  const curve = number === ECDSA && { namedCurve: Object(algorithm).namedCurve };
  check(!curve || curve.namedCurve === "P-256", "NotSupportedError", "`namedCurve` must be P-256");
  if (number === RSA) requireSHA256(algorithm);
  check(format === "jwk" || format === "spki" || format === "raw" && number !== RSA,
    "NotSupportedError", 'the format must be "spki" or "jwk", or "raw" except for RSA');
  check(usages.every((one) => one === "verify"), "SyntaxError", "a public key can only verify");
  const [bytes, details] = format === "jwk" ? fromJWK(number, source as JsonWebKey)
    : format === "spki" ? fromSPKI(number, copyOf(source as Source)) : [copyOf(source as Source)];
  check(number === RSA || (number === ED25519 ? [32] : [33, 65]).includes(bytes.length),
    "DataError", `the key has the wrong length for ${NAMES[number]}`);
  const key = Object.freeze(Object.assign(Object.create(CryptoKey.prototype), {
    type: "public", algorithm: { name: NAMES[number], ...curve, ...details },
    extractable: Boolean(extractable), usages: usages.slice(0, 1),
  }));
  keys.set(key, [number, bytes, usages.length > 0]);
  return key;
}

async function verifyPublicly(
  algorithm: Algorithm, key: object, signature: Source, message: Source,
): Promise<boolean> {
  const [number, bytes, mayVerify] = keys.get(key) ?? [];
  check(number === numberOf(algorithm) && bytes && mayVerify, "InvalidAccessError",
    'the key must be an awaited key of this algorithm, with the usage "verify"');
  if (number === ECDSA) requireSHA256(algorithm);
  return natives.verify(number, bytes, bytesOf(signature), bytesOf(message));
}

subtle.importKey = (...values) =>
  (numberOf(values[2] as Algorithm) > 0 ? importPublicKey as Method : importKey)(...values);
subtle.verify = (...values) =>
  (numberOf(values[0] as Algorithm) > 0 ? verifyPublicly as Method : verify)(...values);
