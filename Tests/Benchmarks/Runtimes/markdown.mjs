// A handler with a bundled library, for Quell and Deno. runtimes.py writes marked.mjs.

import marked from "./marked.mjs";

export async function letter(request) {
  return new Response(marked.parse(await request.json()),
    { headers: { "content-type": "text/html; charset=utf-8" } });
}
