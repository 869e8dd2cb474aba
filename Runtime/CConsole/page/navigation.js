// Showing and refreshing a page, with its messages and dialogs.

const refreshMillis = 5000;
/** A page that refreshes itself is marked as old once it has missed two refreshes. */
const oldMillis = 3 * refreshMillis;

/** The open page. Its `content` gets this object, and keeps in it what must survive a refresh. */
let visit = null;
let isUnready = false;

function show(title, ...content) {
  place("title").textContent = title;
  document.title = `${title} - Quell`;
  place("content").replaceChildren(...content);
  markAge();
}

/** Shows the result of an action at the top of the window, where screen readers announce it. */
function say(text = "", wrong = "") {
  place("said").replaceChildren(...nodes(prose(text)));
  place("wrong").replaceChildren(...nodes(prose(wrong)));
}

const complain = (text) => say("", text);

/** Runs a user's action with its button disabled, and shows a failure even on another page. */
async function attempt(action, source = null) {
  say();
  source?.toggleAttribute("disabled", true);
  try {
    return await action();
  } catch (error) {
    if (error instanceof LoggedOut) logIn("You are logged out.");
    else complain(error.message);
    return undefined;
  } finally {
    source?.toggleAttribute("disabled", false);
    // A disabled button loses the focus.
    if (document.activeElement === document.body) {
      (source?.isConnected ? source : place("title")).focus({ preventScroll: true });
    }
  }
}

/** Shows the page that the address names. */
async function turn() {
  const first = isAdmin() ? "health" : "person";
  const name = pageNames().includes(location.hash.slice(1)) ? location.hash.slice(1) : first;
  visit = { page: pages[name], fills: 0 };
  say();
  for (const link of place("pages").children) {
    if (link.getAttribute("href") === "#" + name) link.setAttribute("aria-current", "page");
    else link.removeAttribute("aria-current");
  }
  show(pages[name].title, make("p", {}, "One moment."));
  place("title").focus();
  checkReadiness();
  await fill(visit);
}

/** Reads a page's content, unless the user has left it. Of two reads, the later one is shown. */
async function fill(own) {
  if (own !== visit) return;
  clearTimeout(own.timer);
  const count = ++own.fills;
  const content = await own.page.content(own).catch((error) => error);
  if (own === visit && count === own.fills) present(own, content);
}

function present(own, content) {
  if (content instanceof LoggedOut) return logIn("You are logged out.");
  const children = nodes([sectionOf(content)]);
  if (!own.page.isLive) return place("content").replaceChildren(...children);
  patchContent(children);
  own.filledAt = Date.now();
  markAge();
  own.timer = setTimeout(() => document.hidden || fill(own), refreshMillis);
}

/** Turns the page grey while its refresh is overdue, or its node may lack the latest changes. */
function markAge() {
  const isOverdue = Date.now() - (visit?.filledAt ?? Infinity) > oldMillis;
  const text = isOverdue
    ? `This page is out of date: it was last refreshed at ${clock(visit.filledAt)}.`
    : visit && isUnready ? "This node is not ready, so what it shows may be out of date." : "";
  place("content").classList.toggle("old", text !== "");
  if (place("old").textContent !== text) place("old").textContent = text;
}

async function checkReadiness() {
  const answer = await fetch("readyz", { cache: "no-store" }).catch(() => null);
  if (answer) isUnready = answer.status === 503;
  markAge();
}

/** One request at a time, so that none pile up at a node that hangs. */
async function watchReadiness() {
  if (visit && !document.hidden) await checkReadiness();
  setTimeout(watchReadiness, refreshMillis);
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
