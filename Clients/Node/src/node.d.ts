// The parts of Node's API that this package uses, so that `tsc` alone can build it.
// This file is not shipped, and no public type refers to it.

declare module "node:buffer" {
  export interface Buffer extends Uint8Array {
    toString(encoding?: "utf8" | "latin1"): string;
  }
  export const Buffer: {
    from(bytes: Uint8Array): Buffer;
    from(text: string, encoding: string): Buffer;
    concat(parts: readonly Uint8Array[]): Buffer;
    byteLength(text: string): number;
  };
}

declare module "node:crypto" {
  export function randomUUID(): string;
  export function createHash(
    algorithm: "sha256"): { update(text: string): { digest(encoding: "hex"): string } };
}

declare module "node:dns" {
  export interface LookupAddress {
    address: string;
    family: number;
  }
  export const ADDRCONFIG: number;
  export function lookup(
    name: string, options: { all: true; hints: number },
    done: (error: Error | null, found: LookupAddress[]) => void): void;
}

declare module "node:net" {
  export function isIP(text: string): number;
}

declare module "node:url" {
  export function domainToASCII(domain: string): string;
}

declare module "node:process" {
  export const env: Record<string, string | undefined>;
}

declare module "node:timers" {
  export function setImmediate(run: () => void): unknown;
}

declare module "node:timers/promises" {
  export function setTimeout(
    millis: number, value?: undefined, options?: { signal: AbortSignal }): Promise<void>;
}

declare module "node:stream" {
  export class Readable {
    on(event: "end", listener: () => void): this;
    on(event: "error", listener: (error: Error) => void): this;
    pipe(destination: PassThrough): unknown;
    destroy(error?: Error): this;
    [Symbol.asyncIterator](): AsyncIterableIterator<Uint8Array>;
  }
  export class PassThrough extends Readable {
    end(): this;
  }
}

declare module "node:http" {
  import { Readable } from "node:stream";

  export type Lookup = (
    name: string, options: object,
    done: (error: null, address: string, family: number) => void) => void;
  /** An agent passes a request's options on to `createConnection`, also those of this package. */
  export interface ConnectOptions {
    host: string;
    dial: RequestOptions["dial"];
    lookup?: Lookup;
    autoSelectFamily?: boolean;
  }
  export interface Socket {
    connecting: boolean;
    remoteAddress?: string;
    on(event: "error", listener: (error: Error) => void): this;
    once(event: "connect" | "secureConnect", listener: () => void): this;
    destroy(): this;
  }
  export class Agent {
    freeSockets: Record<string, Socket[]>;
    maxFreeSockets: number;
    constructor(options: { keepAlive?: boolean; maxSockets?: number; timeout?: number });
    createConnection(
      options: ConnectOptions, done?: (error: Error | null, socket?: Socket) => void,
    ): Socket | undefined;
    destroy(): void;
  }
  export interface IncomingMessage extends Readable {
    statusCode?: number;
    headers: { "content-type"?: string };
  }
  export interface ClientRequest {
    reusedSocket: boolean;
    on(event: "error", listener: (error: Error & { code?: string }) => void): this;
    on(event: "socket", listener: (socket: Socket) => void): this;
    end(body?: string): this;
  }
  export interface RequestOptions {
    method: string;
    headers: Record<string, string>;
    agent: Agent;
    signal: AbortSignal;
    dial: { signal: AbortSignal; staggerMillis: number };
  }
  export function request(
    url: string, options: RequestOptions, onReply: (reply: IncomingMessage) => void): ClientRequest;
}

declare module "node:https" {
  export { Agent, request } from "node:http";
}

declare module "node:tls" {
  export function createSecureContext(options: object): unknown;
}
