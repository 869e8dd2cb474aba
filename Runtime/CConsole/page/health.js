// The Health page: the cluster's problems, zones and nodes.

async function health() {
  const [status, { members }] = await Promise.all([get("v1/status"), get("v1/members")]);
  place("node").textContent = status.name;
  const found = status.findings.filter((one) => one.kind !== "advice")
    .map((one) => `${one.problem}: ${one.next}`);
  // A tenant's findings leave out functions, because they may be another tenant's.
  for (const { name, error } of isAdmin() ? [] : status.functions) {
    if (error) found.push(`Function ${name}: ${error}.`);
  }
  const behind = Object.fromEntries(status.peers.map((peer) => [peer.name, peer.behind]));
  const zones = [...new Set(members.map((one) => one.zone))]
    .map((zone) => [zone || "-", members.filter((one) => one.zone === zone)]);
  const alive = (one) => one.state === "alive" ? good("alive") : bad(one.state);
  return [
    found.length === 0 ? make("p", {}, good("The cluster is healthy."))
      : make("ul", {}, found.map((text) => make("li", { class: "bad" }, text))),
    make("p", {}, `Voter failures that the cluster tolerates: ${status.tolerated_failures ?? "-"}`),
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
