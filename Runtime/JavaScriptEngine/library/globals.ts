// The globals that every script has. A check that uses no web class gets only this part of the
// library, which makes its memory image, and so each `reset`, a quarter smaller.

import { natives } from "./natives";
import { LookupTable } from "./tables";

const isIterable = (value: object | null): value is Iterable<unknown> =>
  value !== null && Symbol.iterator in value;

function shown(value: unknown): string {
  if (typeof value !== "object" || value instanceof Error) return String(value);
  try {
    return JSON.stringify(isIterable(value) ? [...value] : value);
  } catch {
    return "[object]";
  }
}

const writer = (level: number) => (...values: unknown[]): void =>
  natives.log(level, values.map(shown).join(" "), values);

Object.assign(globalThis, {
  console: { debug: writer(0), log: writer(1), info: writer(1), warn: writer(2), error: writer(3) },
  LookupTable,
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
for (const name of natives.strictMessage ? ["tenant", "tag", "attributes"] : []) {
  Object.defineProperty(natives.message, name, {
    get(): never { throw new TypeError(`add \`${name}\` to \`sees\` in function.yaml`); },
    // Older scripts may keep values of their own under these names.
    set(value: unknown): void {
      Object.defineProperty(this, name, { value, writable: true, enumerable: true });
    },
  });
}

/** Throws unless the script's default export has this method. */
export function requireMethod(handlers: unknown, name: string): undefined {
  if (typeof (handlers as Record<string, unknown> | undefined)?.[name] === "function") return;
  throw new TypeError(`the default export has no ${name}; write export default { ${name}() {} }`);
}

natives.bind = (handlers: unknown): undefined => requireMethod(handlers, "check");
