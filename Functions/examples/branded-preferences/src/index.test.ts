// Tests of the page, which `quell fn test` runs.

import { assert, context, test } from "quell:test";
import type { PageState } from "quell";
import handlers from "./index";

async function shown(changes: Partial<PageState>): Promise<string> {
  const ctx = context({ link: { state: { ...context().link.state, ...changes } } });
  return (await handlers.fetch(new Request("/u/"), {}, ctx)).text();
}

test("shows a title as text", async () => {
  const text = await shown({ choices: [
    { id: "00000001", name: "a", title: "<b>", description: null, subscription: "subscribed" }] });
  assert.match(text, /<bdi>&lt;b&gt;<\/bdi>/);
});

test("offers no pause for transactional mail", async () => {
  assert.match(await shown({}), /Pause for/);
  assert.ok(!(await shown({ canPause: false })).includes("Pause for"));
});
