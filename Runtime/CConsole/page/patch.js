// Refreshing a page in place, so that it keeps its focus, selection, scroll position and open logs.
//
// An element that can get the focus, and each element around it, needs a key that is unique among
// its siblings: `aria-label` or `data-key`. A button then never turns into a different one.

const keyOf = (node) => node.getAttribute?.("aria-label") ?? node.getAttribute?.("data-key") ?? "";

/** Makes the page's content equal to these children. */
function patchContent(children) {
  const focused = document.activeElement;
  const section = focused.closest("section");
  patchChildren(place("content"), make("div", {}, children));
  if (focused.isConnected) return;
  const heading = section?.isConnected ? section.querySelector("h2") : place("title");
  heading.focus({ preventScroll: true });
}

/** Never moves a child that stays, because a moved element loses the focus. */
function patchChildren(parent, model) {
  const old = [...parent.childNodes];
  for (const wanted of [...model.childNodes]) {
    const key = keyOf(wanted);
    const at = (key ? old : old.slice(0, 1))
      .findIndex((one) => one.nodeName === wanted.nodeName && keyOf(one) === key);
    if (at < 0) {
      parent.insertBefore(wanted, old[0] ?? null);
      continue;
    }
    for (const skipped of old.splice(0, at)) skipped.remove();
    patchNode(old.shift(), wanted);
  }
  for (const rest of old) rest.remove();
}

function patchNode(node, model) {
  if (!(node instanceof Element)) {
    if (node.data !== model.data) node.data = model.data;
    return;
  }
  for (const name of distinct([...node.getAttributeNames(), ...model.getAttributeNames()])) {
    // The user opens a log, and a running action disables its button.
    if (["open", "disabled"].includes(name)) continue;
    const value = model.getAttribute(name);
    if (value === null) node.removeAttribute(name);
    else if (value !== node.getAttribute(name)) node.setAttribute(name, value);
  }
  for (const handler of ["onclick", "ontoggle"]) node[handler] = model[handler];
  patchChildren(node, model);
}
