// Request and Response, as the Fetch standard defines them, with whole bodies in place of streams.

import { copyOf, isPlainBytes, percentEncode, withoutBOM } from "./encoding";
import { FieldsInit, FormData, Headers, Pair, parseQuery, URLSearchParams } from "./fields";
import { Html } from "./html";
import { decode, encode, natives } from "./natives";
import { URL } from "./url";

/** A handler is not told its host name. Quell removes this origin from redirects. */
export const ORIGIN = "https://quell.invalid";

export type BodyInit =
  string | Html | URLSearchParams | FormData | ArrayBuffer | ArrayBufferView | null | undefined;
interface RequestInit { method?: string; headers?: FieldsInit; body?: BodyInit }
interface ResponseInit { status?: number; statusText?: string; headers?: FieldsInit }

const TEXT_TYPE = "text/plain; charset=utf-8", HTML_TYPE = "text/html; charset=utf-8";

// C does the work of these two, unless a script has replaced them.
const { parse } = JSON, { append } = Headers.prototype;

function multipart(form: FormData): [string, string] {
  const parts = [...form].map(([name, value]) => {
    const quoted = name.replace(/["\r\n]/g, encodeURIComponent);
    return `\r\nContent-Disposition: form-data; name="${quoted}"\r\n\r\n${value}\r\n`;
  });
  let boundary = "quell-boundary";
  while (parts.some((part) => part.includes(boundary))) boundary += Math.floor(Math.random() * 10);
  return [
    ["", ...parts, "--\r\n"].join(`--${boundary}`), `multipart/form-data; boundary=${boundary}`];
}

function parseMultipart(text: string, type: string): Pair[] {
  const boundary = /;\s*boundary=(?:"([^"]+)"|([^\s;]+))/i.exec(type);
  const parts = boundary ? `\r\n${text}`.split(`\r\n--${boundary[1] ?? boundary[2]}`).slice(1) : [];
  if (!parts.pop()?.startsWith("--")) throw new TypeError("the multipart body is incomplete");
  return parts.map((part) => {
    const end = part.indexOf("\r\n\r\n");
    const name = /;\s*name=(?:"([^"]*)"|([^\s;]+))/i.exec(part.slice(0, end));
    if (end < 0 || !name) throw new TypeError("a part of the multipart body has no name");
    return [(name[1] ?? name[2]).replace(/%22|%0D|%0A/g, decodeURIComponent), part.slice(end + 4)];
  });
}

/** The bytes of a body, and the content type that it implies. */
export function extract(body: BodyInit): [Uint8Array | null, string?] {
  if (body === null || body === undefined) return [null];
  if (body instanceof ArrayBuffer || ArrayBuffer.isView(body)) return [copyOf(body)];
  const [text, type] =
    body instanceof Html ? [body, HTML_TYPE]
    : body instanceof URLSearchParams ? [body, "application/x-www-form-urlencoded;charset=UTF-8"]
    : body instanceof FormData ? multipart(body)
    : [body, TEXT_TYPE];
  return [encode(String(text)), type];
}

/** A script can assign other things than bytes to `body`. */
const sliced = (body: Uint8Array): Uint8Array => isPlainBytes(body) ? copyOf(body) : body.slice();

class Body {
  readonly headers: Headers;
  body: Uint8Array | null;
  bodyUsed = false;

  constructor(body: BodyInit, headers?: FieldsInit) {
    const [bytes, type] = extract(body);
    this.body = bytes;
    this.headers = new Headers(headers);
    if (type && !this.headers._pairs.some((pair) => pair[0] === "content-type")) {
      this.headers._pairs.push(["content-type", type]);
    }
  }

  _read(): Uint8Array {
    this.bodyUsed = this.body !== null;
    return this.body ?? new Uint8Array();
  }

  async bytes(): Promise<Uint8Array> { return sliced(this._read()); }
  async arrayBuffer(): Promise<ArrayBuffer> { return sliced(this._read()).buffer; }
  async text(): Promise<string> { return withoutBOM(decode(this._read())); }

  async json(): Promise<unknown> {
    const bytes = this._read();
    return (JSON.parse === parse && isPlainBytes(bytes) ? natives.plainJSON(bytes) : undefined)
      ?? JSON.parse(withoutBOM(decode(bytes)));
  }

  async formData(): Promise<FormData> {
    const type = this.headers.get("content-type") ?? "";
    const essence = type.split(";")[0].trim().toLowerCase();
    const text = decode(this._read());
    const form = new FormData();
    if (essence === "application/x-www-form-urlencoded") form._pairs = parseQuery(text);
    else if (essence === "multipart/form-data") form._pairs = parseMultipart(text, type);
    else throw new TypeError("the body's content type is not that of a form");
    return form;
  }
}

export class Request extends Body {
  method: string;
  url: string;

  constructor(input?: string | URL | Request, init: RequestInit = {}) {
    const model = input instanceof Request ? input : undefined;
    super(init.body ?? model?.body, init.headers ?? model?.headers);
    this.method = (init.method ?? model?.method ?? "GET").toUpperCase();
    this.url = model?.url ?? (input === undefined ? "" : new URL(String(input), ORIGIN).href);
    if ((init.body ?? null) === null) return;
    if (this.method === "GET" || this.method === "HEAD") {
      throw new TypeError(`a ${this.method} request cannot have a body; set its method`);
    }
    // The standard would send "[object Object]".
    if (typeof init.body === "object" && extract(init.body)[1]?.startsWith("text/plain")) {
      throw new TypeError("the body must be text or bytes; use JSON.stringify for an object");
    }
  }

  clone(): Request { return new Request(this); }
}

export class Response extends Body {
  readonly status!: number;
  readonly statusText!: string;

  constructor(body?: BodyInit, init: ResponseInit = {}) {
    if (new.target === Response && Headers.prototype.append === append) {
      const plain = typeof body === "object" && body instanceof Html
        ? natives.plainResponse<Response>(String(body), init, HTML_TYPE)
        : natives.plainResponse<Response>(body, init, TEXT_TYPE);
      if (plain) return plain;
    }
    super(body, init.headers);
    this.status = Number(init.status ?? 200);
    this.statusText = init.statusText ?? "";
    if (!Number.isInteger(this.status) || this.status < 200 || this.status > 599) {
      throw new RangeError("the status must be from 200 to 599");
    }
    if (this.body?.length && [204, 205, 304].includes(this.status)) {
      throw new TypeError(`a response with status ${this.status} cannot have a body`);
    }
  }

  static json(value: unknown, init: ResponseInit = {}): Response {
    const text = JSON.stringify(value);
    if (text === undefined) throw new TypeError("the value cannot be written as JSON");
    const plain = Headers.prototype.append === append
      && natives.plainResponse<Response>(text, init, "application/json");
    if (plain) return plain;
    const response = new Response(encode(text), init);
    if (!response.headers.has("content-type")) {
      response.headers.set("content-type", "application/json");
    }
    return response;
  }

  static redirect(url: string | URL, status = 302): Response {
    if (![301, 302, 303, 307, 308].includes(status)) throw new RangeError("not a redirect status");
    const location = percentEncode(String(url), /[^!-~]+/g);
    return new Response(null, { status, headers: { location } });
  }

  get ok(): boolean { return this.status < 300; }
  clone(): Response { return new Response(this.body, this); }
}
