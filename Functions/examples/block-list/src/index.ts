// Denies marketing mail to the addresses and domains in the folder `lists`, and to subdomains.

import type { Message, Verdict } from "quell";

const addresses = new LookupTable("addresses");
const domains = new LookupTable("domains");

export default {
  check({ address }: Message): Verdict {
    if (addresses.has(address)) return { deny: "blocked_address" };
    for (let rest = address.domain, dot; (dot = rest.indexOf(".")) >= 0; ) {
      if (domains.has(rest)) return { deny: "blocked_domain" };
      rest = rest.slice(dot + 1);
    }
    return "allow";
  },
};
