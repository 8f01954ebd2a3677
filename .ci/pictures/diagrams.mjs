// Draws the partition shapes and the anomaly timelines of the documentation as SVG.

const [INK, BLUE, RED] = ["#24292f", "#0969da", "#cf222e"];

const svg = (width, height, parts) =>
  `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" font-family="sans-serif" font-size="14" ` +
  `text-anchor="middle">\n<rect width="100%" height="100%" rx="6" fill="white"/>\n${parts.flat(9).join("\n")}\n</svg>\n`;
const text = (x, y, content, color = INK) => `<text x="${x}" y="${y}" fill="${color}">${content}</text>`;
const line = ([x1, y1], [x2, y2], style) => `<line x1="${x1}" y1="${y1}" x2="${x2}" y2="${y2}" ${style}/>`;

// Each shape says whether the link between two of five nodes is up.
const SHAPES = {
  "no partition": () => true,
  halves: (a, b) => a < 2 === b < 2,
  "one, minority": (a) => a !== 0,
  "majorities-ring": (a, b) => [1, 4].includes(b - a),
};

export function partitions() {
  const nodes = [0, 1, 2, 3, 4];
  const links = nodes.flatMap((a) => nodes.slice(a + 1).map((b) => [a, b]));
  const panels = Object.entries(SHAPES).map(([name, isUp], panel) => {
    const center = 95 + 185 * panel;
    const angle = (node) => (node * 2 * Math.PI) / 5;
    const at = (node) => [center + 62 * Math.sin(angle(node)), 92 - 62 * Math.cos(angle(node))].map(Math.round);
    const style = (isUp) => (isUp ? `stroke="${BLUE}" stroke-width="2.5"` : `stroke="${RED}" stroke-dasharray="2 5"`);
    const circle = ([x, y], node) =>
      `<circle cx="${x}" cy="${y}" r="16" fill="white" stroke="${INK}"/>${text(x, y + 5, `n${node}`)}`;
    return [links.map(([a, b]) => line(at(a), at(b), style(isUp(a, b)))), nodes.map(at).map(circle), text(center, 188, name)];
  });
  return svg(745, 204, panels);
}

// The model and the history of each anomaly.
// An operation is [client, start, end, f, value, completion type]. The last one is incorrect.
export const TIMELINES = {
  "stale-read": ["register", [0, 0, 2, "write", 1], [0, 3, 5, "write", 2], [1, 6, 8, "read", 1]],
  "thin-air-read": ["register", [0, 0, 3, "write", 1], [1, 4, 7, "read", 9]],
  "aborted-read": ["register", [0, 0, 3, "write", 1, "fail"], [1, 4, 7, "read", 1]],
  "lost-add": ["counter --level eventual", [0, 0, 3, "add", 2], [1, 1, 4, "add", 3], [0, 5, 8, "read", 3]],
  "lost-element": ["g-set --level eventual", [0, 0, 3, "add", 1], [1, 1, 4, "add", 2], [1, 5, 8, "read", [2]]],
  "too-many-holders": ["mutex", [0, 0, 3, "acquire", null], [1, 4, 7, "acquire", null]],
};

/** Returns the operations as a history in JSON Lines. Every read is a final read. */
export function history(ops) {
  const events = ops.flatMap(([process, start, end, f, value, type = "ok"]) => [
    { time: start, process, type: "invoke", f, value: f === "read" ? null : value, final: f === "read" },
    { time: end, process, type, f, value },
  ]);
  return events.sort((a, b) => a.time - b.time).map((event) => `${JSON.stringify(event)}\n`).join("");
}

export function timeline(ops) {
  const [x, y] = [(time) => 90 + 62 * time, (client) => 30 + 44 * client];
  const lanes = [0, 1].map((client) => [
    text(42, y(client) + 5, `client ${client}`),
    line([80, y(client)], [600, y(client)], 'stroke="#d0d7de"'),
  ]);
  const bars = ops.map(([client, start, end, f, value, type], index) => {
    const [stroke, fill] = index === ops.length - 1 ? [RED, "#ffebe9"] : [BLUE, "#ddf4ff"];
    const label = [f, f === "read" && "→", value !== null && JSON.stringify(value), type && "(failed)"].filter(Boolean);
    const box = `x="${x(start)}" y="${y(client) - 14}" width="${x(end) - x(start)}" height="28" rx="5"`;
    return [`<rect ${box} fill="${fill}" stroke="${stroke}"/>`, text(x((start + end) / 2), y(client) + 5, label.join(" "))];
  });
  return svg(620, 120, [lanes, bars, text(572, 110, "time →", "#57606a")]);
}
