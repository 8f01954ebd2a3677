// The viewer's state, and the actions and event handlers that update it.

const run = await unpack($("data").textContent);
const hasSteps = run.event.length > 0;
const state = { view: "all", finding: null, evidence: new Set(), shown: null, rows: null, step: 0, op: 0 };
$("viewer").hidden = !hasSteps && run.line.length === 0;
$("time").hidden = $("views").hidden = !hasSteps;
$("folded").hidden = run.findings.length === 0;
$("ops").hidden = run.line.length === 0;

const actions = {
  /** Selects a step. If the step starts a fold, expands the fold. */
  step(step) {
    const fold = state.rows.folds.get(step);
    if (fold) unfold(run, state.shown, step, fold.last);
    update({ step }, fold && state.shown);
  },
  around(step) {
    unfold(run, state.shown, step - UNFOLDED, step + UNFOLDED);
    update({ step, view: state.shown.includes(0) && state.finding ? "folded" : "all" }, state.shown);
    $("diagram").focus({ preventScroll: true });
  },
  time(time) {
    if (state.view === "ops") return actions.op(Math.min(rank(run.begin, time), run.line.length - 1));
    state.step = Math.min(rank(run.time, time), run.time.length - 1);
    actions.find("");
  },
  find(text) {
    $("find").value = text;
    const shown = stepsOfSearch(run, { text, party: $("party").value, kind: $("kind").value });
    const first = () => shown.findIndex((isShown, step) => isShown && run.event[step] === SEND);
    update({ view: "all", step: shown[state.step] ? state.step : Math.max(0, first()) }, shown);
  },
  op(op) {
    update({ view: "ops", op, step: Math.min(rank(run.time, run.begin[op]), run.time.length - 1) });
  },
  /** Selects an anomaly and jumps to the first dropped message involved, or else to its last evidence message. */
  finding(at, view = state.view === "ops" ? "ops" : "folded") {
    const finding = run.findings[at];
    const [own, related] = [finding.messages, finding.related].map((ids) => positions(run.id, ids));
    const [shown, ops] = [stepsOfFinding(run, finding), opsAtLines(run, finding.lines)];
    const step = run.sent[[...own, ...related].find((message) => isLost(run, message)) ?? own.at(-1)] ?? finding.node_events[0] ?? -1;
    // An anomaly that concerns the whole run has no messages, so show the middle of the run as a sample.
    const middle = shown.length >> 1;
    if (step < 0) unfold(run, shown, middle - UNFOLDED, middle + UNFOLDED);
    drawFinding(run, finding);
    const op = ops.find((one) => run.order[one] < 0) ?? ops.at(-1) ?? state.op;
    update({ finding, view, op, evidence: new Set(own), step: step < 0 ? middle : step }, shown);
  },
};
const diagram = new Diagram(run, state, actions.step);
const strip = hasSteps ? new Strip(run, state, actions.time) : null;

function update(change, shown) {
  Object.assign(state, change, shown && { shown, rows: layOut(run, shown) });
  const showsOps = state.view === "ops";
  for (const view of ["folded", "all", "ops"]) $(view).setAttribute("aria-pressed", view === state.view);
  for (const id of ["diagram", "find", "party", "kind"]) $(id).hidden = showsOps;
  $("history").hidden = !showsOps;
  $("key").hidden = !showsOps || run.key.texts.length < 2;
  strip?.mark();
  if (showsOps) {
    $("key").value = run.key(state.op);
    drawBars(run, state, actions.op);
    return drawOp(run, state.op, actions);
  }
  $("count").textContent = (state.rows.folds.size ? `${state.rows.messages} of ` : "") + counted(run.id.length, "message");
  diagram.reveal();
  drawStep(run, state.step, actions);
}

function move(by) {
  const next = (list, at) => list[clamp(at + by, 0, list.length - 1)];
  $(state.view === "ops" ? "bars" : "diagram").focus({ preventScroll: true });
  if (state.view !== "ops") return update({ step: next(state.rows.steps, rowOf(state.rows, state.step)) });
  const ops = opsOfKey(run, state.op);
  actions.op(next(ops, ops.indexOf(state.op)));
}

function onKey(event) {
  if (event.ctrlKey || event.metaKey || event.altKey || event.target.closest("input, select, pre, #strip")) return;
  // The arrow keys scroll the page while the viewer is out of sight.
  const { top, bottom } = $("viewer").getBoundingClientRect();
  if (!event.target.closest("#viewer") && (top > innerHeight / 2 || bottom < innerHeight / 2)) return;
  const steps = { ArrowDown: 1, ArrowUp: -1, ...(state.view === "ops" && { ArrowRight: 1, ArrowLeft: -1 }) };
  const jumps = event.target.closest("[role=listbox]") && { PageDown: 15, PageUp: -15, End: Infinity, Home: -Infinity };
  const press = (id) => $(id).offsetParent && $(id).click();
  const by = { ...steps, ...jumps }[event.key];
  const action = by ? () => move(by) : {
    Enter: event.target === $("diagram") && (() => actions.step(state.step)),
    n: () => state.finding && actions.finding((run.findings.indexOf(state.finding) + 1) % run.findings.length),
    a: () => press(state.view === "all" ? "folded" : "all"),
    o: () => press("ops"),
    "/": () => $("find").focus(),
  }[event.key];
  if (!action) return;
  event.preventDefault();
  action();
}

/** Jumps to the URL fragment. For example, `#396` selects message 396, and `#stale-read` the first such anomaly. */
function followAddress() {
  const fragment = new URLSearchParams(`to=${location.hash.slice(1)}`).get("to");
  const finding = run.findings.findIndex(({ kind, identity }) => [kind, identity].includes(fragment));
  const [message] = positions(run.id, [parseInt(location.hash.slice(1), 10)]);
  if (finding >= 0) actions.finding(finding);
  else if (message !== undefined) actions.around(run.sent[message]);
  else return;
  $("viewer").scrollIntoView({ block: "nearest" });
}

function start() {
  const options = (texts, prefix = "") => texts.slice(0, 500).map((text) => new Option(prefix + text, text));
  $("party").append(new Option("all nodes", ""), ...options(run.names));
  $("kind").append(new Option("all types", ""), ...options(run.kind.texts));
  $("key").append(...options(run.key.texts, "key "));
  $("find").oninput = $("party").onchange = $("kind").onchange = () => actions.find($("find").value);
  $("key").onchange = () => actions.op(run.line.findIndex((_, op) => run.key(op) === $("key").value));
  $("all").onclick = () => actions.find("");
  $("folded").onclick = () => actions.finding(run.findings.indexOf(state.finding), "folded");
  $("ops").onclick = () => actions.op(state.op);
  addEventListener("keydown", onKey);
  addEventListener("hashchange", followAddress);
  addEventListener("resize", () => {
    strip?.draw();
    update({});
  });
  if (run.findings.length > 0) {
    listFindings(run, actions.finding);
    actions.finding(0, hasSteps ? "folded" : "ops");
  } else {
    update({ view: hasSteps ? "all" : "ops", step: Math.max(0, run.event.indexOf(FAULT)) }, stepsOfSearch(run, {}));
  }
  followAddress();
}

if (!$("viewer").hidden) start();
document.body.dataset.readyMs = Math.round(performance.now());
