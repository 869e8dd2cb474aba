// The page for voters and repair.

async function voters(own) {
  const found = await settled(get("v1/voters"));
  if (isFromCacheNode(found)) throw found;
  const start = (isDry) => (event) => repair(isDry, own, event.target);
  return [
    sectionOf(found, ({ voters: all }) => [
      make("p", {}, `A write is durable once a majority of these ${all.length} voters store it.`),
      table(["Voter", "Zone", "Connection", "Up to date"], all.map((one) => [
        one.name, one.zone,
        ...one.linked ? [good("connected"), one.seated ? good("yes") : bad("not yet")]
          : [absent("not connected"), "unknown"],
      ])),
    ]),
    make("section", { "aria-label": "Repair" },
      make("h2", { tabindex: "-1" }, "Repair"),
      make("p", {}, "Compares this node's suppression records with those of every other node."),
      isAdmin() ? make("p", { "data-key": "actions" }, button("Compare", start(true)), " ",
        button("Compare and repair", start(false), "plain")) : null,
      own.repair ? repairTable(own.repair) : null),
  ];
}

const repairTable = ({ peers, at }) => make("div", { id: "compared" },
  make("h3", {}, `Result at ${clock(at)}`),
  table(
    ["Node", "Differences", "In flight", "Sent", "Fetched", "History differences", "Time",
      "Failure"],
    peers.map((one) => [
      one.peer, one.failure ? "unknown" : one.differences, one.in_flight, one.pushed, one.pulled,
      one.history?.differences, `${one.seconds.toFixed(2)} s`,
      one.failure ? absent(one.failure) : "none",
    ])));

async function repair(isDry, own, source) {
  let isOver = false;
  const watch = setInterval(() => get("v1/repair").then(({ running, peer, found }) => {
    if (!running || isOver) return;
    say(`Comparing with ${peer ?? "the next node"}: ${found} differences so far.`);
  }).catch(() => null), 1000);
  const answer = await attempt(() => {
    say("Comparing.");
    return ask("POST", "v1/repair", {}, { dry_run: isDry });
  }, source);
  clearInterval(watch);
  isOver = true;
  own.repair = answer && { peers: answer.peers, at: Date.now() };
  if (answer) sayRepairResult(answer, isDry);
  await fill(own);
  place("compared")?.scrollIntoView({ block: "nearest" });
}

function sayRepairResult({ peers, equal, damaged }, isDry) {
  const count = sum(peers.flatMap((one) => [one, one.history, one.settings])
    .map((part) => part?.differences ?? 0));
  const failed = peers.filter((one) => one.failure).map((one) => one.peer);
  const isRepaired = equal && !isDry;
  const wrong = [
    count > 0 && !isRepaired && `${count} records ${isDry ? "differ" : "differed"}.`,
    failed.length > 0 && `The comparison with ${failed.join(", ")} did not complete.`,
    damaged && "This node is still damaged.",
  ].filter(Boolean);
  if (!equal && wrong.length === 0) wrong.push("The comparison with some nodes did not complete.");
  if (wrong.length > 0) complain(wrong.join(" "));
  else if (count > 0) say(`${count} records differed and were repaired.`);
  else if (peers.length === 0) say("There is no other node to compare with.");
  else say("All nodes have the same records.");
}
