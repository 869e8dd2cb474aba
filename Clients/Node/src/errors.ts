// The errors of the client, and how the failures of several nodes become one.

/** No node carried out a call. The message gives the cause for each node. */
export class QuellError extends Error {
  override readonly name = "QuellError";
  readonly code = "EQUELL";

  constructor(
    message: string,
    /** False if the nodes refused the call itself, so that repeating it cannot help. */
    readonly mayRetry: boolean,
    /** The HTTP status, if a node sent one. */
    readonly status?: number,
    /** Pass this when you repeat a failed `suppress`, which may have been stored. */
    readonly idempotencyKey?: string,
  ) {
    super(message);
  }
}

/** @internal Why one node, or all of them, gave no usable response. */
export class Failure extends Error {
  constructor(
    message: string, readonly status?: number, readonly isRefusal = false,
    /** True if any node or proxy sent a status that a wrong URL or key would cause. */
    readonly isRejected = status !== undefined && status < 500 && ![408, 429].includes(status),
  ) {
    super(message);
  }

  /** A network or TLS error as a failure. */
  static from(error: unknown): Failure {
    if (error instanceof Failure) return error;
    const { code, message } = error as { code?: string; message?: string };
    return new Failure(message || code || String(error));
  }

  /**
   * Combines the failures of named nodes. The result is a refusal only if every node that
   * responded refused: a single node may not know a new topic or key yet.
   */
  static of(failures: readonly (readonly [string, Failure])[]): Failure {
    const nodesByCause = new Map<string, string[]>();
    for (const [node, { message }] of failures) {
      nodesByCause.set(message, [...(nodesByCause.get(message) ?? []), node]);
    }
    const causes = [...nodesByCause].map(([cause, nodes]) => `${nodes.join(", ")}: ${cause}`);
    const responses = failures.map(([, one]) => one).filter((one) => one.status !== undefined);
    const temporary = responses.find((one) => !one.isRefusal);
    return new Failure(
      causes.join("; ") || "the deadline passed before a node could be asked",
      (temporary ?? responses[0])?.status,
      responses.length > 0 && !temporary,
      responses.some((one) => one.isRejected),
    );
  }

  toError(idempotencyKey?: string): QuellError {
    return new QuellError(this.message, !this.isRefusal, this.status, idempotencyKey);
  }
}
