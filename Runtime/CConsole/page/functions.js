// The Functions page: calls and errors by region, versions, logs and rollback.

async function functions(own) {
  if (!isAdmin()) {
    const { functions } = await get("v1/status");
    return [table(["Function", "Version", "Source", "Error on this node"], functions.map((one) =>
      [one.name, short(one.digest), one.source, one.error ? bad(one.error) : "none"]))];
  }
  own.logs ??= new Map();
  // A node that does not answer delays the logs, so the rest of the page does not wait for them.
  for (const name of own.logs.keys()) readLog(own, name);
  const [listing, members, caches] = await Promise.all(
    [functionListing(), settled(get("v1/members")), settled(get("v1/members/caches"))]);
  place("node").textContent = listing.node;
  const fleet = fleetOf(listing, members, caches);
  const all = ["deployed", "built-in"]
    .flatMap((source) => listing.functions.filter((one) => one.source === source))
    .map((one) => functionView(one, listing, fleet));
  const [shown, builtIn] = [true, false].map((is) => all.filter((one) => one.hasSection === is));
  const link = (name) => make("a", {
    href: "#functions", "data-key": name,
    onclick: (event) => {
      event.preventDefault();
      place(`function-${name}`).focus({ preventScroll: true });
      place(`function-${name}`).scrollIntoView();
    },
  }, name);
  const gaps = [
    fleet.isCache && "This cache node knows only its own calls. For the whole fleet and for " +
      "actions, open the console of a voter.",
    fleet.missing.size > 0 && `No figures from ${[...fleet.missing.keys()].join(", ")}.`,
  ].filter(Boolean);
  return [
    make("p", {}, "Rates cover up to the last minute. Errors are failed calls and 5xx responses. ",
      absent(prose(gaps.join(" ")))),
    make("div", { "data-key": "overview" },
      table(["Function", "Calls per minute", "Errors per minute", "State"], shown.map((view) => [
        link(view.name), ...view.counts.length > 0 ? rateCells(view.counts) : [null, null],
        functionState(view, fleet),
      ]))),
    builtIn.length === 0 ? null : make("p", {},
      grey(`Built in, and not counted: ${builtIn.map((view) => view.name).join(", ")}.`)),
    shown.map((view) => functionSection(view, listing, fleet, own)),
  ];
}

const unknownRegion = "unknown region";
const regionOf = (figure) => figure.region ?? unknownRegion;

/** The nodes' regions by name, those of the nodes without figures, and what this node can know. */
function fleetOf(listing, members, caches) {
  const lost = (caches.caches ?? []).filter((one) => one.state === "lost");
  const regions = new Map([
    ...[...members.members ?? [], ...caches.caches ?? []].map((one) => [one.name, one.region]),
    ...listing.figures.filter((one) => one.region).map((one) => [one.node, one.region]),
  ]);
  const names = [...listing.activations[0]?.unreported ?? caches.unreported ?? [],
    ...lost.map((one) => one.name)];
  return {
    isCache: isFromCacheNode(members),
    isComplete: names.length === 0 && !isFromCacheNode(members),
    regions,
    missing: new Map(names.map((name) => [name, regions.get(name) ?? unknownRegion])),
  };
}

/** A function with its activation, its figures on all nodes, and those with a canary's counts. */
function functionView(local, listing, fleet) {
  const wanted = listing.activations.find(({ name }) => name === local.name);
  const figures = listing.figures.filter(({ name }) => name === local.name);
  const canary = wanted?.trial?.kind === "canary" ? [wanted.results] : [];
  const regions = distinct([...figures.map(regionOf), ...fleet.missing.values()]).sort();
  const counts = [...figures, ...canary];
  const canaryErrorRegions = canary.flatMap(() => trialReports(wanted))
    .filter((one) => errorCount(one) > 0).map((one) => fleet.regions.get(reporterName(one)));
  const versions = listing.versions.filter(({ name }) => name === local.name);
  return {
    name: local.name, local, wanted, figures, canary, regions, counts, versions, canaryErrorRegions,
    hasSection: local.source === "deployed" || versions.length > 0 || Boolean(local.error),
  };
}

function versionLabel(listing, name, digest) {
  const known = listing.versions.find((one) => one.name === name && one.digest === digest);
  return known?.version ? `${known.version} (${short(digest)})` : short(digest);
}

function functionState({ local, wanted, figures, canary, counts }, fleet) {
  const regionsOf = (some) => distinct(some.map(regionOf)).sort().join(", ");
  const failing = figures.filter((one) => one.rate?.errors > 0);
  const earlier = figures.filter((one) => errorCount(one) > 0);
  const problems = [
    failing.length > 0 && `Failing in ${regionsOf(failing)}.`,
    totalRate(canary)?.errors > 0 && "The canary is failing.",
    local.error &&
      `Last error on this node: ${local.error === "trap" ? "it threw or crashed" : local.error}.`,
    wanted?.trial && trialHarm(wanted),
    wanted?.lagging?.length > 0 && `Not up to date: ${wanted.lagging.join(", ")}.`,
    wanted?.granted && wanted.granted !== wanted.digest
      && "This version lacks the grant, so the platform's events get 503.",
    wanted?.reverted && `The voters rolled back ${short(wanted.reverted.digest)} automatically.`,
  ].filter(Boolean).map(bad);
  const warnings = [
    failing.length === 0 && earlier.length > 0 && `It has had errors in ${regionsOf(earlier)}.`,
    canary.some((one) => errorCount(one) > 0 && !one.rate?.errors) && "The canary has had errors.",
    wanted?.comparison?.changed > 0 && !trialHarm(wanted) && "The shadow changes outcomes.",
  ].filter(Boolean).map(warning);
  const fine = counts.length === 0
    ? grey(local.source === "built-in" ? "Built in; its calls are not counted." : "No figures.")
    : fleet.isComplete ? good("No error.") : grey("No error on the nodes that report.");
  const found = [...problems, ...warnings];
  return make("span", {}, found.length > 0 ? joined(found, " ") : fine);
}

function functionSection(view, listing, fleet, own) {
  const { name, local, wanted, counts, versions } = view;
  return make("section", { "aria-label": name, class: "function" },
    make("h2", { id: `function-${name}`, tabindex: "-1" }, name),
    make("p", {}, `Active version: ${versionLabel(listing, name, local.digest)}. `,
      functionState(view, fleet)),
    counts.length === 0 ? null : regionsTable(view, fleet),
    wanted?.trial ? trialSection(wanted, listing, fleet, own) : null,
    wanted?.digest && !wanted.trial && !fleet.isCache ? rollBackButton(wanted, own) : null,
    counts.length === 0 ? null : callsByNode(view, fleet),
    versions.length === 0 ? null : versionsTable(versions, listing, fleet),
    local.lines ? recentLog(local, listing.node, fleet, own) : null);
}

function regionsTable({ figures, canary, counts, regions, canaryErrorRegions }, fleet) {
  const row = (title, some, missing) => {
    const [calls, errors] = [sum(some.map((one) => one.calls)), sum(some.map(errorCount))];
    const state = [
      totalRate(some)?.errors > 0 ? bad("failing") : errors > 0 && warning("has had errors"),
      canaryErrorRegions.includes(title) && bad("canary errors"),
      missing.length > 0 &&
        (some.length > 0 ? grey : absent)(`no figures from ${missing.join(", ")}`),
    ].filter(Boolean);
    if (state.length === 0) state.push(calls === 0 ? "no calls yet" : good("no errors"));
    return [
      title, ...rateCells(some),
      some.length === 0 ? null : `${number(errors)} of ${counted(calls, "call")}`,
      make("span", {}, joined(state, "; ")),
    ];
  };
  const missing = [...fleet.missing.keys()];
  return table(["Region", "Calls per minute", "Errors per minute", "Errors so far", "State"], [
    row(make("b", {}, fleet.isCache ? "This node" : "All regions"), counts, missing),
    ...fleet.isCache ? [] : regions.map((region) => row(region,
      figures.filter((one) => regionOf(one) === region),
      missing.filter((name) => fleet.missing.get(name) === region))),
    ...canary.map((one) => row("Canary, wherever it runs", [one], missing)),
  ]);
}

const folded = (title, content, more = {}) =>
  make("details", { "data-key": title, ...more }, make("summary", {}, title), content);

function callsByNode({ local, figures }, fleet) {
  const failures = Object.entries(local.failures ?? {}).filter(([, count]) => count > 0);
  return folded("Calls by node", [
    table(["Node", "Region", "Version", "Calls since its start", "Failed", "5xx"], [
      ...figures.map((one) => [
        one.node, one.region, short(one.digest), number(one.calls),
        ...[one.failed, one.responses_5xx].map((count) => (count > 0 ? bad(number(count)) : count)),
      ]),
      ...[...fleet.missing].map(([name, region]) =>
        [name, region, absent("not reporting"), null, null, null]),
    ]),
    failures.length === 0 ? null : table(["Failure on this node", "Count"], failures),
  ]);
}

function versionsTable(versions, listing, fleet) {
  const nodeState = ({ name, state, why }) => {
    if (state === "unreachable") return grey(`${name}: unreachable`);
    if (fleet.missing.has(name)) return grey(`${name}: not reporting`);
    return why ? bad(`${name}: ${why}`) : `${name}: ${state === "ready" ? "not in use" : state}`;
  };
  return table(["Version", "Published", "Message", "Nodes"], versions.map((one) => [
    versionLabel(listing, one.name, one.digest), time(one.published), one.message || "-",
    make("span", {}, joined([...one.nodes, ...one.caches].map(nodeState), ", ")),
  ]));
}

/** Fetches the other nodes' lines for an open log; the next refresh shows them. */
async function readLog(own, name) {
  const log = own.logs.get(name);
  if (log.isReading) return;
  log.isReading = true;
  log.others = await get("v1/functions/logs", { name }).catch((error) => error);
  log.isReading = false;
}

/** A function's log lines and failures; those of other nodes are fetched while it is open. */
function recentLog(local, node, fleet, own) {
  const found = own.logs.get(local.name)?.others;
  const others = [...found?.members ?? [], ...found?.caches ?? []];
  const text = [{ ...local, name: node }, ...others].flatMap(({ name, lines, faults }) => [
    ...lines.map((line) => `${line.at} ${name} ${line.text}\n`),
    ...faults.map((of) => `${of.last} ${name} ${of.count} failed: ${of.detail ?? of.cause}\n`),
  ]).sort().slice(-100).join("") || "None.\n";
  const silent = distinct([...others.filter((of) => !of.answered).map((of) => of.name),
    ...fleet.missing.keys()]);
  const gap = !found ? "Reading the other nodes' lines."
    : hasFailed(found) ? `These are this node's lines only. ${found.message}`
      : silent.map((name) => `${name} did not respond.`).join(" ");
  const ontoggle = async ({ target }) => {
    if (target.open === own.logs.has(local.name)) return;
    if (!target.open) return own.logs.delete(local.name);
    own.logs.set(local.name, {});
    await readLog(own, local.name);
    await fill(own);
  };
  return folded("Recent log lines", [make("pre", {}, text), make("p", {}, grey(prose(gap)))],
    { ontoggle, open: own.logs.has(local.name) });
}

/** A button that asks first; `action` resolves to the sentence that reports its result. */
function functionButton(own, name, word, question, action) {
  return button(word, async ({ target }) => {
    if (!await confirmed(`${word}: ${name}?`, question, word)) return;
    await attempt(async () => say(await action()), target);
    await fill(own);
  }, "plain", name);
}

/** The generation keeps a rollback from undoing a change that the user has not seen. */
const rollBackButton = ({ name, generation }, own) => functionButton(own, name, "Roll back",
  "The previous version becomes active on every node within a second.", async () => {
    const { digest } =
      await ask("POST", "v1/functions/rollback", {}, { name, if_generation: generation });
    return `Rolled back ${name} to ${short(digest)}.`;
  });
