// A result of /v1/prepare with the same work and members as Quell's: a keyed recipient hash, an
// encrypted link and, with a mail domain, two encrypted mailboxes. Quell cannot read these tokens.
/* eslint-env node */

const { createCipheriv, createHmac, createSecretKey, randomBytes } = require("crypto");

const ALPHABET = Buffer.from("abcdefghijklmnopqrstuvwxyz234567");
const CIPHER_OPTIONS = { authTagLength: 16 };
const key = createSecretKey(randomBytes(32));
const domainHashes = new Map();

// Every message reuses these buffers. `claims` has a header, a scope, the recipient and a tag.
const claims = randomBytes(41), head = claims.subarray(0, 13), plain = claims.subarray(13);
const RECIPIENT_AT = 21;
const mailboxBytes = randomBytes(39), mailboxText = Buffer.alloc(61);

const hmac = () => createHmac("sha256", key);

function domainHash(address) {
  const domain = address.slice(address.lastIndexOf("@"));
  let hash = domainHashes.get(domain);
  if (!hash) domainHashes.set(domain, hash = hmac().update(domain).digest("hex").slice(0, 32));
  return hash;
}

function token() {
  const nonce = hmac().update(claims).digest().subarray(0, 12);
  const cipher = createCipheriv("chacha20-poly1305", key, nonce, CIPHER_OPTIONS).setAAD(head);
  return Buffer.concat([head, nonce, cipher.update(plain), cipher.final(), cipher.getAuthTag()])
    .toString("base64url");
}

function mailbox(purpose) {
  const tag = hmac().update(purpose).update(plain).digest().subarray(0, 10);
  const mask = hmac().update(tag).digest();
  mailboxBytes.set(tag, 4);
  for (let at = 0; at < 25; at++) mailboxBytes[14 + at] = plain[at] ^ mask[at];
  for (let at = 0, bit = 0; at < mailboxText.length; at++, bit += 5) {
    mailboxText[at] = ALPHABET[mailboxBytes.readUInt16BE(bit >> 3) >> (11 - bit % 8) & 31];
  }
  return `${purpose}${mailboxText.toString("latin1")}@m.example.com`;
}

function resultWithLinks(address, isDenied, hasMailDomain) {
  const hash = hmac().update(address).digest();
  const result = {
    address, decision: isDenied ? "deny" : "allow", reason: isDenied ? "unsubscribe" : null,
    since: null, recipient: hash.toString("hex", 0, 16), also: [domainHash(address)],
  };
  if (isDenied) return result;
  hash.copy(claims, RECIPIENT_AT, 0, 16);
  const sealed = token();
  result.url = `https://u.example.com/u/${sealed}`;
  const headers = result.headers = {
    "List-Unsubscribe": `<${result.url}>`, "List-Unsubscribe-Post": "List-Unsubscribe=One-Click",
  };
  if (!hasMailDomain) return result;
  headers["List-Unsubscribe"] += `, <mailto:${mailbox("u")}?subject=u1.${sealed}>`;
  headers["List-Id"] = "<news.marketing.demo.m.example.com>";
  headers["CFBL-Address"] = "complaints@m.example.com; report=arf";
  headers["CFBL-Feedback-ID"] = sealed;
  result.return_path = mailbox("b");
  return result;
}

module.exports = { resultWithLinks };
