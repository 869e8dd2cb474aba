// HTTP requests to one node, over a bounded pool of connections.

import { Buffer } from "node:buffer";
import * as http from "node:http";
import * as https from "node:https";
import type { Socket } from "node:net";
import { createSecureContext, type SecureContextOptions } from "node:tls";

import { isRecord } from "./arguments";
import { type Dial, DIAL_MILLIS, Dialer } from "./dialing";
import { Failure } from "./errors";
import { closeIdle, Pool } from "./pool";

/** Options of Node's `tls.connect`. Certificates and keys are contents, not file names. */
export interface TlsOptions {
  ca?: string | Uint8Array | (string | Uint8Array)[];
  cert?: string | Uint8Array;
  key?: string | Uint8Array;
  pfx?: Uint8Array;
  passphrase?: string;
  servername?: string;
}

/** @internal */
export interface Request {
  method: "GET" | "POST" | "PUT";
  path: string;
  /** A function is called once the connection is ready. */
  body?: string | ((attempt: Attempt) => string);
  headers?: Record<string, string>;
}

/** Several times the longest response, that of `prepare` for 10,000 addresses. */
const RESPONSE_BYTES = 64 << 20;
/** How long a node that failed or was slow is asked last. */
const REST_MILLIS = 3000;
/** Statuses with which a node says that the request itself is wrong. */
const REFUSALS = [400, 401, 403, 404, 405, 409, 413, 415, 422];

/** @internal One request of a call, and what is known about its connection. */
export class Attempt {
  readonly stop = new AbortController();
  readonly agent: http.Agent;
  /** From when its silence counts against the connection, and from when it justifies a repeat. */
  slowAt = 0;
  overdueAt = 0;
  wasReused = false;
  /** True if a pooled connection was closed, so that the request went out again. */
  hasReconnected = false;
  address?: string;
  /** True after `unknown` or 503. */
  isUndecided = false;

  /** A renewal gets a new connection. A repeat is a renewal after an attempt of the same call. */
  constructor(
    readonly node: Endpoint, readonly isRenewal: boolean, readonly isRepeat: boolean,
    readonly dialMillis: number,
  ) {
    this.agent = isRenewal ? node.pool.newAgent() : node.pool.agent;
  }
}

/** @internal */
export class Endpoint {
  /** Host and port, for error messages. */
  readonly name: string;
  readonly pool: Pool;
  readonly #base: string;
  readonly #key: string;
  readonly #protocol: typeof http | typeof https;
  readonly #tls: object;
  readonly #running = new Set<Attempt>();
  readonly #used = new WeakSet<Socket>();
  #restsUntil = 0;

  constructor(address: string, key: string, tls?: TlsOptions) {
    const url = parseNode(address);
    const isSecure = url.protocol === "https:";
    if (tls && !isSecure) {
      throw new TypeError(`\`tls\` is set, but the URL of ${url.host} is not https://`);
    }
    this.name = url.host;
    this.#base = url.origin + url.pathname.replace(/\/+$/, "");
    this.#key = key;
    this.#protocol = isSecure ? https : http;
    // Building the context now reports an unreadable key at once, and not as `unknown` later.
    const secureContext = tls && createSecureContext(tls as SecureContextOptions);
    this.#tls = tls ? { secureContext, servername: tls.servername } : {};
    this.pool = new Pool(this.#protocol.Agent, new Dialer(isSecure ? "secureConnect" : "connect"));
  }

  get isResting(): boolean {
    return performance.now() < this.#restsUntil;
  }

  /** Puts this node behind the others for a while. */
  rest(): void {
    this.#restsUntil = performance.now() + REST_MILLIS;
  }

  /** The JSON object of a complete response with status 200. Anything else throws. */
  async call(request: Request, attempt: Attempt): Promise<Record<string, unknown>> {
    this.#running.add(attempt);
    try {
      const body = await this.pool.inTurn(attempt.agent,
        async () => readObject(await this.#open(request, attempt.stop.signal, attempt)));
      if (!body) throw new Failure("the response is not a JSON object");
      return body;
    } finally {
      this.#running.delete(attempt);
    }
  }

  /** An endless response with status 200, on a connection outside the pool. */
  stream(request: Request, signal: AbortSignal): Promise<http.IncomingMessage> {
    return this.#open(request, signal);
  }

  close(): void {
    for (const attempt of this.#running) attempt.stop.abort();
    this.pool.agent.destroy();
  }

  async #open(
    request: Request, signal: AbortSignal, attempt?: Attempt,
  ): Promise<http.IncomingMessage> {
    signal.throwIfAborted();
    const { method, body } = request;
    const headers: Record<string, string> =
      { ...request.headers, Authorization: `Bearer ${this.#key}` };
    if (body !== undefined) headers["Content-Type"] = "application/json";
    const options: http.RequestOptions & { dial: Dial } = {
      ...this.#tls, method, headers, signal, agent: attempt?.agent ?? this.pool.newAgent(false),
      dial: { signal, staggerMillis: attempt?.dialMillis ?? DIAL_MILLIS },
    };
    let reply: http.IncomingMessage | undefined;
    while (!reply) {
      reply = await new Promise<http.IncomingMessage | undefined>((resolve, reject) => {
        const sent = this.#protocol.request(this.#base + request.path, options, resolve);
        sent.on("error", (error: NodeJS.ErrnoException) => {
          // The node closed a pooled connection, or has restarted.
          const wasClosed = sent.reusedSocket && ["ECONNRESET", "EPIPE"].includes(error.code ?? "");
          if (!attempt || !wasClosed || signal.aborted) return reject(error);
          closeIdle(attempt.agent);
          attempt.hasReconnected = true;
          return resolve(undefined);
        });
        if (attempt) {
          this.#watch(sent, attempt, () => typeof body === "function" && sent.end(body(attempt)));
        }
        if (typeof body !== "function") sent.end(body);
      });
    }
    const status = reply.statusCode ?? 0;
    if (status === 200) return reply;
    // Only a node's problem document is a refusal. A proxy's 404 page says nothing of the request.
    const detail = (await readObject(reply))?.detail;
    if (typeof detail !== "string") throw new Failure(`status ${status}`, status);
    throw new Failure(`${status} ${detail.slice(0, 300)}`, status, REFUSALS.includes(status));
  }

  /** Records what happens to the request's connection. */
  #watch(sent: http.ClientRequest, attempt: Attempt, onReady: () => unknown): void {
    sent.on("socket", (socket) => {
      attempt.wasReused = this.#used.has(socket);
      this.#used.add(socket);
      attempt.address = socket.connecting ? undefined : socket.remoteAddress;
      if (!socket.connecting) {
        onReady();
        return;
      }
      socket.once("connect", () => {
        attempt.address = socket.remoteAddress;
      });
      socket.once(this.#protocol === https ? "secureConnect" : "connect", onReady);
    });
  }
}

function parseNode(address: string): URL {
  const problem = new TypeError("a node must be given as http://HOST:PORT or https://HOST:PORT");
  let url: URL;
  try {
    url = new URL(address.includes("//") ? address : `http://${address}`);
  } catch {
    throw problem;
  }
  if (!/^https?:$/.test(url.protocol) || url.username || url.password || url.search) throw problem;
  return url;
}

async function readObject(
  reply: http.IncomingMessage,
): Promise<Record<string, unknown> | undefined> {
  const parts: Uint8Array[] = [];
  let size = 0;
  for await (const part of reply) {
    size += part.length;
    if (size > RESPONSE_BYTES) throw new Failure("the response is too long");
    parts.push(part);
  }
  return parseObject(Buffer.concat(parts).toString());
}

/** @internal Undefined unless the text is a JSON object. */
export function parseObject(text: string): Record<string, unknown> | undefined {
  try {
    const value: unknown = JSON.parse(text);
    return isRecord(value) ? value : undefined;
  } catch {
    return undefined;
  }
}
