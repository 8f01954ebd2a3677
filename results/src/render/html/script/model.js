// Decodes the run that data.rs encodes. Its columns are indexed by message, journal step or operation.
// Times are in microseconds.

const [SEND, DELIVER, DROP, FAULT, NODE] = [0, 1, 2, 3, 4];

async function unpack(base64) {
  const bytes = Uint8Array.fromBase64?.(base64) ?? Uint8Array.from(atob(base64), (letter) => letter.charCodeAt(0));
  const stream = new Response(bytes).body.pipeThrough(new DecompressionStream("gzip"));
  const lines = (await new Response(stream).text()).split("\n");
  const run = { ...JSON.parse(lines[0]), body: lines.slice(1) };
  for (const name of ["id", "time", "about", "line", "call", "return", "begin", "request", "response", "logTime"]) {
    const column = run[name];
    for (let at = 1; at < column.length; at++) column[at] += column[at - 1];
  }
  for (const name of ["kind", "description", "process", "key", "state"]) {
    const [texts, numbers] = run[name];
    run[name] = Object.assign((at) => texts[numbers[at]], { texts });
  }
  // Only nodes and services get a diagram column. A client is drawn beside the node that it calls.
  run.columns = run.names.filter((name, at) => at < run.nodeCount || !/^c\d+$/.test(name));
  run.columnOf = run.names.map((name) => run.columns.indexOf(name));
  run.opById = new Map();
  run.line.forEach((_, op) => run.opById.set(run.request[op], op).set(run.response[op], op));
  return { ...run, ...fates(run) };
}

/** Returns, per message, the steps at which it was sent, it was delivered or dropped, and its duplicate was (-1 if none). */
function fates({ id, event, about }) {
  const [sent, ended, again] = [0, 1, 2].map(() => new Int32Array(id.length).fill(-1));
  for (let step = 0; step < event.length; step++) {
    const message = about[step];
    if (event[step] === SEND) sent[message] = step;
    else if (event[step] < FAULT) (ended[message] < 0 ? ended : again)[message] = step;
  }
  return { sent, ended, again };
}

const messageAt = (run, step) => (run.event[step] < FAULT ? run.about[step] : -1);
const endsOf = (run, message) => [run.ended[message], run.again[message]].filter((step) => step >= 0);
const isOfClient = (run, message) => run.columnOf[run.src[message]] < 0 || run.columnOf[run.dest[message]] < 0;
const isLost = (run, message) => run.event[run.ended[message]] === DROP;
const isActive = (fault, time) => fault.begin_us <= time && time <= (fault.end_us ?? Infinity);

/** Returns the name that all reports use for an operation, based on the history line of its invocation. */
const opsAtLines = (run, lines) => lines.map((line) => run.line.indexOf(line)).filter((op) => op >= 0);
const opName = (run, op) => `op ${run.line[op]}`;

/** Returns the name of the operation that a request or response belongs to, or undefined. */
function opNameOf(run, message) {
  const op = run.opById.get(run.id[message]);
  return op === undefined ? undefined : opName(run, op);
}

/** Returns the indices of `values` in a sorted column, skipping values that are absent. */
const positions = (column, values) => values.map((value) => rank(column, value)).filter((at, n) => column[at] === values[n]);

/** Splits a body into JSON tokens. Avoids JSON.parse, because bodies may be truncated and numbers must keep all digits. */
const tokens = (body) => body.match(/"(?:[^"\\]|\\.)*"?|[{}[\],:]|[^\s{}[\],:"]+/g) ?? [];

/** Summarizes a message as its type followed by its other fields, such as `cas key=1 from=2 to=3`. */
function gist(run, message) {
  const fields = new Map();
  let [depth, name] = [0, null];
  for (const token of tokens(run.body[message].slice(0, 600))) {
    if ("}]".includes(token)) depth--;
    if (depth === 1 && token === ",") name = null;
    else if (depth === 1 && name === null) fields.set((name = token.slice(1, -1)), "");
    else if (depth > 1 || (depth === 1 && token !== ":")) fields.set(name, fields.get(name) + token);
    if ("{[".includes(token)) depth++;
  }
  if (fields.has("bytes") && ["request", "response"].includes(run.kind(message))) {
    const parts = ["method", "path", "status", "body"].map((part) => fields.get(part)?.replace(/^"|"$|\\/g, ""));
    return parts.filter(Boolean).join(" ");
  }
  for (const head of ["type", "msg_id", "in_reply_to"]) fields.delete(head);
  if (run.kind(message) === "data" && fields.has("connection")) return fields.get("text")?.replace(/^"|"$|\\[rnt]?/g, " ").trim() || `${fields.get("bytes")} bytes`;
  return [run.kind(message), ...[...fields].map((field) => field.join("="))].join(" ");
}

/** Describes the delivery or drop of a message at a step. */
function fate(run, step) {
  const message = run.about[step];
  if (run.event[step] === DROP) return `dropped: ${run.description(step)}`;
  const after = duration(run.time[step] - run.time[run.sent[message]]);
  return `${step === run.again[message] ? "delivered again" : "delivered"} after ${after}`;
}

/** Returns a one-line description of a step. */
function described(run, step) {
  const message = messageAt(run, step);
  if (message < 0) return (run.event[step] === NODE ? `${run.names[run.about[step]]}: ` : "") + run.description(step);
  const route = `${run.names[run.src[message]]} to ${run.names[run.dest[message]]}`;
  const what = `${[opNameOf(run, message), route].filter(Boolean).join(", ")}: ${gist(run, message)}`;
  return run.event[step] === SEND ? what : `${what}, ${fate(run, step)}`;
}
