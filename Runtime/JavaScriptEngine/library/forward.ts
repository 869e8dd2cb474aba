// Calls the `forward` handler, which turns one change into requests for `quell forward`.

import { joined, number } from "./abi";
import { Environment, withoutOrigin } from "./fetch";
import { FieldsInit, Headers } from "./fields";
import { BodyInit, extract, Request } from "./http";
import { Begun, encode, natives, promiseOf } from "./natives";

export interface ForwardHandler { forward(change: unknown, env: Environment): unknown }
interface Delivery {
  method?: string; path?: string; headers?: FieldsInit; body?: BodyInit; json?: unknown;
  accept?: number[];
}

const KEYS = ["method", "path", "headers", "body", "json", "accept"];

function checked(value: unknown): Delivery {
  if (value instanceof Request) {
    const { method, headers, body } = value;
    return { method, headers, body, path: withoutOrigin(value.url) };
  }
  // A mistyped key must not become an empty POST that the other side accepts.
  const keys = typeof value === "object" && value ? Object.keys(value) : [];
  if (keys.length === 0 || !keys.every((key) => KEYS.includes(key))) {
    throw new TypeError(`forward must return null, or requests with only ${KEYS.join(", ")}`);
  }
  return value as Delivery;
}

function encodeDelivery(delivery: Delivery): Uint8Array {
  const { path = "", accept = [], json } = delivery;
  if (!/^$|^[/?]/.test(path)) throw new TypeError("the path must start with / or ?");
  if (json !== undefined && delivery.body !== undefined) {
    throw new TypeError("give either body or json");
  }
  const [bytes, type] = json === undefined
    ? extract(delivery.body) : [encode(JSON.stringify(json)), "application/json"];
  if (type?.startsWith("text/plain") && typeof delivery.body !== "string") {
    throw new TypeError("the body must be text or bytes; use json for an object");
  }
  if (bytes && delivery.method?.toUpperCase() === "GET") {
    throw new TypeError("a GET request cannot have a body");
  }
  const headers = new Headers(delivery.headers);
  // The forwarder sends application/json by default.
  if (type && !/^text\/plain|json$/.test(type) && !headers.has("content-type")) {
    headers.set("content-type", type);
  }
  const method = encode((delivery.method ?? "POST").toUpperCase());
  const [target, lines, body] = [encode(path), natives.namedValues([...headers]), bytes ?? []];
  return joined([
    number(method.length, 1), number(accept.length, 1), number(target.length, 2),
    number(lines.length, 2), number(body.length, 4), method,
    ...accept.map((status) => number(status, 2)), target, lines, body]);
}

function writeDeliveries(result: unknown): void {
  // Only null and [] skip a change: a forgotten `return` must not drop opt-outs.
  const deliveries = result === null ? [] : [result].flat();
  for (const bytes of deliveries.map(checked).map(encodeDelivery)) natives.addField(8, bytes);
  natives.endResponse(200);
}

export function answerForward(handler: ForwardHandler): Begun {
  const result = handler.forward(JSON.parse(natives.fieldText(3)), natives.environment());
  return [promiseOf(result), writeDeliveries];
}
