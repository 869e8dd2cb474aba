// The Health page: the cluster's problems, zones and nodes.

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
