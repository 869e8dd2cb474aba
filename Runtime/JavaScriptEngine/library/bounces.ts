// The node's bounce classifier (Sources/FunctionKit/BounceClassifier.swift), for scripts.

import { encode, natives } from "./natives";

interface Bounce { status?: unknown; diagnostic?: unknown; address?: unknown }

const CLASSES = ["hard", "soft", "not_about_recipient", "unknown"];
const REASONS = ["hard_bounce", "soft_bounce", null, "soft_bounce"];

function text(value: unknown): Uint8Array {
  if (typeof value === "object" && value !== null) {
    throw new TypeError("status, diagnostic and address must be strings");
  }
  return encode(String(value ?? ""));
}

export function classifyBounce(bounce: Bounce): { class: string; reason: string | null } {
  if (typeof bounce !== "object" || bounce === null) {
    throw new TypeError("classifyBounce takes {status, diagnostic, address}");
  }
  const found =
    natives.classifyBounce(text(bounce.status), text(bounce.diagnostic), text(bounce.address));
  return { class: CLASSES[found], reason: REASONS[found] };
}
