// The Functions page: versions, canaries and rollback.

async function functions() {
  if (!isAdmin()) {
    const { functions } = await get("v1/status");
    return [table(["Function", "Version", "Source", "Error"], functions.map((one) =>
      [one.name, short(one.digest), one.source, one.error ? bad(one.error) : "none"]))];
  }
  const all = await get("v1/functions");
  const versions = (name) => all.versions.filter((one) => one.name === name);
  const label = (name, digest) => {
    const known = versions(name).find((one) => one.digest === digest);
    return known?.version ? `${known.version} (${short(digest)})` : short(digest);
  };
  return all.functions.map((one) => {
    const wanted = all.activations.find((other) => other.name === one.name);
    const failures = Object.entries(one.failures ?? {}).filter(([, count]) => count > 0);
    const figures = all.figures
      .filter((other) => other.name === one.name && other.digest === one.digest);
    const [calls, failed] = ["calls", "failed"].map((name) => sum(figures.map((of) => of[name])));
    return make("section", { "aria-label": one.name },
      make("h2", {}, one.name),
      make("p", {}, "Active version: ", label(one.name, one.digest),
        figures.length === 0 ? "" : `, ${number(calls)} calls in the cluster`, ". ",
        one.error ? bad(`Error: ${one.error}.`)
          : failed > 0 ? bad(`${number(failed)} failed.`) : good("No error.")),
      figures.length === 0 ? null : table(["Node", "Calls since its start", "Failed"],
        figures.map((of) => [of.node, number(of.calls), number(of.failed)])),
      failures.length === 0 ? null
        : table(["Failure on this node", "Count"], failures.map(([cause, count]) => [cause, count])),
      wanted?.trial ? trial(wanted, label(one.name, wanted.trial.digest)) : null,
      wanted?.reverted ? make("p", {}, bad(
        `The voters rolled back ${label(one.name, wanted.reverted.digest)} automatically.`)) : null,
      wanted?.digest && !wanted.trial
        ? button("Roll back", (event) => rollBack(one.name, event.target), "plain", one.name)
        : null,
      versions(one.name).length === 0 ? null : table(["Version", "Published", "Message", "Nodes"],
        versions(one.name).map((version) => [
          label(one.name, version.digest), time(version.published), version.message || "-",
          version.nodes.map(({ name, state, why }) => `${name}: ${why ?? state}`).join(", "),
        ])),
      (one.lines ?? []).length === 0 ? null : make("details", {},
        make("summary", {}, "Recent log lines"),
        make("pre", {}, one.lines.slice(-20).map((line) => `${line.at} ${line.text}\n`).join(""))));
  });
}

/** A version on trial: what each node has seen of it, and its two ends. */
function trial({ name, trial: { kind, percent, digest }, reports }, version) {
  const end = (word, text, path, body) => button(word, async ({ target }) => {
    if (!await confirmed(`${word}: ${name}?`, text, word)) return;
    await attempt(async () => {
      await ask("POST", path, {}, { name, ...body });
      await fill("functions");
      say(`The ${kind} of ${name} has ended.`);
    }, target);
  }, "plain", name);
  return make("div", {},
    make("h3", {}, `Running as a ${kind}: ${version}, ${percent} %`),
    table(["Node", "Calls", "Failed", "Differing", "State"],
      reports.filter((one) => one.digest === digest).map((one) => [
        one.node, one.calls, one.failed, one.differing,
        one.broken ? bad(one.cause ?? "broken") : good("healthy"),
      ])),
    make("p", {},
      end("Promote", "This version will handle all requests.", "v1/functions/promote",
        { require_secrets: true }), " ",
      end(`End ${kind}`, "Only the active version will run.", `v1/functions/${kind}`,
        { percent: 0 })));
}

async function rollBack(name, source) {
  const text = "The previous version becomes active on every node within a second.";
  if (!await confirmed(`Roll back ${name}?`, text, "Roll back")) return;
  await attempt(async () => {
    const { digest } = await ask("POST", "v1/functions/rollback", {}, { name });
    await fill("functions");
    say(`Rolled back ${name} to ${short(digest)}.`);
  }, source);
}
