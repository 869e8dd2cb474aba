// Calls the `fetch` handler, for a request to /f/NAME/ or to an unsubscribe link.

import { joined, number } from "./abi";
import { ArgumentWarnings, statusNumber } from "./arguments";
import { isPlainBytes } from "./encoding";
import { Pair } from "./fields";
import { ORIGIN, Request, Response } from "./http";
import { requireFinishedJobs, waitUntil } from "./jobs";
import { Begun, decode, encode, natives, promiseOf } from "./natives";

export type Environment = Record<string, string>;
export interface FetchHandler {
  fetch(request: Request, env: Environment, ctx: Context): unknown;
}
interface Suppression {
  address: string; reason: string; stream?: string; topic?: string; at?: Date | number;
  unlessKnown?: boolean; tag?: string; inferred?: boolean; bounceStatus?: string;
}

const OUTCOMES = [
  "", "page", "one-click", "confirmed", "confirmed-all", "undone", "undo-refused", "bad-token", "",
  "chosen", "form"];
const OPT_OUTS = ["one-click", "confirmed", "confirmed-all", "chosen"];
const REASONS = [
  "", "unsubscribe", "complaint", "hard_bounce", "soft_bounce", "manual", "import", "legal",
  "erasure", "pause"];
const SUBSCRIPTIONS = ["unknown", "subscribed", "stopped"];
const FEEDBACK_BYTES = 1024;
/** No template library escapes this text. engine.c replaces it with the node's placeholder. */
const UNDO_TOKEN = "quell0undo0token0placeholder";

function reasonCode(reason: string): number {
  const code = REASONS.indexOf(reason);
  if (code < 1) throw new TypeError(`the reason must be one of:${REASONS.join(" ")}`);
  return code;
}

function millis(time: Date | number): number {
  const value = Math.floor(Number(time));
  // Unix seconds would be read as a day in January 1970, and the event discarded as too old.
  if (value >= 1e11 && Number.isSafeInteger(value)) return value;
  throw new RangeError("at must be a Date or Unix milliseconds");
}

interface ListState { subscription: string; description: string | null }
interface Choice extends ListState { name: string; title: string; id: string }
interface PageState extends ListState {
  pausedUntil: string | null; signUpUrl: string | null; choices: Choice[];
  allStopped: boolean; blocked: boolean; canPause: boolean;
}

/** Reads a field from its start; beyond its end, numbers are 0 and texts are empty. */
class Cursor {
  private _at = 0;
  private readonly _bytes: Uint8Array;
  constructor(bytes: Uint8Array | null) { this._bytes = bytes ?? new Uint8Array(); }
  get isAtEnd(): boolean { return this._at >= this._bytes.length; }

  number(width: number): number {
    let value = 0;
    for (let n = 0; n < width; n++) value += (this._bytes[this._at++] ?? 0) * 256 ** n;
    return value;
  }

  /** A text behind its length, which has `width` bytes. */
  text(width: number): string {
    const length = this.number(width);
    this._at += length;
    return length === 0 ? "" : decode(this._bytes.subarray(this._at - length, this._at));
  }
}

class Link {
  readonly outcome: string;
  readonly tenant: string;
  readonly stream: string | null;
  readonly topic: string | null;
  readonly streamTitle: string | null;
  readonly topicTitle: string | null;
  readonly stillStopped: boolean;
  readonly undoToken = UNDO_TOKEN;
  _suppressions: number[] = [];
  _feedback?: Uint8Array;
  private readonly _names: string[] = [];
  private readonly _claims = natives.field(7);
  private readonly _topics = natives.field(12);
  private readonly _state = natives.field(16);

  constructor() {
    this.outcome = OUTCOMES[natives.field(6)?.[0] ?? 0] || "page";
    this.tenant = natives.fieldText(8);
    for (const names = new Cursor(natives.field(17)); !names.isAtEnd;) {
      this._names.push(names.text(1));
    }
    this.streamTitle = natives.fieldText(9) || null;
    this.topicTitle = natives.fieldText(10) || null;
    this.stream = this._names[0] || this.streamTitle;
    this.topic = this._names[1] || this.topicTitle;
    this.stillStopped = this.outcome === "undone" && natives.fieldText(11) === "stopped";
  }

  get recipient(): string | null {
    if (!this._claims) return null;
    const view = new DataView(this._claims.buffer);
    return [8, 16].map((at) => view.getBigUint64(at, true).toString(16).padStart(16, "0")).join("");
  }

  get topics(): string[] { return this.state.choices.map((choice) => choice.name); }

  get state(): PageState {
    const state = new Cursor(this._state), topics = new Cursor(this._topics);
    const subscription = (): string => SUBSCRIPTIONS[state.number(1)] ?? "stopped";
    const description = (): string | null => [state.text(2), state.text(2)][0] || null;
    const own = subscription();
    const flags = state.number(1);
    const page: PageState = {
      subscription: own, pausedUntil: state.text(2) || null, signUpUrl: state.text(2) || null,
      description: description(), choices: [],
      allStopped: (flags & 1) > 0, blocked: (flags & 2) > 0, canPause: (flags & 16) === 0,
    };
    while (!topics.isAtEnd) {
      const id = topics.number(4).toString(16).padStart(8, "0");
      const title = topics.text(2);
      const name = this._names[2 + page.choices.length] || title;
      page.choices.push(
        { name, title, id, subscription: subscription(), description: description() });
    }
    return page;
  }

  private _topicBytes(name: string): number[] | undefined {
    const choice = this.state.choices.find((one) => one.name === name);
    return choice && number(parseInt(choice.id, 16), 4);
  }

  suppress(scope: "all" | "stream" | { topic: string }, reason = "unsubscribe"): void {
    const claims = this._claims;
    if (!claims || !OPT_OUTS.includes(this.outcome)) {
      throw new TypeError(`cannot suppress when the outcome is "${this.outcome}"`);
    }
    const any = [0, 0, 0, 0];
    const topic = scope === "all" || scope === "stream" ? any : this._topicBytes(scope?.topic);
    if (!topic) throw new TypeError('the scope must be "all", "stream" or a topic of link.topics');
    const stream = scope === "all" ? any : claims.subarray(24, 28);
    this._suppressions.push(...stream, ...topic, reasonCode(reason));
  }

  attachFeedback(text: string): boolean {
    if (typeof text !== "string") throw new TypeError("feedback must be a string");
    const bytes = encode(text);
    const isPosted = this.outcome === "form" || OPT_OUTS.includes(this.outcome);
    if (!isPosted || bytes.length === 0 || bytes.length > FEEDBACK_BYTES) return false;
    this._feedback = bytes;
    return true;
  }
}

export class Context {
  ignored = 0;
  unrecognized = 0;
  refused = 0;
  keepSuppressions = false;
  _staged: ArrayBuffer[] = [];
  _warnings?: ArgumentWarnings;

  constructor(readonly now: number, readonly path: string, readonly _link?: Link) {}

  get link(): Link {
    if (!this._link) throw new TypeError("ctx.link exists only in unsubscribe and preferences");
    return this._link;
  }

  waitUntil(job: unknown): void { waitUntil(job); }

  suppress(wanted: Suppression): void { this._stage(wanted); }

  suppressFor(tenant: string, wanted: Suppression): void {
    this._warnings?.inspectTenant(tenant);
    this._stage(wanted, typeof tenant === "string" ? tenant : "");
  }

  private _stage(wanted: Suppression, tenant?: string): void {
    if (this._link) throw new TypeError("a recipient page must use ctx.link.suppress");
    if (typeof wanted.address !== "string") throw new TypeError("the address must be a string");
    if (wanted.topic && !wanted.stream) throw new TypeError("a topic needs its stream");
    this._warnings?.inspect(wanted);
    this._staged.push(natives.suppression(
      wanted.address, wanted.stream ?? "", wanted.topic ?? "", tenant,
      wanted.at === undefined || wanted.at === null ? 0 : millis(wanted.at),
      reasonCode(wanted.reason), wanted.unlessKnown, wanted.inferred,
      statusNumber(wanted.bounceStatus), wanted.tag));
  }
}

function addLinkFields(link: Link, response: Response, type: string): void {
  const status = link.outcome === "bad-token" ? 404 : 200;
  if (response.status !== status) {
    throw new TypeError(`the status must be ${status} when the outcome is "${link.outcome}"`);
  }
  if (!type.startsWith("text/")) {
    throw new TypeError("a recipient page must have a text/ content type");
  }
  natives.addField(3, new Uint8Array(link._suppressions));
  if (link._feedback) natives.addField(7, link._feedback);
}

export function answerFetch(handler: FetchHandler, isLink: boolean): Begun {
  const ctx = natives.context<Context>(isLink ? new Link() : undefined);
  if (natives.requestWord(60) >>> 24 === 1) ctx._warnings = new ArgumentWarnings();
  const result = handler.fetch(natives.request(isLink), natives.environment(), ctx);
  return [promiseOf(result), (response): void => writeAnswer(response, ctx), requireResponse];
}

function requireResponse(value: unknown): asserts value is Response {
  if (!(value instanceof Response)) throw new TypeError("fetch must return a Response");
}

/** A script can assign anything to `body`. Each element of a list or a string gives one byte. */
function assignedBytes(body: ArrayLike<number>): Uint8Array {
  // The error of release 0.8.0. `joined` would turn such a value into an empty body.
  if (Number.isNaN(Number(body.length))) throw new RangeError("out of bound");
  return joined([body]);
}

function writeAnswer(response: unknown, ctx: Context): void {
  requireResponse(response);
  requireFinishedJobs();
  if (ctx._warnings) {
    natives.addField(1, "quell/warnings");
    natives.addField(2, ctx._warnings.text);
    return natives.endResponse(200);
  }
  let type = response.body ? "application/octet-stream" : "text/plain; charset=utf-8";
  const listed = response.headers._listed(), headers: Pair[] = [];
  // Here and in Headers, an index is several times as fast as an iterator.
  for (let at = 0; at < listed.length; at++) {
    const name = listed[at][0], value = listed[at][1];
    if (name === "content-type") type = value;
    else if (name === "location") headers.push([name, withoutOrigin(value)]);
    else if (name !== "content-length") headers.push([name, value]);
  }
  natives.addField(1, type);
  const body = response.body ?? null;
  const bodyBytes =
    natives.addField(2, body === null ? "" : isPlainBytes(body) ? body : assignedBytes(body));
  if (ctx._link) addLinkFields(ctx._link, response, type);
  const staged = ctx._staged;
  if (staged.length > 0) natives.addSuppressions(staged);
  if (headers.length > 0) natives.addField(6, natives.namedValues(headers));
  const hasRefused = ctx.refused > 0;
  if (hasRefused || staged.length > 0) natives.addBounces(staged, hasRefused, ctx.refused);
  natives.endResponse(
    response.status, ctx.keepSuppressions ? 1 : 0, bodyBytes, ctx.ignored, ctx.unrecognized);
}

/** A URL below the placeholder origin as a path; `//` at its start would name another host. */
export function withoutOrigin(url: string): string {
  return url.startsWith(`${ORIGIN}/`) ? url.slice(ORIGIN.length).replace(/^\/+/, "/") : url;
}
