// Elements and formats that all pages use. console.c joins the scripts into one, this file first.
//
// Names, evidence and function logs come from users, so they become text and never markup. Only
// `make` creates elements, and the content security policy blocks other ways.

"use strict";

const place = (id) => document.getElementById(id);

/** An element; children are elements or values, which become text. */
function make(tag, attributes = {}, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (name.startsWith("on")) element.addEventListener(name.slice(2), value);
    else if (value === true) element.setAttribute(name, "");
    else if (value !== false && value !== null && value !== "") element.setAttribute(name, value);
  }
  element.append(...children.flat().filter((child) => child !== null && child !== undefined));
  return element;
}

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

const short = (digest) =>
  (digest?.startsWith("built-in") ? digest : digest?.slice(0, 12)) || "none";

const day = 86_400_000;
const sum = (numbers) => numbers.reduce((all, one) => all + one, 0);
const number = (count) => count.toLocaleString("en");
