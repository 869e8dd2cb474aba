// The Health page: the cluster's problems, canaries and shadows, zones and nodes.

async function health() {
  const [status, members, caches, listing] = await Promise.all([
    get("v1/status"), get("v1/members"),
    ...isAdmin() ? [get("v1/members/caches"), functionListing()] : [],
  ].map(settled));
  if (hasFailed(status) && hasFailed(members)) throw status;
  if (!hasFailed(status)) place("node").textContent = status.name;
  const trials = listing?.activations?.filter((one) => one.trial) ?? [];
  const isComplete = [members, caches, listing]
    .every((one) => !hasFailed(one) || isFromCacheNode(one));
  const isHealthy = isComplete && !trials.some(trialDoubt) && !caches?.unreported?.length &&
    (caches?.caches ?? []).every(isCacheHealthy) &&
    (members.members ?? []).every((one) => one.state === "alive" || hasLeft(one));
  const titled = (title, ...content) =>
    make("section", { "aria-label": title }, make("h2", { tabindex: "-1" }, title), content);
  return [
    make("div", { "data-key": "problems" }, sectionOf(status, () => problems(status, isHealthy))),
    trials.length === 0 && !hasFailed(listing) ? null : titled("Canaries and shadows",
      sectionOf(listing, () => bullets(trials.map((one) => trialSummary(one, listing)))),
      isFromCacheNode(members)
        ? make("p", {}, grey("A cache node knows only the results of its own calls.")) : null),
    hasFailed(status) ? null : titled("This node", ownNode(status)),
    titled("Nodes", sectionOf(members, () => membersTable(members.members, status, caches))),
    !caches || isFromCacheNode(caches) || caches.caches?.length === 0 ? null
      : titled("Cache nodes", sectionOf(caches, cachesTable)),
    hasFailed(members) ? null : titled("Zones", zonesTable(members.members, status, caches)),
  ];
}

const hasLeft = (member) => ["left", "evicted"].includes(member.state);
const isCacheHealthy = ({ state, failing, lagging }) =>
  state === "ready" && failing.length === 0 && lagging.length === 0;
/** Whether a member is alive, and its reports arrive. */
const isReporting = ({ name, state }, findings, caches) =>
  state === "alive" && !caches?.unreported?.includes(name) &&
  !findings.some(({ node, kind }) => node === name && kind === "unseen");
const functionsLink = () => make("a", { href: "#functions" }, "Open Functions");

/** The node's findings; `isHealthy` is whether the rest of the page has nothing against it. */
function problems(status, isHealthy) {
  const urgent = [
    "cache_lost", "function_failing", "function_overload", "grant_inactive", "log_stalled",
    "key_file_stalled", "dns", "damage_found", "site_revoked",
  ];
  const found = status.findings.filter((one) => one.kind !== "advice")
    .concat(status.notes.filter((one) => urgent.includes(one.cause)))
    .map((one) => [
      (one.kind === "unseen" ? absent : bad)(prose(one.problem)), ": ", prose(one.next),
      one.cause === "function_failing" ? [". ", functionsLink()] : null,
    ]);
  // A tenant's findings leave out functions, because they may be another tenant's.
  for (const { name, error } of isAdmin() ? [] : status.functions) {
    if (error) found.push(bad(`Function ${name}: ${error}.`));
  }
  const verdict = !isHealthy || !status.lease.valid ? warning("Something below needs attention.")
    : status.holds === "cache" ? "This cache node knows of no problem."
      : good("The cluster is healthy.");
  return [
    found.length > 0 ? bullets(found) : make("p", {}, verdict),
    make("p", {}, `Voter failures that the cluster tolerates: ${status.tolerated_failures ?? "-"}`),
  ];
}

function ownNode({ lease, holds, role, region, marks, owed, backup }) {
  const age = `${number(lease.staleness_ms ?? 0)} ms old`;
  const leaseState = lease.valid ? age
    : bad(lease.staleness_ms === null ? "none" : `expired, ${age}`);
  if (holds === "cache") return table(["Lease", "Role", "Region"], [[leaseState, role, region]]);
  return table(["Lease", "Suppression records", "Writes awaiting a majority", "Last backup"], [[
    leaseState, marks.count === null ? "Shown to admins" : number(marks.count), owed,
    backup ? time(backup) : bad("never"),
  ]]);
}

function membersTable(members, { peers = [], findings = [] }, caches) {
  return table(
    ["Node", "Region", "Zone", "Role", "State", "Round trip", "Writes behind", "Last equal"],
    members.map((one) => {
      const own = findings.filter(({ node }) => node === one.name);
      const isHeard = isReporting(one, findings, caches);
      return [
        one.name, one.region, one.zone, one.role,
        !isHeard ? absent(one.state === "alive" ? "not reporting" : one.state)
          : own.some(({ kind }) => kind === "bad") ? bad("alive, with a problem") : good("alive"),
        isHeard && one.rtt_ms !== null ? `${one.rtt_ms.toFixed(1)} ms` : null,
        peers.find(({ name }) => name === one.name)?.behind,
        time(peers.find(({ name, last_equal }) => name === one.name && last_equal)?.last_equal),
      ];
    }));
}

function zonesTable(members, { findings = [] }, caches) {
  const present = members.filter((one) => !hasLeft(one));
  return table(["Zone", "Alive", "Nodes"], distinct(present.map((one) => one.zone)).map((zone) => {
    const all = present.filter((one) => one.zone === zone);
    const alive = all.filter((one) => isReporting(one, findings, caches)).length;
    return [zone || "-", alive < all.length ? bad(alive) : alive, all.length];
  }));
}

/** The cache nodes by region, including those that were recently lost. */
function cachesTable({ caches, unreported }) {
  const state = (one) => (one.state === "lost" ? absent("lost")
    : one.state !== "ready" ? bad("not ready") : isCacheHealthy(one) ? good("ready") : "ready");
  const names = (one, all) =>
    (one.state === "lost" ? "unknown" : all.length > 0 ? bad(all.join(", ")) : "none");
  return [
    table(["Node", "Region", "State", "Failing functions", "Lagging functions", "Lost at"],
      caches.map((one) => [
        one.site ? `${one.name} (site ${one.site})` : one.name, one.region, state(one),
        names(one, one.failing), names(one, one.lagging), time(one.lost),
      ])),
    unreported.length === 0 ? null
      : make("p", {}, grey(`The list may be incomplete: no report from ${unreported.join(", ")}.`)),
  ];
}
