// Elements and formats that all pages use. console.c joins the scripts into one, this file first.
//
// Names, evidence and function logs come from users, so they become text and never markup. Only
// `make` creates elements, and the content security policy blocks other ways.

"use strict";

const place = (id) => document.getElementById(id);

/** Characters that change the direction of the text after them, or start a paragraph. */
const directionControls = /[\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/g;
const rightToLeft = "[\\u0590-\\u08ff\\ufb1d-\\ufdff\\ufe70-\\ufefc" +
  "\\u{10800}-\\u{10fff}\\u{1e800}-\\u{1efff}]";
const rightToLeftWords = new RegExp(`(${rightToLeft}(?:[ \\u200c\\u200d]*${rightToLeft})*)`, "u");

/** Text that cannot reorder its neighbours: controls are spelled out, and words are isolated. */
function isolated(text) {
  const escape = (one) => `\\u{${one.charCodeAt(0).toString(16).toUpperCase().padStart(4, "0")}}`;
  return text.replace(directionControls, escape).split(rightToLeftWords).map((part, at) =>
    (at % 2 === 0 ? part : Object.assign(make("bdi"), { textContent: part })));
}

/** Elements and values, in arrays of any depth, as the children of an element. */
const nodes = (children) => children.flat(Infinity)
  .filter((child) => child !== null && child !== undefined)
  .flatMap((child) => (child instanceof Node ? child : isolated(String(child))))
  .filter((child) => child !== "");

/** An element; children are elements or values, which become text. */
function make(tag, attributes = {}, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (name.startsWith("on")) element[name] = value;
    else if (value === true) element.setAttribute(name, "");
    else if (value !== false && value !== null && value !== "") element.setAttribute(name, value);
  }
  element.append(...nodes(children));
  return element;
}

/** A sentence of the node or the console, in which commands are between backticks. */
const prose = (text) => text.split(/`([^`]+)`/)
  .map((part, at) => part && make(at % 2 === 0 ? "span" : "code", {}, part));

const joined = (all, separator) => all.flatMap((one, at) => (at > 0 ? [separator, one] : [one]));

// A table whose rows are cards is none any more to a browser: the roles say it again.
function table(columns, rows) {
  if (rows.length === 0) return make("p", {}, "None.");
  return make("table", { role: "table" },
    make("thead", { role: "rowgroup" }, make("tr", { role: "row" },
      columns.map((name) => make("th", { role: "columnheader", scope: "col" }, name)))),
    make("tbody", { role: "rowgroup" }, rows.map((row) => make("tr", { role: "row" },
      row.map((cell, at) => make("td", { role: "cell", "data-name": columns[at] },
        cell instanceof Node ? cell
          : make("span", { class: /\S{24}/.test(cell) && "long" }, cell ?? "-")))))));
}

const good = (text) => make("span", { class: "well" }, text);
const bad = (text) => make("span", { class: "bad" }, text);
const warning = (text) => make("span", { class: "warn" }, text);
/** For what the node does not know. */
const grey = (text) => make("span", { class: "grey" }, text);
/** The state of a node that does not report, which turns its whole row grey. */
const absent = (text) => make("span", { class: "absent" }, text);
const bullets = (items) => make("ul", {}, items.map((item) => make("li", {}, item)));
/** A button; `more` says to whom it belongs where several have one text. */
const button = (text, action, kind = null, more = "") => make("button", {
  type: "button", onclick: action, class: kind, "aria-label": more && `${text} ${more}`,
}, text);
const field = (text, input) => make("label", {}, text, input);
const input = (name, more = {}) =>
  make("input", { name, type: "text", required: true, autocomplete: "off", ...more });
const select = (name, words) =>
  make("select", { name }, words.map((word) => make("option", { value: word }, word)));

function time(text) {
  if (!text) return "-";
  return make("time", { datetime: text }, text.slice(0, 16).replace("T", " ") + " UTC");
}

const clock = (millis) => `${new Date(millis).toISOString().slice(11, 19)} UTC`;

const short = (digest) =>
  (digest?.startsWith("built-in") ? digest : digest?.slice(0, 12)) || "none";

const day = 86_400_000;
const sum = (numbers) => numbers.reduce((all, one) => all + one, 0);
const number = (count) => count.toLocaleString("en");
const counted = (count, noun) => `${number(count)} ${noun}${count === 1 ? "" : "s"}`;
const distinct = (all) => [...new Set(all)];
