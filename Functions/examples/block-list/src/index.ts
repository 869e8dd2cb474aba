// Denies marketing mail to the addresses and domains in the folder `lists`.

import type { Message, Verdict } from "quell";

const addresses = new LookupTable("addresses");
const domains = new LookupTable("domains");

export default {
  check({ address }: Message): Verdict {
    if (addresses.has(address)) return { deny: "blocked_address" };
    if (domains.has(address)) return { deny: "blocked_domain" };
    return "allow";
  },
};
