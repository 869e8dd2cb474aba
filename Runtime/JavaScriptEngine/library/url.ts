// URL, as the WHATWG standard defines it, without IDNA and without normalising IP addresses.

import { percentDecode, percentEncode } from "./encoding";
import { parseQuery, URLSearchParams } from "./fields";
import { natives } from "./natives";

const DEFAULT_PORTS = new Map([
  ["http:", "80"], ["https:", "443"], ["ws:", "80"], ["wss:", "443"], ["ftp:", "21"]]);
const PARTS = /^([a-z][a-z0-9+.-]*:)?([^?#]*)(\?[^#]*)?(#[^]*)?$/i;
const AUTHORITY = /^(?:([^:]*)(?::([^]*))?@)?(\[[0-9a-f:.]+\]|[^:@]*)(?::(\d*))?$/i;
const UNSAFE_IN_PATH = /(?:[^!-~]|["#<>?`{}])+/g;
const UNSAFE_IN_USER = /[^\w!$%&'()*+,.~-]+/g;

function invalid(): never { throw new TypeError("Invalid URL"); }

function withoutDots(path: string): string {
  const kept: string[] = [];
  const segments = path.split("/").slice(1);
  segments.forEach((segment, at) => {
    const dots = segment.length <= 6 ? segment.toLowerCase().replaceAll("%2e", ".") : "";
    if (dots === "..") kept.pop();
    if (dots !== "." && dots !== "..") kept.push(segment);
    else if (at === segments.length - 1) kept.push("");
  });
  return "/" + kept.join("/");
}

export class URL {
  _scheme = "";
  _user = "";
  _password = "";
  /** Null in a URL without `//`, such as mailto:. */
  _host: string | null = null;
  _port = "";
  _path = "";
  _query = "";
  _fragment = "";
  _parameters?: URLSearchParams;

  constructor(url: string | URL, base?: string | URL) {
    if (base === undefined && natives.plainURL(this, url)) return;
    this._parse(String(url), base === undefined ? undefined : new URL(base));
  }

  static canParse(url: string, base?: string): boolean {
    try {
      return Boolean(new URL(url, base));
    } catch {
      return false;
    }
  }

  _parse(text: string, base?: URL): void {
    const [, scheme, given, query, fragment] =
      PARTS.exec(text.trim().replace(/[\t\n\r]/g, "")) ?? invalid();
    this._scheme = scheme?.toLowerCase() ?? base?._scheme ?? invalid();
    const isSpecial = DEFAULT_PORTS.has(this._scheme);
    if (scheme && !(isSpecial && this._scheme === base?._scheme)) base = undefined;
    let path = isSpecial ? given.replaceAll("\\", "/") : given;
    let search = query ?? "";
    if (path.startsWith("//") || isSpecial && !base) {
      path = isSpecial ? path.replace(/^\/+/, "") : path.slice(2);
      const end = (path + "/").indexOf("/");
      const [, user, password, host, port] = AUTHORITY.exec(path.slice(0, end)) ?? invalid();
      this.username = user ?? "";
      this.password = password ?? "";
      this.hostname = host;
      if (Number(port) > 65535) invalid();
      this.port = port ?? "";
      path = path.slice(end);
    } else if (base) {
      if (base._host === null && base._path[0] !== "/" && (path || !fragment)) invalid();
      ({ _user: this._user, _password: this._password, _host: this._host, _port: this._port } =
        base);
      if (path === "") [path, search] = [base._path, query ?? base._query];
      else if (path[0] !== "/") path = (base._path.replace(/[^/]*$/, "") || "/") + path;
    }
    if (this._host === null && path[0] !== "/") this._path = percentEncode(path, /[^ -~]+/g);
    else this.pathname = path;
    this.search = search;
    this.hash = fragment ?? "";
  }

  get protocol(): string { return this._scheme; }
  set protocol(scheme: string) {
    this.href = scheme.replace(/:[^]*/, "") + this.href.slice(this._scheme.length - 1);
  }

  get username(): string { return this._user; }
  set username(text: string) { this._user = percentEncode(text, UNSAFE_IN_USER); }

  get password(): string { return this._password; }
  set password(text: string) { this._password = percentEncode(text, UNSAFE_IN_USER); }

  get hostname(): string { return this._host ?? ""; }
  set hostname(text: string) {
    const isSpecial = DEFAULT_PORTS.has(this._scheme);
    const host = isSpecial ? percentDecode(text).toLowerCase() : text;
    if (/[^ -~]/.test(host)) throw new TypeError("Invalid URL: write the host in Punycode");
    if (isSpecial && host === "" || !/^(?:\[[0-9a-f:.]+\]|[^ #%/:<>?@[\\\]^|]*)$/.test(host)) {
      invalid();
    }
    this._host = host;
  }

  get port(): string { return this._port; }
  set port(text: string) {
    const number = parseInt(text, 10);
    if (text === "" || String(number) === DEFAULT_PORTS.get(this._scheme)) this._port = "";
    else if (number >= 0 && number <= 65535) this._port = String(number);
  }

  get host(): string { return this.hostname + (this._port && `:${this._port}`); }
  set host(text: string) {
    const [, , , host, port] = AUTHORITY.exec(text) ?? invalid();
    this.hostname = host;
    if (port) this.port = port;
  }

  get pathname(): string { return this._path; }
  set pathname(text: string) {
    const isSpecial = DEFAULT_PORTS.has(this._scheme);
    const path = percentEncode(isSpecial ? text.replaceAll("\\", "/") : text, UNSAFE_IN_PATH);
    this._path = path === "" && !isSpecial ? "" : withoutDots(path[0] === "/" ? path : `/${path}`);
  }

  get search(): string { return this._query.length > 1 ? this._query : ""; }
  set search(text: string) {
    const unsafe = DEFAULT_PORTS.has(this._scheme) ? /(?:[^!-~]|["#<>'])+/g : /(?:[^!-~]|["#<>])+/g;
    this._query = text && percentEncode(text[0] === "?" ? text : `?${text}`, unsafe);
    if (this._parameters) this._parameters._pairs = parseQuery(this._query.slice(1));
  }

  get searchParams(): URLSearchParams {
    if (!this._parameters) (this._parameters = new URLSearchParams(this._query))._url = this;
    return this._parameters;
  }

  get hash(): string { return this._fragment.length > 1 ? this._fragment : ""; }
  set hash(text: string) {
    const fragment = text[0] === "#" ? text : `#${text}`;
    this._fragment = text && percentEncode(fragment, /(?:[^!-~]|["<>`])+/g);
  }

  get origin(): string {
    return DEFAULT_PORTS.has(this._scheme) ? `${this._scheme}//${this.host}` : "null";
  }

  get href(): string {
    const user = this._user + (this._password && `:${this._password}`);
    const authority = this._host === null ? "" : `//${user && `${user}@`}${this.host}`;
    return this._scheme + authority + this._path + this._query + this._fragment;
  }

  set href(text: string) {
    Object.assign(this, new URL(text), { _parameters: this._parameters });
    this.search = this._query;
  }

  toString(): string { return this.href; }
  toJSON(): string { return this.href; }
}
