// Tests the HTML reports that results.sh generates by interacting with them as a user would.

import assert from "node:assert/strict";
import { call, close, errors, open, press, value } from "./chromium.mjs";

const element = (selector) => `document.querySelector(${JSON.stringify(selector)})`;
const text = (selector) => value(`${element(selector)}.innerText`);
const count = (selector) => value(`document.querySelectorAll(${JSON.stringify(selector)}).length`);
const chosen = (list) => value(`${element(`${list} [aria-selected=true]`)}.getAttribute("aria-label")`);

async function allFitAPhoneAndNameTheirControls() {
  for (const result of ["lost", "stale", "absent", "hostile", "http", "grade", "history", "campaign"]) {
    await open(`${result}/report.html`, { width: 390, scheme: "dark" });
    assert.equal(await count("main h1"), 1, result);
    assert.ok((await value("document.documentElement.scrollWidth")) <= 390, result);
    assert.equal(await value("getComputedStyle(document.body).backgroundColor"), "rgb(21, 24, 28)");
    const { nodes } = await call("Accessibility.getFullAXTree");
    const controls = nodes.filter((node) => !node.ignored && /button|link|box$|option|slider/.test(node.role.value));
    assert.deepEqual(controls.filter((node) => !node.name.value).map((node) => node.role.value), [], result);
  }
}

async function aRunOpensAtTheLossAndFollowsKeys() {
  await open("lost/report.html");
  const [lost] = (await text("h1")).match(/\d+/);
  assert.match(await text("#detail"), new RegExp(`dropped[^]*${lost}`));
  const [row, folded, finding] = [await chosen("#diagram"), await text("#count"), await text("#told")];
  await press("ArrowDown");
  assert.notEqual(await chosen("#diagram"), row);
  await press("Home");
  assert.match(await chosen("#diagram"), /^Collapsed/);
  await press("Enter");
  assert.ok(parseInt(await text("#count")) > parseInt(folded));
  await press("n");
  assert.notEqual(await text("#told"), finding);
  await press("a");
  assert.match(await text("#count"), /^[\d,]{3,} messages/);
  assert.ok((await count("#diagram [role=option]")) < 50, "only rows in sight exist");
  await press("/");
  await call("Input.insertText", { text: lost });
  assert.match(await text("#count"), /^[1-9]\d* of/);
  await value(`${element("#strip")}.focus()`);
  await press("+");
  assert.equal(await count("#whole:not([hidden])"), 1);
}

async function operationsHaveTheOrderOfTheChecker() {
  for (const result of ["stale", "history"]) {
    await open(`${result}/report.html`);
    await press("o");
    const [, number] = (await chosen("#bars")).match(/^op (\d+): read /);
    assert.match(await text("#detail h2"), new RegExp(`^Op ${number}: read `, "i"));
    assert.match(await text("#told"), new RegExp(`op ${number}\\b`, "i"));
    assert.equal(await count('#bars [aria-label$="cannot be linearized"]'), 1);
    assert.ok((await count("#bars circle")) >= 2);
  }
}

async function logsHaveTimesAndStayText() {
  await open("hostile/report.html");
  const [time] = (await text("#detail")).match(/\d+\.\d{3}/);
  assert.ok(time > 0 && (await text("#log")).includes(`${time} </script><img`), await text("#log"));
  assert.equal(await count("img"), 0);
}

try {
  await allFitAPhoneAndNameTheirControls();
  await aRunOpensAtTheLossAndFollowsKeys();
  await operationsHaveTheOrderOfTheChecker();
  await logsHaveTimesAndStayText();
} finally {
  await close();
  assert.deepEqual(errors, []);
}
