// Tests of the page, which `quell fn test` runs.

import { assert, context, test } from "quell:test";
import handlers from "./index";

async function answer(comment: string): Promise<[string, string | null]> {
  const ctx = context({ link: { outcome: "form" } });
  const body = new URLSearchParams({ "quell-form": "survey", why: "Other", comment });
  const response = await handlers.fetch(new Request("/u/", { method: "POST", body }), {}, ctx);
  return [await response.text(), ctx.feedback];
}

test("keeps the reason and the comment", async () => {
  const [text, feedback] = await answer("I moved");
  assert.match(text, /Thank you/);
  assert.equal(feedback, "Other: I moved");
});

test("does not give thanks for an answer that it cannot keep", async () => {
  const [text, feedback] = await answer("x".repeat(2000));
  assert.match(text, /not saved/);
  assert.equal(feedback, null);
});
