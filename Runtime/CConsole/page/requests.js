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

/** A read is given up after this time, so that a page recovers from a dead connection. */
const readLimitMillis = 60_000;

async function ask(method, path, query = {}, body = undefined) {
  const fields = new URLSearchParams(query).toString();
  const headers = { "Quell-Session": half.get() };
  if (body !== undefined) headers["Content-Type"] = "application/json";
  const reading = new AbortController();
  const limit = method === "GET" ? setTimeout(() => reading.abort(), readLimitMillis) : 0;
  let answer, value;
  try {
    answer = await fetch(path + (fields && "?" + fields), {
      method, headers, cache: "no-store", body: body && JSON.stringify(body),
      signal: reading.signal,
    });
    value = await answer.json().catch(() => null);
  } catch {
    throw new Refused("This node does not respond. Open the console of another node." +
      (method === "GET" ? "" : " Check there whether the action took effect."));
  } finally {
    clearTimeout(limit);
  }
  if (answer.status === 401) throw new LoggedOut();
  if (answer.ok && value) return value;
  if (answer.ok) throw new Refused("The node's response was cut off or is not JSON.");
  throw new Refused(value?.detail ?? `The node returned status ${answer.status}.`, value?.code);
}

const get = (path, query) => ask("GET", path, query);

/** Resolves to the result or to the error, so that a failure spoils only its own section. */
const settled = (promise) => promise.catch((error) => {
  if (error instanceof LoggedOut) throw error;
  return error;
});
const hasFailed = (result) => result instanceof Error;
const isFromCacheNode = (result) => result instanceof Refused && result.code === "cache_node";

/** A section's content: `build` of a settled result, or the reason why there is none. */
function sectionOf(result, build = (content) => content) {
  if (!hasFailed(result)) return build(result);
  if (isFromCacheNode(result)) {
    return make("p", {}, grey("A cache node does not have this. Open the console of a voter."));
  }
  return make("p", { role: "alert", "data-key": "failure" },
    bad(["No current data. ", prose(result.message)]));
}
