// The module "quell:test", which exists only while `quell fn test` runs a test file.
//
// A request has the number of a test at offset 44. Number 0 asks for the names, one on each line.

import { ArgumentWarnings } from "./arguments";
import { requireFinishedJobs, waitUntil } from "./jobs";
import { Dispatch, encode, natives, promiseOf } from "./natives";

type Entries = Record<string, unknown>;

const tests: [name: string, body: () => unknown][] = [];
const warnings = new ArgumentWarnings();

export function test(name: string, body: () => unknown): void {
  if (Date.now() !== 0) throw new TypeError("call test() at the top level of the file");
  tests.push([String(name).replace(/\s+/g, " ").trim() || "unnamed", body]);
}

function shown(value: unknown): string {
  const isJSON = typeof value === "string" || typeof value === "object";
  return isJSON ? JSON.stringify(value) : String(value);
}

function fail(message: string): never {
  throw Object.assign(new Error(message), { name: "AssertionError" });
}

/** The objects of `message()`, which compare as plain objects although their prototypes differ. */
const messageParts = new WeakSet<object>();

function prototypeOf(value: object): unknown {
  return messageParts.has(value) ? Object.prototype : Object.getPrototypeOf(value);
}

function isDeepEqual(a: unknown, b: unknown): boolean {
  if (typeof a !== "object" || typeof b !== "object" || !a || !b) return Object.is(a, b);
  if (prototypeOf(a) !== prototypeOf(b)) return false;
  if (a instanceof Date) return Object.is(Number(a), Number(b));
  if (a instanceof RegExp || a instanceof Error) return String(a) === String(b);
  if (a instanceof ArrayBuffer) {
    return isDeepEqual(new Uint8Array(a), new Uint8Array(b as ArrayBuffer));
  }
  if (a instanceof Map || a instanceof Set) return isDeepEqual([...a], [...b as Set<unknown>]);
  const keys = Object.keys(a);
  return keys.length === Object.keys(b).length
    && keys.every((key) => key in b && isDeepEqual((a as Entries)[key], (b as Entries)[key]));
}

type Expected = RegExp | (new (...values: never[]) => unknown);

function checkError(error: unknown, expected?: Expected): void {
  if (expected instanceof RegExp) {
    if (!expected.test(String(error))) fail(`${error} does not match ${expected}`);
  } else if (expected && !(error instanceof expected)) fail(`${error} is not a ${expected.name}`);
}

export const assert = {
  ok(value: unknown, message?: string): void {
    if (!value) fail(message ?? `${shown(value)} is not truthy`);
  },
  equal(actual: unknown, expected: unknown): void {
    if (!Object.is(actual, expected)) fail(`${shown(actual)}, expected ${shown(expected)}`);
  },
  deepEqual(actual: unknown, expected: unknown): void {
    if (!isDeepEqual(actual, expected)) fail(`${shown(actual)}, expected ${shown(expected)}`);
  },
  match(text: string, pattern: RegExp): void {
    if (!pattern.test(text)) fail(`${shown(text)} does not match ${pattern}`);
  },
  throws(body: () => unknown, expected?: Expected): void {
    try {
      body();
    } catch (error) {
      return checkError(error, expected);
    }
    fail("nothing was thrown");
  },
};

/** The flag of each property that a rule gets only if its manifest asks; as in check.c. */
const SEES_FLAGS = { address: 1, tenant: 4, tag: 8, attributes: 16 };

function addressParts(given: string): Entries {
  const canonical = natives.canonicalAddress(encode(given));
  if (canonical === undefined) {
    warnings.add(`a node calls no rule for ${shown(given.slice(0, 40))}, which is not an address`);
  }
  const address = canonical ?? given;
  const at = address.lastIndexOf("@");
  return { local: address.slice(0, at), domain: address.slice(at + 1) };
}

export function message(given: Entries & { address?: string } = {}): Entries {
  const attributes: Entries = Object.create(null);
  for (const [name, value] of Object.entries(given.attributes ?? {})) {
    if ((value ?? "") !== "") attributes[name] = value;
  }
  const all: Entries = {
    stream: "marketing", class: "marketing", recipient: "0".repeat(32), tenant: "demo", ...given,
    topic: given.topic || null, tag: given.tag || null, attributes,
  };
  messageParts.add(all).add(attributes);
  if (natives.testFlags & SEES_FLAGS.address) {
    all.address = addressParts(given.address ?? "ada@example.com");
  }
  for (const [name, flag] of Object.entries(SEES_FLAGS)) {
    if (!(natives.testFlags & flag)) delete all[name];
  }
  return Object.setPrototypeOf(all, natives.message);
}

export function context(given: Entries = {}): Entries {
  const suppressions: unknown[] = [];
  const ctx = {
    now: Date.now(), path: "", ignored: 0, unrecognized: 0, keepSuppressions: false, suppressions,
    feedback: null as string | null, waitUntil,
    refused: 0,
    suppress(suppression: unknown): void {
      warnings.inspect(suppression);
      suppressions.push(suppression);
    },
    suppressFor(tenant: unknown, suppression: Entries): void {
      warnings.inspectTenant(tenant);
      warnings.inspect(suppression);
      suppressions.push({ ...suppression, tenant });
    },
    ...given,
    link: {
      outcome: "page", tenant: "demo", stream: "marketing", topic: "news", topics: [],
      recipient: "0".repeat(32), stillStopped: false, undoToken: "",
      streamTitle: "marketing", topicTitle: "news",
      state: {
        subscription: "subscribed", description: null, pausedUntil: null, signUpUrl: null,
        choices: [], allStopped: false, blocked: false, canPause: true,
      },
      suppress: (scope: unknown, reason = "unsubscribe"): void =>
        void suppressions.push({ scope, reason }),
      attachFeedback(text: string): boolean {
        const length = encode(text).length;
        if (length === 0 || length > 1024) return false;
        ctx.feedback = text;
        return true;
      },
      ...given.link as Entries | undefined,
    },
  };
  return ctx;
}

natives.bind = (): Dispatch => () => {
  const number = natives.requestWord(44);
  return [promiseOf(number > 0 ? tests[number - 1][1]() : undefined), (): Uint8Array => {
    requireFinishedJobs();
    return encode(number > 0 ? warnings.text : tests.map(([name]) => name).join("\n"));
  }];
};
