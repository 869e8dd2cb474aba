// Tests of the rule, which `quell fn test` and every deploy run with the real tables.

import { assert, message, test } from "quell:test";
import handlers from "./index";

test("denies a listed domain in any spelling", () => {
  const verdict = handlers.check(message({ address: "ada@Disposable.Example" }));
  assert.deepEqual(verdict, { deny: "blocked_domain" });
});

test("never blocks a large mailbox provider", () => {
  for (const domain of ["gmail.com", "outlook.com", "yahoo.com"]) {
    assert.ok(!new LookupTable("domains").has(domain), `${domain} is on the list`);
  }
});
