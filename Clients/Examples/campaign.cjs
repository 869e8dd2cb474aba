// Sends a campaign to the addresses in a file: node campaign.cjs FILE. See Docs/sending/node.md.

const { randomUUID } = require("node:crypto");
const { readFileSync } = require("node:fs");
const { setTimeout: sleep } = require("node:timers/promises");
const { createTransport } = require("nodemailer");
const { Quell, useQuell } = require("quell-client");

// One message ID for the whole campaign, so that a frequency cap does not count retries.
const campaign = { stream: "marketing", topic: "news", message: randomUUID() };
const mailer = useQuell(createTransport(process.env.SMTP_URL), new Quell(), campaign);

async function send(to) {
  for (;;) {
    try {
      return await mailer.sendMail({ from: "news@example.com", to, subject: "News", text: "Leave: QUELL_UNSUBSCRIBE_URL" });
    } catch (error) {
      if (!error.mayRetry) return console.error(`${to}: ${error.message}`);
      await sleep(error.notBefore ? error.notBefore - Date.now() : 1000);
    }
  }
}

async function main() {
  const people = readFileSync(process.argv[2], "utf8").split("\n").filter((line) => line.trim());
  for (let at = 0; at < people.length; at += 500) await Promise.all(people.slice(at, at + 500).map(send));
  mailer.close();
}
main();
