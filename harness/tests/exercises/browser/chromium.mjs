// A headless Chromium, driven by the DevTools protocol over a pipe.

import { spawn } from "node:child_process";
import { EventEmitter, once } from "node:events";
import { pathToFileURL } from "node:url";

// Chromium does not start as root unless its sandbox is disabled.
const flags = ["--headless", "--remote-debugging-pipe", "--disable-gpu", "--disable-dev-shm-usage", "--user-data-dir=profile"];
const browser = spawn("chromium", process.getuid() === 0 ? [...flags, "--no-sandbox"] : flags, {
  stdio: ["ignore", "ignore", "ignore", "pipe", "pipe"],
});
const heard = new EventEmitter();
let [unread, lastId, sessionId] = ["", 0, undefined];
browser.stdio[4].setEncoding("utf8").on("data", (text) => {
  const messages = (unread + text).split("\0");
  unread = messages.pop();
  for (const message of messages.map((one) => JSON.parse(one))) heard.emit(`${message.id ?? message.method}`, message);
});

export async function call(method, params = {}) {
  browser.stdio[3].write(`${JSON.stringify({ id: ++lastId, method, params, sessionId })}\0`);
  const [{ result, error }] = await once(heard, `${lastId}`);
  if (error ?? result.exceptionDetails) throw new Error(JSON.stringify([params, error ?? result.exceptionDetails]));
  return result;
}

/** Uncaught page exceptions and browser log entries, such as failed resource loads. */
export const errors = [];
heard.on("Runtime.exceptionThrown", ({ params }) => errors.push(params.exceptionDetails.exception.description));
heard.on("Log.entryAdded", ({ params }) => errors.push(params.entry.text));
({ sessionId } = await call("Target.attachToTarget", { ...(await call("Target.createTarget", { url: "about:blank" })), flatten: true }));
for (const domain of ["Page", "Runtime", "Log"]) await call(`${domain}.enable`);

export const value = async (expression) =>
  (await call("Runtime.evaluate", { expression, returnByValue: true, awaitPromise: true })).result.value;

/** Opens a file or a URL, and waits until its script has rendered the page or an error occurs. */
export async function open(file, { width = 1280, height = 900, scheme = "light" } = {}) {
  await call("Emulation.setDeviceMetricsOverride", { width, height, deviceScaleFactor: 1, mobile: false });
  await call("Emulation.setEmulatedMedia", { features: [{ name: "prefers-color-scheme", value: scheme }] });
  await load(() => call("Page.navigate", { url: /^\w+:/.test(file) ? file : pathToFileURL(file) }));
}

/** Performs an action that loads a page, and waits as `open` does. */
export async function load(action) {
  await Promise.all([once(heard, "Page.loadEventFired"), action()]);
  while (errors.length === 0 && (await value("document.scripts.length > 0 && !document.body.dataset.readyMs"))) {
    await value("new Promise(requestAnimationFrame)");
  }
}

export const press = (key) => call("Input.dispatchKeyEvent", { type: "keyDown", key });

export async function close() {
  browser.kill();
  await once(browser, "exit");
}
