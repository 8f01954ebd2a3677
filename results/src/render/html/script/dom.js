// DOM and formatting helpers. Program output is inserted only as text, so it cannot inject markup.

const $ = (id) => document.getElementById(id);

function filled(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (name.startsWith("on")) element[name] = value;
    else element.setAttribute(name, value);
  }
  element.append(...children.flat(3).filter(Boolean));
  return element;
}

const html = (tag, attributes, ...children) => filled(document.createElement(tag), attributes, children);
const svg = (tag, attributes, ...children) =>
  filled(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);
const rect = (x, y, width, height, style) => svg("rect", { x, y, width: Math.max(0, width), height, class: style });
const path = (d, style, width = 1) => svg("path", { d, class: style, "stroke-width": width });
const label = (x, y, text, style, anchor = "start") => svg("text", { x, y, class: style, "text-anchor": anchor }, text);

const CHAR_PX = 6.8;
const clamp = (value, low, high) => Math.max(low, Math.min(high, value));
const seconds = (us) => (us / 1e6).toFixed(3);
const duration = (us) => (us < 1e3 ? `${us} µs` : us < 1e6 ? `${(us / 1e3).toFixed(1)} ms` : `${(us / 1e6).toFixed(1)} s`);
const counted = (count, noun) => `${String(count).replace(/\B(?=(\d{3})+$)/g, ",")} ${noun}${count === 1 ? "" : "s"}`;

/** Truncates a string with an ellipsis to fit a width in pixels. */
function fitted(text, widthPx) {
  const most = Math.floor(widthPx / CHAR_PX);
  return text.length <= most ? text : most < 3 ? "" : `${text.slice(0, most - 1)}…`;
}

/** Returns the number of elements in a sorted array that are less than `value`, using binary search. */
function rank(sorted, value) {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (sorted[middle] < value) low = middle + 1;
    else high = middle;
  }
  return low;
}
