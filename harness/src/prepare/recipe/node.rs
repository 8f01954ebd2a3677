//! The packages, the build and the command line of a JavaScript or TypeScript program.

use std::path::Path;

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use sandbox::lookup;
use serde_json::Value;

use super::{BUILD_REMEDY, Recipe, Target, is_installed};
use crate::prepare::build::{Blame, Dependencies, PNPM_LOCK, Step};
use crate::prepare::declared::start_script;
use crate::prepare::language::is_typescript;
use crate::prepare::project::static_regex;
use crate::program::Program;

const PNPM_SCRIPT: &str = include_str!("scripts/pnpm.sh");
const NPM_SCRIPT: &str = include_str!("scripts/npm.sh");
const NODE_DIR_MODULE: &str = include_str!("scripts/node_dir.mjs");
/// Gives a script the commands of the packages, as npm does.
const PACKAGE_PATH: &str = "PATH=$PWD/node_modules/.bin:$PATH";
/// The files that mark a project of another runtime, and the command that gives it a script.
const OTHER_RUNTIMES: [([&str; 2], &[&str]); 2] = [
    (["bun.lock", "bun.lockb"], &["bun", "run"]),
    (["deno.json", "deno.jsonc"], &["deno", "run", "-A"]),
];

pub(super) fn recipe(target: Target<'_>) -> Recipe {
    let Target { project, entry, .. } = target;
    let mut program = other_runtime_program(target).unwrap_or_else(|| node_program(target));
    let Some(dir) = project.find_manifest(&entry.path, "package.json") else {
        return target.recipe(Vec::new(), program);
    };

    let package = project.package_json(dir);
    let is_declared = project.declared.iter().any(|file| file.path == entry.path);
    let start = start_script(&package).filter(|_| is_declared);
    let (preparation, command) = start.map_or((None, ""), split_start);

    let mut scripts = Vec::new();
    if !project.is_file(&entry.path) && package["scripts"]["build"].is_string() {
        scripts.push("npm run -s build".to_owned());
    }
    if start.is_some() && package["scripts"]["prestart"].is_string() {
        scripts.push("npm run -s prestart".to_owned());
    }
    scripts.extend(preparation.map(|commands| format!("{PACKAGE_PATH}\n{commands}")));

    // Starting the file directly has the same effect, and saves a process.
    let is_plain = command.is_empty() || only_starts(command, dir, &entry.path);
    let needs_tools = !scripts.is_empty() || !is_plain;
    let mut steps = install_steps(target, dir, &package, needs_tools);
    for script in scripts {
        steps.push(Step {
            blame: Blame::Always,
            ..npm_step(target, &script, dir)
        });
    }

    if is_plain {
        if !command.is_empty() {
            program = node_program(target);
        }
        return target.recipe(steps, program);
    }
    Recipe {
        shown_command: Some(vec!["npm".to_owned(), "start".to_owned()]),
        ..target.recipe(steps, start_program(target, dir, command))
    }
}

fn node_program(target: Target<'_>) -> Program {
    let mut program = target.interpreted();
    if !target.project.has_custom_build && program.guess.is_none() {
        program.guess = typescript_guess(&target.entry.path);
    }
    program
}

/// Returns the program of a project for Bun or Deno, unless a `#!` line chooses the runtime.
/// Node.js stands in for a runtime that is not installed.
fn other_runtime_program(target: Target<'_>) -> Option<Program> {
    let Target { project, entry, .. } = target;
    if entry.text.starts_with("#!") {
        return None;
    }
    let has_file = |name: &&str| project.find_manifest(&entry.path, name).is_some();
    let mut runtimes = OTHER_RUNTIMES.iter();
    let (_, command) = runtimes.find(|(files, _)| files.iter().any(has_file))?;
    let (&runtime, options) = command.split_first()?;

    if !is_installed(runtime, target.settings) {
        return Some(Program {
            guess: Some(format!(
                "the project is for `{runtime}`, but Node.js has run it. Install `{runtime}`"
            )),
            ..target.interpreted()
        });
    }
    let mut args = Vec::from_iter(options.iter().copied().map(str::to_owned));
    args.push(target.absolute(&entry.path));
    Some(Program::with_derived_args(runtime, args))
}

/// Returns the doubt about running the file at `path` with Node.js, if it is in TypeScript.
pub(super) fn typescript_guess(path: &Path) -> Option<String> {
    let guess = "Node.js does not compile TypeScript, and so rejects enums, and imports that do \
                 not end in `.ts`. To use a compiler, add `scripts.start` to package.json";
    is_typescript(path).then(|| guess.to_owned())
}

/// Returns whether `command` is `node FILE` for the file at `path`, when it runs in `dir`.
fn only_starts(command: &str, dir: &Path, path: &Path) -> bool {
    command.strip_prefix("node ").is_some_and(|name| {
        let file = dir.join(name.trim_start_matches("./"));
        file == path || file.with_added_extension("js") == path
    })
}

/// Splits a start script into the commands that prepare the program, and the one that runs it. Only
/// a build may write to the project, which all nodes share.
fn split_start(script: &str) -> (Option<&str>, &str) {
    let changes_shell = static_regex!(r#"(^|&&)\s*(cd|export|set|source|\.) |["'(]"#);
    match script.rsplit_once("&&") {
        Some((earlier, last)) if !changes_shell.is_match(earlier) => (Some(earlier), last.trim()),
        _ => (None, script.trim()),
    }
}

/// Returns the program that runs `command` in the directory `dir` of its package, as `npm start`
/// does. Node.js then returns to the node's own directory, where the program can write files.
fn start_program(target: Target<'_>, dir: &Path, command: &str) -> Program {
    let module = utf8_percent_encode(NODE_DIR_MODULE, NON_ALPHANUMERIC);
    let script = format!(
        "export SPLITBRAIN_NODE_DIR=\"$PWD\"
         export NODE_OPTIONS=\"--import data:text/javascript,{module} $NODE_OPTIONS\"
         cd \"$1\" && shift || exit
         {PACKAGE_PATH}
         {command} \"$@\""
    );
    // The name of the script selects the hints for JavaScript.
    let args = ["-c", &script, "start.js", &target.absolute(dir)].map(str::to_owned);
    Program {
        guess: Some(format!(
            "`scripts.start` has no network, and cannot write to the project. {BUILD_REMEDY}"
        )),
        ..Program::with_derived_args("/bin/sh", args.into())
    }
}

/// Returns the steps that install the packages. A project `needs_tools` if its scripts will run.
fn install_steps(target: Target<'_>, dir: &Path, package: &Value, needs_tools: bool) -> Vec<Step> {
    let has_any = |key: &str| {
        package[key]
            .as_object()
            .is_some_and(|list| !list.is_empty())
    };
    let has_tools = has_any("devDependencies") || !package["workspaces"].is_null();
    let needs_packages = has_any("dependencies") || (needs_tools && has_tools);
    if !needs_packages {
        return Vec::new();
    }

    let Target { project, entry, .. } = target;
    let modules = project.root.join(dir).join("node_modules");
    let mut steps = Vec::new();
    if let Some(lock_dir) = project.find_manifest(&entry.path, PNPM_LOCK)
        && !project.has_custom_build
        && !project.is_file(&lock_dir.join("node_modules/.modules.yaml"))
    {
        steps.push(Step {
            dependencies: Some(Dependencies::Pnpm(project.root.join(lock_dir))),
            tools: vec!["pnpm"],
            remedy: format!(
                "The versions may therefore differ from those in {PNPM_LOCK}. To use those, \
                 install pnpm"
            ),
            is_optional: true,
            is_self_contained: true,
            ..target.step(PNPM_SCRIPT, lock_dir, Vec::new(), &[])
        });
    }
    if !lookup::is_dir(&modules) {
        steps.push(Step {
            dependencies: Some(Dependencies::Npm(project.root.join(dir))),
            is_optional: true,
            is_self_contained: true,
            skip_if_exists: vec![modules],
            ..npm_step(target, NPM_SCRIPT, dir)
        });
    }
    steps
}

fn npm_step(target: Target<'_>, script: &str, dir: &Path) -> Step {
    // The manifest may ask for another package manager, or another version of Node.js.
    let env = [("npm_config_force", "true")];
    Step {
        tools: vec!["npm", "node"],
        ..target.step(script, dir, Vec::new(), &env)
    }
}
