// The reference of rows sending-day, prepare and opt-out: /v1/prepare and opt-outs as a team would
// build them with Node and Valkey. A batch makes one round trip for its look-ups, and one for the
// campaign's count.
//
//     node node_prepare.js PORT VALKEY_PORT CERTIFICATE KEY [links | mail] [durable]
//
// `links` makes the same links as Quell, and `mail` the same as Quell with a mail domain. With
// `durable`, an opt-out waits until the primary and one replica have flushed it.
/* eslint-env node */

const { createHmac, createSecretKey, randomBytes } = require("crypto");
const { readFileSync } = require("fs");
const https = require("https");
const { json } = require("stream/consumers");
const { createClient } = require("redis");
const { resultWithLinks } = require("./node_links");
const { rule } = require("./role_accounts");

const [port, valkeyPort, certificate, key, ...modes] = process.argv.slice(2);
const valkey = createClient({
  socket: { host: "127.0.0.1", port: Number(valkeyPort) }, isolationPoolOptions: { max: 16 },
});
const secret = createSecretKey(randomBytes(32));

function allowed(address, list, tag) {
  const claims = Buffer.from(`${address} ${list} ${tag}`).toString("base64url");
  const signature = createHmac("sha256", secret).update(claims).digest("base64url");
  const url = `https://u.example.com/u/${claims}.${signature}`;
  const headers = {
    "List-Unsubscribe": `<${url}>`, "List-Unsubscribe-Post": "List-Unsubscribe=One-Click",
  };
  return { address, decision: "allow", url, headers };
}

const resultOf = modes.includes("links") || modes.includes("mail")
  ? (address, isDenied) => resultWithLinks(address, isDenied, modes.includes("mail"))
  : (address, isDenied, list, tag) =>
    isDenied ? { address, decision: "deny" } : allowed(address, list, tag);

async function prepare({ stream, topic, tag, addresses }) {
  const list = `${stream}:${topic}`;
  const all = addresses.map((address) => address.toLowerCase());
  const domains = all.map((address) => address.slice(address.lastIndexOf("@") + 1));
  const distinct = [...new Set(domains)];
  const [left, leftStream, isBlocked] = await Promise.all([
    valkey.smIsMember(list, all), valkey.smIsMember(`${stream}:*`, all),
    valkey.smIsMember("domains", distinct)]);
  const blocked = new Set(distinct.filter((_, at) => isBlocked[at]));
  const unsure = all.filter((_, at) => leftStream[at] && !left[at]);
  const isExcepted = unsure.length ? await valkey.smIsMember(`except:${list}`, unsure) : [];
  const stopped = new Set(unsure.filter((_, at) => !isExcepted[at]));
  const results = all.map((address, at) => resultOf(
    address,
    left[at] || stopped.has(address) || blocked.has(domains[at]) || rule(address) === "deny",
    list, tag));
  await valkey.hIncrBy("tags", tag, results.filter((result) => result.url).length);
  return { results };
}

function optOut({ stream, topic, address }) {
  if (!modes.includes("durable")) return valkey.sAdd(`${stream}:${topic}`, address);
  // WAITAOF blocks its connection, so each opt-out takes one from the pool.
  return valkey.executeIsolated((own) => Promise.all([
    own.sAdd(`${stream}:${topic}`, address), own.sendCommand(["WAITAOF", "1", "1", "0"])]));
}

const tls = { cert: readFileSync(certificate), key: readFileSync(key) };
valkey.connect().then(() => https.createServer(tls, async (request, response) => {
  const body = await json(request);
  const answer = await (request.url === "/v1/prepare" ? prepare(body) : optOut(body));
  response.setHeader("Content-Type", "application/json");
  response.end(JSON.stringify(answer));
}).listen(Number(port), "127.0.0.1"));
