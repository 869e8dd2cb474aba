// The module "quell", which also sets up the web classes. `needs_library` in engine.c lists their
// names.

import { atob, btoa, TextDecoder, TextEncoder } from "./encoding";
import { answerFetch, Context, FetchHandler } from "./fetch";
import { FormData, Headers, URLSearchParams } from "./fields";
import { answerForward, ForwardHandler } from "./forward";
import { requireMethod } from "./globals";
import { Request, Response } from "./http";
import { Dispatch, natives } from "./natives";
import { URL } from "./url";

export { classifyBounce } from "./bounces";
export { html } from "./html";
export { TimeZone } from "./zone";

const [LINK, CHECK, FORWARD] = [1, 2, 4];

Object.assign(globalThis, {
  atob, btoa, FormData, Headers, Request, Response, TextDecoder, TextEncoder, URL, URLSearchParams,
});

// In the order of `Model` in engine.h.
natives.setModels(
  [{}, new Headers(), new Request(), new Response(), new Context(0, ""), new URL("a:")]);

natives.bind = (handlers: unknown, kind: number): Dispatch | undefined => {
  requireMethod(handlers, kind === CHECK ? "check" : kind === FORWARD ? "forward" : "fetch");
  if (kind === CHECK) return undefined;
  if (kind === FORWARD) return () => answerForward(handlers as ForwardHandler);
  return () => answerFetch(handlers as FetchHandler, kind === LINK);
};
