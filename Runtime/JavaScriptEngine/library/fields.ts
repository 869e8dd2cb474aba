// The three lists of names and values: URLSearchParams, FormData and Headers.

import { percentDecode, percentEncode } from "./encoding";
import { natives } from "./natives";

export type Pair = [string, string];
export type FieldsInit = Iterable<readonly string[]> | Record<string, string>;

function pairsOf(init: FieldsInit): Iterable<readonly string[]> {
  return Symbol.iterator in init ? init as Iterable<string[]> : Object.entries(init);
}

class Fields {
  _pairs: Pair[] = [];

  _name(name: string): string { return String(name); }
  _pair(name: string, value: string): Pair { return [String(name), String(value)]; }
  _changed(): void { /* URLSearchParams updates its URL here. */ }
  _listed(): Pair[] { return this._pairs; }

  _fill(init: FieldsInit): void {
    for (const pair of pairsOf(init)) {
      if (pair.length !== 2) throw new TypeError("each entry must be a [name, value] pair");
      this.append(pair[0], pair[1]);
    }
  }

  append(name: string, value: string): void {
    this._pairs.push(this._pair(name, value));
    this._changed();
  }

  set(name: string, value: string): void {
    const pair: Pair = this._pair(name, value);
    const first = this._pairs.findIndex(([key]) => key === pair[0]);
    this._pairs = this._pairs.filter(([key]) => key !== pair[0]);
    this._pairs.splice(first < 0 ? this._pairs.length : first, 0, pair);
    this._changed();
  }

  delete(name: string, value?: string): void {
    const key = this._name(name);
    this._pairs = this._pairs.filter(
      (pair) => pair[0] !== key || value !== undefined && pair[1] !== String(value));
    this._changed();
  }

  getAll(name: string): string[] {
    const key = this._name(name), pairs = this._pairs, values: string[] = [];
    for (let at = 0; at < pairs.length; at++) if (pairs[at][0] === key) values.push(pairs[at][1]);
    return values;
  }

  get(name: string): string | null { return this.getAll(name)[0] ?? null; }

  has(name: string, value?: string): boolean {
    return this.getAll(name).some((one) => value === undefined || one === String(value));
  }

  forEach(body: (value: string, name: string, fields: this) => void, self?: unknown): void {
    for (const [name, value] of this) body.call(self, value, name, this);
  }

  entries(): IterableIterator<Pair> {
    return this._listed().map((pair): Pair => [pair[0], pair[1]]).values();
  }

  keys(): IterableIterator<string> { return this._listed().map((pair) => pair[0]).values(); }
  values(): IterableIterator<string> { return this._listed().map((pair) => pair[1]).values(); }
  [Symbol.iterator](): IterableIterator<Pair> { return this.entries(); }
}

const byName = (a: Pair, b: Pair): number => a[0] < b[0] ? -1 : a[0] > b[0] ? 1 : 0;
const formEncode = (text: string): string =>
  percentEncode(text, /[^A-Za-z0-9*\-._ ]+/g).replaceAll(" ", "+");

export function parseQuery(query: string): Pair[] {
  const plain = natives.plainQuery(query);
  if (plain) return plain;
  const pairs: Pair[] = [];
  for (const field of query.replaceAll("+", " ").split("&")) {
    if (field === "") continue;
    const equals = (field + "=").indexOf("=");
    pairs.push([percentDecode(field.slice(0, equals)), percentDecode(field.slice(equals + 1))]);
  }
  return pairs;
}

const withoutQuestionMark = (query: string): string => query[0] === "?" ? query.slice(1) : query;

export class URLSearchParams extends Fields {
  _url?: { _query: string };

  constructor(init: string | FieldsInit = "") {
    super();
    if (typeof init === "object") this._fill(init ?? []);
    else this._pairs = parseQuery(withoutQuestionMark(String(init)));
  }

  _changed(): void {
    if (this._url) this._url._query = this.size > 0 ? `?${this}` : "";
  }

  get size(): number { return this._pairs.length; }

  sort(): void {
    this._pairs.sort(byName);
    this._changed();
  }

  toString(): string {
    return this._pairs.map(([name, value]) => `${formEncode(name)}=${formEncode(value)}`).join("&");
  }
}

export class FormData extends Fields {}

export class Headers extends Fields {
  constructor(init?: FieldsInit) {
    super();
    if (init !== undefined) this._fill(init);
  }

  _name(name: string): string {
    const plain = natives.plainHeaderName(name);
    if (plain) return plain;
    if (!/^[\w!#$%&'*+.^`|~-]+$/.test(name)) throw new TypeError(`invalid header name "${name}"`);
    return String(name).toLowerCase();
  }

  _pair(name: string, value: string): Pair {
    const text = String(value).trim();
    if (text.includes("\n") || text.includes("\r") || text.includes("\0")) {
      throw new TypeError(`invalid header value for "${name}"`);
    }
    return [this._name(name), text];
  }

  _listed(): Pair[] {
    if (this._pairs.length < 2) return this._pairs;
    const sorted = this._pairs.slice().sort(byName), listed: Pair[] = [];
    for (let at = 0; at < sorted.length; at++) {
      const name = sorted[at][0], value = sorted[at][1], last = listed[listed.length - 1];
      if (last?.[0] === name && name !== "set-cookie") last[1] += `, ${value}`;
      else listed.push([name, value]);
    }
    return listed;
  }

  get(name: string): string | null {
    const values = this.getAll(name);
    return values.length > 0 ? values.join(", ") : null;
  }

  getSetCookie(): string[] { return this.getAll("set-cookie"); }
}
