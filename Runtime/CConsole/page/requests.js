// Requests to the node's admin API. The node authorizes each one; the console decides nothing.

/** The half of the log-in that no other site and no other port has; the cookie is the other. */
const half = { get: () => localStorage.getItem("quell-session") ?? "" };

/** What the node said no to, in its own words. */
class Refused extends Error {
  constructor(message, code) {
    super(message);
    this.code = code;
  }
}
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
  if (answer.ok) return value;
  throw new Refused(value.detail ?? `The node returned status ${answer.status}.`, value.code);
}

const get = (path, query) => ask("GET", path, query);
