// Serves links whose `s` is the HMAC-SHA-256 of the address `e`, in hexadecimal digits.

import { type Context, type Env, html } from "quell";

const utf8 = (text = ""): Uint8Array => new TextEncoder().encode(text);

/** The recipient of a genuine link; null for any other. */
async function recipient(url: URL, env: Env): Promise<string | null> {
  // A `+` that the link does not encode arrives as a space.
  const address = url.searchParams.get("e")?.replaceAll(" ", "+");
  const digits = url.searchParams.get("s")?.match(/[0-9a-f]{64}/i)?.[0];
  if (!address || !digits) return null;
  const signature = Uint8Array.fromHex(digits);
  const key = await crypto.subtle.importKey(
    "raw", utf8(env.OLD_LINK_KEY), { name: "HMAC", hash: "SHA-256" }, false, ["verify"]);
  return await crypto.subtle.verify("HMAC", key, signature, utf8(address)) ? address : null;
}

const page = (content: unknown, status = 200): Response => new Response(
  html`<!doctype html><html lang="en"><meta name="viewport" content="width=device-width">
<title>Unsubscribe</title><main>${content}</main>`, { status });

export default {
  async fetch(request: Request, env: Env, ctx: Context): Promise<Response> {
    const address = await recipient(new URL(request.url), env);
    if (!address) {
      console.warn("refused a link that does not match OLD_LINK_KEY");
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
