// The Lists page: each tenant's streams and topics.

async function lists() {
  const names = await tenants();
  return Promise.all(names.map(async (tenant) => {
    const [{ streams }, { topics }] =
      await Promise.all([get("v1/streams", { tenant }), get("v1/topics", { tenant })]);
    const add = (path, text, members) => make("form", {
      onsubmit: (event) => {
        event.preventDefault();
        /** @type {Record<string, FormDataEntryValue>} */
        const body = { tenant, ...Object.fromEntries(new FormData(event.target)) };
        attempt(async () => {
          await ask("POST", path, {}, body);
          await fill("lists");
          say(`Added: ${body.name}.`);
        }, event.target.querySelector("button"));
      },
    }, ...members, field(text, input("name")), make("button", {}, "Add"));
    const open = streams.filter((one) => !one.deleted);
    const names = (stream) => topics.filter((one) => !one.deleted && one.stream === stream)
      .map((one) => one.name);
    return make("section", { "aria-label": tenant },
      make("h2", {}, tenant),
      table(["Stream", "Class", "Topics"], open.map((stream) =>
        [stream.name, stream.class, names(stream.name).join(", ") || "-"])),
      isAdmin() && open.length > 0 ? add("v1/topics", "New topic",
        [field("In stream", select("stream", open.map((one) => one.name)))]) : null,
      isAdmin() ? add("v1/streams", "New stream",
        [field("Class", select("class", ["marketing", "transactional"]))]) : null);
  }));
}
