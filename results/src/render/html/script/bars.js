// Draws the operations on one key as bars from invocation to completion, with one row per process. The
// linearization points of the longest order that the checker found show the model's state after each
// operation. The x-axis is event order, not time, so every overlap is visible.

const [NEIGHBOURS, LANE_PX, BAR_PX, EVENT_PX, NAMES_PX] = [14, 50, 22, 20, 78];
const [PHONE_PX, MOST_TIGHT_BARS] = [600, 4];

const opsOfKey = (run, op) => [...run.line.keys()].filter((other) => run.key(other) === run.key(op));
const barText = (run, op) => `${opName(run, op)}: ${run.text[op]}`;
const processOf = (run, op) => run.process(op).replace(/^(\d+) on .*/, "$1");
const hasEnd = (run, op) => ["ok", "fail"].includes(run.outcome[op]);

/** Maps the positions of events to x coordinates, leaving each bar enough width for its label if `room` allows. */
function placesOf(run, ops, room) {
  const ends = new Map(ops.filter((op) => hasEnd(run, op)).map((op) => [run.return[op], op]));
  const places = new Map();
  let x = 0;
  for (const position of [...ops.map((op) => run.call[op]), ...ends.keys()].sort((a, b) => a - b)) {
    const op = ends.get(position);
    const least = op === undefined ? 0 : places.get(run.call[op]) + clamp(barText(run, op).length * CHAR_PX + 16, 120, 260);
    places.set(position, (x = Math.max(x + EVENT_PX, least)));
  }
  if (x + EVENT_PX <= room) return { places, width: Math.min(x + 280, room) };
  for (const [position, place] of places) places.set(position, (place * (room - EVENT_PX)) / x);
  return { places, width: room };
}

/** Assigns each bar to the row of its process. An indeterminate operation extends to that process's next one. */
function barsOf(run, ops, room) {
  const { places, width } = placesOf(run, ops, room);
  const processes = [...new Set(ops.map((op) => processOf(run, op)))].sort(new Intl.Collator("en", { numeric: true }).compare);
  const bars = ops.map((op) => {
    const next = ops.find((other) => other > op && processOf(run, other) === processOf(run, op));
    const right = hasEnd(run, op) ? places.get(run.return[op]) : next === undefined ? width : places.get(run.call[next]) - 4;
    return { op, left: places.get(run.call[op]), right, y: 6 + processes.indexOf(processOf(run, op)) * LANE_PX };
  });
  return { bars, processes, width, height: processes.length * LANE_PX + 1 };
}

/** Draws a point below each linearized operation, as far left as the preceding points allow, with the state after it. */
function linearization(run, bars) {
  let x = 0;
  const ordered = bars.filter(({ op }) => run.order[op] > 0).sort((a, b) => run.order[a.op] - run.order[b.op]);
  const points = ordered.map(({ op, left, right, y }) => ({ op, x: (x = clamp(x + 8, left + 12, right)), y: y + BAR_PX + 9 }));
  const room = (point) => Math.min(260, ...points.filter(({ x, y }) => y === point.y && x > point.x).map(({ x }) => x - point.x - 24));
  return points.length > 0 && svg("g", { class: "client", "aria-hidden": true, "pointer-events": "none" },
    svg("g", { opacity: 0.45 }, path(`M${points.map(({ x, y }) => `${x} ${y}`).join("L")}`, "")),
    points.map((point) => [
      svg("circle", { cx: point.x, cy: point.y, r: 9 }),
      label(point.x, point.y + 3.5, `${run.order[point.op]}`, "point", "middle"),
      run.state(point.op) && label(point.x + 13, point.y + 4, fitted(`state ${run.state(point.op)}`, room(point)), "halo state")]));
}

/** Returns the model's state before a linearized operation, or the last valid state for one that cannot be linearized. */
function stateBefore(run, op) {
  const earlier = opsOfKey(run, op).filter((other) => run.order[other] > 0 && (run.order[op] < 0 || run.order[other] < run.order[op]));
  return earlier.length > 0 ? run.state(earlier.reduce((a, b) => (run.order[a] > run.order[b] ? a : b))) : "";
}

function placeInOrder(run, op) {
  return run.order[op] > 0 ? `position ${run.order[op]} in the linearization` : run.order[op] < 0 ? "cannot be linearized" : "";
}

function drawBars(run, state, choose) {
  const all = opsOfKey(run, state.op);
  const [at, evidence] = [all.indexOf(state.op), new Set(opsAtLines(run, state.finding?.lines ?? []))];
  // A phone has room only for the counterexample, which must then be in sight as a whole.
  const isTight = $("bars").clientWidth < PHONE_PX && evidence.has(state.op) && evidence.size <= MOST_TIGHT_BARS;
  const ops = all.filter((op, other) => evidence.has(op) || (!isTight && Math.abs(other - at) <= NEIGHBOURS));
  const { bars, processes, width, height } = barsOf(run, ops, isTight ? $("bars").clientWidth - NAMES_PX - 2 : Infinity);
  const drawn = bars.map(({ op, left, right, y }) => {
    const tone = evidence.has(op) || run.order[op] < 0 ? "evidence" : "soft";
    const attributes = {
      id: `op-${op}`, role: "option", "aria-selected": op === state.op, onclick: () => choose(op),
      "aria-label": [barText(run, op), placeInOrder(run, op)].filter(Boolean).join(", "),
    };
    return svg("g", attributes,
      rect(left, y, right - left, BAR_PX, run.outcome[op] === "ok" ? tone : `${tone} dashed`),
      label(left + 7, y + 15, fitted(isTight ? run.text[op] : barText(run, op), right - left - 10), ""),
      run.order[op] < 0 && label(left, y + BAR_PX + 14, isTight ? "✕" : "✕ cannot be linearized", "evidence"));
  });
  const [box, points] = [$("bars"), linearization(run, bars)];
  const rules = path(processes.map((_, row) => `M0 ${(row + 1) * LANE_PX + 0.5}H${width}`).join(""), "faint");
  const names = processes.map((name, row) => label(6, row * LANE_PX + 21, fitted(`process ${name}`, NAMES_PX + 6), "soft"));
  box.replaceChildren(html("div", { role: "none" },
    svg("svg", { class: "processes", width: NAMES_PX, height, "aria-hidden": true }, names),
    svg("svg", { width, height, role: "none" }, rules, drawn, points)));
  box.setAttribute("aria-activedescendant", `op-${state.op}`);
  const chosen = bars.find(({ op }) => op === state.op);
  box.scrollTo(Math.min(chosen.left - 8, chosen.left + NAMES_PX + 280 - box.clientWidth), chosen.y - box.clientHeight / 2);
  $("count").textContent = `${ops.length} of ${counted(all.length, "operation")}`;
  $("legend").textContent = "Bars span from invocation to completion. Dashed bars failed or are indeterminate." +
    (points ? " Numbered points show the longest valid linearization and the state after each step." : "");
}
