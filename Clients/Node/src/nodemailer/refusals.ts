// Reads from a transport's error whether the copy was certainly not accepted.

import { SES, type Transport } from "./shapes";

/** The fields of errors from Nodemailer, both AWS SDKs and common HTTP clients. */
interface TransportError extends Error {
  /** SendGrid's SDK has the HTTP status only here. */
  code?: string | number;
  responseCode?: number;
  statusCode?: number;
  status?: number;
  response?: { status?: number; statusCode?: number };
  $metadata?: { httpStatusCode?: number };
}

/** Nodemailer's codes for a failed connection, which may have carried the message. */
const NETWORK_ERRORS = ["ECONNECTION", "ESOCKET", "ETIMEDOUT", "EDNS"];
/** Node's codes for a connection that was never made. */
const CONNECT_ERRORS = ["ECONNREFUSED", "ENOTFOUND", "EAI_AGAIN"];
/** What SES reports for an entry of a bulk request that it may accept later, in both APIs. */
const SES_DEFERRAL = /^(ACCOUNT_?THROTTLED|ACCOUNT_?DAILY_?QUOTA_?EXCEEDED|TRANSIENT_?FAILURE)$/i;

/** The error for a copy that SES has throttled inside a response with status 200, if any. */
export function throttlingErrorIn(result: unknown): Error | undefined {
  const { BulkEmailEntryResults, Status } = (result ?? {}) as Record<string, unknown>;
  const entries = BulkEmailEntryResults ?? Status;
  // A copy has one recipient, and so one entry.
  const status = Array.isArray(entries) ? String(entries[0]?.Status) : "";
  if (!SES_DEFERRAL.test(status)) return undefined;
  return Object.assign(new Error(`SES did not accept the copy: ${status}`), { code: "Throttling" });
}

function httpStatus(error: TransportError): number {
  const { $metadata, statusCode, status, response, code } = error;
  return Number($metadata?.httpStatusCode ?? statusCode ?? status ?? response?.status ??
    response?.statusCode ?? code);
}

/** SparkPost and Mailgun use status 420, and the first version of the SES API uses 400. */
export function isThrottled(error: TransportError): boolean {
  return [420, 429].includes(httpStatus(error)) ||
    [error.code, error.name].some((word) => /^Throttling(Exception)?$/.test(String(word)));
}

export function isNetworkError(error: TransportError): boolean {
  return NETWORK_ERRORS.includes(String(error.code));
}

/** Undefined if the error is no refusal. A gateway can return 5xx for a message that was sent. */
export function refusalStatus(
  error: TransportError, transport: Transport,
): "retry" | "failed" | undefined {
  const { responseCode = 0, code = "" } = error;
  if (responseCode >= 400) return responseCode >= 500 ? "failed" : "retry";
  const status = httpStatus(error);
  if (isThrottled(error) || CONNECT_ERRORS.includes(String(code))) return "retry";
  if (status === 503 && transport.name === SES) return "retry";
  return status >= 400 && status < 500 && status !== 408 ? "failed" : undefined;
}

/** SES accepts only verified senders, and its error names those that are not. */
export function refusesSender(error: TransportError, sender: string): boolean {
  return [400, 403].includes(httpStatus(error)) &&
    error.message.toLowerCase().includes(sender.toLowerCase());
}
