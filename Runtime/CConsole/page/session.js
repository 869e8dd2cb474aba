// Logging in and out, and what the user's key may see.

let viewer = null;
const isAdmin = () => viewer?.role === "admin";
const mayChange = () => isAdmin() || viewer?.role === "support";

/** The names of the pages that the console offers to this user. */
function pageNames() {
  if (!viewer.tenant_only) return Object.keys(pages);
  return ["person", "deliverability", ...viewer.addresses ? ["addresses"] : [], "lists"];
}

async function tenants() {
  if (viewer.tenant) return [viewer.tenant];
  const { tenants } = await get("v1/tenants");
  return tenants.filter((one) => !one.deleted).map((one) => one.name).sort();
}

function logIn(why = "") {
  viewer = null;
  visit = null;
  document.querySelector("dialog")?.close();
  place("node").textContent = "";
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
        const text = answer === false ? "Invalid key."
          : (await answer?.json().catch(() => null))?.detail;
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
  place("who").replaceChildren(...isolated(isAdmin() ? `Logged in as admin ${viewer.name}`
    : `Logged in as ${viewer.name} (${mayChange() ? "support" : "read-only"}, ${viewer.tenant})`));
  place("pages").replaceChildren(...pageNames().map((name) =>
    make("a", { href: "#" + name }, pages[name].title)));
  turn();
}

place("leave").addEventListener("click", async () => {
  await ask("DELETE", "v1/session").catch(() => null);
  localStorage.removeItem("quell-session");
  logIn("You are logged out.");
});
