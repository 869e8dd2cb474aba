// Tests of the rule, which `quell fn test` runs.

import { assert, message, test } from "quell:test";
import handlers from "./index";

test("denies a role account with a tag", () => {
  assert.equal(handlers.check(message({ address: "info+shop@example.com" })), "deny");
});

test("denies subdomains, but not names that only end alike", () => {
  assert.equal(handlers.check(message({ address: "ada@eu.disposable.example" })), "deny");
  assert.equal(handlers.check(message({ address: "ada@notdisposable.example" })), "allow");
});

test("allows transactional mail", () => {
  const receipt = message({ address: "info@example.com", class: "transactional" });
  assert.equal(handlers.check(receipt), "allow");
});
