// Sends the newsletter with Nodemailer. ../newsletter.py describes the input and output.

const { readFileSync } = require("fs");
const { createInterface } = require("readline");
const { createTransport } = require("nodemailer");
// Clients/Node, which the row compiles into a folder of NODE_PATH.
const { Quell, useQuell } = require("built-client");

const html = readFileSync(process.argv[2], "utf8");
const sent = [];

function sink() {
  const transporter = createTransport({ streamTransport: true, buffer: true });
  const transport = transporter.transporter, send = transport.send.bind(transport);
  transport.send = (mail, done) => send(mail, (error, info) => {
    if (!error) sent.push(info.message);
    done(error, info);
  });
  return transporter;
}

async function main() {
  const alone = sink();
  const checked = useQuell(sink(), new Quell(), { stream: "marketing", topic: "news" });
  for await (const line of createInterface({ input: process.stdin })) {
    const [usesQuell, recipients] = JSON.parse(line);
    sent.length = 0;
    const before = process.cpuUsage();
    for (const to of recipients) {
      const mail = { from: "news@example.com", to, subject: "Sale", text: "Hello", html };
      await (usesQuell ? checked : alone).sendMail(mail);
    }
    const { user, system } = process.cpuUsage(before);
    console.log(JSON.stringify([(user + system) / 1e6, sent.length, String(sent.at(-1))]));
  }
}

main();
