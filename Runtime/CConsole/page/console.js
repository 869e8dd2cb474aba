// The console: pages over the routes of this very port, which `quell` asks as well.
//
// Nothing here decides who may do what: the node does, for each request, by the key of the log-in.
// Whatever comes from outside, names, evidence and logs of functions, becomes text and never
// markup: elements are made in `make` alone, and the page's policy has the browser refuse the rest.

"use strict";

const place = (id) => document.getElementById(id);

/** An element; children are elements or values, which become text. */
function make(tag, attributes = {}, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (name.startsWith("on")) element.addEventListener(name.slice(2), value);
    else if (value === true) element.setAttribute(name, "");
    else if (value !== false && value !== null && value !== "") element.setAttribute(name, value);
  }
  element.append(...children.flat().filter((child) => child !== null && child !== undefined));
  return element;
}

// A table whose rows are cards is none any more to a browser: the roles say it again.
function table(columns, rows) {
  if (rows.length === 0) return make("p", {}, "None.");
  return make("table", { role: "table" },
    make("thead", { role: "rowgroup" }, make("tr", { role: "row" },
      columns.map((name) => make("th", { role: "columnheader", scope: "col" }, name)))),
    make("tbody", { role: "rowgroup" }, rows.map((row) => make("tr", { role: "row" },
      row.map((cell, at) => make("td", { role: "cell", "data-name": columns[at] },
        cell instanceof Node ? cell
          : make("span", { class: /\S{24}/.test(cell) && "long" }, cell ?? "-")))))));
}

const good = (text) => make("span", { class: "well" }, text);
const bad = (text) => make("span", { class: "bad" }, text);
/** A button; `more` says to whom it belongs where several have one text. */
const button = (text, action, kind = null, more = "") => make("button", {
  type: "button", onclick: action, class: kind, "aria-label": more && `${text} ${more}`,
}, text);
const field = (text, input) => make("label", {}, text, input);
const input = (name, more = {}) =>
  make("input", { name, type: "text", required: true, autocomplete: "off", ...more });
const select = (name, words) =>
  make("select", { name }, words.map((word) => make("option", { value: word }, word)));

function time(text) {
  if (!text) return "-";
  return make("time", { datetime: text }, text.slice(0, 16).replace("T", " ") + " UTC");
}

const short = (digest) =>
  (digest?.startsWith("built-in") ? digest : digest?.slice(0, 12)) || "none";

// What the page asks.

/** The half of the log-in that no other site and no other port has; the cookie is the other. */
const half = { get: () => localStorage.getItem("quell-session") ?? "" };

/** What the node said no to, in its own words. */
class Refused extends Error {}
class LoggedOut extends Error {}

async function ask(method, path, query = {}, body = undefined) {
  const fields = new URLSearchParams(query).toString();
  const headers = { "Quell-Session": half.get() };
  if (body !== undefined) headers["Content-Type"] = "application/json";
  let answer;
  try {
    answer = await fetch(path + (fields && "?" + fields), {
      method, headers, cache: "no-store", body: body && JSON.stringify(body),
    });
  } catch {
    throw new Refused("This node does not respond. Open the console of another node.");
  }
  const value = await answer.json().catch(() => ({}));
  if (answer.status === 401) throw new LoggedOut();
  if (!answer.ok) throw new Refused(value.detail ?? `The node returned status ${answer.status}.`);
  return value;
}

const get = (path, query) => ask("GET", path, query);

// Who looks.

let viewer = null;
const isAdmin = () => viewer?.role === "admin";
const mayChange = () => isAdmin() || viewer?.role === "support";

function logIn(why = "") {
  viewer = null;
  clearTimeout(refresh);
  for (const id of ["pages", "who", "leave"]) place(id).hidden = true;
  show("Log in", make("form", {
    onsubmit: async (event) => {
      event.preventDefault();
      const input = event.target.elements.key;
      const key = input.value.trim();
      say();
      // A header takes these characters alone, and every key is made of them.
      const answer = /^[\w-]+$/.test(key) && await fetch("v1/session", {
        method: "POST", headers: { Authorization: `Bearer ${key}` },
      }).catch(() => null);
      if (!answer || !answer.ok) {
        const text = answer ? (await answer.json().catch(() => ({}))).detail : "Invalid key.";
        input.focus();
        return complain(text ?? "This node does not respond.");
      }
      localStorage.setItem("quell-session", (await answer.json()).proof);
      begin();
    },
  }, field("Admin key, or an API key of scope view or support", make("input", {
    name: "key", type: "password", autocomplete: "current-password", required: true,
  })), make("button", {}, "Log in")));
  place("content").querySelector("input").focus();
  complain(why);
}

async function begin() {
  if (!half.get()) return logIn();
  try {
    viewer = await get("v1/session");
  } catch (error) {
    if (error instanceof LoggedOut) return logIn("You are logged out.");
    show("Quell");
    return complain(error.message);
  }
  for (const id of ["pages", "who", "leave"]) place(id).hidden = false;
  place("who").textContent = isAdmin() ? `Logged in as admin ${viewer.name}`
    : `Logged in as ${viewer.name} (${mayChange() ? "support" : "read-only"}, ${viewer.tenant})`;
  place("pages").replaceChildren(...Object.entries(pages).map(([name, page]) =>
    make("a", { href: "#" + name }, page.title)));
  turn();
}

place("leave").addEventListener("click", async () => {
  await ask("DELETE", "v1/session").catch(() => null);
  localStorage.removeItem("quell-session");
  logIn("You are logged out.");
});

// How a page is shown.

let refresh = 0;
/** Counts pages: what comes for one that was left is dropped. */
let turnNumber = 0;

function show(title, ...content) {
  place("title").textContent = title;
  document.title = `${title} - Quell`;
  place("content").replaceChildren(...content);
}

function say(text = "", wrong = "") {
  place("said").textContent = text;
  place("wrong").textContent = wrong;
}

const complain = (text) => say("", text);

/** Does something that may fail, and says so; a button rests meanwhile. */
async function attempt(action, source = null) {
  const number = turnNumber;
  source?.toggleAttribute("disabled", true);
  try {
    return await action();
  } catch (error) {
    if (error instanceof LoggedOut) logIn("You are logged out.");
    else if (number === turnNumber) complain(error.message);
    return undefined;
  } finally {
    source?.toggleAttribute("disabled", false);
    // A button that rests loses the focus.
    if (source?.isConnected && document.activeElement === document.body) source.focus();
  }
}

/** Shows the page that the address names. */
async function turn() {
  const name = location.hash.slice(1) in pages ? location.hash.slice(1) : "health";
  const number = ++turnNumber;
  clearTimeout(refresh);
  say();
  for (const link of place("pages").children) {
    if (link.getAttribute("href") === "#" + name) link.setAttribute("aria-current", "page");
    else link.removeAttribute("aria-current");
  }
  show(pages[name].title, make("p", {}, "One moment."));
  place("title").focus();
  await fill(name, number);
}

async function fill(name, number = turnNumber) {
  const content = await attempt(pages[name].content);
  if (content && number === turnNumber) place("content").replaceChildren(...content.flat());
  if (pages[name].isLive && number === turnNumber && viewer) {
    // What was true before the node fell silent must not pass for now.
    if (content) say();
    else place("content").replaceChildren(make("p", {}, "No current data. Retrying."));
  }
  if (pages[name].isLive && number === turnNumber && viewer) wait(name, number);
}

function wait(name, number) {
  refresh = setTimeout(later, 5000, name, number);
}

/** Fills the page again, but not while nobody looks, or while somebody selects text in it. */
function later(name, number) {
  if (document.hidden || !getSelection().isCollapsed) wait(name, number);
  else fill(name, number);
}

/** Asks before something that others will notice; resolves to the form's fields, or to null. */
function confirmed(title, text, word, ...fields) {
  return new Promise((resolve) => {
    const form = make("form", { method: "dialog" }, ...fields,
      make("button", { value: "yes" }, word),
      make("button", { value: "no", class: "plain", formnovalidate: true }, "Cancel"));
    const dialog = make("dialog", { "aria-labelledby": "asked" },
      make("h2", { id: "asked" }, title), make("p", {}, text), form);
    dialog.addEventListener("close", () => {
      const isYes = dialog.returnValue === "yes";
      const values = Object.fromEntries(new FormData(form));
      dialog.remove();
      resolve(isYes ? values : null);
    });
    document.body.append(dialog);
    dialog.showModal();
  });
}

// Is everybody well?

const day = 86_400_000;

/** What somebody should look at, the worst first. */
function troubles(status, members, voters) {
  const found = [];
  if (!status.ready) found.push(`${status.name} is not ready: ${status.why}.`);
  if (!status.lease.valid) found.push("This node has no valid lease and may be out of date.");
  if (status.cloned) found.push("Two nodes use the same node ID. Stop the copy.");
  if (status.restored) {
    found.push("The cluster was restored. No check returns allow until `quell recover accept`.");
  }
  for (const one of members) {
    if (!["suspect", "unreachable"].includes(one.state)) continue;
    found.push(`${one.name} is ${one.state}. Start it; it catches up by itself.`);
  }
  const spare = voters.filter((one) => one.linked && one.seated).length - (voters.length >> 1) - 1;
  if (spare < 0) found.unshift("No majority of voters is reachable. Checks return unknown.");
  if (spare === 0 && voters.some((one) => !one.linked || !one.seated)) {
    found.push("Opt-outs and checks work. If one more voter fails, checks will return unknown.");
  }
  for (const one of voters) {
    if (!one.linked) found.push(`Voter ${one.name} is not connected.`);
    else if (!one.seated) found.push(`Voter ${one.name} is still catching up.`);
  }
  for (const { name, error } of status.functions) {
    if (error) found.push(`Function ${name}: ${error}.`);
  }
  if (status.probations > 0) {
    found.push(`Hard bounces of ${status.probations} recipient ` +
      `${status.probations === 1 ? "domain" : "domains"} are on probation, because too many ` +
      "arrived at once. The node's log names the domain and the `quell undo` command.");
  }
  if (status.owed > 0) found.push(`${status.owed} writes are not yet on a majority of voters.`);
  const age = Date.now() - Date.parse(status.backup ?? 0);
  if (!status.backup) found.push("There is no backup.");
  else if (age > 1.5 * day) found.push("The last backup is older than 36 hours.");
  return found;
}

async function health() {
  const [status, { members }, { voters }] =
    await Promise.all([get("v1/status"), get("v1/members"), get("v1/voters")]);
  place("node").textContent = status.name;
  const found = troubles(status, members, voters);
  const behind = Object.fromEntries(status.peers.map((peer) => [peer.name, peer.behind]));
  const zones = [...new Set(members.map((one) => one.zone))]
    .map((zone) => [zone || "-", members.filter((one) => one.zone === zone)]);
  const alive = (one) => one.state === "alive" ? good("alive") : bad(one.state);
  return [
    found.length === 0 ? make("p", {}, good("The cluster is healthy."))
      : make("ul", {}, found.map((text) => make("li", { class: "bad" }, text))),
    make("h2", {}, "This node"),
    table(["Lease", "Suppression records", "Writes awaiting a majority", "Last backup"], [[
      status.lease.staleness_ms === null ? bad("none") : `${status.lease.staleness_ms} ms old`,
      status.marks.count?.toLocaleString("en") ?? "Shown to admins", status.owed,
      status.backup ? time(status.backup) : bad("never"),
    ]]),
    make("h2", {}, "Zones"),
    table(["Zone", "Alive", "Nodes"], zones.map(([zone, all]) =>
      [zone, all.filter((one) => one.state === "alive").length, all.length])),
    make("h2", {}, "Nodes"),
    table(["Node", "Zone", "Role", "State", "Round trip", "Writes behind"], members.map((one) => [
      one.name, one.zone, one.role, alive(one),
      one.rtt_ms === null ? "-" : `${one.rtt_ms} ms`, behind[one.name] ?? "-",
    ])),
  ];
}

// Traffic.

const sum = (numbers) => numbers.reduce((all, one) => all + one, 0);
const number = (count) => count.toLocaleString("en");

/** A bar for each minute, an hour at least; its caption says the same in words. */
function plot(title, counts, kind = "") {
  const width = Math.max(60, counts.length);
  const most = Math.max(...counts);
  const words = `${number(sum(counts))} in total, at most ${number(most)} per minute`;
  const template = /** @type {HTMLTemplateElement} */ (place("plot"));
  const picture = /** @type {SVGElement} */ (template.content.firstElementChild.cloneNode(true));
  picture.setAttribute("viewBox", `0 0 ${width} 100`);
  picture.setAttribute("aria-label", `${title}: ${words}`);
  picture.setAttribute("class", kind);
  picture.firstElementChild.setAttribute("d", counts.map((count, at) => count === 0 ? ""
    : `M${width - counts.length + at} 100v${-Math.max(2, 96 * count / most)}h1V100z`).join(""));
  const hours = Math.round(width / 6) / 10;
  return make("figure", {},
    make("figcaption", {}, make("b", {}, title), make("br"), words), picture,
    make("p", {}, make("span", {}, `${hours} h ago`), make("span", {}, "now")));
}

/** One objective: how much of what it may get wrong is left. */
function objective(title, percent, wrong, all) {
  const left = all === 0 ? 1 : 1 - wrong / (all * (100 - percent) / 100);
  return [title, `${percent} %`, `${number(wrong)} of ${number(all)}`,
    left > 0 ? good(`${Math.floor(left * 100)} %`) : bad("exhausted")];
}

async function traffic() {
  const { minutes, imports, at } = await get("v1/traffic");
  const total = (...names) => sum(names.flatMap((name) => minutes[name]));
  const pace = ({ rows, first, last }) =>
    number(Math.round(rows * 1000 / Math.max(1000, Date.parse(last) - Date.parse(first))));
  const isComing = (list) => Date.parse(at) - Date.parse(list.last) < 5000;
  const lists = [
    make("h2", {}, "Imported lists"),
    table(["Tenant", "Started", "Rows so far", "Rows per second", "State"], imports.map((list) => [
      list.tenant, time(list.first), number(list.rows), pace(list),
      isComing(list) ? "receiving rows" : "idle",
    ])),
  ];
  if (!isAdmin()) {
    return [make("p", {}, "The node's traffic includes other tenants, so only admins see it. " +
      "The Deliverability page has your own numbers."), lists];
  }
  return [
    make("p", {}, "Requests to this node since it started, for up to 24 hours."),
    make("div", { class: "plots" },
      plot("Opt-outs by link", minutes.clicks), plot("All writes", minutes.acknowledged),
      plot("Refused writes", minutes.refused, "wrong"), plot("Checks allowed", minutes.allowed),
      plot("Checks denied", minutes.denied), plot("Checks unknown", minutes.unknown, "wrong")),
    make("h2", {}, "Objectives"),
    table(["Objective", "Goal", "Missed", "Error budget left"], [
      objective("Writes are acknowledged", 99.95, total("refused"),
        total("refused", "acknowledged")),
      objective("Every node denies within 1.05 s", 99, total("late"), total("seen")),
      objective("Checks return allow or deny", 99.9, total("unknown"),
        total("allowed", "denied", "unknown")),
    ]),
    lists,
  ];
}

// One person.

async function tenants() {
  if (viewer.tenant) return [viewer.tenant];
  const { tenants } = await get("v1/tenants");
  return tenants.filter((one) => !one.deleted).map((one) => one.name).sort();
}

async function person() {
  const result = make("div");
  const form = make("form", {
    onsubmit: (event) => {
      event.preventDefault();
      say();
      // If this lookup fails, the last recipient must not stay on the page with its buttons.
      result.replaceChildren();
      const { tenant, address } = Object.fromEntries(new FormData(form));
      attempt(() => about(tenant, String(address).trim(), result), form.querySelector("button"));
    },
  }, field("Tenant", select("tenant", await tenants())),
  field("Address", input("address", { inputmode: "email" })),
  make("button", {}, "Look up"));
  return [form, result];
}

/** The mail that a record, an event or a list is about. */
function scope({ stream, topic }) {
  if (stream === "*") return "All mail";
  if (!stream || !topic) return "A list without a name";
  return topic === "*" ? `All ${stream} mail` : `${topic} (${stream})`;
}

const reasons = {
  unsubscribe: "Unsubscribed", complaint: "Spam complaint", hard_bounce: "Hard bounce",
  soft_bounce: "Soft bounce", manual: "Stopped by staff", import: "Imported opt-out",
  legal: "Legal block", erasure: "Erasure", pause: "Paused", consent: "Consent",
  exception: "Exception",
};
const reason = (name) => reasons[name] ?? name;
const sources = {
  "one-click": "One-click button", page: "Unsubscribe page", api: "API or console",
  import: "Import", resp: "Redis protocol", function: "Webhook or function", mail: "Inbound mail",
};
const methods = {
  "double-opt-in": "Double opt-in", "e-mail": "By email", phone: "By phone",
  "in-person": "In person",
};

/** The evidence of a consent, such as "Method: By phone; record: ticket 7". */
function evidenceWords(evidence) {
  const text = (value) => value !== null && typeof value === "object"
    ? Object.entries(value).map(([name, one]) => `${name}: ${text(one)}`).join(", ") : `${value}`;
  const { method, ...rest } = evidence;
  const more = Object.entries(rest).map(([name, value]) => `${name}: ${text(value)}`);
  return [`Method: ${methods[method] ?? text(method)}`, ...more].join("; ");
}

/** The kind of a record or an event, with its domain or the opt-out that it overrides. */
function entry(one) {
  if (one.domain) return `${reason(one.reason)} (all of ${one.domain})`;
  if (one.reason !== "exception") return reason(one.reason);
  const wide = scope({ stream: one.overrides_stream, topic: "*" });
  return `Exception to "${wide}: ${reason(one.overrides_reason)}"`;
}

function recordState(mark) {
  if (mark.suppressed) return bad("suppressed");
  if (mark.reason === "consent") return "recorded";
  if (mark.reason === "exception") return mark.active ? good("in effect") : "no longer in effect";
  return mark.until ? "expired" : "removed";
}

function eventName(one) {
  if (one.event !== "lifted") return "Suppressed";
  if (one.domain) return "Rule removed";
  return one.reason === "consent" ? "Signed up" : "Resubscribed";
}

function eventDetails(one) {
  if (one.evidence) return evidenceWords(one.evidence);
  const source = sources[one.source] ?? one.source;
  return one.feedback ? `${source}; feedback: ${one.feedback}` : source;
}

/**
 * The topics that an opt-out from their stream or from all mail stops, and that an exception would
 * turn on. The version is read with the lookup, so a later opt-out remains in effect.
 */
async function resumable(tenant, address, streams, marks) {
  const own = ["unsubscribe", "import", "pause"];
  const wide = marks.filter((mark) => mark.suppressed && mark.topic === "*");
  const stopped = streams.filter(({ name, deleted }) =>
    !deleted && wide.some((mark) => [name, "*"].includes(mark.stream)));
  const states = await Promise.all(stopped.map(({ name }) =>
    // A node that is out of date, or a cluster that is not finalized, offers no exceptions.
    get("v1/preferences", { tenant, address, stream: name }).catch(() => ({ topics: [] }))));
  return states.flatMap(({ stream, version, topics }) => topics
    .filter((topic) => !topic.allowed && topic.stopped_by.every((word) => own.includes(word)))
    .map((topic) => ({ stream, topic: topic.name, version })));
}

/** What a check means for the recipient. */
function decision({ decision: word, reason: cause }, isCapped) {
  if (word === "allow") return good("Allowed");
  if (word === "deny") return bad(cause ? "Stopped" : "Stopped by the check function");
  return isCapped ? "Not suppressed; the check function decides when the message is sent"
    : bad("Unknown; this node may be out of date");
}

async function about(tenant, address, result) {
  const [{ streams }, { topics }, records, past, status] = await Promise.all([
    get("v1/streams", { tenant }), get("v1/topics", { tenant }),
    get("v1/suppressions", { tenant, address }), get("v1/history", { tenant, address }),
    get("v1/status"),
  ]);
  const { marks, domain_marks: rules = [] } = records;
  const singles = mayChange() ? await resumable(tenant, address, streams, marks) : [];
  const lists = streams.filter((one) => !one.deleted).flatMap((stream) => [
    { stream: stream.name, topic: "*" },
    ...topics.filter((one) => !one.deleted && one.stream === stream.name)
      .map((one) => ({ stream: stream.name, topic: one.name })),
  ]);
  const verdicts = await Promise.all(lists.map(async (list) =>
    (await get("v1/check", { tenant, ...list, address })).results[0]));
  // A frequency cap counts messages, and a lookup sends none.
  const isCapped = status.ready &&
    status.functions.some((one) =>
      (one.name === "check" || one.named_rule) && one.source === "deployed");
  const denied = lists.filter((_, at) => verdicts[at].decision === "deny");
  // A check denies a whole stream as soon as one of its topics is stopped.
  const isPartly = (list) => list.topic === "*" && denied.includes(list) &&
    lists.some((one) => one.stream === list.stream && !denied.includes(one));
  const action = ({ target }) =>
    change(tenant, address, { lists, marks, singles }, result, target);
  result.replaceChildren(
    make("h2", { tabindex: "-1" }, "Mail for ", address),
    mayChange() ? make("p", {}, button("Stop or resubscribe", action)) : "",
    table(["Mail", "Decision", "Reason", "Since"], lists.map((list, at) => [
      scope(list), isPartly(list) ? "Partly stopped" : decision(verdicts[at], isCapped),
      reason(verdicts[at].reason), time(verdicts[at].since),
    ])),
    make("h2", {}, "Suppression records"),
    marks.length + rules.length === 0 ? make("p", {}, "This address has no suppression records.")
      : table(["Mail", "Reason", "State", "Since", "Ends"], [...marks, ...rules].map((mark) => [
        scope(mark), entry(mark), recordState(mark),
        time(mark.since), mark.until ? time(mark.until) : mark.suppressed ? "Never" : null,
      ])),
    make("h2", {}, "History"),
    table(["Time", "Event", "Mail", "Reason", "Source or evidence", "By"],
      past.history.map((one) => [
        time(one.at), eventName(one), scope(one), entry(one), eventDetails(one),
        one.admin ? `Admin ${one.admin}` : one.key ? `Key ${one.key}` : null,
      ])),
    past.whole_since
      ? make("p", {}, "This node has seen every change since ", time(past.whole_since), ".")
      : make("p", {}, "The history may be incomplete, for example after an erasure."),
  );
  result.querySelector("h2").focus();
  return denied.filter((one) => !isPartly(one));
}

/** One dialog to stop mail and to remove suppressions; resolves to the choices, or to null. */
async function choices(address, lists, marks, singles) {
  const ticks = (legend, name, texts) => make("fieldset", {}, make("legend", {}, legend),
    texts.map((text, at) => make("label", { class: "tick" },
      make("input", { type: "checkbox", name: name + at }), text)));
  const stop = ticks("Stop this mail", "stop", lists.map(scope));
  const remove = ticks("Resubscribe: remove these suppressions", "remove",
    marks.map((mark) => `${scope(mark)}: ${reason(mark.reason)}`));
  const resume = ticks("Resubscribe to single topics; the others stay stopped", "resume",
    singles.map((one) => `Only ${scope(one)}`));
  const consents = [...singles.length > 0 ? [resume] : [], ...marks.length > 0 ? [remove] : []];
  const evidence = make("fieldset", { disabled: true, hidden: true },
    make("legend", {}, "Evidence of consent"),
    make("p", {}, "Continue only if the recipient has agreed. Quell stores the evidence " +
      "encrypted. Do not include addresses in it."),
    field("How they agreed", make("select", { name: "method", required: true },
      new Option("Choose", ""),
      Object.entries(methods).map(([value, text]) => new Option(text, value)))),
    field("Where the consent is recorded", input("record")));
  const askForEvidence = () => {
    const isUnused = !consents.some((group) => group.querySelector(":checked"));
    for (const name of ["disabled", "hidden"]) evidence.toggleAttribute(name, isUnused);
  };
  for (const group of consents) group.addEventListener("change", askForEvidence);
  const values = await confirmed("Stop or resubscribe", address, "Save",
    stop, ...consents, evidence);
  return values && {
    stops: lists.filter((_, at) => values["stop" + at]),
    singles: singles.filter((_, at) => values["resume" + at]),
    removals: marks.filter((_, at) => values["remove" + at]),
    evidence: { method: values.method, record: values.record },
  };
}

/** A consent names the writes that were shown here, so a later opt-out remains in effect. */
async function change(tenant, address, { lists, marks, singles }, result, source) {
  const removable = marks.filter((mark) => mark.suppressed && mark.ids.length > 0 &&
    (isAdmin() || !["erasure", "legal"].includes(mark.reason)));
  const chosen =
    await choices(address, [{ stream: "*", topic: "*" }, ...lists], removable, singles);
  if (!chosen) return;
  await attempt(async () => {
    const done = [];
    let denied;
    try {
      // Stops come first, so a failure in between allows no mail that was to be stopped.
      for (const list of chosen.stops) {
        const { note } = await ask("POST", "v1/suppressions", { tenant }, { address, ...list });
        done.push(`Stopped: ${scope(list)}.` + (note ? " Transactional mail continues." : ""));
      }
      for (const one of chosen.singles) {
        const isStopped = chosen.stops.some((list) =>
          ["*", one.stream].includes(list.stream) && ["*", one.topic].includes(list.topic));
        if (isStopped) {
          done.push(`Not resubscribed: ${scope(one)}, because you also chose to stop it.`);
          continue;
        }
        const { topics } = await ask("PUT", "v1/preferences", { tenant }, {
          address, stream: one.stream, version: one.version, topics: { [one.topic]: true },
          evidence: chosen.evidence,
        }).catch((error) => {
          if (!error.message.includes("is stale")) throw error;
          throw new Refused([...done, `Not resubscribed: ${scope(one)}.`,
            "The recipient has opted out since you looked them up."].join(" "));
        });
        const isAllowed = topics.some((topic) => topic.name === one.topic && topic.allowed);
        if (isAllowed) done.push(`Resubscribed: ${scope(one)}.`);
      }
      for (const mark of chosen.removals) {
        const { left } = await ask("POST", "v1/consents", { tenant }, {
          address, stream: mark.stream, topic: mark.topic, reason: mark.reason,
          observed: mark.ids, evidence: chosen.evidence,
        });
        done.push(left.length > 0 ? `A newer opt-out of ${scope(mark)} remains in effect.`
          : `Removed: ${scope(mark)}, ${reason(mark.reason)}.`);
      }
    } finally {
      denied = await about(tenant, address, result);
    }
    if (chosen.removals.length + chosen.singles.length > 0 && denied.length > 0) {
      done.push(`Still stopped: ${denied.map(scope).join(", ")}.`);
    }
    say(done.join(" ") || "Nothing was changed.");
  }, source);
}

// Deliverability.

/** Gmail asks senders to stay below the first rate, and Gmail and Yahoo enforce the second. */
const complaintLines = [0.1, 0.3];
const providers = {
  gmail: "Gmail", microsoft: "Microsoft", yahoo: "Yahoo", apple: "Apple", gmx: "GMX and Web.de",
  proton: "Proton", other: "Other domains", unknown: "Not known",
};
const color = (name) => getComputedStyle(document.body).getPropertyValue("--" + name).trim();
/** The charts on the page, which keep listeners until they are destroyed. */
const charts = [];

/**
 * Adds up rows of `v1/counts` by one of their members. `complaints` has the complaints by tag, and
 * `atGmail` the messages to Gmail, which reports no complaints.
 */
function totals(rows, complaints, atGmail, member) {
  const all = new Map();
  for (const row of rows) {
    const total = all.get(row[member]) ?? emptyTotal();
    total.allowed += row.allowed;
    if (row.reason in total) total[row.reason] += row.suppressed;
    all.set(row[member], total);
  }
  for (const row of complaints) {
    const total = all.get(row[member]);
    if (total && row.tag !== null) total.taggedComplaints += row.suppressed;
  }
  for (const row of atGmail) {
    const total = all.get(row[member]);
    if (total) total.allowedAtGmail += row.allowed;
  }
  return all;
}

const totalColumns = ["allowed", "unsubscribe", "complaint", "hard_bounce", "soft_bounce"];
const emptyTotal = () => Object.fromEntries(
  [...totalColumns, "taggedComplaints", "allowedAtGmail"].map((one) => [one, 0]));

/** Complaints per hundred messages outside Gmail, both with a tag; null without such messages. */
function rate(total) {
  const messages = total.allowed - total.allowedAtGmail;
  return messages > 0 ? 100 * total.taggedComplaints / messages : null;
}

function rateWords(total) {
  const percent = rate(total);
  if (percent === null) return total.allowedAtGmail > 0 ? "Not reported by Gmail" : null;
  const line = complaintLines.filter((one) => percent >= one).pop();
  const untagged = total.complaint - total.taggedComplaints;
  const text = `${percent.toFixed(2)} %` + (line ? `, at or above ${line} %` : "") +
    (untagged > 0 ? `; omits ${number(untagged)} without a tag` : "");
  if (line) return bad(text);
  // The omitted complaints may belong to the same mail, so a low rate is not shown as good.
  return untagged > 0 ? text : good(text);
}

const totalsTable = (title, rows) => table(
  [title, "Allowed", "Opt-outs", "Complaints", "Hard bounces", "Soft bounces", "Complaint rate"],
  rows.map(([name, one]) =>
    [name, ...totalColumns.map((column) => number(one[column])), rateWords(one)]));

/** A day in few characters, such as "Jan 31". */
const dayName = (text) =>
  new Date(text).toLocaleDateString("en", { month: "short", day: "numeric", timeZone: "UTC" });

/** A chart over days; each series is a label, its values, a color and further options. */
function chart(title, type, unit, days, series) {
  const canvas = make("canvas", {
    role: "img", "aria-label": `${title}. The table "By day" has the values.`,
  });
  const axis = (more) =>
    ({ grid: { color: () => color("grid") }, stacked: type === "bar", ...more });
  const ticks = { color: () => color("text") };
  charts.push(new window["Chart"](canvas, {
    type,
    data: {
      labels: days,
      datasets: series.map(([label, data, name, more]) => ({
        label, data, borderColor: () => color(name), backgroundColor: () => color(name), ...more,
      })),
    },
    options: {
      animation: false, maintainAspectRatio: false, color: color("text"), locale: "en",
      interaction: { mode: "index", intersect: false },
      plugins: {
        legend: { labels: type === "bar" ? { boxWidth: 12 } : { boxWidth: 24, boxHeight: 0 } },
      },
      scales: {
        x: axis({
          ticks: {
            ...ticks, maxRotation: 0, maxTicksLimit: 5, autoSkipPadding: 16,
            callback: (at) => dayName(days[at]),
          },
        }),
        y: axis({
          beginAtZero: true, ticks: { ...ticks, precision: type === "bar" ? 0 : 2 },
          title: { display: true, text: unit, color: () => color("text") },
        }),
      },
    },
  }));
  return make("figure", {}, make("figcaption", {}, make("b", {}, title)),
    make("div", { class: "chart" }, canvas));
}

function dailyCharts(days, daily) {
  for (const one of charts.splice(0)) one.destroy();
  const of = (name) => daily.map((one) => one[name]);
  const rates = daily.map(rate).map((one) => one === null ? null : Number(one.toFixed(3)));
  const limits = complaintLines.map((line, at) => [`${line} % line`, days.map(() => line),
    at === 0 ? "warn" : "bad", { pointRadius: 0, borderWidth: 2, borderDash: [3 + 6 * at, 4] }]);
  return make("div", { class: "charts" },
    chart("Opt-outs", "bar", "per day", days, [["Opt-outs", of("unsubscribe"), "link"]]),
    chart("Bounces", "bar", "per day", days,
      [["Hard", of("hard_bounce"), "bad"], ["Soft", of("soft_bounce"), "line"]]),
    chart("Complaints", "bar", "per day", days, [["Complaints", of("complaint"), "bad"]]),
    chart("Complaint rate of tagged mail", "line", "% of messages outside Gmail", days,
      [["Rate in %", rates, "link", { borderWidth: 2, pointRadius: 2 }], ...limits]));
}

async function showCounts({ tenant, days: length, tag, provider }, result) {
  const date = (ago) => new Date(Date.now() - ago * day).toISOString().slice(0, 10);
  const days = Array.from({ length: Number(length) }, (_, at) => date(length - 1 - at));
  const filters = { ...tag && { tag }, ...provider && { provider } };
  const counts = async (query) =>
    (await get("v1/counts", { tenant, from: days[0], to: date(0), ...filters, ...query })).counts;
  const [daily, byProvider, byTag] = await Promise.all(["day", "provider", "tag"].map(
    async (member) => totals(await counts({ by: `${member},reason` }),
      await counts({ by: `${member},tag`, reason: "complaint" }),
      provider && provider !== "gmail" ? [] : await counts({ by: member, provider: "gmail" }),
      member)));
  const largest = (all) => [...all].sort(([, a], [, b]) =>
    b.allowed - a.allowed || b.unsubscribe - a.unsubscribe);
  result.replaceChildren(
    dailyCharts(days, days.map((one) => daily.get(one) ?? emptyTotal())),
    make("p", {}, "The rate covers tagged mail only: it divides the complaints with a tag by " +
      "the addresses that checks with a tag allowed. The tables count the omitted complaints. " +
      "Providers divide by the mail that reached the inbox, so their figure can be higher. " +
      "Mail to Gmail is left out, because Gmail reports no complaints; see its Postmaster Tools."),
    make("h2", {}, "By mailbox provider"),
    totalsTable("Provider", largest(byProvider).map(([name, one]) => [providers[name], one])),
    make("h2", {}, byTag.size > 50 ? `The 50 largest of ${byTag.size} campaigns` : "By campaign"),
    totalsTable("Tag", largest(byTag).slice(0, 50).map(([name, one]) => [name ?? "No tag", one])),
    make("details", {}, make("summary", {}, "By day"), totalsTable("Day", [...daily].reverse())));
}

async function deliverability() {
  const result = make("div");
  const options = (name, all) =>
    make("select", { name }, all.map(([value, text]) => new Option(text, value)));
  const update = () => {
    say();
    // Numbers of the previous filter must not pass for those of this one.
    const shown = make("div");
    result.replaceChildren(shown);
    return attempt(() => showCounts(/** @type {any} */ (
      Object.fromEntries(new FormData(form))), shown));
  };
  const form = make("form", {
    onchange: update,
    onsubmit: (event) => {
      event.preventDefault();
      update();
    },
  }, field("Tenant", select("tenant", await tenants())),
  field("Period", options("days", [90, 30, 7].map((count) => [count, `Last ${count} days`]))),
  field("Mailbox provider", options("provider", [["", "All"], ...Object.entries(providers)])),
  field("Campaign tag", input("tag", { required: false, placeholder: "All" })));
  await update();
  return [make("p", {}, "New suppressions in the whole cluster, by day in UTC."), form, result];
}

matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => {
  for (const one of charts) {
    one.options.color = color("text");
    one.update();
  }
});

// Functions.

async function functions() {
  if (!isAdmin()) {
    const { functions } = await get("v1/status");
    return [table(["Function", "Version", "Source", "Error"], functions.map((one) =>
      [one.name, short(one.digest), one.source, one.error ? bad(one.error) : "none"]))];
  }
  const all = await get("v1/functions");
  const versions = (name) => all.versions.filter((one) => one.name === name);
  const label = (name, digest) => {
    const known = versions(name).find((one) => one.digest === digest);
    return known?.version ? `${known.version} (${short(digest)})` : short(digest);
  };
  return all.functions.map((one) => {
    const wanted = all.activations.find((other) => other.name === one.name);
    const failures = Object.entries(one.failures ?? {}).filter(([, count]) => count > 0);
    const figures = all.figures
      .filter((other) => other.name === one.name && other.digest === one.digest);
    const [calls, failed] = ["calls", "failed"].map((name) => sum(figures.map((of) => of[name])));
    return make("section", { "aria-label": one.name },
      make("h2", {}, one.name),
      make("p", {}, "Active version: ", label(one.name, one.digest),
        figures.length === 0 ? "" : `, ${number(calls)} calls in the cluster`, ". ",
        one.error ? bad(`Error: ${one.error}.`)
          : failed > 0 ? bad(`${number(failed)} failed.`) : good("No error.")),
      figures.length === 0 ? null : table(["Node", "Calls since its start", "Failed"],
        figures.map((of) => [of.node, number(of.calls), number(of.failed)])),
      failures.length === 0 ? null
        : table(["Failure on this node", "Count"], failures.map(([cause, count]) => [cause, count])),
      wanted?.trial ? trial(wanted, label(one.name, wanted.trial.digest)) : null,
      wanted?.reverted ? make("p", {}, bad(
        `The voters rolled back ${label(one.name, wanted.reverted.digest)} automatically.`)) : null,
      wanted?.digest && !wanted.trial
        ? button("Roll back", (event) => rollBack(one.name, event.target), "plain", one.name)
        : null,
      versions(one.name).length === 0 ? null : table(["Version", "Published", "Message", "Nodes"],
        versions(one.name).map((version) => [
          label(one.name, version.digest), time(version.published), version.message || "-",
          version.nodes.map(({ name, state, why }) => `${name}: ${why ?? state}`).join(", "),
        ])),
      (one.lines ?? []).length === 0 ? null : make("details", {},
        make("summary", {}, "Recent log lines"),
        make("pre", {}, one.lines.slice(-20).map((line) => `${line.at} ${line.text}\n`).join(""))));
  });
}

/** A version on trial: what each node has seen of it, and its two ends. */
function trial({ name, trial: { kind, percent, digest }, reports }, version) {
  const end = (word, text, path, body) => button(word, async ({ target }) => {
    if (!await confirmed(`${word}: ${name}?`, text, word)) return;
    await attempt(async () => {
      await ask("POST", path, {}, { name, ...body });
      await fill("functions");
      say(`The ${kind} of ${name} has ended.`);
    }, target);
  }, "plain", name);
  return make("div", {},
    make("h3", {}, `Running as a ${kind}: ${version}, ${percent} %`),
    table(["Node", "Calls", "Failed", "Differing", "State"],
      reports.filter((one) => one.digest === digest).map((one) => [
        one.node, one.calls, one.failed, one.differing,
        one.broken ? bad(one.cause ?? "broken") : good("healthy"),
      ])),
    make("p", {},
      end("Promote", "This version will handle all requests.", "v1/functions/promote"), " ",
      end(`End ${kind}`, "Only the active version will run.", `v1/functions/${kind}`,
        { percent: 0 })));
}

async function rollBack(name, source) {
  const text = "The previous version becomes active on every node within a second.";
  if (!await confirmed(`Roll back ${name}?`, text, "Roll back")) return;
  await attempt(async () => {
    const { digest } = await ask("POST", "v1/functions/rollback", {}, { name });
    await fill("functions");
    say(`Rolled back ${name} to ${short(digest)}.`);
  }, source);
}

// Lists.

async function lists() {
  const names = await tenants();
  return Promise.all(names.map(async (tenant) => {
    const [{ streams }, { topics }] =
      await Promise.all([get("v1/streams", { tenant }), get("v1/topics", { tenant })]);
    const add = (path, text, members) => make("form", {
      onsubmit: (event) => {
        event.preventDefault();
        /** @type {Record<string, FormDataEntryValue>} */
        const body = { tenant, ...Object.fromEntries(new FormData(event.target)) };
        attempt(async () => {
          await ask("POST", path, {}, body);
          await fill("lists");
          say(`Added: ${body.name}.`);
        }, event.target.querySelector("button"));
      },
    }, ...members, field(text, input("name")), make("button", {}, "Add"));
    const open = streams.filter((one) => !one.deleted);
    const names = (stream) => topics.filter((one) => !one.deleted && one.stream === stream)
      .map((one) => one.name);
    return make("section", { "aria-label": tenant },
      make("h2", {}, tenant),
      table(["Stream", "Class", "Topics"], open.map((stream) =>
        [stream.name, stream.class, names(stream.name).join(", ") || "-"])),
      isAdmin() && open.length > 0 ? add("v1/topics", "New topic",
        [field("In stream", select("stream", open.map((one) => one.name)))]) : null,
      isAdmin() ? add("v1/streams", "New stream",
        [field("Class", select("class", ["marketing", "transactional"]))]) : null);
  }));
}

// Voters and repair.

async function voters() {
  const { voters } = await get("v1/voters");
  const result = make("div", { "aria-live": "polite" });
  const word = (isTrue, yes, no) => isTrue ? good(yes) : bad(no);
  return [
    make("p", {}, `A write is durable once a majority of these ${voters.length} voters store it.`),
    table(["Voter", "Zone", "Connection", "Up to date"], voters.map((one) => [
      one.name, one.zone,
      word(one.linked, "connected", "not connected"), word(one.seated, "yes", "not yet"),
    ])),
    make("h2", {}, "Repair"),
    make("p", {}, "Compares this node's suppression records with those of every other node."),
    isAdmin() ? make("p", {},
      button("Compare", (event) => repair(true, result, event.target)), " ",
      button("Compare and repair", (event) => repair(false, result, event.target), "plain")) : null,
    result,
  ];
}

async function repair(isDry, result, source) {
  say("Comparing.");
  let isOver = false;
  const watch = setInterval(() => get("v1/repair").then(({ running, peer, found }) => {
    if (!running || isOver) return;
    say(`Comparing with ${peer ?? "the next node"}: ${found} differences so far.`);
  }).catch(() => null), 1000);
  const answer = await attempt(() => ask("POST", "v1/repair", {}, { dry_run: isDry }), source);
  clearInterval(watch);
  isOver = true;
  if (!answer) return;
  const count = answer.peers.reduce(
    (sum, one) => sum + one.differences + (one.history?.differences ?? 0), 0);
  const outcome = answer.equal ? "differed and were repaired" : "differ";
  if (count > 0) say(`${count} records ${outcome}.`);
  else if (answer.equal) say("All nodes have the same records.");
  else complain("The comparison with some nodes did not complete.");
  result.replaceChildren(table(
    ["Node", "Differences", "In flight", "Sent", "Fetched", "History differences", "Time", "Failure"],
    answer.peers.map((one) => [
      one.peer, one.differences, one.in_flight ?? "-", one.pushed, one.pulled,
      one.history?.differences ?? "-", `${one.seconds.toFixed(2)} s`, one.failure ?? "none",
    ])));
}

const pages = {
  health: { title: "Health", content: health, isLive: true },
  traffic: { title: "Traffic", content: traffic, isLive: true },
  deliverability: { title: "Deliverability", content: deliverability },
  person: { title: "Recipient", content: person },
  functions: { title: "Functions", content: functions },
  lists: { title: "Lists", content: lists },
  voters: { title: "Voters and repair", content: voters },
};

addEventListener("hashchange", () => viewer && turn());
place("skip").addEventListener("click", (event) => {
  event.preventDefault();
  place("title").focus();
});
begin();
