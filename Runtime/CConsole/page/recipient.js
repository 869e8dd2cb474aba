// The Recipient page: look up one address, stop its mail or resubscribe it.

async function person() {
  const result = make("div");
  const form = make("form", {
    onsubmit: (event) => {
      event.preventDefault();
      // If this lookup fails, the last recipient must not stay on the page with its buttons.
      result.replaceChildren();
      const { tenant, address } = Object.fromEntries(new FormData(form));
      attempt(() => about(tenant, String(address).trim(), result), form.querySelector("button"));
    },
  }, field("Tenant", select("tenant", await tenants())),
  field("Address", input("address", { inputmode: "email" })),
  make("button", {}, "Look up"));
  return [form, result];
}

/**
 * The topics that an opt-out from their stream or from all mail stops, and that an exception would
 * turn on. The version is read with the lookup, so a later opt-out remains in effect.
 */
async function resumable(tenant, address, streams, marks) {
  const own = ["unsubscribe", "import", "pause"];
  const wide = marks.filter((mark) => mark.suppressed && mark.topic === "*");
  const stopped = streams.filter(({ name }) =>
    wide.some((mark) => [name, "*"].includes(mark.stream)));
  const states = await Promise.all(stopped.map(({ name }) =>
    // A node that is out of date offers no exceptions.
    get("v1/preferences", { tenant, address, stream: name }).catch(() => ({ topics: [] }))));
  return states.flatMap(({ stream, version, topics }) => topics
    .filter((topic) => !topic.allowed && topic.stopped_by.every((word) => own.includes(word)))
    .map((topic) => ({ stream, topic: topic.name, version })));
}

/** What a check means for the recipient. */
function decision({ decision: word, reason: cause }, isCapped) {
  if (word === "allow") return good("Allowed");
  if (word === "deny") return bad(cause ? "Stopped" : "Stopped by the check function");
  return isCapped ? "Not suppressed; the check function decides when the message is sent"
    : bad("Unknown; this node may be out of date");
}

/** Whether a rule can explain `unknown`: a cap counts messages, and a lookup sends none. */
async function hasActiveRules() {
  if (viewer.tenant_only) return (await get("v1/session")).rules_active;
  const status = await get("v1/status");
  return status.ready && status.functions.some((one) =>
    (one.name === "check" || one.named_rule) && one.source === "deployed");
}

/** The decision about each of these lists, as a table, and the lists that are wholly stopped. */
async function decisions(tenant, address, lists) {
  const [isCapped, ...verdicts] = await Promise.all([
    hasActiveRules().catch(() => false),
    ...lists.map(async (list) => (await get("v1/check", { tenant, ...list, address })).results[0]),
  ]);
  const denied = lists.filter((_, at) => verdicts[at].decision === "deny");
  // A check denies a whole stream as soon as one of its topics is stopped.
  const isPartly = (list) => list.topic === "*" && denied.includes(list) &&
    lists.some((one) => one.stream === list.stream && !denied.includes(one));
  return {
    denied: denied.filter((one) => !isPartly(one)),
    content: table(["Mail", "Decision", "Reason", "Since"], lists.map((list, at) => [
      scope(list), isPartly(list) ? "Partly stopped" : decision(verdicts[at], isCapped),
      reason(verdicts[at].reason), time(verdicts[at].since),
    ])),
  };
}

function recordsTable({ marks, domain_marks: rules = [] }) {
  if (marks.length + rules.length === 0) {
    return make("p", {}, "This address has no suppression records.");
  }
  return table(["Mail", "Reason", "State", "Since", "Ends"], [...marks, ...rules].map((mark) => [
    scope(mark), entry(mark), recordState(mark),
    time(mark.since), mark.until ? time(mark.until) : mark.suppressed ? "Never" : null,
  ]));
}

const historyTable = (past) => [
  table(["Time", "Event", "Mail", "Reason", "Source or evidence", "By"],
    past.history.map((one) => [
      time(one.at), eventName(one), scope(one), entry(one), eventDetails(one),
      one.admin ? `Admin ${one.admin}` : one.key ? `Key ${one.key}` : null,
    ])),
  past.whole_since
    ? make("p", {}, "This node has seen every change since ", time(past.whole_since), ".")
    : make("p", {}, "The history may be incomplete, for example after an erasure."),
];

/** Shows a recipient; resolves to the stopped lists, or to undefined if those are not known. */
async function about(tenant, address, result) {
  const [known, records, past] = await Promise.all([streamsAndTopics(tenant),
    get("v1/suppressions", { tenant, address }), get("v1/history", { tenant, address }),
  ].map(settled));
  const { streams = [], topics = [] } = known;
  const { marks = [] } = records;
  const singles = mayChange() ? await resumable(tenant, address, streams, marks) : [];
  const lists = streams.flatMap((stream) => [
    { stream: stream.name, topic: "*" },
    ...topics.filter((one) => one.stream === stream.name)
      .map((one) => ({ stream: stream.name, topic: one.name })),
  ]);
  const decided = hasFailed(known) ? known : await settled(decisions(tenant, address, lists));
  const action = ({ target }) =>
    change(tenant, address, { lists, marks, singles }, result, target);
  // Both fail for an invalid address, or on a node that has no records.
  const isUnknown = hasFailed(records) && hasFailed(past);
  result.replaceChildren(...nodes([
    make("h2", { tabindex: "-1" }, "Mail for ", address),
    isUnknown ? make("p", { role: "alert" }, bad(prose(records.message))) : [
      make("p", {}, `As of ${clock(Date.now())}.`),
      mayChange() ? make("p", {}, button("Stop or resubscribe", action)) : null,
      sectionOf(decided, ({ content }) => content),
      make("h2", {}, "Suppression records"), sectionOf(records, recordsTable),
      records.recipient
        ? make("p", {}, `Recipient hash, for the decision log: ${records.recipient}`) : null,
      make("h2", {}, "History"), sectionOf(past, historyTable),
    ],
  ]));
  result.querySelector("h2").focus();
  return decided.denied;
}

/** One dialog to stop mail and to remove suppressions; resolves to the choices, or to null. */
async function choices(address, lists, marks, singles) {
  const ticks = (legend, name, texts) => make("fieldset", {}, make("legend", {}, legend),
    texts.map((text, at) => make("label", { class: "tick" },
      make("input", { type: "checkbox", name: name + at }), text)));
  const stop = ticks("Stop this mail", "stop", lists.map(scope));
  const remove = ticks("Resubscribe: remove these suppressions", "remove",
    marks.map((mark) => `${scope(mark)}: ${reason(mark.reason)}`));
  const resume = ticks("Resubscribe to single topics; the others stay stopped", "resume",
    singles.map((one) => `Only ${scope(one)}`));
  const consents = [...singles.length > 0 ? [resume] : [], ...marks.length > 0 ? [remove] : []];
  const evidence = make("fieldset", { disabled: true, hidden: true },
    make("legend", {}, "Evidence of consent"),
    make("p", {}, "Continue only if the recipient has agreed. Quell stores the evidence " +
      "encrypted. Do not include addresses in it."),
    field("How they agreed", make("select", { name: "method", required: true },
      new Option("Choose", ""),
      Object.entries(methods).map(([value, text]) => new Option(text, value)))),
    field("Where the consent is recorded", input("record")));
  const askForEvidence = () => {
    const isUnused = !consents.some((group) => group.querySelector(":checked"));
    for (const name of ["disabled", "hidden"]) evidence.toggleAttribute(name, isUnused);
  };
  for (const group of consents) group.addEventListener("change", askForEvidence);
  const values = await confirmed("Stop or resubscribe", address, "Save",
    stop, ...consents, evidence);
  return values && {
    stops: lists.filter((_, at) => values["stop" + at]),
    singles: singles.filter((_, at) => values["resume" + at]),
    removals: marks.filter((_, at) => values["remove" + at]),
    evidence: { method: values.method, record: values.record },
  };
}

/** A consent names the writes that were shown here, so a later opt-out remains in effect. */
async function change(tenant, address, { lists, marks, singles }, result, source) {
  const removable = marks.filter((mark) => mark.suppressed && mark.ids.length > 0 &&
    (isAdmin() || !["erasure", "legal"].includes(mark.reason)));
  const chosen =
    await choices(address, [{ stream: "*", topic: "*" }, ...lists], removable, singles);
  if (!chosen) return;
  await attempt(async () => {
    const done = [];
    const refused = [];
    try {
      // Stops come first, so a failure in between allows no mail that was to be stopped.
      for (const list of chosen.stops) {
        try {
          const { note } = await ask("POST", "v1/suppressions", { tenant }, { address, ...list });
          done.push(`Stopped: ${scope(list)}.` + (note ? " Transactional mail continues." : ""));
        } catch (error) {
          if (error.code !== "essential_stream") throw error;
          refused.push(`Not stopped: ${scope(list)}. ${error.message}`);
        }
      }
      for (const one of chosen.singles) {
        const isStopped = chosen.stops.some((list) =>
          ["*", one.stream].includes(list.stream) && ["*", one.topic].includes(list.topic));
        if (isStopped) {
          refused.push(`Not resubscribed: ${scope(one)}, because you also chose to stop it.`);
          continue;
        }
        const { topics } = await ask("PUT", "v1/preferences", { tenant }, {
          address, stream: one.stream, version: one.version, topics: { [one.topic]: true },
          evidence: chosen.evidence,
        }).catch((error) => {
          if (error.code !== "stale_version") throw error;
          throw new Refused(`Not resubscribed: ${scope(one)}. ` +
            "The recipient has opted out since you looked them up.");
        });
        const isAllowed = topics.some((topic) => topic.name === one.topic && topic.allowed);
        if (isAllowed) done.push(`Resubscribed: ${scope(one)}.`);
        else refused.push(`Not resubscribed: ${scope(one)}.`);
      }
      for (const mark of chosen.removals) {
        const { left } = await ask("POST", "v1/consents", { tenant }, {
          address, stream: mark.stream, topic: mark.topic, reason: mark.reason,
          observed: mark.ids, evidence: chosen.evidence,
        });
        if (left.length > 0) refused.push(`A newer opt-out of ${scope(mark)} remains in effect.`);
        else done.push(`Removed: ${scope(mark)}, ${reason(mark.reason)}.`);
      }
    } catch (error) {
      if (error instanceof LoggedOut) throw error;
      refused.push(error.message);
      const count = chosen.stops.length + chosen.singles.length + chosen.removals.length;
      if (done.length + refused.length < count) refused.push("The other changes were not tried.");
    }
    const denied = await about(tenant, address, result) ?? [];
    if (chosen.removals.length + chosen.singles.length > 0 && denied.length > 0) {
      done.push(`Still stopped: ${denied.map(scope).join(", ")}.`);
    }
    if (done.length + refused.length === 0) done.push("Nothing was changed.");
    say(done.join(" "), refused.join(" "));
  }, source);
}
