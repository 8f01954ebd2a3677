//! A project runs as its manifest says, or it is not graded.

use serde_json::json;
use support::require;
use support::test_env::TestEnv;

use super::Expect::{Full, Undecided, Zero};
use super::{Class, JAVASCRIPT, PYTHON};

/// The variables that make the directory `wheels` the only index of pip.
const INDEX_SETUP: &str = "PIP_NO_INDEX=1 PIP_FIND_LINKS=file://$PWD/wheels";
const INDEX_FLAGS: &str = "--env PIP_NO_INDEX --env PIP_FIND_LINKS";

/// Publishes the package `answer`. Only its version 1 has the name `OLD`.
fn publish_wheels(env: &TestEnv) {
    for (version, code) in [(1, "OLD = 1"), (2, "")] {
        let info = format!("{version}/answer-{version}.dist-info");
        env.write(&format!("{version}/answer.py"), code);
        let metadata = format!("Metadata-Version: 2.1\nName: answer\nVersion: {version}");
        env.write(&format!("{info}/METADATA"), &metadata);
        env.write(
            &format!("{info}/WHEEL"),
            "Wheel-Version: 1.0\nRoot-Is-Purelib: true",
        );
        env.write(&format!("{info}/RECORD"), "");
        env.assert_succeeds(&format!(
            "mkdir -p wheels && cd {version} &&
             python3 -m zipfile -c ../wheels/answer-{version}-py3-none-any.whl *"
        ));
    }
}

fn as_function(name: &str) -> String {
    format!("def {name}():\n    {}", PYTHON.replace('\n', "\n    "))
}

#[test]
fn python_command_runs_as_it_would_once_installed() {
    let mut class = require!(Class::new(&[]));
    let scripts = "[project]\nname = 'x'\nscripts.serve = 'counter:main'";
    let files = [
        ("pyproject.toml", scripts),
        (
            "src/counter/__init__.py",
            "from .node import serve\ndef main(): serve()",
        ),
        ("src/counter/node.py", &as_function("serve")),
    ];
    class.add("package", Full, &files);
    class.add("undeclared", Undecided("only a guess"), &files[1..]);
    let files = [
        ("pyproject.toml", "tool.poetry.scripts.serve = 'node:main'"),
        ("node.py", &as_function("main")),
    ];
    class.add("poetry", Full, &files);
    let files = [
        ("pyproject.toml", scripts),
        ("src/counter/__init__.py", "def main():\n    print('Hello')"),
        ("node.py", PYTHON),
    ];
    class.add("stub", Full, &files);
    class.add(
        "setup",
        Undecided("setup.py"),
        &[("setup.py", ""), ("node.py", &as_function("f"))],
    );

    class.assert_grades("", "");
    let replay = "splitbrain replay graded/submissions/package/echo";
    class
        .env
        .assert_prints(replay, 0, "The replay is identical");
}

#[test]
fn python_gets_the_versions_that_it_declares_and_not_the_teachers() {
    let mut class = require!(Class::new(&["pip3"]));
    publish_wheels(&class.env);
    let node = format!("from answer import OLD\n{PYTHON}");
    let inline = format!("# /// script\n# dependencies = ['answer<2']\n# ///\n{node}");
    class.add("inline", Full, &[("node.py", &inline)]);
    let project = ("pyproject.toml", "project.dependencies = ['answer<2']");
    class.add("project", Full, &[("node.py", &node), project]);
    let unavailable = ("requirements.txt", "answer==0");
    class.add(
        "unavailable",
        Undecided("answer==0"),
        &[("node.py", &node), unavailable],
    );
    class.add("unused", Full, &[("node.py", PYTHON), unavailable]);

    class.assert_grades(&format!("{INDEX_SETUP} PYTHONPATH=$PWD/2"), INDEX_FLAGS);

    class.env.assert_succeeds(&format!(
        "{INDEX_SETUP} splitbrain grade suite.toml {INDEX_FLAGS} --bin class/inline/node.py"
    ));
}

#[test]
fn lock_file_that_cannot_be_read_excuses_a_crash_but_no_wrong_response() {
    let mut class = require!(Class::new(&["pip3"]));
    publish_wheels(&class.env);
    let wrong = PYTHON.replace("body.get('echo')", "'wrong'");
    for (name, expect, node) in [
        (
            "crash",
            Undecided("install uv"),
            format!("from answer import OLD\n{PYTHON}"),
        ),
        ("right", Full, format!("import answer\n{PYTHON}")),
        ("wrong", Zero("wrong"), format!("import answer\n{wrong}")),
    ] {
        let files = [
            ("pyproject.toml", "project.dependencies = ['answer']"),
            ("uv.lock", "no version of uv reads this"),
            ("node.py", &node),
        ];
        class.add(name, expect, &files);
    }

    class.assert_grades(INDEX_SETUP, INDEX_FLAGS);
}

#[test]
fn python_that_is_too_old_matters_only_if_the_program_fails() {
    let mut class = require!(Class::new(&[]));
    let too_new = ("pyproject.toml", "project.requires-python = '>=3.99'");
    class.add("portable", Full, &[("node.py", PYTHON), too_new]);
    class.add(
        "modern",
        Undecided("Python 3.99"),
        &[("node.py", "new syntax"), too_new],
    );
    class.add("wrong", Zero("SyntaxError"), &[("node.py", "new syntax")]);

    class.assert_grades("", "");
}

#[test]
fn whole_start_script_runs_and_the_node_keeps_its_directory() {
    let mut class = require!(Class::new(&["npm"]));
    let main = format!(
        "import fs from 'node:fs';\nprocess.env.MODE.length;\nfs.writeFileSync('state', '');\n\
         {JAVASCRIPT}"
    );
    for (name, expect, scripts) in [
        (
            "flag",
            Full,
            json!({"start": "node --env-file=settings.env main.mjs"}),
        ),
        (
            "import",
            Full,
            json!({"start": "node --import ./mode.mjs ./main.mjs"}),
        ),
        (
            "nested",
            Full,
            json!({"start": "npm run -s go", "go": "MODE=a node main.mjs"}),
        ),
        (
            "steps",
            Full,
            json!({"start": "cp main.mjs out.mjs && MODE=a node out.mjs"}),
        ),
        (
            "export",
            Full,
            json!({"start": "export MODE=a && node main.mjs"}),
        ),
        (
            "other-runtime",
            Undecided("scripts.start"),
            json!({"start": "no-such main.mjs"}),
        ),
        (
            "own-build",
            Zero("(npm "),
            json!({"start": "node out.mjs", "build": "false"}),
        ),
        (
            "wrong",
            Zero("TypeError"),
            json!({"start": "node main.mjs"}),
        ),
    ] {
        let files = [
            ("package.json", &*json!({"scripts": scripts}).to_string()),
            ("main.mjs", &main),
            ("mode.mjs", "process.env.MODE = 'quiet';"),
            ("settings.env", "MODE=quiet"),
        ];
        class.add(name, expect, &files);
    }

    class.assert_grades("", "");
    let replay = "splitbrain replay graded/submissions/steps/echo";
    class
        .env
        .assert_prints(replay, 0, "The replay is identical");
}

#[test]
fn npm_installs_what_the_project_would_get_from_its_own_tool() {
    let mut class = require!(Class::new(&["npm"]));
    let library = json!({"library": "file:.library"});
    let pnpm = json!({"name": "pnpm", "version": "12.0.0", "onFail": "download"});
    let tool = json!({"tool": "file:.tool"});
    for (name, expect, mut package) in [
        (
            "pnpm-init",
            Full,
            json!({"devEngines": {"packageManager": pnpm}}),
        ),
        (
            "prepare",
            Full,
            json!({"scripts": {"prepare": "tool"}, "devDependencies": tool}),
        ),
        (
            "catalog",
            Undecided("(npm "),
            json!({"dependencies": {"library": "catalog:"}}),
        ),
    ] {
        if package["dependencies"].is_null() {
            package["dependencies"] = library.clone();
        }
        let files = [
            ("package.json", &*package.to_string()),
            ("main.mjs", &format!("import 'library';\n{JAVASCRIPT}")),
            (".library/package.json", "{}"),
            (".library/index.js", ""),
            (".tool/package.json", r#"{"name": "tool", "bin": "tool"}"#),
            (".tool/tool", "#!/bin/sh"),
        ];
        class.add(name, expect, &files);
    }

    class.assert_grades("", "");
}

#[test]
fn typescript_runs_unless_it_needs_a_compiler() {
    let mut class = require!(Class::new(&["node"]));
    let typed = format!("const unused: number = 1;\n{JAVASCRIPT}");
    let with_enum = format!("enum Kind {{ Echo }}\n{JAVASCRIPT}");
    let wrong = typed.replace("{ ...body,", "{ ...body, echo: 0,");
    class.add(
        "types",
        Full,
        &[("main.ts", &typed), ("types.d.ts", "// stdin")],
    );
    class.add(
        "enum",
        Undecided("scripts.start"),
        &[("main.ts", &with_enum)],
    );
    class.add(
        "compiled",
        Full,
        &[("main.ts", &with_enum), ("main.js", JAVASCRIPT)],
    );
    class.add("wrong", Zero(""), &[("main.ts", &wrong)]);

    class.assert_grades("", "");
    let test = "splitbrain test -w echo --time-limit 1 --node-count 1 --bin";
    class
        .env
        .assert_succeeds(&format!("{test} class/types/main.ts"));
    class
        .env
        .assert_prints(&format!("{test} class/enum/main.ts"), 3, "rejects enums");
}

/// Returns the files of a project for Bun, and of one for Deno. Node.js can run neither.
pub(super) fn projects_of_other_runtimes() -> [(&'static str, &'static str, String); 2] {
    let node = |global: &str| format!("{global}.version;\n{JAVASCRIPT}");
    [
        ("bun", "bun.lock", node("Bun")),
        ("deno", "deno.json", node("Deno")),
    ]
}

#[test]
fn project_of_a_missing_runtime_is_not_graded() {
    let mut class = require!(Class::new(&["node"]));
    for (runtime, manifest, node) in projects_of_other_runtimes() {
        let files = [(manifest, "{}"), ("main.mjs", &node)];
        class.add(runtime, Undecided("Node.js has run it. Install"), &files);
    }
    class.add(
        "portable",
        Full,
        &[("bun.lock", "{}"), ("main.mjs", JAVASCRIPT)],
    );
    class.assert_grades("", "");
}

#[test]
fn packages_of_python_and_ruby_are_programs() {
    let mut class = require!(Class::new(&["ruby"]));
    let guarded = format!("{PYTHON}\nif __name__ == '__main__': pass");
    let package = [
        ("src/node/__init__.py", &*guarded),
        ("tests/test_node.py", "import node"),
    ];
    class.add("package", Full, &package);

    let library = "$stdout.sync = true
        $stdin.each_line do |line|
          src, dest, body = JSON.parse(line).values_at('src', 'dest', 'body')
          body.update('type' => body['type'] + '_ok', 'in_reply_to' => body.delete('msg_id'))
          puts JSON.generate(src: dest, dest: src, body: body)
        end";
    let command = "#!/usr/bin/env ruby\nrequire 'json'\nrequire 'node/serve'";
    let gem = [
        ("Gemfile", "gemspec"),
        ("node.gemspec", ""),
        ("lib/node/serve.rb", library),
        ("exe/node", command),
        ("bin/console", command),
    ];
    class.add("gem", Full, &gem);
    class.assert_grades("", "");
}
