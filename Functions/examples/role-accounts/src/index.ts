// Denies marketing mail to role accounts, and to the domains in domains.json and their subdomains.

import type { Message, Verdict } from "quell";
import domains from "./domains.json";

const ROLES = new Set(["abuse", "admin", "info", "noreply", "no-reply", "postmaster", "support"]);
const DOMAINS = new Set(domains);

export default {
  check(message: Message): Verdict {
    if (message.class === "transactional") return "allow";
    const { local, domain } = message.address;
    if (ROLES.has(local.split("+")[0])) return "deny";
    for (let rest = domain; rest.includes("."); rest = rest.slice(rest.indexOf(".") + 1)) {
      if (DOMAINS.has(rest)) return "deny";
    }
    return "allow";
  },
};
