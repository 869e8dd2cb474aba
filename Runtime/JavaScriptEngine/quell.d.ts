// Types of Quell's JavaScript API, level 1. `quell fn new` copies this file into each project.
// Use it with "lib": ["es2022"] and without "dom", so that the compiler rejects what is missing.

// --- The default export -------------------------------------------------------------------------

declare module "quell" {
  /** The default export. The `kind` in function.yaml decides which method Quell calls. */
  export interface Handlers {
    check?(message: Message, ctx: CheckContext): Awaitable<Verdict>;
    /** The request has Content-Type, Accept-Language and the `headers` of function.yaml. */
    fetch?(request: Request, env: Env, ctx: Context): Awaitable<Response>;
    forward?(change: Change, env: Env): Awaitable<Deliveries>;
  }

  type Awaitable<Value> = Value | Promise<Value>;

  /** The `variables` and `secrets` of function.yaml. A secret that is not set is undefined. */
  export type Env = Readonly<Record<string, string | undefined>>;
}

// --- check --------------------------------------------------------------------------------------
// See Docs/functions/rules.md.

declare module "quell" {
  /** A message to check. Its recipient may be suppressed already; "allow" cannot change that. */
  export interface Message {
    /** `*` if the check is for all streams. Null if the node does not know the name. */
    readonly stream: string | null;
    /** Null if the check names no topic. */
    readonly topic: string | null;
    readonly class: "marketing" | "transactional";
    /** The recipient hash, as 32 hexadecimal digits. */
    readonly recipient: string;
    /** In lower case, with the domain in Punycode. Throws unless `sees` lists `address`. */
    readonly address: { readonly local: string; readonly domain: string };
    /** The tenant's name. Throws unless `sees` lists `tenant`. */
    readonly tenant: string;
    /** The campaign tag, or null. Throws unless `sees` lists `tag`. */
    readonly tag: string | null;
    /** From the sender. Throws unless `sees` lists `attributes` or function.yaml has `requires`. */
    readonly attributes: Readonly<Record<string, string>>;
  }

  /**
   * `deny` is one of the `reasons` in function.yaml. `notBefore` denies, and tells the sender to
   * retry at this Date or time in Unix milliseconds. `atMost` applies a frequency cap of 0 to 64
   * messages, where 0 denies; it needs `state` in function.yaml. Any other result, including
   * undefined, fails the call, and the node postpones that message.
   */
  export type Verdict =
    "allow" | "deny" | { deny: string } | { notBefore: Date | number } | { atMost: number };

  export interface CheckContext {
    /** The time of the request in Unix milliseconds; `Date.now()` returns the same. */
    readonly now: number;
    /** The `variables` of function.yaml; undefined in a rule that declares none. */
    readonly env: Env;
  }
}

// --- HTTP functions -----------------------------------------------------------------------------
// See Docs/functions/routes-and-secrets.md.

declare module "quell" {
  export interface Suppression {
    address: string;
    reason: Reason;
    /** Without a stream, the suppression covers all mail of the tenant. */
    stream?: string;
    /** An unknown topic means the whole stream, and then stops no transactional mail. */
    topic?: string;
    /**
     * When the event happened, as a Date or in Unix milliseconds. Unix seconds throw a RangeError.
     * The default is now.
     */
    at?: Date | number;
    /** Skip it if the recipient has, or once had, a suppression that does not expire. */
    unlessKnown?: boolean;
    /** The campaign under which it is counted. An invalid tag is ignored. */
    tag?: string;
    /** The event does not name this scope, so it must stop no transactional mail. */
    inferred?: boolean;
    /** The code of a bounce, such as "5.1.1" or "550". An invalid code is ignored. */
    bounceStatus?: string;
  }

  export interface Context extends CheckContext {
    /** The path after /f/NAME/ or the custom route, still percent-encoded. */
    readonly path: string;
    /** Exists only in functions of kind unsubscribe and preferences. */
    readonly link: Link;
    /**
     * Kind http: stores a suppression if the response has a 2xx status. A 3xx status stores only an
     * unsubscribe or complaint that stops no transactional mail. Needs `capabilities.stage`.
     */
    suppress(suppression: Suppression): void;
    /**
     * The same for a named tenant. Any other than the caller's needs `quell fn grant add`. If
     * `tenant` is not a string, the request gets 503.
     */
    suppressFor(tenant: string, suppression: Suppression): void;
    /**
     * Finishes the job before the response is sent, within the same deadline. If the promise is
     * rejected or never settles, the call fails.
     */
    waitUntil(job: PromiseLike<unknown>): void;
    /** Set this to store the suppressions whatever the status is. */
    keepSuppressions: boolean;
    /** Events that needed no action, and events that were not understood, for metrics. */
    ignored: number;
    unrecognized: number;
    /** Bounces that the sender, the message or the network caused, for metrics. */
    refused: number;
  }

  export type Reason =
    | "unsubscribe" | "complaint" | "hard_bounce" | "soft_bounce" | "manual" | "import" | "legal"
    | "erasure" | "pause";
}

// --- Recipient pages ----------------------------------------------------------------------------
// The node records the opt-out before it calls the function, which renders the result. Forms must
// post to the page's own URL, so leave out `action`. See Docs/functions/custom-pages.md.

declare module "quell" {
  /**
   * What the node did before it called the handler. A preference form gives "chosen" only at
   * `?preferences`, and "confirmed" elsewhere. The page's own form gives "form".
   */
  export type Outcome =
    | "page" | "one-click" | "confirmed" | "confirmed-all" | "chosen" | "form" | "undone"
    | "undo-refused" | "bad-token";

  export interface ListState {
    /** Known for the outcomes "page" and "form", on an up-to-date node that is no cache node. */
    readonly subscription: "subscribed" | "stopped" | "unknown";
    readonly description: string | null;
  }

  /** The state of the link's own topic, or of its stream if it has none. */
  export interface PageState extends ListState {
    /** The last day of a pause, such as 2030-01-31. */
    readonly pausedUntil: string | null;
    readonly signUpUrl: string | null;
    /** The recipient has unsubscribed from all of the tenant's marketing mail. */
    readonly allStopped: boolean;
    /** A bounce keeps the link's mail away. */
    readonly blocked: boolean;
    /** False for transactional mail, which cannot be paused. */
    readonly canPause: boolean;
    /**
     * One for each of `topics`. `id` names the topic in the fields of a form. Names, titles and IDs
     * are always set, and the rest only for the outcomes "page" and "form".
     */
    readonly choices: (ListState & { name: string; title: string; id: string })[];
  }

  export interface Link {
    readonly outcome: Outcome;
    /** The name to show: the one from `quell pages --name`, if the tenant has set it. */
    readonly tenant: string;
    /** Null if the link covers all streams, or all topics. */
    readonly stream: string | null;
    readonly topic: string | null;
    /** The title in the reader's language, or else the name. */
    readonly streamTitle: string | null;
    readonly topicTitle: string | null;
    /** The recipient hash. */
    readonly recipient: string | null;
    /** Kind preferences: the names of the stream's topics, without hidden ones. */
    readonly topics: string[];
    readonly state: PageState;
    /** After an undo: another suppression may still stop the mail. */
    readonly stillStopped: boolean;
    /**
     * The value for a hidden form field named `undo`. It is a placeholder of letters and digits,
     * which any template library leaves as it is, and which the node replaces.
     */
    readonly undoToken: string;
    /** Widens this request's opt-out. Needs `capabilities.stage` and `limits.staged_effects`. */
    suppress(scope: "all" | "stream" | { topic: string }, reason?: Reason): void;
    /**
     * Keeps the text with the opt-out. Returns false, and keeps nothing, if the text is empty or
     * over 1,024 bytes. Needs `capabilities: {forms: true}`.
     */
    attachFeedback(text: string): boolean;
  }
}

// --- forward ------------------------------------------------------------------------------------
// See Docs/functions/forwarding.md and Docs/sending/change-feed.md.

declare module "quell" {
  /** An entry of the change feed. */
  export interface Change {
    readonly cursor: string;
    readonly person: string;
    readonly ref?: string | null;
    /** Present if the tenant stores addresses and the API key has the scope `addresses`. */
    readonly address?: string | null;
    /** `*` stands for all streams or topics. */
    readonly stream: string | null;
    readonly topic: string | null;
    readonly reason: string;
    readonly suppressed: boolean;
    readonly since?: string | null;
    readonly until?: string | null;
    readonly source?: string | null;
    readonly feedback?: string;
    /** Set for a domain rule; `person` is then the hash of this domain. */
    readonly domain?: string;
  }

  /** A request to the host that `quell forward --to` names. */
  export interface Delivery {
    /** The default is POST. */
    method?: "GET" | "POST" | "PUT" | "PATCH" | "DELETE";
    /** Appended to the path of --to; starts with / or ?. */
    path?: string;
    /** The content type is application/json unless you set one, or `body` is a form. */
    headers?: HeadersInit;
    /** Sent as JSON. Give either this or `body`. */
    json?: unknown;
    body?: BodyInit;
    /** Statuses besides 2xx that count as delivered. With 404, a wrong URL loses every change. */
    accept?: number[];
  }

  /**
   * One request, up to 8, or null to skip the change. Undefined is an error, so a forgotten
   * `return` cannot drop an opt-out. A Request has a relative URL. It defaults to GET, which cannot
   * have a body, and sends a string body as text/plain.
   */
  export type Deliveries = Delivery | Request | (Delivery | Request)[] | null;
}

// --- The module "quell" -------------------------------------------------------------------------

declare module "quell" {
  /** Text that `html` does not escape again. As a body, it sets the content type text/html. */
  class Html {
    private constructor();
    private readonly text: string;
    toString(): string;
  }

  /**
   * Escapes & < > " and ' in each value. Arrays are joined; null, undefined and false are left out.
   * Put attribute values in quotes. It does not make a value safe inside <script> or as a URL.
   */
  export const html: {
    (parts: TemplateStringsArray, ...values: unknown[]): Html;
    /** Marks trusted text as HTML. */
    raw(text: string): Html;
  };

  export interface Bounce {
    /** The reporter's code, such as "5.1.1" or 550. */
    status?: string | number | null;
    /** The reply of the recipient's mail server. */
    diagnostic?: string | null;
    /** The recipient. A reply about another mailbox or a missing mail server is not hard. */
    address?: string | null;
  }

  /** Classifies a failed delivery as Quell's own webhook does. `reason` is what to store. */
  export function classifyBounce(bounce: Bounce): {
    class: "hard" | "soft" | "not_about_recipient" | "unknown";
    reason: "hard_bounce" | "soft_bounce" | null;
  };

  export class TimeZone {
    /** Throws a RangeError for an unknown IANA name. */
    constructor(name: string);
    readonly name: string;
    /** Minutes ahead of UTC. */
    offset(time?: Date | number): number;
    /** The local time. January is month 1, and Sunday is weekday 0. */
    clock(time?: Date | number): {
      year: number; month: number; day: number; weekday: number; hour: number; minute: number;
    };
    /** When the local clock next shows this time. */
    next(hour: number, minute?: number, after?: Date | number): Date;
  }
}

// --- LookupTable --------------------------------------------------------------------------------
// Any kind of function, and test files, can read tables. See Docs/functions/lookup-tables.md.

/** A table that function.yaml lists under `tables`. */
declare class LookupTable {
  /** Throws a RangeError if there is no table of this name. */
  constructor(name: string);
  /** An address stands for its domain in a table of domains. */
  has(key: string | { readonly local: string; readonly domain: string }): boolean;
  /** Throws a TypeError if the table has no `value` column. */
  get(key: string | { readonly local: string; readonly domain: string }): string | undefined;
}

// --- Imported files -----------------------------------------------------------------------------
// An imported file is its text, or for an image a `data:` URL.

declare module "*.css" { const text: string; export default text; }
declare module "*.html" { const text: string; export default text; }
declare module "*.txt" { const text: string; export default text; }
declare module "*.gif" { const url: string; export default url; }
declare module "*.jpeg" { const url: string; export default url; }
declare module "*.jpg" { const url: string; export default url; }
declare module "*.png" { const url: string; export default url; }
declare module "*.svg" { const url: string; export default url; }
declare module "*.webp" { const url: string; export default url; }

// --- The module "quell:test" --------------------------------------------------------------------
// This module exists only in test files. See Docs/functions/write-and-test.md.

declare module "quell:test" {
  import type { Context, Link, Message } from "quell";

  /** Defines a test. `body` may be async. */
  export function test(name: string, body: () => unknown): void;

  /** Strict assertions. */
  export const assert: {
    ok(value: unknown, message?: string): void;
    equal(actual: unknown, expected: unknown): void;
    deepEqual(actual: unknown, expected: unknown): void;
    match(text: string, pattern: RegExp): void;
    throws(body: () => unknown, expected?: RegExp | (new (...values: never[]) => unknown)): void;
  };

  /** A marketing message to ada@example.com with these changes, as a node would pass it. */
  export function message(
    changes?: Partial<Omit<Message, "address">> & { address?: string }): Message;

  /** A context that records what the handler stores. */
  export function context(changes?: { now?: number; path?: string; link?: Partial<Link> }):
    Context & { suppressions: unknown[]; feedback: string | null };
}

// --- crypto.subtle ------------------------------------------------------------------------------

type BufferSource = ArrayBuffer | ArrayBufferView;
type HashName = "SHA-1" | "SHA-256" | "SHA-384" | "SHA-512";
type HashAlgorithm = HashName | { name: HashName };
type SignatureName = "HMAC" | "Ed25519" | "RSASSA-PKCS1-v1_5";
type KeyUsage = "sign" | "verify";

declare class CryptoKey {
  private constructor();
  readonly type: "secret" | "public";
  readonly extractable: boolean;
  readonly algorithm: {
    name: string; hash?: { name: HashName }; length?: number; namedCurve?: string;
    modulusLength?: number;
  };
  readonly usages: readonly KeyUsage[];
}

/**
 * `crypto` exists only in a bundle that contains the words `crypto` and `subtle`. Hashing and
 * verifying count against `deadline_ms`.
 */
declare const crypto: {
  readonly subtle: {
    digest(algorithm: HashAlgorithm, data: BufferSource): Promise<ArrayBuffer>;
    /** An empty key is an error. */
    importKey(
      format: "raw" | "jwk", key: BufferSource | { kty: string; k?: string; alg?: string },
      algorithm: { name: "HMAC"; hash: HashAlgorithm }, extractable: boolean,
      usages: readonly KeyUsage[]): Promise<CryptoKey>;
    /**
     * Imports a public key. The bundle must contain the algorithm's name. An RSA key has 1,024 to
     * 4,096 bits, and no "raw" format. A key whose point is not on its curve verifies nothing.
     */
    importKey(
      format: "raw" | "spki" | "jwk", key: BufferSource | object,
      algorithm: "Ed25519" | { name: "Ed25519" } | { name: "ECDSA"; namedCurve: "P-256" }
        | { name: "RSASSA-PKCS1-v1_5"; hash: "SHA-256" | { name: "SHA-256" } },
      extractable: boolean, usages: readonly "verify"[]): Promise<CryptoKey>;
    sign(algorithm: "HMAC" | { name: "HMAC" }, key: CryptoKey, data: BufferSource):
      Promise<ArrayBuffer>;
    /**
     * An HMAC must be whole. An ECDSA signature is r and s in 64 bytes, as in a JSON Web Token; it
     * is not DER.
     */
    verify(
      algorithm: SignatureName | { name: SignatureName }
        | { name: "ECDSA"; hash: "SHA-256" | { name: "SHA-256" } },
      key: CryptoKey, signature: BufferSource, data: BufferSource): Promise<boolean>;
  };
};

// --- Web APIs -----------------------------------------------------------------------------------

type HeadersInit = Iterable<readonly string[]> | Record<string, string>;
type BodyInit =
  string | import("quell").Html | URLSearchParams | FormData | ArrayBuffer | ArrayBufferView;
interface RequestInit { method?: string; headers?: HeadersInit; body?: BodyInit | null }
interface ResponseInit { status?: number; statusText?: string; headers?: HeadersInit }

declare abstract class QuellFields {
  append(name: string, value: string): void;
  set(name: string, value: string): void;
  delete(name: string, value?: string): void;
  get(name: string): string | null;
  getAll(name: string): string[];
  has(name: string, value?: string): boolean;
  forEach(body: (value: string, name: string, fields: this) => void): void;
  entries(): IterableIterator<[string, string]>;
  keys(): IterableIterator<string>;
  values(): IterableIterator<string>;
  [Symbol.iterator](): IterableIterator<[string, string]>;
}

declare class Headers extends QuellFields {
  constructor(init?: HeadersInit);
  getSetCookie(): string[];
}

declare class FormData extends QuellFields {}

declare class URLSearchParams extends QuellFields {
  constructor(init?: string | HeadersInit);
  readonly size: number;
  sort(): void;
}

declare class URL {
  constructor(url: string | URL, base?: string | URL);
  static canParse(url: string, base?: string): boolean;
  href: string;
  protocol: string;
  username: string;
  password: string;
  host: string;
  hostname: string;
  port: string;
  pathname: string;
  search: string;
  hash: string;
  readonly origin: string;
  readonly searchParams: URLSearchParams;
  toJSON(): string;
}

declare abstract class QuellBody {
  readonly headers: Headers;
  /** The whole body, not a stream. */
  readonly body: Uint8Array | null;
  readonly bodyUsed: boolean;
  arrayBuffer(): Promise<ArrayBuffer>;
  bytes(): Promise<Uint8Array>;
  formData(): Promise<FormData>;
  json<Value = unknown>(): Promise<Value>;
  text(): Promise<string>;
}

declare class Request extends QuellBody {
  /** Accepts a relative URL. Throws if the body is a plain object or an array. */
  constructor(input: string | URL | Request, init?: RequestInit);
  readonly method: string;
  /**
   * A handler's request starts with https://quell.invalid, because a function is not told the host
   * name. Quell removes that placeholder from a Location header.
   */
  readonly url: string;
  clone(): Request;
}

declare class Response extends QuellBody {
  constructor(body?: BodyInit | null, init?: ResponseInit);
  static json(value: unknown, init?: ResponseInit): Response;
  static redirect(url: string | URL, status?: number): Response;
  readonly ok: boolean;
  readonly status: number;
  readonly statusText: string;
  clone(): Response;
}

declare class TextEncoder {
  readonly encoding: string;
  encode(text?: string): Uint8Array;
}

declare class TextDecoder {
  constructor(label?: "utf-8" | "utf8", options?: { fatal?: boolean; ignoreBOM?: boolean });
  readonly encoding: string;
  decode(bytes?: ArrayBuffer | ArrayBufferView): string;
}

interface Uint8ArrayConstructor {
  /** Throws a SyntaxError for anything but pairs of hexadecimal digits. */
  fromHex(digits: string): Uint8Array;
}

declare function atob(base64: string): string;
declare function btoa(latin1: string): string;
declare function queueMicrotask(job: () => void): void;
declare const console: Record<
  "debug" | "log" | "info" | "warn" | "error", (...values: unknown[]) => void>;
