// The Deliverability page: opt-outs, bounces and complaints by day, provider and campaign.

/** Gmail asks senders to stay below the first rate, and Gmail and Yahoo enforce the second. */
const complaintLines = [0.1, 0.3];
const providers = {
  gmail: "Gmail", microsoft: "Microsoft", yahoo: "Yahoo", apple: "Apple", gmx: "GMX and Web.de",
  proton: "Proton", other: "Other domains", unknown: "Not known",
};
const color = (name) => getComputedStyle(document.body).getPropertyValue("--" + name).trim();
/** The charts on the page, which keep listeners until they are destroyed. */
const charts = [];

/**
 * Adds up rows of `v1/counts` by one of their members. `complaints` has the complaints by tag, and
 * `atGmail` the messages to Gmail, which reports no complaints.
 */
function totals(rows, complaints, atGmail, member) {
  const all = new Map();
  for (const row of rows) {
    const total = all.get(row[member]) ?? emptyTotal();
    total.allowed += row.allowed;
    if (row.reason in total) total[row.reason] += row.suppressed;
    all.set(row[member], total);
  }
  for (const row of complaints) {
    const total = all.get(row[member]);
    if (total && row.tag !== null) total.taggedComplaints += row.suppressed;
  }
  for (const row of atGmail) {
    const total = all.get(row[member]);
    if (total) total.allowedAtGmail += row.allowed;
  }
  return all;
}

const totalColumns = ["allowed", "unsubscribe", "complaint", "hard_bounce", "soft_bounce"];
const emptyTotal = () => Object.fromEntries(
  [...totalColumns, "taggedComplaints", "allowedAtGmail"].map((one) => [one, 0]));

/** Complaints per hundred messages outside Gmail, both with a tag; null without such messages. */
function rate(total) {
  const messages = total.allowed - total.allowedAtGmail;
  return messages > 0 ? 100 * total.taggedComplaints / messages : null;
}

function rateWords(total) {
  const percent = rate(total);
  if (percent === null) return total.allowedAtGmail > 0 ? "Not reported by Gmail" : null;
  const line = complaintLines.filter((one) => percent >= one).pop();
  const untagged = total.complaint - total.taggedComplaints;
  const text = `${percent.toFixed(2)} %` + (line ? `, at or above ${line} %` : "") +
    (untagged > 0 ? `; omits ${number(untagged)} without a tag` : "");
  if (line) return bad(text);
  // The omitted complaints may belong to the same mail, so a low rate is not shown as good.
  return untagged > 0 ? text : good(text);
}

const totalsTable = (title, rows) => table(
  [title, "Allowed", "Opt-outs", "Complaints", "Hard bounces", "Soft bounces", "Complaint rate"],
  rows.map(([name, one]) =>
    [name, ...totalColumns.map((column) => number(one[column])), rateWords(one)]));

/** A day in few characters, such as "Jan 31". */
const dayName = (text) =>
  new Date(text).toLocaleDateString("en", { month: "short", day: "numeric", timeZone: "UTC" });

/** A chart over days; each series is a label, its values, a color and further options. */
function chart(title, type, unit, days, series) {
  const canvas = make("canvas", {
    role: "img", "aria-label": `${title}. The table "By day" has the values.`,
  });
  const axis = (more) =>
    ({ grid: { color: () => color("grid") }, stacked: type === "bar", ...more });
  const ticks = { color: () => color("text") };
  charts.push(new window["Chart"](canvas, {
    type,
    data: {
      labels: days,
      datasets: series.map(([label, data, name, more]) => ({
        label, data, borderColor: () => color(name), backgroundColor: () => color(name), ...more,
      })),
    },
    options: {
      animation: false, maintainAspectRatio: false, color: color("text"), locale: "en",
      interaction: { mode: "index", intersect: false },
      plugins: {
        legend: { labels: type === "bar" ? { boxWidth: 12 } : { boxWidth: 24, boxHeight: 0 } },
      },
      scales: {
        x: axis({
          ticks: {
            ...ticks, maxRotation: 0, maxTicksLimit: 5, autoSkipPadding: 16,
            callback: (at) => dayName(days[at]),
          },
        }),
        y: axis({
          beginAtZero: true, ticks: { ...ticks, precision: type === "bar" ? 0 : 2 },
          title: { display: true, text: unit, color: () => color("text") },
        }),
      },
    },
  }));
  return make("figure", {}, make("figcaption", {}, make("b", {}, title)),
    make("div", { class: "chart" }, canvas));
}

function dailyCharts(days, daily) {
  for (const one of charts.splice(0)) one.destroy();
  const of = (name) => daily.map((one) => one[name]);
  const rates = daily.map(rate).map((one) => one === null ? null : Number(one.toFixed(3)));
  const limits = complaintLines.map((line, at) => [`${line} % line`, days.map(() => line),
    at === 0 ? "warn" : "bad", { pointRadius: 0, borderWidth: 2, borderDash: [3 + 6 * at, 4] }]);
  return make("div", { class: "charts" },
    chart("Opt-outs", "bar", "per day", days, [["Opt-outs", of("unsubscribe"), "link"]]),
    chart("Bounces", "bar", "per day", days,
      [["Hard", of("hard_bounce"), "bad"], ["Soft", of("soft_bounce"), "line"]]),
    chart("Complaints", "bar", "per day", days, [["Complaints", of("complaint"), "bad"]]),
    chart("Complaint rate of tagged mail", "line", "% of messages outside Gmail", days,
      [["Rate in %", rates, "link", { borderWidth: 2, pointRadius: 2 }], ...limits]));
}

/** The UTC day that was so many days ago. */
const dayBefore = (ago) => new Date(Date.now() - ago * day).toISOString().slice(0, 10);

/** The admin's table of all tenants, which reads the counts whenever it is opened. */
function allTenantsCounts() {
  const result = make("div");
  const content = ({ counts }) => {
    const rows = counts.slice(0, 50).map((row) => [
      row.tenant + (row.deleted ? " (deleted)" : ""),
      { ...row, taggedComplaints: row.tagged_complaints, allowedAtGmail: row.allowed_at_gmail }]);
    const cut = counts.length > rows.length
      ? ` These are the first ${rows.length} of ${number(counts.length)} tenants; ` +
        "`quell stats --by tenant` lists all." : "";
    return [make("p", {}, prose("The last 30 days, most complaints first." + cut)),
      totalsTable("Tenant", rows)];
  };
  const load = async () => {
    result.replaceChildren();
    const period = { from: dayBefore(29), to: dayBefore(0) };
    const found = await settled(get("v1/tenants/counts", period));
    result.replaceChildren(...nodes([sectionOf(found, content)]));
  };
  return make("details", { ontoggle: (event) => event.target.open && attempt(load) },
    make("summary", {}, "Complaints by tenant"), result);
}

async function showCounts({ tenant, days: length, tag, provider }, result) {
  const days = Array.from({ length: Number(length) }, (_, at) => dayBefore(length - 1 - at));
  const filters = { ...tag && { tag }, ...provider && { provider } };
  const counts = async (query) =>
    (await get("v1/counts", { tenant, from: days[0], to: days.at(-1), ...filters, ...query }))
      .counts;
  const totalsBy = async (member) => totals(await counts({ by: `${member},reason` }),
    await counts({ by: `${member},tag`, reason: "complaint" }),
    provider && provider !== "gmail" ? [] : await counts({ by: member, provider: "gmail" }),
    member);
  const all = await Promise.all(["day", "provider", "tag"].map((one) => settled(totalsBy(one))));
  // A later filter has replaced this one, and owns the charts.
  if (!result.parentNode) return;
  if (all.every(hasFailed)) return result.replaceChildren(sectionOf(all[0]));
  const [daily, byProvider, byTag] = all;
  const largest = (all) => [...all].sort(([, a], [, b]) =>
    b.allowed - a.allowed || b.unsubscribe - a.unsubscribe);
  result.replaceChildren(
    sectionOf(daily, () => dailyCharts(days, days.map((one) => daily.get(one) ?? emptyTotal()))),
    make("p", {}, "The rate covers tagged mail only: it divides the complaints with a tag by " +
      "the addresses that checks with a tag allowed. The tables count the omitted complaints. " +
      "Providers divide by the mail that reached the inbox, so their figure can be higher. " +
      "Mail to Gmail is left out, because Gmail reports no complaints; see its Postmaster Tools."),
    make("h2", {}, "By mailbox provider"),
    sectionOf(byProvider, () =>
      totalsTable("Provider", largest(byProvider).map(([name, one]) => [providers[name], one]))),
    make("h2", {}, byTag.size > 50 ? `The 50 largest of ${byTag.size} campaigns` : "By campaign"),
    sectionOf(byTag, () => totalsTable("Tag",
      largest(byTag).slice(0, 50).map(([name, one]) => [name ?? "No tag", one]))),
    hasFailed(daily) ? "" : make("details", {},
      make("summary", {}, "By day"), totalsTable("Day", [...daily].reverse())));
  return `The counts of ${tenant} for the last ${length} days, as of ${clock(Date.now())}.`;
}

async function deliverability() {
  const result = make("div");
  const options = (name, all) =>
    make("select", { name }, all.map(([value, text]) => new Option(text, value)));
  const caption = make("p", { role: "status" });
  const update = async () => {
    caption.textContent = "";
    // Numbers of the previous filter must not pass for those of this one.
    const shown = make("div");
    result.replaceChildren(shown);
    const text = await showCounts(/** @type {any} */ (
      Object.fromEntries(new FormData(form))), shown);
    if (text) caption.textContent = text;
  };
  const form = make("form", {
    onchange: () => attempt(update),
    onsubmit: (event) => {
      event.preventDefault();
      attempt(update);
    },
  }, field("Tenant", select("tenant", await tenants())),
  field("Period", options("days", [90, 30, 7].map((count) => [count, `Last ${count} days`]))),
  field("Mailbox provider", options("provider", [["", "All"], ...Object.entries(providers)])),
  field("Campaign tag", input("tag", { required: false, placeholder: "All" })));
  await update();
  return [make("p", {}, "New suppressions in the whole cluster, by day in UTC."),
    ...isAdmin() ? [allTenantsCounts()] : [], form, caption, result];
}

matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => {
  for (const one of charts) {
    one.options.color = color("text");
    one.update();
  }
});
