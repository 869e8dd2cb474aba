// Receives a webhook with the header `Stripe-Signature: t=SECONDS,v1=HEX`, where HEX is the
// HMAC-SHA-256 of the time, a dot and the body.

import type { Context, Env } from "quell";

interface StripeEvent { type: string; created: number; data: { object: { email?: string | null } } }

const TOLERANCE_SECONDS = 300;
const utf8 = (text = ""): Uint8Array => new TextEncoder().encode(text);

async function isGenuine(request: Request, env: Env, now: number): Promise<boolean> {
  const fields = (request.headers.get("stripe-signature") ?? "").split(",");
  const time = fields.find((field) => field.startsWith("t="))?.slice(2);
  // An old signature may be a replay.
  if (!(Math.abs(now / 1000 - Number(time)) <= TOLERANCE_SECONDS)) return false;
  const [prefix, body] = [utf8(`${time}.`), await request.bytes()];
  const signed = new Uint8Array(prefix.length + body.length);
  signed.set(prefix);
  signed.set(body, prefix.length);
  const key = await crypto.subtle.importKey(
    "raw", utf8(env.STRIPE_WEBHOOK_SECRET), { name: "HMAC", hash: "SHA-256" }, false, ["verify"]);
  // While a secret is being replaced, there is one signature for each secret.
  for (const field of fields.filter((one) => /^v1=[0-9a-f]{64}$/.test(one)).slice(0, 4)) {
    const signature = Uint8Array.fromHex(field.slice(3));
    if (await crypto.subtle.verify("HMAC", key, signature, signed)) return true;
  }
  return false;
}

export default {
  async fetch(request: Request, env: Env, ctx: Context): Promise<Response> {
    if (!await isGenuine(request, env, ctx.now)) {
      console.warn("refused a signature that is old, or does not match STRIPE_WEBHOOK_SECRET");
      return new Response("The signature is not valid.\n", { status: 401 });
    }
    const event = await request.json<StripeEvent>();
    const address = event.type === "customer.deleted" && event.data.object.email;
    if (address) {
      ctx.suppress({ address, reason: "manual", stream: "marketing", at: event.created * 1000 });
    } else ctx.ignored++;
    return new Response("ok\n");
  },
};
