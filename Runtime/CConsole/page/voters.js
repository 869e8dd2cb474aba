// The page for voters and repair.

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
