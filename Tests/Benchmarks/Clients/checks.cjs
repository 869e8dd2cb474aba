// Checks addresses in Node.js. ../client_costs.py describes the input and output.

const https = require("https");
const { createInterface } = require("readline");
// Clients/Node, which the row compiles into a folder of NODE_PATH.
const { Quell } = require("built-client");

const MAIL = { stream: "marketing", topic: "news" };
const OPTIONS = {
  method: "POST", agent: new https.Agent({ keepAlive: true }),
  headers: { Authorization: `Bearer ${process.env.QUELL_KEY}`, "Content-Type": "application/json" },
};
const quell = new Quell();

function post(route, body) {
  return new Promise((resolve, reject) => {
    https.request(process.env.QUELL_NODES + route, OPTIONS, (response) => {
      const parts = [];
      response.on("data", (part) => parts.push(part));
      response.on("end", () => resolve(JSON.parse(Buffer.concat(parts))));
    }).on("error", reject).end(JSON.stringify(body));
  });
}

async function allowed(route, addresses) {
  if (!route) return (await quell.check(addresses, MAIL)).toSend.length;
  const { results } = await post(route, { ...MAIL, addresses });
  return results.filter((result) => result.decision === "allow").length;
}

async function main() {
  for await (const line of createInterface({ input: process.stdin })) {
    const [route, lists] = JSON.parse(line);
    const before = process.cpuUsage();
    let count = 0;
    for (const addresses of lists) count += await allowed(route, addresses);
    const { user, system } = process.cpuUsage(before);
    console.log(JSON.stringify([(user + system) / 1e6, count]));
  }
}

main();
