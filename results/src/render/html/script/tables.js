// Sorts a table by the column whose header is clicked, and filters it by the search box before it.

const compareText = new Intl.Collator(undefined, { numeric: true }).compare;

function sortBy(header, order) {
  const sign = order === "ascending" ? 1 : -1;
  for (const other of header.parentElement.cells) other.ariaSort = null;
  header.ariaSort = order;
  const compare = (...rows) => {
    const [a, b] = rows.map((row) => row.cells[header.cellIndex]);
    return sign * (a.dataset.sort - b.dataset.sort || compareText(a.textContent, b.textContent));
  };
  const [body] = header.closest("table").tBodies;
  body.append(...[...body.rows].sort(compare));
}

function filterTables() {
  for (const box of document.querySelectorAll("input.search")) {
    const matches = matcher(box.value);
    for (const row of box.nextElementSibling.tBodies[0].rows) {
      row.hidden = box.value !== "" && !matches([...row.cells].map((cell) => cell.textContent).join(" "));
    }
  }
}

addEventListener("click", ({ target }) => {
  const header = target.closest("table.sortable th > button")?.parentElement;
  if (header) sortBy(header, header.ariaSort === "ascending" ? "descending" : "ascending");
});
addEventListener("input", filterTables);
// On the way back, a browser restores the controls as the reader left them.
addEventListener("pageshow", () => {
  for (const form of document.forms) form.reset();
  filterTables();
});
document.body.dataset.readyMs = Math.round(performance.now());
