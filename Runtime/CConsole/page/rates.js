// Calls and errors per minute, computed from the totals in successive reads of `v1/functions`.

const minute = 60_000;

/** For each counter: its last totals, and what it gained between the reads of the last minute. */
let counters = new Map();

/** The calls that failed or got a 5xx response. A failed call may get a 503, and counts once. */
function errorCount({ calls, failed, responses_5xx: all = 0, responses_503: unavailable = 0 }) {
  return Math.min(calls, all - unavailable + Math.max(failed, unavailable));
}

/**
 * Reads the functions, and adds `rate` to each of the `figures` and to a canary's `results`. It is
 * null until a counter has been read twice within a minute without falling.
 */
async function functionListing() {
  const listing = await get("v1/functions");
  const now = Date.now();
  const earlier = counters;
  counters = new Map();
  const measure = (counts, ...key) => {
    const [last, calls, errors] = [earlier.get(key.join()), counts.calls, errorCount(counts)];
    const isNext = last && now > last.at && calls >= last.calls && errors >= last.errors;
    const gain = isNext &&
      { from: last.at, calls: calls - last.calls, errors: errors - last.errors };
    const gains = gain ? [...last.gains, gain].filter((one) => one.from >= now - minute) : [];
    counters.set(key.join(), { at: now, calls, errors, gains });
    const perMinute = (name) => sum(gains.map((one) => one[name])) * minute / (now - gains[0].from);
    counts.rate = gains.length === 0 ? null
      : { calls: perMinute("calls"), errors: perMinute("errors") };
  };
  for (const one of listing.figures) measure(one, one.name, one.digest, one.id ?? one.node);
  // A canary's counts are already a sum, so they start anew whenever the set of nodes changes.
  const ids = distinct(listing.figures.map((one) => one.id)).sort();
  for (const { name, generation, trial, results, unreported } of listing.activations) {
    if (trial?.kind === "canary") measure(results, name, generation, ids, unreported);
  }
  return listing;
}

/** The sum of the known rates of these counters; null if none is known. */
function totalRate(all) {
  const rates = all.map((one) => one.rate).filter(Boolean);
  return rates.length === 0 ? null
    : { calls: sum(rates.map((one) => one.calls)), errors: sum(rates.map((one) => one.errors)) };
}

/** The cells for calls and errors per minute. */
function rateCells(all) {
  const total = totalRate(all);
  if (!total) return [0, 1].map(() => grey(all.length === 0 ? "unknown" : "measuring"));
  const [calls, errors] = [total.calls, total.errors].map((one) => number(Math.round(one)));
  return [calls, total.errors > 0 ? bad(errors) : errors];
}
