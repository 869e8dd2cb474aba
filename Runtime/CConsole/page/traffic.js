// The Traffic page: the fleet's requests, objectives and imports.

/** A bar for each minute, an hour at least; its caption says the same in words. */
function plot(title, counts, kind = "") {
  const width = Math.max(60, counts.length);
  const most = Math.max(...counts);
  const words = `${number(sum(counts))} in total, at most ${number(most)} per minute`;
  const template = /** @type {HTMLTemplateElement} */ (place("plot"));
  const picture = /** @type {SVGElement} */ (template.content.firstElementChild.cloneNode(true));
  picture.setAttribute("viewBox", `0 0 ${width} 100`);
  picture.setAttribute("aria-label", `${title}: ${words}`);
  picture.setAttribute("class", kind);
  picture.firstElementChild.setAttribute("d", counts.map((count, at) => count === 0 ? ""
    : `M${width - counts.length + at} 100v${-Math.max(2, 96 * count / most)}h1V100z`).join(""));
  const hours = Math.round(width / 6) / 10;
  return make("figure", {},
    make("figcaption", {}, make("b", {}, title), make("br"), words), picture,
    make("p", {}, make("span", {}, `${hours} h ago`), make("span", {}, "now")));
}

/** One objective: how much of what it may get wrong is left. */
function objective(title, percent, wrong, all) {
  const left = 1 - wrong / (all * (100 - percent) / 100);
  return [title, `${percent} %`, `${number(wrong)} of ${number(all)}`,
    all === 0 ? grey("nothing measured yet")
      : left > 0 ? good(`${Math.floor(left * 100)} %`) : bad("exhausted")];
}

async function traffic() {
  const { minutes, imports, at } = await get("v1/traffic");
  const total = (...names) => sum(names.flatMap((name) => minutes[name]));
  const pace = ({ rows, first, last }) =>
    number(Math.round(rows * 1000 / Math.max(1000, Date.parse(last) - Date.parse(first))));
  const isComing = (list) => Date.parse(at) - Date.parse(list.last) < 5000;
  const lists = [
    make("h2", {}, "Imported lists"),
    table(["Tenant", "Started", "Rows so far", "Rows per second", "State"], imports.map((list) => [
      list.tenant, time(list.first), number(list.rows), pace(list),
      isComing(list) ? "receiving rows" : "idle",
    ])),
  ];
  if (!isAdmin()) {
    return [make("p", {}, "The node's traffic includes other tenants, so only admins see it. " +
      "The Deliverability page has your own numbers."), lists];
  }
  return [
    make("p", {}, "Requests to all nodes since this node started, for up to 24 hours. " +
      "A cache node's console shows only its own."),
    make("div", { class: "plots" },
      plot("Opt-outs by link", minutes.clicks), plot("All writes", minutes.acknowledged),
      plot("Refused writes", minutes.refused, "wrong"), plot("Checks allowed", minutes.allowed),
      plot("Checks denied", minutes.denied), plot("Checks unknown", minutes.unknown, "wrong")),
    make("h2", {}, "Objectives"),
    table(["Objective", "Goal", "Missed", "Error budget left"], [
      objective("Writes are acknowledged", 99.95, total("refused"),
        total("refused", "acknowledged")),
      objective("Every node denies within 1.05 s", 99, total("late"), total("seen")),
      objective("Checks return allow or deny", 99.9, total("unknown"),
        total("allowed", "denied", "unknown")),
    ]),
    lists,
  ];
}
