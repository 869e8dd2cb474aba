// Checks the addresses on standard input, and prints a word for each. See Docs/sending/clients.md.

import { createInterface } from "node:readline";
import { Quell } from "quell-client";

const quell = new Quell();
for await (const line of createInterface({ input: process.stdin })) {
  const { toSend, toDrop, toRetry } = await quell.check(line.split(" "), { stream: "marketing", topic: "news" });
  for (const one of toSend) console.log("send", one.address);
  for (const one of toDrop) console.log("drop", one.address);
  for (const one of toRetry) console.log(one.notBefore ? "later" : "unknown", one.address);
}
