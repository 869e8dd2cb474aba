// Serves links that end in a JSON Web Token, signed with HS256, whose claim `email` is the address.

import { type Context, type Env, html } from "quell";

const utf8 = (text = ""): Uint8Array => new TextEncoder().encode(text);
const base64url = (text: string): Uint8Array =>
  Uint8Array.from(atob(text.replace(/-/g, "+").replace(/_/g, "/")), (c) => c.charCodeAt(0));

/** The recipient of a genuine token; null for any other. */
async function recipient(token: string, env: Env): Promise<string | null> {
  const parts = /^([\w-]+\.([\w-]+))\.([\w-]{43})$/.exec(token);
  if (!parts) return null;
  const [, signed, claims, signature] = parts;
  // The algorithm is fixed here, because a forger chooses the `alg` in the token's header.
  const key = await crypto.subtle.importKey(
    "raw", utf8(env.OLD_LINK_KEY), { name: "HMAC", hash: "SHA-256" }, false, ["verify"]);
  if (!await crypto.subtle.verify("HMAC", key, base64url(signature), utf8(signed))) return null;
  // `exp` is ignored: a recipient who opens an old message still wants to unsubscribe.
  const { email } = JSON.parse(new TextDecoder().decode(base64url(claims)));
  return typeof email === "string" ? email : null;
}

const page = (content: unknown, status = 200): Response => new Response(
  html`<!doctype html><html lang="en"><meta name="viewport" content="width=device-width">
<title>Unsubscribe</title><main>${content}</main>`, { status });

export default {
  async fetch(request: Request, env: Env, ctx: Context): Promise<Response> {
    const address = await recipient(ctx.path, env);
    if (!address) {
      console.warn("refused a token that does not match OLD_LINK_KEY, or has no `email`");
      return page("This link is not valid.", 404);
    }
    if (request.method !== "POST") {
      return page(html`<form method="post"><button>Unsubscribe ${address}</button></form>`);
    }
    // Both the page's button and a mailbox provider's one-click request arrive here.
    ctx.suppress({ address, reason: "unsubscribe", stream: "marketing" });
    return page("You are unsubscribed.");
  },
};
