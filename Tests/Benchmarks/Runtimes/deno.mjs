// `deno run deno.mjs PORT` serves each handler of handlers.mjs at /f/NAME/, all in one heap.
/* global Deno */

import * as handlers from "./handlers.mjs";

Deno.serve({ port: Number(Deno.args[0]), hostname: "127.0.0.1" },
  (request) => handlers[/\/f\/([a-z]+)/.exec(request.url)[1]](request));
