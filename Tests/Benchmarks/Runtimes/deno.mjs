// `deno run deno.mjs PORT` serves each handler at /f/NAME/, all in one heap.
/* global Deno */

import * as plain from "./handlers.mjs";
import { letter } from "./markdown.mjs";

const handlers = { ...plain, letter };

Deno.serve({ port: Number(Deno.args[0]), hostname: "127.0.0.1" },
  (request) => handlers[/\/f\/([a-z]+)/.exec(request.url)[1]](request));
