// A running canary or shadow: what it changes, its results on each node, and its two buttons.

/** What a kind of changed outcome means for recipients. */
function meaning({ kind, direction }) {
  if (kind.startsWith("loses_")) {
    return kind === "loses_unsubscribe" ? "loses opt-outs"
      : `loses suppressions (${reason(kind.slice("loses_".length))})`;
  }
  if (kind === "refuses") return "refuses requests";
  if (kind === "accepts") return "accepts more requests";
  return { less: "stops less mail", more: "stops more mail", fails: "fails" }[direction] ??
    "changes outcomes";
}

/** Whether `quell fn deploy` refuses this kind even if a fixture shows it. */
const isHarmful = ({ direction }) => direction !== "more";

/** Whether stricter outcomes exceed the fifth that a deploy permits with a fixture. */
function stopsTooMuch({ differences, changed, outcomes }) {
  const stricter = differences.reduce((sum, one) => sum + (isHarmful(one) ? 0 : one.count), 0);
  return Math.min(stricter, changed) * 5 > outcomes;
}

const trialReports = ({ trial, reports }) => reports.filter((one) => one.digest === trial.digest);
const reporterName = (report) => report.node.replace(/ \(cache\)$/, "");

/** What speaks against a canary or shadow, as a sentence; empty if nothing does. */
function trialHarm({ trial, comparison, results, reports }) {
  const own = trialReports({ trial, reports });
  const harms = distinct((comparison?.differences ?? []).filter(isHarmful).map(meaning));
  if (harms.length === 0 && own.some((one) => one.loosened > 0)) harms.push("stops less mail");
  if (comparison && stopsTooMuch(comparison)) harms.push("is stricter in over a fifth of outcomes");
  if (own.some((one) => one.broken)) harms.push("is broken");
  if (results.verdict !== "not_worse") harms.push("has more errors than the active version");
  return harms.length === 0 ? "" : `The ${trial.kind} ${harms.join(" and ")}.`;
}

/** The harm, or else a warning about changed outcomes; null if there is neither. */
const trialDoubt = (wanted) => (trialHarm(wanted) ? bad(trialHarm(wanted))
  : wanted.comparison?.changed > 0 ? warning("The shadow changes outcomes.") : null);

const trialWords = ({ name, trial: { digest, percent, region } }, listing) =>
  `${versionLabel(listing, name, digest)}, ${percent} %${region ? ` in ${region}` : ""}`;

/** One line for the Health page. */
function trialSummary(wanted, listing) {
  return [
    make("b", {}, wanted.name), ` runs a ${wanted.trial.kind}: ${trialWords(wanted, listing)}. `,
    trialDoubt(wanted), " ", functionsLink(),
  ];
}

function trialSection(wanted, listing, fleet, own) {
  const { trial, results, comparison } = wanted;
  return make("div", { "data-key": "trial" },
    make("h3", {}, `Running as a ${trial.kind}: ${trialWords(wanted, listing)}`),
    results.verdict === "not_worse" ? null : make("p", {}, `Errors: ${results.summary}.`),
    comparison ? changedOutcomes(comparison) : null,
    trialNodes(wanted, fleet),
    fleet.isCache ? null
      : make("p", { "data-key": "actions" }, trialButtons(wanted, listing, own)));
}

/** The totals and the kinds of change, as `quell fn status` prints them. */
function changedOutcomes({ calls, skipped, changed, outcomes, differences, nodes: reporters }) {
  const silent = reporters.filter((one) => one.state !== "reporting")
    .map((one) => `${one.name} (${one.state})`);
  return [
    make("p", {}, `Compared ${counted(calls, "call")} and skipped ${number(skipped)}; `,
      make("b", {}, `${number(changed)} of ${counted(outcomes, "outcome")} changed`), ".",
      silent.length > 0 ? grey(` Not reporting: ${distinct(silent).join(", ")}.`) : null),
    differences.length === 0 ? null : table(["Change", "The new version", "Outcomes", "Example"],
      differences.map((one) => [
        make("span", {}, make("code", {}, one.kind)),
        (isHarmful(one) ? bad : warning)(meaning(one)),
        number(one.count), make("span", {}, exampleWords(one)),
      ])),
  ];
}

function exampleWords({ direction, example: call }) {
  const result = (status, count) =>
    (status === null ? "crashed" : `returned ${status} with ${counted(count, "suppression")}`);
  // Only a rule has no status, and its `field` is the reason of the stricter decision.
  const label = call.active_status !== null ? "field"
    : `the ${direction === "less" ? "active" : "new"} version gave the reason`;
  return [
    `On ${call.node ?? "a node"} at `, time(call.time),
    call.active_status === null ? null
      : `, the active version ${result(call.active_status, call.active_suppressions)}, and the ` +
        `new one ${result(call.new_status, call.new_suppressions)}`,
    call.field ? [` (${label} `, make("code", {}, call.field), ")"] : null, ".",
  ];
}

function trialNodes(wanted, fleet) {
  const { trial, comparison } = wanted;
  const reports = trialReports(wanted);
  const isClean = !trialDoubt(wanted);
  const state = (one) => {
    const rows = comparison?.nodes.filter(({ name }) => name === reporterName(one)) ?? [];
    const isHeard = rows.length === 0 || rows.some((row) => row.state === "reporting");
    if (one.node.endsWith(" (former)")) return absent("no longer in the cluster");
    if (!isHeard || fleet.missing.has(reporterName(one))) return absent("not reporting");
    if (one.broken) return bad(`broken (${one.cause ?? "no cause given"})`);
    if (one.loosened > 0) return bad("stops less mail");
    if (errorCount(one) > 0) return bad(one.failed > 0 ? "failed calls" : "5xx responses");
    if (one.calls === 0) return "no calls yet";
    return isClean && !fleet.isCache ? good("healthy") : "no errors";
  };
  const unlisted = [...fleet.missing].filter(([name, region]) =>
    !reports.some((one) => reporterName(one) === name) &&
    (!trial.region || trial.region === region));
  const isShadow = trial.kind === "shadow";
  const row = (cells, differing, word) => [...cells, ...isShadow ? [differing] : [], word];
  return [
    table(row(["Node", "Region", "Calls", "Failed", "5xx"], "Calls that differ", "State"), [
      ...reports.map((one) => row([one.node, fleet.regions.get(reporterName(one)),
        number(one.calls), number(one.failed), one.responses_5xx], one.differing, state(one))),
      ...unlisted.map((node) => row([...node, null, null, null], null, absent("not reporting"))),
    ]),
    isShadow ? make("p", {}, grey("A call also differs if only the wording of its response does. " +
      "Judge a shadow by its changed outcomes.")) : null,
  ];
}

function trialButtons(wanted, listing, own) {
  const { name, generation, trial: { kind, digest } } = wanted;
  const end = (word, question, path, body, result) => functionButton(own, name, word, question,
    async () => {
      await ask("POST", path, {}, { name, ...body });
      return `The ${kind} of ${name} has ended. ${result}`;
    });
  const version = versionLabel(listing, name, digest);
  const promotion = [`Version ${version} will handle all requests. `, trialDoubt(wanted)];
  return [
    end("Promote", promotion, "v1/functions/promote", { if_generation: generation },
      `Version ${version} is now active.`),
    " ",
    end(`End ${kind}`, "Only the active version will run.", `v1/functions/${kind}`, { percent: 0 },
      "The active version is unchanged."),
  ];
}
