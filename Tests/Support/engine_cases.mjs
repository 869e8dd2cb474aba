// Random and awkward uses of the script library, for Tests/Live/engine_comparison.py. The path is
// GROUP-SEED. A group of `values` answers with 100 lines; one of `answers` is the handler itself.
/* global globalThis */

import { html } from "quell";

let seed = 1;
const random = (count) => (seed = seed * 48271 % 2147483647) % count;
const pick = (all) => all[random(all.length)];
const several = (most, make) => Array.from({ length: random(most + 1) }, (_, at) => make(at));
const text = (parts, most) => several(most, () => pick(parts)).join("");
const shown = (value) => JSON.stringify(value, (_, part) =>
  Object.is(part, -0) ? "-0" : part === undefined || typeof part === "number" ? `#${part}` : part);

function json(depth) {
  const kind = random(depth > 3 ? 3 : 6);
  if (kind === 0) {
    return pick(["0", "-0", "1", "-12", "1.5", "1e3", "2147483648", "-2147483648", "1E-2", "0.0",
      "123456789012345678", "999999999999999", "true", "false", "null"]);
  }
  if (kind < 3) {
    const escapes = ["\\n", "\\u00e9", "\\ud83d", '\\"', "\\/", "\\u0000"];
    return `"${text(["a", "abcdefgh", "é", "😀", " ", ...escapes], 4)}"`;
  }
  if (kind === 3) return `[${several(4, () => json(depth + 1)).join(pick([",", " ,\n"]))}]`;
  const name = (at) =>
    random(3) ? "abc"[at] : pick(["a", "0", "17", "__proto__", "é", "", "\\u0061", "then"]);
  return `{${several(3, (at) => `"${name(at)}"${pick([":", " : "])}${json(depth + 1)}`)}}`;
}

function damaged(whole) {
  const at = random(whole.length + 1);
  const piece = pick(["", ...',"\\}]0.e-\t\0x', "\ud800", "\ufeff"]);
  return random(2) ? whole : whole.slice(0, at) + piece + whole.slice(at + random(2));
}

const headerName = () => pick(["Content-Type", "a", "A", "b", "x_y", "1", "Location", "set-cookie",
  "content-length", random(9) ? "c" : pick(["b c", "", "é", "n".repeat(256), 7])]);
const headerValue = () => pick(["v", "v w", " v", "", "é\ud800", 5, "w\t",
  "https://quell.invalid//a", random(9) ? "x" : pick(["a\nb", "\0", "v".repeat(2000)])]);
const headerPairs = () => several(pick([1, 3, 20]), () => [headerName(), headerValue()]);
const init = () => pick([
  () => undefined, () => ({}), () => ({ statusText: "x" }), () => ({ headers: headerPairs() }),
  () => ({ status: pick([200, 204, 304, 404, "201", 199, 600, 200.5, undefined, null]) }),
  () => ({ status: pick([200, 302]), headers: Object.fromEntries(headerPairs()) }),
  () => ({ headers: Object.fromEntries(headerPairs()) }), () => Object.create({ status: 201 }),
  () => ({ headers: pick([undefined, null, new Headers({ a: "b" })]) }),
  () => ({ get status() { return 202; } }), () => new Proxy({ status: 203 }, {})])();
const body = () => pick([null, undefined, "", "é\ud800", "a".repeat(600) + random(9), 5, {},
  html`<b>${"<"}`, new Uint8Array(2), new Uint16Array(2), new URLSearchParams("a=b")]);
const bytes = () => pick([new Uint8Array([1, 2, 3]), new Uint8Array([1, 2, 3]).subarray(1), "k",
  new ArrayBuffer(2), new DataView(new ArrayBuffer(1)), new Uint16Array(2), new Uint8Array()]);

class OwnBytes extends Uint8Array {}
const assigned = (message) => Object.assign(message, { body: pick([
  null, undefined, "", "12 é", 0, 5, false, {}, [49, 306], { length: 1, 0: 49 }, html`1`,
  new Uint8Array([48, 49]).subarray(1), new Uint8Array([49]).buffer, new OwnBytes([49]),
  new Int8Array([49]), new Uint16Array([0x3231]), new DataView(new ArrayBuffer(1))]) });

async function replacing(object, name, replace, use) {
  const original = object[name];
  object[name] = replace(original);
  try {
    return await use();
  } finally {
    Object.assign(object, { [name]: original });
  }
}

const values = {
  json: async () => [await new Response(damaged(json(0))).json()],
  lists() {
    const wide = () => `{${several(70, (at) => `"k${at}":${random(9) ? at : json(3)}`)}}`;
    const all = several(random(20) ? 2 : 40, () => random(9) ? json(2) : wide());
    return new Response(damaged(`[${all}]`) + " ".repeat(pick([0, 33000]))).json();
  },
  bytes() {
    const middle = several(5, () => pick([97, 92, 34, 110, 0xc3, 0xa9, 0xed, 0xa0, 0x80, 0xff, 9]));
    const all = new Uint8Array([...pick([[], [], [0xef, 0xbb, 0xbf]]), 34, ...middle, 34]);
    if (random(3) === 0) return new TextDecoder("utf-8", { fatal: random(2) }).decode(all);
    return new Response(all)[pick(["json", "text", "bytes"])]();
  },
  urls() {
    const url = new URL(
      pick(["https://a.example", "https://a.example/", "https://A.b/", "http://a/", "https://"])
      + text([..."/a.%?#=&+é \\'{:@^|", "..", "%2e", "%20", "%C3%A9", "%ff"], 7));
    const before = [{ ...url }, url.href, [...url.searchParams], url.searchParams.get("a")];
    url.searchParams.append("z", "1");
    return [before, url.href];
  },
  queries: () => [...new URLSearchParams(
    text([..."a=&+%?é", "%2", "%41", "%C3", "%A9", "%ED%A0%80", "%00", "%g1", "%1g", "%3D"], 8))],
  headers() {
    const headers = new Headers(headerPairs());
    const method = () => pick(["get", "has", "set", "append", "delete", "getAll"]);
    return [several(4, () => headers[method()](headerName(), headerValue())), [...headers]];
  },
  async responses() {
    class Own extends Response {}
    const made = pick([
      () => new Response(body(), init()), () => new Own(body(), init()),
      () => Response.json(pick([1, "é", {}, undefined]), init())])();
    return [made instanceof Own, { ...made }, [...made.clone().headers], await made.text(),
      made.bodyUsed];
  },
  async assigned() {
    const message = assigned(pick([new Response("a"), new Request("/a")]));
    const read = await message[pick(["text", "json", "bytes", "arrayBuffer", "clone"])]();
    return [read, read?.constructor.name, read?.byteLength, message.bodyUsed];
  },
  btoa: () => btoa(
    text(["a", "\xff", "\x80", "\0", "bc".repeat(383), random(9) ? "" : "\u0100"], 6)),
  atob: () => atob(text(
    [..."A+/=9", "Zz", "QUJD".repeat(255), random(9) ? "a" : pick([..." \n-é{@:[`"])], 5)),
  async hashes() {
    const hash = pick(["SHA-256", "SHA-256", "SHA-1", { name: "sha-512" }, "MD5"]);
    const usages = pick([["sign"], ["verify"], ["sign", "verify", "sign"], ["sign", "verify"], []]);
    const key = await crypto.subtle.importKey(
      "raw", bytes(), { name: pick(["HMAC", "HMAC", "hmac", "x"]), hash }, false, usages);
    const data = bytes(), signature = await crypto.subtle.sign("HMAC", key, data);
    const given =
      pick([signature, new Uint8Array(32), signature.slice(1), new DataView(signature)]);
    return [key, Object.isFrozen(key.usages), new Uint8Array(signature),
      new Uint8Array(await crypto.subtle.digest(hash, data)),
      await crypto.subtle.verify("HMAC", key, given, data)];
  },
  replaced: () => pick([
    () => replacing(JSON, "parse", (parse) => (given) => ["own", parse(given)],
      () => new Response(json(2)).json()),
    () => replacing(Headers.prototype, "append",
      (append) => function (name, value) { append.call(this, name, `own ${value}`); },
      () => [...new Response("", init()).headers, ...Response.json(1, init()).headers])])(),
  globals: () => random(50) ? 0 : Object.getOwnPropertyNames(globalThis),
};

const suppression = () => ({
  address: pick(["a@example.com", "é\ud800", "", random(20) ? "b" : pick([5, "a".repeat(65536)])]),
  reason: pick(["manual", "complaint", "hard_bounce", random(20) ? "pause" : "other"]),
  stream: pick([undefined, "s", "é", 5,
    random(9) ? "s" : pick(["s".repeat(256), "é".repeat(128)])]),
  topic: pick([undefined, undefined, null, "", "t"]),
  at: pick([undefined, null, 1.7e12, new Date(2e12), random(20) ? 2 ** 53 - 1 : 1.7e9]),
  tag: pick([undefined, "", "t", 5, "t".repeat(64), "t".repeat(65), "é".repeat(33)]),
  inferred: pick([0, 0, 1]), unlessKnown: pick([0, "yes"]),
  bounceStatus: pick([undefined, undefined, "5.1.1", " 4.7.26 ", 512, "5.8.1", "2.0.0", {}]),
});

class Lazy extends Promise {
  then(give) { give(new Response("from then")); }
}

const answers = {
  requests: async (request, env, ctx) => new Response(shown([
    request.url, request.method, [...request.headers], Object.keys(request), request.body,
    await request.text(), Object.entries(env), ctx.now, ctx.path, Math.random()])),
  results: (request, env, ctx) => pick([
    () => new Response(body(), init()), async () => new Response(body(), init()),
    () => Response.redirect("https://quell.invalid/a"), () => "text", () => new Promise(() => {}),
    () => ({ then(give) { give(new Response("late")); } }), () => new Lazy(() => {}),
    async () => { throw new RangeError("no"); },
    () => { queueMicrotask(() => console.log("still runs")); throw 5; },
    () => (ctx.waitUntil(new Promise(() => {})), new Response("")),
    () => (Promise.reject(new Error("lost")), new Response("")),
    () => new Response("x".repeat(16280 + random(40))),
    () => new Response(new Error("where").stack),
    () => (console.warn("é".repeat(random(200)), { a: [1] }, new Headers()), new Response("")),
    () => {
      const late = new Response("a");
      queueMicrotask(() => {
        late.headers.append(pick(["a", "content-type"]), "2");
        ctx.ignored = pick([3, -1, 1.5, "7", undefined]);
      });
      return late;
    }])(),
  bodies: () => assigned(new Response(pick([null, "a"]))),
  rejections(request, env, ctx) {
    if (random(3) === 0) Promise.reject(new Error("lost"));
    if (random(4) === 0) ctx.waitUntil(pick([() => new Promise(() => {}), async () => ctx.link])());
    const result = pick([undefined, "text", new Response(""), Response.json(1)]);
    return pick([() => result, async () => result, async () => { throw result; },
      () => ({ then: (give) => give(result) })])();
  },
  suppressions(request, env, ctx) {
    const own = pick([ctx, ctx, Object.create(ctx), new Proxy(ctx, {})]);
    const tenant = () => pick(["shop", "", 5, "é".repeat(128), "t".repeat(255)]);
    // A tag that reaches the response only through a derived object was lost in 0.8.0.
    const one = () => own === ctx ? suppression() : { ...suppression(), tag: undefined };
    several(3, () => random(2) ? own.suppress(one()) : own.suppressFor(tenant(), one()));
    ctx.refused = pick([0, 0, 2, -1, "3"]);
    ctx.unrecognized = random(3);
    ctx.keepSuppressions = pick([false, true, 1]);
    return new Response("x".repeat(pick([0, 16150 + random(150)])), { headers: { a: "b" } });
  },
  pages(request, env, { link, path }) {
    const { outcome, tenant, stream, topic, streamTitle, topicTitle, recipient, topics } = link;
    if (random(2)) link.suppress(pick(["all", "stream", { topic: "news" }]));
    const facts = [outcome, tenant, stream, topic, streamTitle, topicTitle, recipient, topics,
      link.state, link.stillStopped, link.attachFeedback(pick(["", "é"])), request.url, env, path];
    return new Response(html`${shown(facts)}${link.undoToken}`, pick([{}, {}, { status: 404 }]));
  },
};

async function lines(make) {
  const all = [];
  while (all.length < 100) {
    try {
      all.push(shown(await make()));
    } catch (error) {
      all.push(`${error}`);
    }
  }
  return new Response(all.join("\n"));
}

function begin(number) {
  seed = 7919 * Number(number) % 2147483646 + 1;
  random(2);
}

export default {
  fetch(request, env, ctx) {
    const [group, number] = new URL(request.url).pathname.split("/").pop().split("-");
    begin(number);
    return answers[group] ? answers[group](request, env, ctx) : lines(values[group]);
  },
  forward(change, env) {
    begin(change.seed);
    if (random(9) === 0) Promise.reject(new Error("lost"));
    return pick([null, undefined, [], new Request("/a", { method: "PUT", body: "é" }), several(3,
      () => ({ path: "/b", headers: headerPairs(), json: [change, env], accept: [404] }))]);
  },
};
