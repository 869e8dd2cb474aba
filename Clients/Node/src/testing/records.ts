// The fake's suppressions, and the rules that decide which mail they stop.

import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { domainToASCII } from "node:url";

import { Failure } from "../errors";

/** In order of precedence. */
const REASONS = [
  "legal", "erasure", "complaint", "unsubscribe", "hard_bounce", "manual", "import", "soft_bounce",
  "pause",
];
const TENANT_WIDE = ["legal", "erasure", "complaint"];
const STOP_TRANSACTIONAL = ["legal", "erasure", "hard_bounce", "manual"];
const DEFAULT_DAYS: Record<string, number | undefined> = { soft_bounce: 14, pause: 30 };
const LONGEST_DAYS = 5 * 366;
const DAY_MILLIS = 86_400_000;
const ATOM = /[^\p{C}\s."(),:;<>@[\]\\]+/u.source;
const LABEL = /(?!-)[\p{L}\w-]{1,63}(?<!-)/u.source;
const ADDRESS = new RegExp(
  `^(?:"([^"\\p{C}]+)"|(${ATOM}(?:[.]${ATOM})*))@(${LABEL}(?:[.]${LABEL})*|\\[[0-9.]+\\])[.]?$`,
  "u");

/** `*` means all. */
export interface Scope {
  stream: string;
  topic: string;
}
const ALL_MAIL: Scope = { stream: "*", topic: "*" };

export interface Entry {
  id: number;
  person: string;
  scope: Scope;
  reason: string;
  until?: Date;
  /** What the recipient has turned on since. */
  exceptions: Scope[];
}

/** The streams and suppressions of one tenant. */
export class Records {
  readonly entries: Entry[] = [];
  readonly topics: Map<string, readonly string[]>;

  constructor(
    streams: Record<string, readonly string[]>, readonly transactional: readonly string[],
  ) {
    if (![transactional, ...Object.values(streams)].every(Array.isArray)) {
      throw new TypeError("pass topics and transactional streams as arrays");
    }
    const names = [...Object.keys(streams), ...transactional];
    this.topics = new Map(names.map((name) => [name, streams[name] ?? []]));
  }

  /** Refuses names that do not exist. */
  scope(stream: string, topic = "*"): Scope {
    if (stream === "*") return ALL_MAIL;
    const topics = this.topics.get(stream) ?? refuse(404, "Unknown stream; pass it to FakeQuell.");
    if (!["*", ...topics].includes(topic)) refuse(404, "Unknown topic; pass it to FakeQuell.");
    return { stream, topic };
  }

  /** Stores a suppression; without a reason, an opt-out. */
  add(person: string, scope: Scope, reason?: string, until?: string): Entry {
    reason ??= this.transactional.includes(scope.stream) ? "manual" : "unsubscribe";
    if (!REASONS.includes(reason)) refuse(400, `\`reason\` must be one of ${REASONS.join(", ")}.`);
    const entry = {
      id: this.entries.length, person, reason, until: expiry(reason, until), exceptions: [],
      scope: TENANT_WIDE.includes(reason) ? ALL_MAIL : scope,
    };
    this.entries.push(entry);
    return entry;
  }

  /** The suppressions that stop any mail in a scope, in order of precedence. */
  stopping(person: string, scope: Scope): Entry[] {
    const found = this.entries.filter((one) =>
      one.person === person && (!one.until || one.until.getTime() > Date.now()) &&
      (covers(one.scope, scope) || covers(scope, one.scope)) &&
      !one.exceptions.some((on) => covers(on, scope) || covers(on, one.scope)));
    return (this.transactional.includes(scope.stream) ? STOP_TRANSACTIONAL : REASONS)
      .flatMap((reason) => found.filter((one) => one.reason === reason));
  }
}

export function refuse(status: number, detail: string): never {
  throw new Failure(`${status} ${detail}`, status, true);
}

function covers(outer: Scope, inner: Scope): boolean {
  return ["*", inner.stream].includes(outer.stream) && ["*", inner.topic].includes(outer.topic);
}

/** A date means the end of that day. */
function expiry(reason: string, until?: string): Date | undefined {
  const usual = DEFAULT_DAYS[reason];
  if (!until) return usual ? new Date(Date.now() + usual * DAY_MILLIS) : undefined;
  const end = new Date(until.includes("T") ? until : `${until}T23:59:59Z`);
  const days = (end.getTime() - Date.now()) / DAY_MILLIS;
  if (usual && days > 0 && days < LONGEST_DAYS) return end;
  return refuse(400, "`until` is a time in the next 5 years, for `pause` or `soft_bounce`.");
}

/** A hash that is equal for all spellings of an address; null for an invalid one. */
export function personOf(address: string): string | null {
  const found = ADDRESS.exec(address.toLowerCase().normalize("NFC"));
  if (!found) return null;
  const [local, domain] = [found[1] ?? found[2], domainToASCII(found[3]) || found[3]];
  const whole = `${local}@${domain}`;
  if (Buffer.byteLength(local) > 64 || Buffer.byteLength(whole) > 254) return null;
  return createHash("sha256").update(whole).digest("hex").slice(0, 32);
}
