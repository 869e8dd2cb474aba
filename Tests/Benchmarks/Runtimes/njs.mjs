// The handlers of handlers.mjs for nginx's njs, which gives each request a new copy of its engine.

const ENTITIES = { "&": "&amp;", "<": "&lt;", ">": "&gt;", '"': "&quot;", "'": "&#39;" };
const escaped = (text) => text.replace(/[&<>"']/g, (found) => ENTITIES[found]);

function hello(request) { request.return(200, "Hello, Ada!\n"); }

function hook(request) {
  let bounces = 0;
  JSON.parse(request.requestText).forEach((event) => { if (event.event === "bounce") bounces++; });
  request.headersOut["Content-Type"] = "application/json";
  request.return(200, JSON.stringify({ bounces }));
}

async function sign(request) {
  const signature = Buffer.from(request.headersIn["X-Signature"], "hex");
  const key = await crypto.subtle.importKey(
    "raw", Buffer.from("example-key"), { name: "HMAC", hash: "SHA-256" }, false, ["verify"]);
  const isGood =
    await crypto.subtle.verify({ name: "HMAC" }, key, signature, request.requestBuffer);
  request.return(isGood ? 200 : 401, isGood ? "good\n" : "forged\n");
}

function page(request) {
  // njs runs a module's top level for each request, so it would not keep this list there either.
  const topics = [];
  for (let n = 0; n < 20; n++) {
    topics.push({
      id: `t${n}`, title: `News & offers, part ${n}`,
      description: `What is new in department ${n}, about once a week.`,
    });
  }
  const rows = topics.map((topic) => `<li><label><input type="checkbox" name="${
    escaped(topic.id)}"> ${escaped(topic.title)}</label><p>${
    escaped(topic.description)}</p></li>`).join("");
  request.headersOut["Content-Type"] = "text/html; charset=utf-8";
  request.return(200, `<!doctype html><title>Preferences</title><h1>Hello, ${
    escaped(request.args.name)}</h1><form method="post"><ul>${rows}</ul></form>`);
}

export default { hello, hook, sign, page };
