// The `html` template tag, which escapes every value that is not HTML itself.

import { natives } from "./natives";

export class Html {
  constructor(private readonly text: string) {}
  toString(): string { return this.text; }
}

function rendered(value: unknown): string {
  if (value instanceof Html) return value.toString();
  if (Array.isArray(value)) return value.map(rendered).join("");
  if (value === null || value === undefined || value === false) return "";
  return natives.escapeHTML(String(value));
}

export function html(parts: TemplateStringsArray, ...values: unknown[]): Html {
  if (!parts?.raw) throw new TypeError("html is a template tag; write html`...`");
  let text = parts[0];
  for (let at = 0; at < values.length; at++) text += rendered(values[at]) + parts[at + 1];
  return new Html(text);
}

html.raw = (text: string): Html => new Html(String(text));
