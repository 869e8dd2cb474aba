// A node in memory: the fake's responses to the routes of the HTTP API.

import { type Attempt, Endpoint, type Request } from "../endpoint";
import { Failure } from "../errors";
import type { PreferenceChange } from "../preferences";
import { personOf, type Records, refuse, type Scope } from "./records";

/** The fields of a request's query and body, of which each route reads some. */
interface Fields extends PreferenceChange {
  address: string;
  addresses: string[];
  topic?: string;
  reason?: string;
  until?: string;
}
type Response = Record<string, unknown>;

/** What turning a topic on removes without `lift`. */
const OPT_OUTS = ["unsubscribe", "import", "pause"];

/** @internal */
export class FakeNode extends Endpoint {
  isDown = false;
  /** By URL: the recipient hash and the scope. */
  readonly links = new Map<string, [string, Scope]>();
  readonly #byIdempotencyKey = new Map<string, { body?: string; response: Response }>();

  constructor(readonly records: Records) {
    super("http://quell.invalid", "fake");
  }

  override async call(given: Request, attempt: Attempt): Promise<Response> {
    if (this.isDown) throw new Failure("the fake is down");
    const body = typeof given.body === "function" ? given.body(attempt) : given.body;
    const request = { ...given, body };
    const key = request.headers?.["Idempotency-Key"];
    if (!key) return this.#respond(request);
    const first =
      this.#byIdempotencyKey.get(key) ?? { body: request.body, response: this.#respond(request) };
    this.#byIdempotencyKey.set(key, first);
    if (first.body === request.body) return first.response;
    return refuse(422, "The idempotency key was used for another request.");
  }

  override async stream(): Promise<never> {
    return unsupported("the change feed");
  }

  #respond({ method, path, body }: Request & { body?: string }): Response {
    const [route, query] = path.split("?");
    const fields: Fields = JSON.parse(body ?? "{}");
    new URLSearchParams(query).forEach((value, name) => Object.assign(fields, { [name]: value }));
    switch (`${method} ${route}`) {
      case "POST /v1/check": return this.#check(fields, false);
      case "POST /v1/prepare": return this.#check(fields, true);
      // Observing changes nothing, and the fake keeps no counts.
      case "POST /v1/observe": return { outcomes: [] };
      case "POST /v1/people": return { people: fields.addresses.map(personOf) };
      case "POST /v1/suppressions": return this.#suppress(fields);
      case "GET /v1/preferences": return this.#preferences(fields);
      case "PUT /v1/preferences": return this.#setPreferences(fields);
      default: return unsupported(route);
    }
  }

  #check({ stream, topic, addresses }: Fields, needsLinks: boolean): Response {
    const scope = this.records.scope(stream, topic);
    const results = addresses.map((address) => {
      const recipient = personOf(address);
      const reason = recipient ? this.records.stopping(recipient, scope)[0]?.reason : "invalid";
      const result = { address, decision: reason ? "deny" : "allow", reason };
      if (!needsLinks || !recipient) return result;
      return { ...result, recipient, ...(reason ? {} : this.#link(recipient, scope)) };
    });
    const isTransactional = this.records.transactional.includes(stream);
    return { results, class: isTransactional ? "transactional" : "marketing" };
  }

  #link(person: string, scope: Scope): Response {
    const url = `https://quell.invalid/u/${String(this.links.size).padStart(32, "0")}`;
    this.links.set(url, [person, scope]);
    const headers =
      { "List-Unsubscribe": `<${url}>`, "List-Unsubscribe-Post": "List-Unsubscribe=One-Click" };
    return { url, headers };
  }

  #suppress({ address, stream, topic, reason, until }: Fields): Response {
    const entry =
      this.records.add(requirePerson(address), this.records.scope(stream, topic), reason, until);
    return { id: String(entry.id), durability: "quorum", until: entry.until?.toISOString() };
  }

  #preferences({ address, stream }: Fields): Response {
    const { records } = this;
    const person = requirePerson(address);
    const names = records.topics.get(records.scope(stream).stream) ??
      refuse(400, "Preferences belong to one stream.");
    const state = (topic: string): Response => {
      const reasons = records.stopping(person, { stream, topic }).map((one) => one.reason);
      return { allowed: reasons.length === 0, stopped_by: [...new Set(reasons)] };
    };
    const topics = names.map((name) =>
      ({ name, title: name, description: null, hidden: false, ...state(name) }));
    const version = `${person}~${stream}~${records.entries.length}`;
    return { version, stream, topics, ...state("*") };
  }

  #setPreferences(fields: Fields): Response {
    const { address, stream, topics, version = "", evidence = {}, lift = [] } = fields;
    // Refuses a wrong address or stream before anything changes.
    this.#preferences(fields);
    const person = requirePerson(address);
    const [on, off] = [true, false].map((wish) => Object.keys(topics)
      .filter((topic) => topics[topic] === wish).map((topic) => this.records.scope(stream, topic)));
    const reasons = ["erasure", ...OPT_OUTS, ...lift];
    const removed = on.flatMap((scope) => this.records.stopping(person, scope)
      .filter((entry) => reasons.includes(entry.reason)).map((entry) => ({ scope, entry })));
    // As on a node, a refused request still stores its opt-outs.
    for (const scope of off) this.records.add(person, scope);
    if (on.length + off.length < Object.keys(topics).length) {
      refuse(400, "Each topic must be true or false.");
    }
    const text = JSON.stringify(evidence).toLowerCase();
    if (on.length > 0 && (text === "{}" || text.includes(address.toLowerCase()))) {
      refuse(400, "`evidence` is required, and must not contain the address.");
    }
    if (on.length > 0 && !version.startsWith(`${person}~${stream}~`)) {
      refuse(400, "Turning a topic on needs this recipient's `version`.");
    }
    const seen = Number(version.split("~")[2]);
    if (removed.some(({ entry }) => entry.id >= seen || entry.reason === "erasure")) {
      refuse(409, "The recipient has opted out since `version`, or was erased.");
    }
    for (const { scope, entry } of removed) entry.exceptions.push(scope);
    return this.#preferences(fields);
  }
}

function requirePerson(address: string): string {
  return personOf(address) ?? refuse(400, "The address is malformed.");
}

function unsupported(feature: string): never {
  return refuse(501, `FakeQuell does not support ${feature}; test with \`quell dev\``);
}
