// The suppression list of a tenant that stores addresses, and its download as CSV.

async function suppressionList() {
  if (!viewer.addresses) {
    return [make("p", {}, "To see a tenant's addresses, log in with an API key that has the ",
      "scopes view and addresses. The tenant must store addresses: ",
      make("code", {}, "quell addresses on"), ".")];
  }
  const { tenant } = viewer;
  const known = await settled(get("v1/streams", { tenant }));
  const { streams = [] } = known;
  const choice = (name, words, title) => make("select", { name },
    new Option("All", ""), words.map((word) => new Option(title(word), word)));
  const stops = Object.keys(reasons).filter((word) => !["consent", "exception"].includes(word));
  const result = make("div");
  const filter = () => ({
    tenant, ...Object.fromEntries([...new FormData(form)].filter(([, value]) => value)),
  });
  const form = make("form", {
    onsubmit: (event) => {
      event.preventDefault();
      attempt(() => showRecipients(filter(), [""], result), form.querySelector("button"));
    },
  }, field("Stream", choice("stream", streams.map((one) => one.name), String)),
  field("Reason", choice("reason", stops, reason)),
  make("button", {}, "Show"),
  button("Download CSV", ({ target }) => attempt(() => downloadList(filter()), target), "plain"));
  await showRecipients(filter(), [""], result);
  return [sectionOf(known, () => null), form, result];
}

/** The next page that has recipients, or the last one. */
async function recipientPage(filter, after, limit) {
  const page = await get("v1/recipients", { ...filter, after, limit });
  if (page.freshness !== "current") {
    throw new Refused("This node was restored from a backup, and may lack recent opt-outs.");
  }
  return page.recipients.length === 0 && page.next ? recipientPage(filter, page.next, limit) : page;
}

/** Shows one page; `cursors` has the start of this page and of each earlier one. */
async function showRecipients(filter, cursors, result) {
  const page = await settled(recipientPage(filter, cursors[cursors.length - 1], 100));
  const go = (text, others) => button(text,
    ({ target }) => attempt(() => showRecipients(filter, others, result), target), "plain");
  result.replaceChildren(
    make("h2", { tabindex: "-1" }, `Page ${cursors.length}`),
    sectionOf(page, ({ recipients }) => table(["Address", "Mail", "Reason", "Since", "Ends"],
      recipients.flatMap(({ address, records }) => records.map((one) => [
        address ?? one.domain ?? "Not stored", scope(one), entry(one), time(one.since),
        one.until ? time(one.until) : null,
      ])))),
    make("p", {}, cursors.length > 1 ? go("Previous page", cursors.slice(0, -1)) : null, " ",
      page.next ? go("Next page", [...cursors, page.next]) : null));
  result.querySelector("h2").focus();
}

/** A cell that no spreadsheet reads as a formula, by the rules of CSVText.swift. */
function csvCell(text, isAddress = false) {
  const escaped = isAddress ? `<${text}>` : `'${text}`;
  const safe = /^[\s\u0085]*[=+\-@]/.test(text) ? escaped : text;
  return /[",;]/.test(safe) ? `"${safe.replace(/"/g, '""')}"` : safe;
}

/** Saves the same file as `quell addresses list --csv`, once every page has arrived. */
async function downloadList(filter) {
  const columns = ["stream", "topic", "reason", "since", "until", "ref"];
  const lines = [`email,${columns.join(",")}\n`];
  let unnamed = 0;
  for (let after = ""; after !== null;) {
    say(`Reading the list: ${number(lines.length - 1)} rows so far.`);
    const page = await recipientPage(filter, after, 1000);
    for (const { address, records } of page.recipients) {
      if (address === null) unnamed += 1;
      for (const one of records.filter((record) => address !== null && record.suppressed)) {
        const cells = columns.map((name) => csvCell(one[name] ?? ""));
        lines.push(`${csvCell(address, true)},${cells.join(",")}\n`);
      }
    }
    after = page.next;
  }
  const href = URL.createObjectURL(new Blob(lines, { type: "text/csv" }));
  make("a", { href, download: `${filter.tenant}-suppressions.csv` }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
  say(`Rows downloaded: ${number(lines.length - 1)}. Exceptions are not included. ` +
    `Left out, as domain rules or recipients without a stored address: ${number(unnamed)}.`);
}
