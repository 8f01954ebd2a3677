// Draws the operations on one key as bars from invocation to completion, with the linearization points of
// the longest order that the checker found. The x-axis is event order, not time, so every overlap is visible.

const [NEIGHBOURS, LANE_PX, EVENT_PX] = [14, 66, 26];

const opsOfKey = (run, op) => [...run.line.keys()].filter((other) => run.key(other) === run.key(op));
const hasEnd = (run, op) => ["ok", "fail"].includes(run.outcome[op]);

/** Maps history line numbers to x coordinates, leaving each bar enough width for its label. */
function placesOf(run, ops) {
  const ends = new Map(ops.filter((op) => hasEnd(run, op)).map((op) => [run.endLine[op], op]));
  const places = new Map();
  let x = 0;
  for (const line of [...ops.map((op) => run.line[op]), ...ends.keys()].sort((a, b) => a - b)) {
    const op = ends.get(line);
    const least = op === undefined ? 0 : places.get(run.line[op]) + clamp(run.text[op].length * CHAR_PX + 16, 110, 240);
    places.set(line, (x = Math.max(x + EVENT_PX, least)));
  }
  return { places, width: x + 240 };
}

/** Assigns each bar to the first free lane. Indeterminate operations extend to the right edge. */
function barsOf(run, ops) {
  const { places, width } = placesOf(run, ops);
  const lanes = [];
  const bars = ops.map((op) => {
    const [left, right] = [places.get(run.line[op]), hasEnd(run, op) ? places.get(run.endLine[op]) : width];
    const lane = [...lanes, 0].findIndex((end) => end < left);
    lanes[lane] = right;
    return { op, left, right, y: 22 + lane * LANE_PX };
  });
  return { bars, width, height: 22 + lanes.length * LANE_PX };
}

/** Draws a point in each linearized operation's bar, as far left as the preceding points allow. */
function linearization(run, bars) {
  let x = 0;
  const ordered = bars.filter(({ op }) => run.order[op] > 0).sort((a, b) => run.order[a.op] - run.order[b.op]);
  const points = ordered.map(({ op, left, right, y }) => [(x = clamp(x + 16, left + 14, right)), y + 32, run.order[op]]);
  return points.length > 0 && svg("g", { class: "client", "aria-hidden": true, "pointer-events": "none" },
    path(`M${points.map(([x, y]) => `${x} ${y}`).join("L")}`, ""),
    points.map(([cx, cy, place]) => [svg("circle", { cx, cy, r: 10 }), label(cx, cy + 3.5, `${place}`, "point", "middle")]));
}

function placeInOrder(run, op) {
  return run.order[op] > 0 ? `position ${run.order[op]} in the linearization` : run.order[op] < 0 ? "cannot be linearized" : "";
}

function drawBars(run, state, choose) {
  const all = opsOfKey(run, state.op);
  const [at, evidence] = [all.indexOf(state.op), new Set(positions(run.line, state.finding?.lines ?? []))];
  const ops = all.filter((op, other) => Math.abs(other - at) <= NEIGHBOURS || evidence.has(op));
  const { bars, width, height } = barsOf(run, ops);
  const drawn = bars.map(({ op, left, right, y }) => {
    const tone = evidence.has(op) || run.order[op] < 0 ? "evidence" : "soft";
    const attributes = {
      id: `op-${op}`, role: "option", "aria-selected": op === state.op, onclick: () => choose(op),
      "aria-label": [`${opName(run, op)}: ${run.text[op]}`, placeInOrder(run, op)].filter(Boolean).join(", "),
    };
    return svg("g", attributes,
      label(left, y - 5, fitted(opName(run, op), right - left + EVENT_PX), "soft"),
      rect(left, y, right - left, 26, run.outcome[op] === "ok" ? tone : `${tone} dashed`),
      label(left + 7, y + 17, fitted(run.text[op], right - left - 10), ""),
      run.order[op] < 0 && label(left, y + 41, "✕ cannot be linearized", "evidence"));
  });
  const [box, points] = [$("bars"), linearization(run, bars)];
  box.replaceChildren(svg("svg", { width, height, role: "none" }, drawn, points));
  box.setAttribute("aria-activedescendant", `op-${state.op}`);
  const chosen = bars.find(({ op }) => op === state.op);
  box.scrollTo(chosen.left + 240 - box.clientWidth * 0.9, chosen.y - box.clientHeight / 2);
  $("count").textContent = `${ops.length} of ${counted(all.length, "operation")}`;
  $("legend").textContent = "Each bar spans an operation from invocation to completion. Dashed bars are failed or indeterminate operations." +
    (points ? " The numbered points show the longest valid linearization that the checker found." : "");
}
