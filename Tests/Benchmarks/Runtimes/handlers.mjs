// The handlers of runtimes.py, for Quell and Deno. njs.mjs has the same for nginx.

const ENTITIES = { "&": "&amp;", "<": "&lt;", ">": "&gt;", '"': "&quot;", "'": "&#39;" };
const escaped = (text) => text.replace(/[&<>"']/g, (found) => ENTITIES[found]);
const TOPICS = Array.from({ length: 20 }, (_, n) => ({
  id: `t${n}`, title: `News & offers, part ${n}`,
  description: `What is new in department ${n}, about once a week.`,
}));

export async function hello() { return new Response("Hello, Ada!\n"); }

export async function hook(request) {
  let bounces = 0;
  for (const event of await request.json()) if (event.event === "bounce") bounces++;
  return Response.json({ bounces });
}

/* global globalThis */
// Node.js 20 has its own native method, and the previous release of Quell has none.
const fromHex = Uint8Array.fromHex ?? ((digits) => globalThis.Buffer?.from(digits, "hex")
  ?? Uint8Array.from(digits.match(/../g), (pair) => parseInt(pair, 16)));

export async function sign(request) {
  const signature = fromHex(request.headers.get("x-signature"));
  const key = await crypto.subtle.importKey(
    "raw", new TextEncoder().encode("example-key"), { name: "HMAC", hash: "SHA-256" }, false,
    ["verify"]);
  const isGood = await crypto.subtle.verify("HMAC", key, signature, await request.arrayBuffer());
  return new Response(isGood ? "good\n" : "forged\n", { status: isGood ? 200 : 401 });
}

export async function page(request) {
  const name = new URL(request.url).searchParams.get("name") ?? "";
  const rows = TOPICS.map((topic) => `<li><label><input type="checkbox" name="${
    escaped(topic.id)}"> ${escaped(topic.title)}</label><p>${
    escaped(topic.description)}</p></li>`).join("");
  return new Response(
    `<!doctype html><title>Preferences</title><h1>Hello, ${
      escaped(name)}</h1><form method="post"><ul>${rows}</ul></form>`,
    { headers: { "content-type": "text/html; charset=utf-8" } });
}
