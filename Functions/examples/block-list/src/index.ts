// Denies marketing mail to the addresses and domains in the folder `lists`, and to subdomains.
// The most specific entry decides, so a listed subdomain of an exception is still denied.

import type { Message, Verdict } from "quell";

const addresses = new LookupTable("addresses");
const additions = new LookupTable("additions");
const domains = new LookupTable("domains");
const exceptions = new LookupTable("exceptions");

// Published lists contain suffixes such as `com.ar`, below which unrelated owners register names.
const COUNTRY_SUFFIX =
  /^(ac|biz|co|com|edu|go|gob|gouv|gov|info|ltd|me|mil|ne|net|nom|or|org|sch)\.[a-z]{2}$/;

export default {
  check({ address }: Message): Verdict {
    if (addresses.has(address) || additions.has(address)) return { deny: "blocked_address" };
    for (let rest = address.domain, dot; (dot = rest.indexOf(".")) >= 0; ) {
      if (exceptions.has(rest)) break;
      if (domains.has(rest) && (rest === address.domain || !COUNTRY_SUFFIX.test(rest))) {
        return { deny: "blocked_domain" };
      }
      rest = rest.slice(dot + 1);
    }
    return "allow";
  },
};
