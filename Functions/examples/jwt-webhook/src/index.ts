// Receives a webhook with `Authorization: Bearer TOKEN`, where TOKEN is a JSON Web Token that the
// provider has signed with Ed25519.

import type { Context, Env } from "quell";

interface Claims { iss?: string; aud?: string | string[]; exp?: number }

const base64url = (text = ""): Uint8Array =>
  Uint8Array.from(atob(text.replace(/-/g, "+").replace(/_/g, "/")), (one) => one.charCodeAt(0));

async function isGenuine(request: Request, env: Env, now: number): Promise<boolean> {
  const token = /^Bearer +([\w-]+\.([\w-]+))\.([\w-]{86})$/i.exec(
    request.headers.get("authorization") ?? "");
  if (!token) return false;
  const [, signed, payload, signature] = token;
  // The key decides the algorithm. A forger could choose the token's own `alg`.
  const key = await crypto.subtle.importKey(
    "raw", base64url(env.PUBLIC_KEY), "Ed25519", false, ["verify"]);
  const message = new TextEncoder().encode(signed);
  if (!await crypto.subtle.verify("Ed25519", key, base64url(signature), message)) return false;
  const { iss, aud, exp = 0 }: Claims = JSON.parse(new TextDecoder().decode(base64url(payload)));
  // The provider signs other customers' tokens with the same key.
  return iss === env.ISSUER && [aud].flat().includes(env.AUDIENCE) && now < exp * 1000;
}

export default {
  async fetch(request: Request, env: Env, ctx: Context): Promise<Response> {
    if (!await isGenuine(request, env, ctx.now)) {
      console.warn("refused a token that has expired, or does not match the variables");
      return new Response("The token is not valid.\n", { status: 401 });
    }
    const event = await request.json<{ type: string; email: string }>();
    if (event.type === "complaint") ctx.suppress({ address: event.email, reason: "complaint" });
    else ctx.ignored++;
    return new Response("ok\n");
  },
};
