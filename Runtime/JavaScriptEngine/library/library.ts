// The module "quell". The engine evaluates it before each script, so it also sets up the globals.

import { atob, btoa, TextDecoder, TextEncoder } from "./encoding";
import { answerFetch, FetchHandler } from "./fetch";
import { FormData, Headers, URLSearchParams } from "./fields";
import { answerForward, ForwardHandler } from "./forward";
import { Request, Response } from "./http";
import { Dispatch, natives } from "./natives";
import { URL } from "./url";

export { html } from "./html";
export { TimeZone } from "./zone";

const [LINK, CHECK, FORWARD] = [1, 2, 4];

function shown(value: unknown): string {
  if (typeof value !== "object" || value instanceof Error) return String(value);
  try {
    const isList = value instanceof Map || value instanceof Set || value instanceof Headers;
    return JSON.stringify(isList ? [...value] : value);
  } catch {
    return "[object]";
  }
}

const writer = (level: number) => (...values: unknown[]): void =>
  natives.log(level, values.map(shown).join(" "));

Object.assign(globalThis, {
  atob, btoa, FormData, Headers, Request, Response, TextDecoder, TextEncoder, URL, URLSearchParams,
  console: { debug: writer(0), log: writer(1), info: writer(1), warn: writer(2), error: writer(3) },
  queueMicrotask: (job: () => void): void => void Promise.resolve().then(job),
  fetch(): never { throw new TypeError("a function cannot make requests; see quell forward"); },
});
Math.random = natives.random;

// QuickJS ignores the options of these methods, which would silently give the time in UTC.
for (const name of ["toLocaleString", "toLocaleDateString", "toLocaleTimeString"] as const) {
  const plain = Date.prototype[name] as (this: Date) => string;
  Date.prototype[name] = function (this: Date, _locale?: unknown, options?: unknown): string {
    if (options) throw new TypeError('Intl is not available; use TimeZone from "quell"');
    return plain.call(this);
  };
}

natives.message = {
  get address(): never { throw new TypeError("add `sees: [address]` to function.yaml"); },
};

natives.bind = (handlers: unknown, kind: number): Dispatch | undefined => {
  const name = kind === CHECK ? "check" : kind === FORWARD ? "forward" : "fetch";
  if (typeof (handlers as Record<string, unknown> | undefined)?.[name] !== "function") {
    throw new TypeError(`the default export has no ${name}; write export default { ${name}() {} }`);
  }
  if (kind === CHECK) return undefined;
  if (kind === FORWARD) return (request) => answerForward(handlers as ForwardHandler, request);
  return (request) => answerFetch(handlers as FetchHandler, request, kind === LINK);
};
