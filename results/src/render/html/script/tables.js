// Sorts a table by the column whose header is clicked, and filters it by the search box before it.

const compareText = new Intl.Collator(undefined, { numeric: true }).compare;

function sortBy(table, header) {
  const sign = header.ariaSort === "ascending" ? -1 : 1;
  for (const other of header.parentElement.cells) other.ariaSort = null;
  header.ariaSort = sign > 0 ? "ascending" : "descending";
  const compare = (...rows) => {
    const [a, b] = rows.map((row) => row.cells[header.cellIndex]);
    return sign * (a.dataset.sort - b.dataset.sort || compareText(a.textContent, b.textContent));
  };
  table.tBodies[0].append(...[...table.tBodies[0].rows].sort(compare));
}

for (const button of document.querySelectorAll("table.sortable th > button")) {
  button.onclick = () => sortBy(button.closest("table"), button.parentElement);
}
for (const box of document.querySelectorAll("input.search")) {
  box.oninput = () => {
    const words = box.value.toLowerCase().split(/\s+/);
    for (const row of box.nextElementSibling.tBodies[0].rows) {
      const text = [...row.cells].map((cell) => cell.textContent).join(" ").toLowerCase();
      row.hidden = !words.every((word) => text.includes(word));
    }
  };
}
document.body.dataset.readyMs = Math.round(performance.now());
