// What the C files give to the library, and what they take from it. natives.c lists the functions.

/**
 * A call that has begun. The engine runs all pending jobs, and passes the promise's value to
 * `write`, which writes the response or returns all of it. After an unhandled rejection it passes
 * the value to `check` instead, and reports that function's exception if there is one.
 */
export type Begun = [
  result: Promise<unknown>, write: (value: unknown) => Uint8Array | void,
  check?: (value: unknown) => void];
export type Dispatch = () => Begun;
export type Bytes = Uint8Array | ArrayBuffer;
type Pairs = [string, string][];

interface Natives {
  decode(bytes: Uint8Array, fatal?: boolean): string;
  encode(text: string): Uint8Array;
  copy(bytes: unknown): Uint8Array | undefined;
  areEqual(one: Bytes, other: Bytes): boolean;
  toBase64(piece: string): string | undefined;
  fromBase64(piece: string): string | undefined;

  // These take only the plain case. Otherwise they return undefined or false, and change nothing.
  plainJSON(bytes: Uint8Array): unknown;
  plainURL(url: object, text: unknown): boolean;
  plainQuery(query: string): Pairs | undefined;
  plainHeaderName(name: unknown): string | undefined;
  plainResponse<Response>(body: unknown, init: unknown, type: string): Response | undefined;

  // The call's request.
  setModels(objects: object[]): void;
  requestWord(offset: number): number;
  field(tag: number): Uint8Array | null;
  fieldText(tag: number): string;
  request<Request>(isLink: boolean): Request;
  environment(): Record<string, string>;
  context<Context>(link?: object): Context;

  // The call's response.
  addField(tag: number, content: Uint8Array | string): number;
  namedValues(pairs: Pairs): Uint8Array;
  statusNumber(text: string): number;
  suppression(
    address: string, stream: string, topic: string, tenant: string | undefined, time: number,
    reason: number, unlessKnown: unknown, inferred: unknown, status: number, tag: unknown,
  ): ArrayBuffer;
  addSuppressions(staged: ArrayBuffer[]): void;
  addBounces(staged: ArrayBuffer[], hasRefused: boolean, refused: number): void;
  endResponse(
    status: number, flags?: number, bodyBytes?: number, ignored?: number, unrecognized?: number,
  ): void;

  escapeHTML(text: string): string;
  log(level: number, text: string, values: unknown[]): void;
  zoneRule(name: string): string | undefined;
  canonicalAddress(bytes: Uint8Array): string | undefined;
  random(): number;
  hash(algorithm: number, bytes: Bytes, key?: Uint8Array): ArrayBuffer;
  verify(algorithm: number, key: Bytes, signature: Bytes, message: Bytes): boolean;
  classifyBounce(status: Uint8Array, diagnostic: Uint8Array, address: Uint8Array): number;
  tableMethod(name: string, wantsValue: boolean): (key: unknown) => unknown;
  /** Checks a script's default export, and returns what answers requests of its kind. */
  bind(handlers: unknown, kind: number): Dispatch | undefined;
  /** The prototype of a check's message. */
  message: object;
  /** False for a bundle of 0.3.0, where a message has no tenant, tag or attributes. */
  strictMessage: boolean;
  /** In a test file: what the function sees, as the flags of a batch of checks. */
  testFlags: number;
}

const scope = globalThis as { quellNatives?: Natives };
export const natives = scope.quellNatives as Natives;
delete scope.quellNatives;

export const decode = natives.decode;
export const encode = natives.encode;

/** What `await` does with a value first. An async function in its place would cost two promises. */
export const promiseOf: (value: unknown) => Promise<unknown> = Promise.resolve.bind(Promise);
