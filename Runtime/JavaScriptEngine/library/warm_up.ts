// Runs once before a script that answers HTTP requests, and uses the built-in methods that most
// calls use. warm_up.c says why, and keeps the shapes of the objects that this file returns.
//
// The engine runs it as a script and takes the value of its one statement. A declaration outside
// that statement would become a global.

import type * as http from "./http";
import type * as urls from "./url";

interface Globals {
  Response: typeof http.Response; URL: typeof urls.URL;
  crypto?: { subtle: Record<string, (...values: unknown[]) => Promise<unknown>> };
}

(async ({ Response, URL, crypto }: Globals): Promise<unknown[]> => {
  const url = new URL("https://quell.invalid/?a=1");
  const rows = [url.searchParams.get("a")].map((one) => `${one}`.replace(/1/g, () => "2"));
  const response = Response.json(rows, { headers: { a: "b" } });
  response.headers._listed();
  response.headers.get("a");
  for (const row of await response.json() as string[]) {
    Uint8Array.from(row.match(/./g) ?? [], Number);
  }
  const bytes = await response.arrayBuffer();
  const hmac = { name: "HMAC", hash: "SHA-256" };
  const key = await crypto?.subtle.importKey("raw", bytes, hmac, false, ["sign"]);
  await crypto?.subtle.sign("HMAC", key, bytes);
  return [
    (): number => 0, async (): Promise<number> => 0, Promise.resolve(), /1/, /1/.exec("1"),
    rows.values(), rows.values().next(), new Uint8Array(), bytes, { status: 0 }, { headers: 0 },
    url.searchParams, key];
})(globalThis as unknown as Globals);
