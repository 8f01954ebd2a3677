// ESLint's recommended rules. Paths are relative to the repository's root. This file is CommonJS,
// because only `require` finds the packages in target/tools through NODE_PATH.

const fs = require("node:fs");
const js = require("@eslint/js");
const { Linter } = require("eslint");
const globals = require("globals");

const BROWSER_DIR = "results/src/render/html/script";
// The browser scripts that are not part of the viewer.
const STANDALONE_SCRIPTS = ["tables.js"];

/** Returns the top-level names that a script declares, and the names that it takes from outside. */
function readNames(path) {
  const linter = new Linter();
  linter.verify(fs.readFileSync(path, "utf8"), {});
  // A script with a syntax error has no scopes.
  const scopes = linter.getSourceCode()?.scopeManager.scopes;
  const scope = scopes?.find((candidate) => candidate.type === "module");
  return {
    path,
    declared: scope?.variables.map((variable) => variable.name) ?? [],
    used: scope?.through.map((reference) => reference.identifier.name) ?? [],
  };
}

// viewer.rs concatenates these scripts into one module, so they share their top-level names.
const viewerScripts = fs
  .readdirSync(BROWSER_DIR)
  .filter((name) => name.endsWith(".js") && !STANDALONE_SCRIPTS.includes(name))
  .map((name) => readNames(`${BROWSER_DIR}/${name}`));

/** Lets a script of the viewer use the names of the others, and declare names for them. */
function configureViewerScript(script) {
  const others = viewerScripts.filter((other) => other !== script);
  const declared = others.flatMap((other) => other.declared);
  const used = others.flatMap((other) => other.used);
  const shared = script.declared.filter((name) => used.includes(name));
  const sharedPattern = `^(${shared.join("|").replaceAll("$", "\\$")})$`;
  return {
    files: [script.path],
    languageOptions: { globals: Object.fromEntries(declared.map((name) => [name, "readonly"])) },
    rules: { "no-unused-vars": ["error", { varsIgnorePattern: sharedPattern }] },
  };
}

module.exports = [
  // .ci/lint/run selects the files, including scripts without an extension.
  { files: [() => true], ...js.configs.recommended },
  { ignores: [`${BROWSER_DIR}/**`], languageOptions: { globals: globals.node } },
  { files: [`${BROWSER_DIR}/**`], languageOptions: { globals: globals.browser } },
  ...viewerScripts.map(configureViewerScript),
];
