// The reference of row js: the rule of Functions/examples/role-accounts as a team would build it
// without Quell, with Node's HTTP server and a Redis set of suppressed addresses.
//
//     node node_redis.js PORT REDIS_PORT
/* eslint-env node */

const http = require("http");
const { createClient } = require("redis");

const ROLES = new Set(["abuse", "admin", "info", "noreply", "no-reply", "postmaster", "support"]);
const DOMAINS = new Set(require("../../Functions/examples/role-accounts/src/domains.json"));

function rule(address) {
  const [local, domain] = address.split("@");
  if (ROLES.has(local.split("+")[0])) return "deny";
  for (let rest = domain; rest.includes("."); rest = rest.slice(rest.indexOf(".") + 1)) {
    if (DOMAINS.has(rest)) return "deny";
  }
  return "allow";
}

const [port, redisPort] = process.argv.slice(2).map(Number);
const redis = createClient({ socket: { host: "127.0.0.1", port: redisPort } });
redis.connect().then(() => http.createServer(async (request, response) => {
  const query = new URLSearchParams(request.url.slice(request.url.indexOf("?")));
  const address = query.get("address").toLowerCase();
  const list = `${query.get("stream")}:${query.get("topic")}`;
  const decision = await redis.sIsMember(list, address) ? "deny" : rule(address);
  response.setHeader("Content-Type", "application/json");
  response.end(JSON.stringify({ results: [{ address, decision }] }));
}).listen(port, "127.0.0.1"));
