// Row layout for the diagram. Each row is one event, because in virtual time a hundred messages can share
// a microsecond. Hidden steps are collapsed into folds, as in a diff.

/** Number of steps revealed at each end of a fold when it is expanded. */
const UNFOLDED = 20;
/** Minimum number of messages for a fold to get a row. Smaller folds would only spread out the evidence. */
const LEAST_FOLDED = 8;

/** Client messages and successful connections arrive instantly, so their delivery gets no separate row. */
const isInstant = (run, message) => isOfClient(run, message) || (run.kind(message) === "connection" && !isLost(run, message));
const hasRow = (run, step) => run.event[step] !== DELIVER || !isInstant(run, run.about[step]);

/** Marks a step as visible, along with the other steps of the same message. */
function show(run, shown, step) {
  const message = messageAt(run, step);
  for (const other of message < 0 ? [step] : [run.sent[message], ...endsOf(run, message)]) shown[other] = 1;
}

/** Returns a visibility mask for an anomaly's messages and node events, and the faults active at the time. */
function stepsOfFinding(run, finding) {
  const shown = new Uint8Array(run.event.length);
  const messages = positions(run.id, [...finding.messages, ...finding.related]);
  for (const message of messages) show(run, shown, run.sent[message]);
  const times = messages.map((message) => run.time[run.sent[message]]);
  const [first, last] = [Math.min(...times), Math.max(...times)];
  // Include any crash between the first and last message, because it may have lost data.
  const matters = run.faults.map((fault) =>
    times.some((time) => isActive(fault, time)) ||
    (fault.process_state === "down" && first < fault.begin_us && fault.begin_us < last));
  run.event.forEach((event, step) => {
    if (event === FAULT && matters[run.about[step]]) shown[step] = 1;
  });
  for (const step of finding.node_events) shown[step] = 1;
  if (finding.messages.length === 0) showEarlierFaults(run, shown, finding.node_events[0] ?? 0);
  return shown;
}

/** Shows the last faults before the step `failure`, each with the last message that was sent before it. */
function showEarlierFaults(run, shown, failure) {
  const MAX_FAULTS = 4;
  const starts = new Map();
  for (let step = 0; step < failure; step++) {
    if (run.event[step] === FAULT && !starts.has(run.about[step])) starts.set(run.about[step], step);
  }
  for (const start of [...starts.values()].slice(-MAX_FAULTS)) {
    const sent = run.event.lastIndexOf(SEND, start);
    if (sent >= 0) show(run, shown, sent);
    shown[start] = 1;
  }
}

/** Returns a visibility mask for the messages that match a search, and for all faults. */
function stepsOfSearch(run, { text, party, kind }) {
  const shown = new Uint8Array(run.event.length);
  if (!text && !party && !kind) return shown.fill(1);
  const number = /^-?\d+$/.test(text) && new RegExp(`(^|[^\\w.-])${text}(?![\\d.])`);
  const matches = matcher(text);
  // The gist is costly, and adds only words such as `key=1`.
  const shownText = (message) => [
    run.names[run.src[message]], "to", run.names[run.dest[message]], opNameOf(run, message), run.body[message],
    text.includes("=") ? gist(run, message) : "", ...endsOf(run, message).map((step) => fate(run, step)),
  ].join(" ");
  const fits = run.body.map((body, message) =>
    (!kind || run.kind(message) === kind) &&
    (!party || run.names[run.src[message]] === party || run.names[run.dest[message]] === party) &&
    (number ? number.test(body) : !text || matches(shownText(message))));
  return shown.map((_, step) => (run.event[step] < FAULT ? fits[run.about[step]] : run.event[step] === FAULT));
}

/** Computes the first step of each row, and the last step and message count of each fold. */
function layOut(run, shown) {
  const rows = { steps: [], folds: new Map(), messages: 0 };
  let fold = null;
  for (let step = 0; step < shown.length; step++) {
    if (!hasRow(run, step)) continue;
    if (shown[step] || !fold) rows.steps.push(step);
    if (shown[step]) fold = null;
    else if (fold) fold.last = step;
    else rows.folds.set(step, (fold = { last: step, messages: 0 }));
    if (run.event[step] === SEND) (fold ?? rows).messages++;
  }
  const kept = rows.steps.filter((step) => !(rows.folds.get(step)?.messages < LEAST_FOLDED));
  return kept.length > 0 ? { ...rows, steps: kept } : rows;
}

const rowOf = (rows, step) => Math.max(0, rank(rows.steps, step + 1) - 1);

function unfold(run, shown, first, last) {
  for (let step = Math.max(0, first); step <= last && step < shown.length; step++) {
    if (step < first + UNFOLDED || step > last - UNFOLDED) show(run, shown, step);
  }
}
