// Imports a public key and verifies signatures with it. test_js_signatures.py compares Quell's
// engine with Node.js.

// The engine offers public keys only to a bundle that names an algorithm.
export const ALGORITHMS = ["Ed25519", "ECDSA", "RSASSA-PKCS1-v1_5"];

const bytes = (text) => Uint8Array.from(atob(text), (one) => one.charCodeAt(0));

export async function result({ format, key, algorithm, attempts }) {
  try {
    const imported = await crypto.subtle.importKey(
      format, format === "jwk" ? key : bytes(key), algorithm, false, ["verify"]);
    const { name, namedCurve, modulusLength, hash } = imported.algorithm;
    const found = [imported.type, name, namedCurve ?? modulusLength ?? null, hash?.name ?? null];
    for (const [signature, message] of attempts) {
      found.push(await crypto.subtle.verify(algorithm, imported, bytes(signature), bytes(message)));
    }
    return found;
  } catch (error) {
    return error.name;
  }
}

export default {
  fetch: async (request) => Response.json(request.body && await result(await request.json())),
};
