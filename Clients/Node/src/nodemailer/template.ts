// A compiled message, from which the plugin makes one copy for each recipient.
//
// A transport reads either the compiled MIME tree or the argument of `sendMail`, so a copy has
// the recipient's envelope, headers and link in both.

import { Buffer } from "node:buffer";

import type { Link } from "../answers";
import { isRecord } from "../arguments";
import { decodeWords, flatten } from "./headers";
import { QUELL_HEADERS } from "./options";
import { cannotReplace, hasPlaceholder, replacePlaceholder } from "./placeholder";
import { namesRecipients, ProviderFields } from "./providers";
import { foldCase, parse, readRecipients } from "./recipients";
import { type DkimOptions, type Mail, type MimeNode, obeysEnvelope, SES } from "./shapes";
import { bufferStreams, isBody, locationOf, partsOf } from "./streams";

/** For a message that is sent without a check. */
export const NO_LINK: Link = { url: "", headers: {} };
/** Headers that are for the plugin, or that name the recipients of other copies. */
const PRIVATE_HEADERS = [...QUELL_HEADERS, "bcc"];
/** The fields that Nodemailer signs by default, which follow RFC 4871, section 5.5. */
const USUALLY_SIGNED = [
  "From", "Sender", "Reply-To", "Subject", "Date", "Message-ID", "To", "Cc", "MIME-Version",
  "Content-Type", "Content-Transfer-Encoding", "Content-ID", "Content-Description", "Resent-Date",
  "Resent-From", "Resent-Sender", "Resent-To", "Resent-Cc", "Resent-Message-ID", "In-Reply-To",
  "References", "List-Help", "List-Subscribe", "List-Post", "List-Owner", "List-Archive",
].join(":");
const SIGNED_FOR_QUELL =
  "List-Id:List-Unsubscribe:List-Unsubscribe-Post:CFBL-Address:CFBL-Feedback-ID";

/** Makes Nodemailer sign Quell's headers. Providers ignore them otherwise. */
export function signQuellHeaders(mail: Mail, transportDkim?: DkimOptions): void {
  const dkim = mail.data.dkim || transportDkim;
  if (!dkim) return;
  const headerFieldNames = `${dkim.headerFieldNames || USUALLY_SIGNED}:${SIGNED_FOR_QUELL}`;
  mail.data.dkim = { ...dkim, headerFieldNames };
}

/** A message that was given as `raw`. One character of these strings is one byte. */
interface RawMessage {
  fields: string[];
  newline: string;
  /** The empty line and the body. */
  rest: string;
}

export class Template {
  /** The envelope recipients, each once. */
  readonly recipients: string[];
  /** The entries that are not exactly one address, as the application wrote them. */
  readonly invalid: string[];
  readonly messageId: string;
  /** The number of copies that the transport has accepted. */
  acceptedCopies = 0;
  readonly #raw?: RawMessage;
  readonly #fields: ProviderFields;
  private readonly obeysEnvelope: boolean;

  /** Reads the message's streams, so that it can be copied. */
  static async read(mail: Mail, transport: { name?: string }): Promise<Template> {
    if (!Array.isArray(mail.message?._headers)) {
      throw new TypeError("the Quell plugin does not support this version of Nodemailer");
    }
    return new Template(mail, transport, await bufferStreams(mail.message));
  }

  /** Changes nothing in the message, and reads no stream or file. */
  constructor(
    readonly mail: Mail,
    transport: { name?: string },
    private readonly streamContents = new Map<unknown, Uint8Array>(),
  ) {
    const { message } = mail;
    this.obeysEnvelope = obeysEnvelope(transport);
    const distinct = new Map<string, string>();
    this.#fields = new ProviderFields(mail, transport);
    const { valid, invalid } =
      readRecipients(mail, transport.name === SES, this.#fields.recipients);
    this.invalid = invalid;
    for (const address of valid) {
      if (!distinct.has(foldCase(address))) distinct.set(foldCase(address), address);
    }
    this.recipients = [...distinct.values()];
    const raw = typeof message._raw === "string" ? Buffer.from(message._raw, "utf8") : message._raw;
    if (isBytes(raw)) this.#raw = parseRaw(raw);
    this.messageId = this.header("message-id") ?? message.messageId();
  }

  /** The envelope sender. */
  get sender(): string | false {
    return this.mail.message.getEnvelope().from;
  }

  /** The error for marketing mail, and for a placeholder, if some recipients cannot be checked. */
  get uncheckedError(): TypeError | undefined {
    const field = this.texts("x-smtpapi").some(namesRecipients) ? "X-SMTPAPI" :
      this.#fields.unchecked;
    if (!field) return undefined;
    return new TypeError(`cannot check the recipients in ${field}; use To, Cc or Bcc`);
  }

  requireCopyable(): void {
    if (this.mail.message._raw && !this.obeysEnvelope) {
      throw new TypeError("the Quell plugin sends `raw` only through Nodemailer's own transports");
    }
  }

  requireKnownHeaders(): void {
    const names = this.mail.message._headers.map(({ key }) => foldCase(key));
    for (const name of names.concat(this.#raw?.fields.map(nameOf) ?? [])) {
      if (name.startsWith("x-quell-") && !QUELL_HEADERS.includes(name)) {
        throw new TypeError(`the header ${name} is unknown; use ${QUELL_HEADERS.join(", ")}`);
      }
    }
  }

  /** The value of the first header with this lower-case name. */
  header(name: string): string | undefined {
    const value = this.#values(name)[0] ?? this.mail.message.getHeader(name);
    return decodeWords(flatten(value)).trim() || undefined;
  }

  /** The decoded and unfolded text of each header with this name. */
  texts(name: string): string[] {
    return this.#values(name).map((value) => decodeWords(flatten(value)).replace(/\s+/g, " "));
  }

  /** The addresses in the headers with this name. */
  addresses(name: string): string[] {
    return this.#values(name).flat(Infinity).flatMap((entry) => parse(this.mail.message, entry));
  }

  #values(name: string): unknown[] {
    return this.#raw?.fields.filter((field) => nameOf(field) === name).map((field) =>
      Buffer.from(field.slice(field.indexOf(":") + 1), "latin1").toString().replace(/\s+/g, " ")) ??
      this.mail.message._headers.flatMap(({ key, value }) => foldCase(key) === name ? [value] : []);
  }

  /** Why no copy can be made with such a link; undefined if one can. */
  errorWith({ url, headers }: Link): Error | undefined {
    try {
      this.#copyMessage(url, Object.keys(headers).map(foldCase), {});
      this.#fields.linked(this.mail.data, url);
      return undefined;
    } catch (error) {
      return error as Error;
    }
  }

  /** The message for all recipients, without the headers that are for the plugin. */
  skipped(): Mail {
    const message = this.#copyMessage("", QUELL_HEADERS, {});
    const data = this.#copyData("", QUELL_HEADERS, {});
    return Object.assign(Object.create(this.mail), { data, message });
  }

  /** The message for one recipient. An envelope sender that the caller chose is kept. */
  copyFor(address: string, link: Link): Mail {
    const headers = { ...link.headers };
    // Recipients filter by a list's ID, so an ID that the sender has set is kept.
    if (this.header("list-id") || !this.#fields.takesListId) delete headers["List-Id"];
    const removed = [...PRIVATE_HEADERS, ...Object.keys(headers).map(foldCase)];
    if (!this.obeysEnvelope) removed.push("to", "cc");

    const message = this.#copyMessage(link.url, removed, headers);
    const envelope = this.mail.message.getEnvelope();
    const hasOwnSender = this.mail.data.envelope?.from !== undefined;
    const from = hasOwnSender ? envelope.from : link.returnPath ?? envelope.from;
    // As objects, because Nodemailer would parse a string again and might find other addresses.
    message.setEnvelope(
      { ...envelope, from: from && { name: "", address: from }, to: { name: "", address } });

    const data = this.#copyData(link.url, removed, headers);
    data.envelope = message.getEnvelope();
    delete data.bcc;
    if (data.ses) {
      data.ses = { ...data.ses };
      delete data.ses.Destinations;
      delete data.ses.Destination;
    }
    if (!this.obeysEnvelope) {
      data.to = this.#withName(address);
      delete data.cc;
      message.setHeader("To", data.to);
      this.#fields.narrow(data, address, removed, headers);
      Object.assign(data, this.#fields.linked(data, link.url));
    }
    return Object.assign(Object.create(this.mail), { data, message });
  }

  #copyMessage(url: string, removed: string[], headers: Record<string, string>): MimeNode {
    const message = copyPart(this.mail.message, url);
    message.rootNode = message;
    message._headers = message._headers.filter(({ key }) => !removed.includes(foldCase(key)));
    for (const [name, value] of Object.entries(headers)) {
      message.setHeader(name, { prepared: true, value });
    }
    if (this.#raw) message.setRaw(rawCopy(this.#raw, removed, headers));
    requireNoPlaceholder(message);
    return message;
  }

  #copyData(url: string, removed: string[], headers: Record<string, string>): Mail["data"] {
    const data = { ...this.mail.data };
    // Transports change these values in place, so no two copies may share them.
    const copy = (value: unknown): unknown => {
      if (this.streamContents.has(value)) return this.streamContents.get(value);
      if (Array.isArray(value)) return value.map(copy);
      if (!isRecord(value) || Object.getPrototypeOf(value) !== Object.prototype) return value;
      return Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, copy(inner)]));
    };
    const body = (value: unknown): unknown => {
      if (Array.isArray(value)) return value.map(body);
      const content = this.streamContents.get(locationOf(value));
      if (!content || !isRecord(value)) return withLink(copy(value), url);
      return withLink({ ...value, content, path: undefined, href: undefined }, url);
    };
    for (const name of ["text", "html", "amp", "watchHtml", "alternatives"]) {
      if (data[name]) data[name] = body(data[name]);
    }
    for (const name of ["attachments", "icalEvent"]) {
      if (data[name]) data[name] = copy(data[name]);
    }
    const without = (entries: [string, unknown][], prefix = ""): object =>
      Object.fromEntries(entries.filter(([name]) => !removed.includes(prefix + foldCase(name))));
    const given = data.headers ?? {};
    const entries: [string, unknown][] =
      Array.isArray(given) ? given.map(({ key, value }) => [key, value]) : Object.entries(given);
    data.headers = { ...without(entries), ...headers };
    if (data.raw) data.raw = copy(data.raw);
    if (isRecord(data.list)) data.list = without(Object.entries(data.list), "list-");
    delete data.quell;
    return data;
  }

  #withName(address: string): string {
    const { to = [], cc = [], bcc = [] } = this.mail.message.getAddresses();
    const name = [...to, ...cc, ...bcc].find((one) => one.address === address)?.name;
    return name ? `"${name.replace(/["\\]/g, "\\$&")}" <${address}>` : address;
  }
}

/** A part that inherits everything from `part`, except what a copy changes. */
function copyPart(part: MimeNode, url: string): MimeNode {
  const copy: MimeNode = Object.create(part);
  copy._headers = [...part._headers];
  copy.childNodes = part.childNodes.map((child) => copyPart(child, url));
  const content = isBody(part) ? withLink(part.content, url) : part.content;
  if (content !== part.content) copy.setContent(content as string | Uint8Array);
  return copy;
}

/** Not `instanceof`, which fails for a buffer from another realm, as in Jest. */
function isBytes(value: unknown): value is Uint8Array {
  return ArrayBuffer.isView(value);
}

function withLink(content: unknown, url: string): unknown {
  if (typeof content === "string") return replacePlaceholder(content, url);
  if (isBytes(content)) {
    const text = Buffer.from(content).toString("latin1");
    return Buffer.from(replacePlaceholder(text, url), "latin1");
  }
  if (!isRecord(content) || !content.content) return content;
  const { content: inner, encoding } = content;
  if (typeof inner !== "string" || !/^(base64(url)?|hex)$/i.test(String(encoding))) {
    return { ...content, content: withLink(inner, url) };
  }
  const decoded = Buffer.from(inner, encoding as BufferEncoding);
  return { ...content, content: withLink(decoded, url), encoding: undefined };
}

/** A placeholder in a header or in raw content would arrive as a dead link. */
function requireNoPlaceholder(message: MimeNode): void {
  for (const { _raw: raw, _headers: headers } of partsOf(message)) {
    // Without the soft line breaks of quoted-printable.
    const text = isBytes(raw) ? Buffer.from(raw).toString("latin1").replace(/=\r?\n/g, "") :
      JSON.stringify(headers);
    if (hasPlaceholder(text)) throw cannotReplace("in a header or in `raw` content");
  }
}

function parseRaw(bytes: Uint8Array): RawMessage {
  const text = Buffer.from(bytes).toString("latin1").replace(/^\xef\xbb\xbf/, "");
  const headEnd = text.search(/^\r?\n|\r?\n\r?\n|(\r?\n)?$/);
  return {
    fields: text.slice(0, headEnd).split(/\r?\n(?![ \t])/).filter(Boolean),
    newline: /\r?\n/.exec(text)?.[0] ?? "\r\n",
    rest: text.slice(headEnd).replace(headEnd > 0 ? /^\r?\n/ : "", ""),
  };
}

function nameOf(field: string): string {
  return foldCase(field.split(":", 1)[0].trim());
}

function rawCopy(raw: RawMessage, removed: string[], added: Record<string, string>): Uint8Array {
  const fields = [
    ...raw.fields.filter((field) => !removed.includes(nameOf(field))),
    ...Object.entries(added).map(([name, value]) => `${name}: ${value}`),
  ];
  return Buffer.from(fields.map((field) => field + raw.newline).join("") + raw.rest, "latin1");
}
