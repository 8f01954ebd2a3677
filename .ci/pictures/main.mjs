// Regenerates the pictures in docs/images from real runs. Usage: node main.mjs SPLITBRAIN

import assert from "node:assert";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { TIMELINES, history, partitions, timeline } from "./diagrams.mjs";

const FAILING_TEST = [
  "test -w lin-kv --node-count 3 --time-limit 10 --nemesis partition",
  "--seed 10 --bin splitbrain -- node lin-kv --bug cached-reads",
];
// The numbered parts in docs/guides/debug-a-failure.md and results-and-ci.md.
const TERMINAL_PARTS = [/FAIL: Stale/, /linearizable: /, /^[ >] +[\d.]+ s /, /^Workload /, /Log: /];
const HTML_PARTS = ["h1", "#strip", "#views", "#diagram", "#findings"];

const COLORS = { 31: "#ff7b72", 32: "#7ee787", 33: "#e3b341", 36: "#79c0ff" };
const BADGE =
  "position:absolute;z-index:9;width:20px;border-radius:10px;background:#0969da;color:white;" +
  "font:bold 13px/20px sans-serif;text-align:center";

const path = `${dirname(resolve(process.argv[2]))}:${process.env.PATH}`;
const images = new URL("../../docs/images/", import.meta.url);
const save = (name, content) => writeFileSync(new URL(name, images), content);
const scratch = mkdtempSync(join(tmpdir(), "pictures-"));
process.chdir(scratch);
// Imported late, because the browser keeps its profile in the current directory.
const { call, close, open, value } = await import("../../harness/tests/fixtures/browser/chromium.mjs");

function splitbrain(args, input) {
  const env = { ...process.env, PATH: path, COLUMNS: "80" };
  const { status, stdout } = spawnSync("sh", ["-c", `splitbrain ${args} 2>&1`], { env, input, encoding: "utf8" });
  assert.equal(status, 1, `expected a failed check:\n${stdout}`);
  return stdout;
}

async function screenshot(name, height, scale = 1.5) {
  const clip = { x: 0, y: 0, width: await value("innerWidth"), height, scale };
  save(name, Buffer.from((await call("Page.captureScreenshot", { clip, captureBeyondViewport: true })).data, "base64"));
}

function ansiToHtml(text) {
  const style = (code) => (COLORS[code] ? `color:${COLORS[code]}` : { 1: "font-weight:bold", 2: "opacity:.65" }[code]);
  const span = (_, codes, content) => `<span style="${codes.match(/\d+/g).map(style).join(";")}">${content}</span>`;
  return text.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replace(/((?:\x1b\[[\d;]+m)+)([^\x1b]*)\x1b\[0m/g, span);
}

async function terminal(name, output, parts) {
  const lines = ansiToHtml(output).trimEnd().split("\n");
  parts.forEach((part, index) => {
    const at = lines.findIndex((line) => part.test(line.replace(/<.*?>/g, "")));
    assert(at >= 0, `the report has no ${part}`);
    lines[at] = `<b style="${BADGE};left:8px">${index + 1}</b>${lines[at]}`;
  });
  const style = "margin:0;padding:20px 36px;background:#0d1117;color:#e6edf3;font:14px/20px 'DejaVu Sans Mono',monospace";
  writeFileSync("terminal.html", `<!doctype html><meta charset="utf-8"><body style="margin:0"><pre style="${style}">${lines.join("\n")}`);
  await open("terminal.html", { width: 750 });
  await screenshot(name, await value("document.body.offsetHeight"));
}

async function htmlReport(name) {
  await open("runs/latest/report.html", { width: 1200 });
  await value(`${JSON.stringify(HTML_PARTS)}.forEach((selector, index) => {
    const { left, top } = document.querySelector(selector).getBoundingClientRect();
    const style = "${BADGE};left:" + Math.max(left - 18, 0) + "px;top:" + (top + scrollY - 6) + "px";
    document.body.insertAdjacentHTML("beforeend", '<b style="' + style + '">' + (index + 1) + "</b>");
  })`);
  await screenshot(name, 900);
}

/** Runs a passing test, a class and a few nightly campaigns, and takes pictures of their pages. */
async function resultPages() {
  const env = { ...process.env, PATH: path, ROOT: fileURLToPath(new URL("../..", import.meta.url)) };
  spawnSync("sh", [fileURLToPath(new URL("results.sh", import.meta.url))], { env });
  await open("runs/raft/report.html", { width: 1200 });
  await screenshot("plots.png", 800, 1);
  await open("runs/class/report.html", { width: 1400 });
  await screenshot("class.png", 1060, 1);
  const server = spawn("splitbrain", ["serve", "--port", "0"], { env });
  try {
    await open(`${await once(server.stdout, "data")}`.trim(), { width: 1200 });
    while (await value("document.querySelector('.notice') !== null")) await value("new Promise(requestAnimationFrame)");
    await screenshot("dashboard.png", 860, 1);
  } finally {
    server.kill();
  }
}

try {
  save("partitions.svg", partitions());
  for (const [anomaly, [model, ...ops]] of Object.entries(TIMELINES)) {
    const report = splitbrain(`check - --model ${model} --format json`, history(ops));
    assert(report.includes(`"${anomaly}"`), `the timeline does not show ${anomaly}:\n${report}`);
    save(`${anomaly}.svg`, timeline(ops));
  }
  const output = `$ splitbrain ${FAILING_TEST.join(" \\\n    ")}\n${splitbrain(`--color always ${FAILING_TEST.join(" ")}`)}`;
  await terminal("failure.png", output, []);
  await terminal("failure-annotated.png", output, TERMINAL_PARTS);
  splitbrain(FAILING_TEST.join(" ").replace("--seed", "--no-shrink --seed"));
  await htmlReport("report-annotated.png");
  await resultPages();
} finally {
  await close();
  rmSync(scratch, { recursive: true, maxRetries: 5 });
}
