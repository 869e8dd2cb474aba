// The reference of row js: the rule of Functions/examples/role-accounts as a team would build it
// without Quell, with Node's HTTP server and a Redis set of suppressed addresses.
//
//     node node_redis.js PORT REDIS_PORT
/* eslint-env node */

const http = require("http");
const { createClient } = require("redis");
const { rule } = require("./role_accounts");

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
