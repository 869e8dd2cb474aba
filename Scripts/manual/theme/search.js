// Searches MkDocs's index, and shows the best section of each page. MkDocs's own script would read
// the query as Lunr's syntax, in which `--dry-run` and `error: not ready` are errors.
/* eslint-env browser */
/* global lunr */

const RESULTS_COUNT = 30;
const SUMMARY_LENGTH = 240;
const HEADING_BOOST = 2;
// Pages about history and internals rank below the guides and references.
const BACKGROUND = /^(CHANGELOG|Docs\/decisions|Docs\/internals|Tests)\b/;

function bestSections(sections, text) {
  const index = lunr((builder) => {
    builder.ref("position");
    builder.field("pageTitle");
    builder.field("title", { boost: HEADING_BOOST });
    builder.field("text");
    sections.forEach((section, position) => builder.add(
      { ...section, position }, { boost: BACKGROUND.test(section.page) ? 0.6 : 1 }));
  });
  // A heading says "number of" where a question says "how many", and Lunr knows no synonyms.
  const asked = text.replace(/\bhow many\b/i, "number of");
  const words = lunr.tokenizer(asked).map(lunr.trimmer).map(String).filter(Boolean);
  const byPage = new Map();
  for (const { ref } of words.length ? index.query((query) => query.term(words)) : []) {
    if (!byPage.has(sections[ref].page)) byPage.set(sections[ref].page, sections[ref]);
  }
  return [...byPage.values()].slice(0, RESULTS_COUNT);
}

function element(tag, ...children) {
  const made = document.createElement(tag);
  made.append(...children);
  return made;
}

async function findResults() {
  const text = new URLSearchParams(location.search).get("q") || "";
  document.querySelector("[name=q]").value = text;
  const { docs } = await (await fetch("search/search_index.json")).json();
  const titles = new Map(docs.map((one) => [one.location, one.title]));
  const sections = docs.map((section) => {
    const page = section.location.split("#")[0];
    return { ...section, page, pageTitle: titles.get(page) };
  });
  return bestSections(sections, text).map((section) => {
    const link = element("a", [...new Set([section.pageTitle, section.title])].join(": "));
    link.href = section.location;
    const summary = element("p", `${section.text.slice(0, SUMMARY_LENGTH)}…`);
    return element("article", element("h2", link), summary);
  });
}

const results = document.getElementById("results");
findResults().then(
  (found) => results.replaceChildren(...(found.length ? found : ["No page has these words."])),
  (error) => results.replaceChildren(`The search failed: ${error.message}`));
