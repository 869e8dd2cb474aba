// The parts of Nodemailer that the plugin uses. The package does not import Nodemailer.

import type { PassThrough, Readable } from "node:stream";

export interface Address {
  name: string;
  address: string;
}

export interface Envelope {
  from: string | false;
  to: string[];
}

/** One part of a compiled message. Members that begin with `_` are internal to Nodemailer. */
export interface MimeNode {
  _headers: { key: string; value: unknown }[];
  _raw: unknown;
  _getStream(content: unknown): Readable;
  rootNode: MimeNode;
  childNodes: MimeNode[];
  content?: unknown;
  filename?: string;
  getHeader(name: string): unknown;
  setHeader(name: string, value: unknown): void;
  setContent(content: string | Uint8Array): void;
  setRaw(raw: Uint8Array): void;
  getAddresses(): Record<string, Address[] | undefined>;
  getEnvelope(): Envelope;
  setEnvelope(envelope: object): void;
  messageId(): string;
  stream(output: PassThrough, options: object, done: (error?: Error) => void): void;
  createReadStream(options?: object): Readable;
}

export interface DkimOptions {
  headerFieldNames?: string;
}

/** What a transport receives: the argument of `sendMail`, and the message compiled from it. */
export interface Mail {
  data: Record<string, unknown> & {
    envelope?: Partial<Envelope>;
    dkim?: DkimOptions;
    signal?: AbortSignal;
    /** Parameters for either version of the SES API. These two override the envelope. */
    ses?: { Destinations?: string[]; Destination?: Record<string, string[]> };
  };
  message: MimeNode;
}

export type Callback = (error: Error | null, result?: object) => void;

export interface Transport {
  name?: string;
  options?: { maxConnections?: number };
  send(mail: Mail, callback: Callback): unknown;
  isIdle?(): boolean;
}

/** What `createTransport` returns. */
export interface Mailer {
  transporter: Transport;
  dkim: { options: DkimOptions } | false;
  emit(event: "idle"): unknown;
}

export const POOL = "SMTP (pool)";
export const SES = "SESTransport";

/** True for Nodemailer's own transports, which deliver to the envelope and not to `To` and `Cc`. */
export function obeysEnvelope({ name = "" }: { name?: string }): boolean {
  return ["SMTP", POOL, "Sendmail", SES, "StreamTransport", "JSONTransport"].includes(name);
}

/** A transport's `send` as a promise. */
export function submit(transport: Transport, mail: Mail): Promise<object | undefined> {
  return new Promise((resolve, reject) => {
    const isQueued =
      transport.send(mail, (error, sent) => error ? reject(error) : resolve(sent ?? undefined));
    // A closed pool never calls back.
    if (isQueued === false && transport.name === POOL) {
      reject(new Error("the connection pool is closed"));
    }
  });
}
