// The module "quell", which also sets up the web classes. `needs_library` in engine.c lists their
// names.

import { atob, btoa, TextDecoder, TextEncoder } from "./encoding";
import { answerFetch, FetchHandler } from "./fetch";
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

natives.bind = (handlers: unknown, kind: number): Dispatch | undefined => {
  requireMethod(handlers, kind === CHECK ? "check" : kind === FORWARD ? "forward" : "fetch");
  if (kind === CHECK) return undefined;
  if (kind === FORWARD) return (request) => answerForward(handlers as ForwardHandler, request);
  return (request) => answerFetch(handlers as FetchHandler, request, kind === LINK);
};
