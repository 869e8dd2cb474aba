// Denies marketing mail to role accounts, and to the domains in domains.json and their subdomains.

import type { Message, Verdict } from "quell";
import domains from "./domains.json";

const ROLES = new Set(["abuse", "admin", "info", "noreply", "no-reply", "postmaster", "support"]);
// Addresses arrive in lower case, with an international domain in its xn-- form.
const DOMAINS = new Set(domains.map((domain) => domain.trim().toLowerCase()));
for (const domain of DOMAINS) {
  if (/[^a-z0-9._-]/.test(domain)) throw new Error(`${domain}: use a plain domain, in xn-- form`);
}

export default {
  check(message: Message): Verdict {
    if (message.class === "transactional") return "allow";
    const { local, domain } = message.address;
    const plus = local.indexOf("+");
    if (ROLES.has(plus < 0 ? local : local.slice(0, plus))) return "deny";
    for (let rest = domain, dot; (dot = rest.indexOf(".")) >= 0; rest = rest.slice(dot + 1)) {
      if (DOMAINS.has(rest)) return "deny";
    }
    return "allow";
  },
};
