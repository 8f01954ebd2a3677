// Keeps a page of the dashboard current, with the sorting, the searches and the focus of its reader.
/* global sortBy, filterTables */

const INTERVAL_MS = 2000;
const all = (selector) => [...document.querySelectorAll(selector)];

/** Names an element so that it can be found again in a later version of the page. */
function keyOf(element) {
  const name = element.getAttribute("href") ?? element.ariaLabel ?? element.textContent.replace(/\d+/g, "");
  return [element.closest("table")?.ariaLabel, element.tagName, name].join(" ");
}

function replaceKeepingState(page) {
  const focused = document.activeElement;
  const [focusKey, selection] = [keyOf(focused), [focused.selectionStart, focused.selectionEnd]];
  const states = (selector, read) => new Map(all(selector).map((element) => [keyOf(element), read(element)]));
  const orders = states("table.sortable thead th", (header) => header.ariaSort);
  const texts = states("input[type=search]", (box) => box.value);
  const folds = states("summary", (summary) => summary.parentElement.open);

  for (const part of ["nav.bar", "main"]) document.querySelector(part).replaceWith(page.querySelector(part));
  document.title = page.title;

  for (const header of all("table.sortable thead th")) {
    if (orders.get(keyOf(header))) sortBy(header, orders.get(keyOf(header)));
  }
  for (const box of all("input[type=search]")) box.value = texts.get(keyOf(box)) ?? box.value;
  for (const summary of all("summary")) summary.parentElement.open ||= folds.get(keyOf(summary));
  filterTables();
  const successor = all("a, button, input, select, summary").find((element) => keyOf(element) === focusKey);
  successor?.focus({ preventScroll: true });
  successor?.setSelectionRange?.(...selection);
}

/** Shows or removes the notice that the page is no longer kept current. */
function setConnected(isConnected) {
  document.getElementById("offline")?.remove();
  if (isConnected) return;
  const textContent = "This page has lost its server, and may be out of date. Run splitbrain serve, and open the address that it prints.";
  const notice = Object.assign(document.createElement("p"), { id: "offline", className: "notice", role: "alert", textContent });
  document.querySelector("nav.bar").after(notice);
}

async function follow() {
  let shown = document.querySelector("nav.bar").dataset.live;
  while (shown !== undefined) {
    await new Promise((resolve) => setTimeout(resolve, INTERVAL_MS));
    if (document.hidden || document.querySelector(":is(select:open)")) continue;
    // A server that was stopped does not respond, and its successor refuses the old address.
    const text = await fetch(location.href).then((response) => response.text(), () => "");
    const page = new DOMParser().parseFromString(text, "text/html");
    const bar = page.querySelector("nav.bar");
    if (Boolean(bar) === Boolean(document.getElementById("offline"))) setConnected(Boolean(bar));
    // Replacing the page would lose the text that the reader has selected.
    if (!bar || bar.dataset.live === shown || !getSelection().isCollapsed) continue;
    // A page without tables has nothing to keep, and may be followed by one with other scripts.
    if (typeof filterTables === "undefined") return location.reload();
    shown = bar.dataset.live;
    replaceKeepingState(page);
  }
}

addEventListener("load", () => {
  document.body.dataset.readyMs ??= Math.round(performance.now());
  follow();
});
