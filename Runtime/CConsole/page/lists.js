// The Lists page: the streams and topics of a few tenants at a time, with a search for the others.

/** Tenants on the page at once; each takes two requests. */
const listedTenantsCount = 20;

async function lists() {
  const names = await tenants();
  if (names.length <= listedTenantsCount) return Promise.all(names.map(listsOf));
  const result = make("div");
  const count = make("p", { role: "status" });
  const search = async (text) => {
    // A name sorts before all others that begin with it, so every tenant can be reached.
    const found = names.filter((name) => name.startsWith(text));
    const shown = found.slice(0, listedTenantsCount);
    const sections = await Promise.all(shown.map(listsOf));
    count.textContent = `Showing ${shown.length} of ${number(found.length)} tenants.`;
    result.replaceChildren(...sections);
  };
  await search("");
  const form = make("form", {
    role: "search",
    onsubmit: (event) => {
      event.preventDefault();
      const text = String(new FormData(event.target).get("tenant")).trim().toLowerCase();
      attempt(() => search(text), event.target.querySelector("button"));
    },
  }, field("Tenant name begins with", input("tenant", { required: false })),
  make("button", {}, "Search"));
  return [form, count, result];
}

/** One tenant's section of the page. */
async function listsOf(tenant) {
  const found = await settled(streamsAndTopics(tenant));
  const add = (path, text, members, complete = (body) => body) => make("form", {
    onsubmit: (event) => {
      event.preventDefault();
      /** @type {Record<string, FormDataEntryValue>} */
      const body = { tenant, ...Object.fromEntries(new FormData(event.target)) };
      attempt(async () => {
        await ask("POST", path, {}, complete(body));
        const renewed = await listsOf(tenant);
        section.replaceWith(renewed);
        renewed.querySelector("h2").focus({ preventScroll: true });
        say(`Added: ${body.name}.`);
      }, event.target.querySelector("button"));
    },
  }, ...members, field(text, input("name")), make("button", {}, "Add"));
  const content = ({ streams, topics }) => [
    table(["Stream", "Class", "Topics"], streams.map((stream) => [
      stream.name, stream.class,
      topics.filter((one) => one.stream === stream.name).map((one) => one.name).join(", ") || "-",
    ])),
    isAdmin() && streams.length > 0 ? add("v1/topics", "New topic",
      [field("In stream", select("stream", streams.map((one) => one.name)))]) : null,
    isAdmin() ? add("v1/streams", "New stream",
      [field("Class", select("class", Object.keys(STREAM_KINDS)))],
      (body) => ({ ...body, ...STREAM_KINDS[body.class] })) : null,
  ];
  const section = make("section", { "aria-label": tenant },
    make("h2", { tabindex: "-1" }, tenant), sectionOf(found, content));
  return section;
}

/** The choices for a new stream, with their fields in the request. */
const STREAM_KINDS = {
  // The default is no choice, so that the node refuses it for a stream named `transactional`.
  marketing: { class: null },
  "transactional, essential": { class: "transactional", essential: true },
  "transactional, optional": { class: "transactional", essential: false },
};

/** A tenant's streams and topics, without the deleted ones. */
async function streamsAndTopics(tenant) {
  const [{ streams }, { topics }] =
    await Promise.all([get("v1/streams", { tenant }), get("v1/topics", { tenant })]);
  const kept = (all) => all.filter((one) => !one.deleted);
  return { streams: kept(streams), topics: kept(topics) };
}
