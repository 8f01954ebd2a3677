// The detail panel: the anomaly, the selected message's JSON, nearby operations and node logs.

const [LOG_LINES, NEARBY_OPS, MAX_TOKENS] = [6, 3, 1500];

const section = (id, ...children) => $(id).replaceChildren(...children.flat(3).filter(Boolean));

/** Builds the anomaly selector. Called once at startup. */
function listFindings(run, choose) {
  const options = run.findings.map(({ kind, summary }, at) => html("option", {}, `${at + 1}. ${kind}: ${summary.slice(0, 70)}`));
  const list = html("select", { id: "finding", "aria-label": "Anomaly", onchange: () => choose(list.selectedIndex) }, options);
  list.hidden = options.length < 2;
  section("findings", html("h2", {}, options.length === 1 ? "Anomaly" : "Anomalies"), list, html("div", { id: "told", class: "finding", "aria-live": "polite" }));
}

function drawFinding(run, finding) {
  $("finding").selectedIndex = run.findings.indexOf(finding);
  section("told", html("p", {}, html("b", {}, finding.kind), " ", finding.summary),
    finding.steps.length > 0 && html("ol", {}, finding.steps.map((step) => html("li", {}, step))),
    finding.meaning && html("details", { class: "soft" }, html("summary", {}, "About this anomaly"), html("p", {}, finding.meaning)));
}

/** Renders a body with one top-level field per line. Clicking a value searches all messages for it. */
function json(body, find) {
  let depth = 0;
  const parts = tokens(body).map((token, at, all) => {
    if ("{[".includes(token)) return ++depth === 1 ? "{\n  " : token;
    if ("}]".includes(token)) return --depth === 0 ? "\n}" : token;
    if (",:".includes(token)) return depth === 1 && token === "," ? ",\n  " : `${token} `;
    return all[at + 1] === ":" || at > MAX_TOKENS ? token : html("button", { tabindex: -1, onclick: () => find(token) }, token);
  });
  return html("pre", { tabindex: 0 }, parts);
}

function drawStep(run, step, actions) {
  const [message, time] = [messageAt(run, step), run.time[step]];
  const around = html("button", { onclick: () => actions.around(step) }, "Show surrounding messages");
  const parties = message >= 0 ? [run.src[message], run.dest[message]] : run.event[step] === NODE ? [run.about[step]] : [];
  if (message < 0) {
    section("detail", html("h2", {}, `At ${seconds(time)} s`), html("p", {}, described(run, step)), around);
  } else {
    const ends = endsOf(run, message).map((end) => fate(run, end)).join("; ") || "still in flight when the run ended";
    const op = run.opById.get(run.id[message]);
    const title = op === undefined ? `Message ${run.id[message]}`
      : `Op ${run.line[op]} ${run.request[op] === run.id[message] ? "request" : "response"}`;
    section("detail",
      html("h2", {}, `${title}: ${parties.map((party) => run.names[party]).join(" → ")}`),
      html("p", { class: isLost(run, message) ? "nemesis" : "soft" }, `${seconds(run.time[run.sent[message]])} s, ${ends}`),
      json(run.body[message], actions.find), around);
  }
  const next = rank(run.begin, time + 1);
  const first = Math.max(0, next - NEARBY_OPS);
  const ops = run.text.slice(first, next + NEARBY_OPS).map((text, at) =>
    html("button", { class: "line", onclick: () => actions.op(first + at) },
      html("span", { class: "soft" }, `${seconds(run.begin[first + at])} ${opName(run, first + at)}: `), text));
  section("nearby", ops.length > 0 && [html("h2", {}, "Operations around this time"), ops]);
  drawLog(run, time, parties.map((party) => run.names[party]));
}

/** Renders the output of all processes around `time`, with the last lines of `parties`. Later lines are dimmed. */
function drawLog(run, time, parties) {
  const next = rank(run.logTime, time + 1);
  const own = parties.map((name) => run.log.findLastIndex(([process], at) => at < next && process === name));
  const near = Array.from({ length: 2 * LOG_LINES }, (_, at) => next - LOG_LINES + at);
  const shown = [...new Set([...own, ...near])].filter((at) => run.log[at]).sort((a, b) => a - b);
  const lines = shown.map((at) => html("div", { class: at < next ? "" : "soft" },
    `${seconds(run.logTime[at])} `, html("b", {}, run.log[at][0]), ` ${run.log[at][1]}`));
  section("log", lines.length > 0 && [html("h2", {}, "Log"), html("pre", { tabindex: 0 }, lines)]);
}

function drawOp(run, op, actions) {
  const [request] = positions(run.id, [run.request[op]]);
  const before = run.order[op] !== 0 && stateBefore(run, op);
  const facts = [`process ${run.process(op)}`, run.latency[op] > 0 && `took ${duration(run.latency[op])}`, placeInOrder(run, op)];
  section("detail", html("h2", {}, `Op ${run.line[op]}: ${run.text[op]}`), html("p", { class: "soft" }, facts.filter(Boolean).join(", ")),
    before && html("p", {}, run.order[op] < 0 ? "Last valid state: " : "State before: ", html("code", {}, before)),
    run.state(op) && html("p", {}, "State after: ", html("code", {}, run.state(op))),
    request !== undefined && html("button", { onclick: () => actions.around(run.sent[request]) }, "Show messages"));
  section("nearby");
  drawLog(run, run.begin[op] + run.latency[op], []);
}
