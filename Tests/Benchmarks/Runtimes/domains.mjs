// A handler whose top level keeps a list in memory. runtimes.py writes domains.json.

import { domains, subdomains } from "./domains.json";

const DOMAINS = new Set(domains);
for (const prefix of subdomains) for (const domain of domains) DOMAINS.add(prefix + domain);

export async function listed(request) {
  const isListed = DOMAINS.has(request.url.slice(request.url.indexOf("?") + 1));
  return new Response(isListed ? "listed\n" : "unknown\n", { status: isListed ? 200 : 404 });
}
