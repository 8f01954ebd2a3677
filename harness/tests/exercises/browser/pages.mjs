// Tests the HTML reports that results.sh generates by interacting with them as a user would.
// The argument is the URL of `splitbrain serve` for the same directory.

import assert from "node:assert/strict";
import { call, close, errors, load, open, press, value } from "./chromium.mjs";

const element = (selector) => `document.querySelector(${JSON.stringify(selector)})`;
const text = (selector) => value(`${element(selector)}.innerText`);
const count = (selector) => value(`document.querySelectorAll(${JSON.stringify(selector)}).length`);
const chosen = (list) => value(`${element(`${list} [aria-selected=true]`)}.getAttribute("aria-label")`);

const click = (selector) => value(`${element(selector)}.click()`);
const column = (selector) => value(`[...document.querySelectorAll(${JSON.stringify(selector)})].map((cell) => cell.innerText)`);
const dashboard = process.argv[2];

/** Returns the table cells and charts that extend beyond the window, or whose contents overflow them. */
const cutOff = () => value(`[...document.querySelectorAll("td, th, .chart")]
  .filter((it) => it.checkVisibility())
  .filter((it) => it.getBoundingClientRect().right > innerWidth || it.scrollWidth > it.clientWidth + 1)
  .map((it) => it.innerText)`);

async function allFitAPhoneAndNameTheirControls() {
  const reports = ["lost", "stale", "absent", "hostile", "http", "grade", "history", "campaign", "class", "class/submissions/wrong"];
  for (const result of [...reports.map((dir) => `${dir}/report.html`), dashboard, `${dashboard}?campaign=c`]) {
    await open(result, { width: 1366 });
    assert.deepEqual(await cutOff(), [], result);
    await open(result, { width: 390, scheme: "dark" });
    assert.deepEqual(await cutOff(), [], result);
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
    assert.equal(await count("#bars text.state"), await count("#bars circle"));
    assert.match(await text("#detail"), /Last valid state: \d+/);
    const rows = await value(`new Set([...document.querySelectorAll("#bars rect")].map((bar) => bar.y.baseVal.value)).size`);
    assert.equal(await count("#bars .processes text"), rows);
  }
}

async function logsHaveTimesAndStayText() {
  await open("hostile/report.html");
  const [time] = (await text("#detail")).match(/\d+\.\d{3}/);
  assert.ok(time > 0 && (await text("#log")).includes(`${time} n0 </script><img`), await text("#log"));
  assert.equal(await count("img"), 0);
}

async function runHasSmallHeaderLabelledMessagesAndPlots() {
  for (const [width, height] of [[390, 844], [1366, 650]]) {
    await open("stale/report.html", { width, height });
    assert.ok((await value(`${element("header")}.offsetHeight`)) <= height / 5, `${width}`);
  }
  assert.match(await text("#diagram"), /read key=\d+/);
  for (const result of ["lost", "history"]) {
    await open(`${result}/report.html`);
    assert.equal(await count("#plots svg"), 3);
    assert.ok((await count("#plots circle")) > 10);
  }
  await open("lost/report.html");
  assert.match(await text("#plots .legend"), /ok[^]*partition/);
}

async function classTableSortsAndSearches() {
  await open("class/report.html");
  const names = () => column("tbody tr:not([hidden]) th");
  await click("thead th:nth-child(2) button");
  assert.deepEqual(await names(), ["undecided", "wrong", "right"]);
  await value(`${element("input.search")}.focus()`);
  await call("Input.insertText", { text: "DUPLICATE" });
  assert.deepEqual(await names(), ["wrong"]);
  assert.deepEqual(await column(".rates .number"), ["50%", "50%", "50%"]);
  assert.deepEqual(await column(".card h3"), ["1 submission: duplicate-id"]);
}

async function dashboardFiltersSortsAndNavigates() {
  await open(dashboard);
  assert.equal(await count(".card .chips a"), 2);
  await load(() => click(".tiles a:nth-child(2)"));
  const results = () => column("[aria-label=Runs] .badge");
  assert.deepEqual([...new Set(await results())], ["FAIL"]);
  await load(() => click("thead a"));
  const runs = await column("[aria-label=Runs] tbody th");
  assert.ok(runs[0].startsWith("broadcast") && runs.at(-1).startsWith("unique-ids"), runs);
  await value(`${element("input[name=q]")}.value = "STALE-READ"`);
  await load(() => click("form button"));
  assert.deepEqual(await column("[aria-label=Runs] tbody th"), ["lin-kv, seed 2"]);
  await load(() => click("tbody a"));
  assert.match(await text("h1"), /Stale read/);
}

try {
  await allFitAPhoneAndNameTheirControls();
  await aRunOpensAtTheLossAndFollowsKeys();
  await operationsHaveTheOrderOfTheChecker();
  await logsHaveTimesAndStayText();
  await runHasSmallHeaderLabelledMessagesAndPlots();
  await classTableSortsAndSearches();
  await dashboardFiltersSortsAndNavigates();
} finally {
  await close();
  assert.deepEqual(errors, []);
}
