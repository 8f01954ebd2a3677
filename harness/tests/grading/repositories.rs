//! Tests grading of repositories that have a program for each challenge, or a build of their own.

use serde_json::Value;
use support::require;
use support::test_env::TestEnv;

use super::submissions::ECHO;

/// A correct broadcast node for a cluster of one.
const BROADCAST: &str = r#"import json, sys
seen = []
for m in map(json.loads, sys.stdin):
    b = m["body"]
    seen += [b["message"]] if b["type"] == "broadcast" else []
    body = {"type": b["type"] + "_ok", "in_reply_to": b["msg_id"]}
    body.update({"messages": seen} if b["type"] == "read" else {})
    print(json.dumps({"src": m["dest"], "dest": m["src"], "body": body}), flush=True)
"#;

/// A node that responds only to `init`.
const IDLE: &str = r#"import json, sys
m = json.loads(input())
body = {"type": "init_ok", "in_reply_to": m["body"]["msg_id"]}
print(json.dumps({"src": m["dest"], "dest": m["src"], "body": body}), flush=True)
sys.stdin.read()
"#;

fn write_repository(env: &TestEnv, dir: &str, files: &[(&str, &str)]) {
    for (name, text) in files {
        env.write(&format!("{dir}/{name}"), text);
    }
}

/// Returns the program of each item, and the cause of any failure.
fn describe(grade: &Value) -> String {
    let mut descriptions = Vec::new();
    for item in grade["items"].as_array().expect("items") {
        let words: Vec<&str> = ["program", "cause"]
            .iter()
            .filter_map(|key| item[key].as_str())
            .collect();
        descriptions.push(words.join(" "));
    }
    descriptions.join(", ")
}

/// Grades the directory `class` on challenge 1, and describes each submission.
fn grade_class(env: &TestEnv, flags: &str) -> Vec<String> {
    let class = env.run_json(&format!(
        "grade gossip-glomers --item 1 --all class {flags}"
    ));
    let submissions = class["submissions"].as_array().expect("submissions");
    submissions
        .iter()
        .map(|submission| describe(&submission["grade"]))
        .collect()
}

#[test]
fn zero_needs_a_program_that_is_certainly_the_answer() {
    let env = require!(TestEnv::new());
    let crashing = ECHO.replace("b.get(\"echo\")", "b[\"type\"] == \"echo\" and 1 / 0");
    let launcher = "#!/bin/sh\nexec python3 \"$(dirname \"$0\")/app.py\" --serve";
    let needs_flag = format!("import sys\nassert sys.argv[1] == '--serve'\n{ECHO}");
    let repositories: [&[_]; 5] = [
        &[("broadcast.py", BROADCAST), ("1.py", &crashing)],
        &[("broadcast.py", BROADCAST), ("server.py", &crashing)],
        &[
            ("bin/main.dart", ""),
            ("scripts/results.sh", "#!/bin/sh\nls"),
        ],
        &[("app.py", &needs_flag), ("start.sh", launcher)],
        &[("echo.py.txt", ECHO)],
    ];
    for (number, files) in repositories.iter().enumerate() {
        write_repository(&env, &format!("class/{number}"), files);
    }

    let rows = grade_class(&env, "--csv p.csv");

    let points = env.stdout("cut -d, -f2 p.csv | paste -sd,");
    assert_eq!(points, "points,0,,,5,5\n", "{rows:?}");
}

#[test]
fn each_challenge_runs_its_own_program() {
    let env = require!(TestEnv::with_exact_replay());
    let files = [
        ("1-echo/main.py", ECHO),
        ("3a-broadcast/main.py", BROADCAST),
    ];
    write_repository(&env, "class/ada", &files);

    let items = "--item 3a --item 3b";
    for (flags, last) in [
        ("", "3a-broadcast/main.py broadcast: lost-element"),
        ("--program '{item}-*/main.py'", "not-attempted"),
    ] {
        let expected = format!("1-echo/main.py, 3a-broadcast/main.py, {last}");
        assert_eq!(grade_class(&env, &format!("{items} {flags}")), [expected]);
    }
    assert_eq!(
        grade_class(&env, "--program 'src/{item}.py' --out other"),
        ["no-program"]
    );

    let grade = format!("grade gossip-glomers --item 1 {items}");
    for file in ["", "/main.py"] {
        let bin = format!("'class/ada/{{item}}-{{workload}}{file}'");
        assert_eq!(env.run_json(&format!("{grade} --bin {bin}"))["points"], 10);
    }

    let plan = env.run_json(&format!("{grade} --all class --dry-run"));
    assert_eq!(plan["submissions"][1]["program"], "3a-broadcast/main.py");

    env.run_shell(&format!("cd class/ada && splitbrain {grade}"));
    let replay = || env.run_shell("splitbrain replay class/ada/runs/latest");
    let text = replay().stdout;
    assert!(text.starts_with("The replay is identical"), "{text}");

    env.write("class/ada/3a-broadcast/main.py", ECHO);
    assert_eq!(replay().exit_code, Some(1));
}

#[test]
fn probes_decide_where_names_do_not() {
    let env = require!(TestEnv::new());
    let dispatch = "import sys
if sys.argv[1] == 'echo':
    import a
else:
    import b";
    let crashing = BROADCAST.replace("b[\"message\"]", "1 / 0");
    let repositories: [&[_]; 6] = [
        &[("a.py", BROADCAST), ("b.py", ECHO)],
        &[("main.py", dispatch), ("a.py", ECHO), ("b.py", BROADCAST)],
        &[
            ("a/echo.py", ECHO),
            ("b/echo.py", ECHO),
            ("3.py", BROADCAST),
        ],
        &[
            ("echo.py", ECHO),
            ("maelstrom/demo/broadcast/main.py", BROADCAST),
        ],
        &[("1.py", ECHO), ("3.py", &crashing)],
        &[
            ("uuid/main.c", "int main() { x }"),
            ("3a/main.py", "import lib"),
            ("3a/lib.py", BROADCAST),
        ],
    ];
    for (number, files) in repositories.iter().enumerate() {
        write_repository(&env, &format!("class/{number}"), files);
    }

    let rows = grade_class(&env, "--item 3a --csv p.csv");

    let expected = [
        "b.py, a.py",
        "main.py echo, main.py broadcast",
        "b/echo.py, 3.py",
        "echo.py, not-attempted",
    ];
    assert_eq!(rows[..4], expected);
    assert!(rows[4].starts_with("1.py, 3.py "), "{}", rows[4]);
    assert_eq!(rows[5], "ambiguous-program, 3a/main.py");
    assert_eq!(
        env.stdout("cut -d, -f2 p.csv | paste -sd,"),
        "points,10,10,10,5,5,5\n"
    );
}

#[test]
fn program_that_may_need_a_setting_is_not_graded_until_it_is_named() {
    let env = require!(TestEnv::new());
    let needs_flag =
        format!("import sys\nif '--mode' not in sys.argv: sys.exit('no mode')\n{BROADCAST}");
    let needs_variable =
        format!("import os\nif 'MODE' not in os.environ: exit(exec({IDLE:?}))\n{BROADCAST}");
    for (name, text) in [("flag", &*needs_flag), ("variable", &needs_variable)] {
        let files = [("echo.py", ECHO), ("server.py", text)];
        write_repository(&env, &format!("class/{name}"), &files);
    }

    let class = env.run_json("grade gossip-glomers --item 3a --item 1 --all class");

    let grades = [0, 1].map(|index| &class["submissions"][index]["grade"]);
    assert_eq!(grades.map(describe), ["echo.py, ambiguous-program"; 2]);
    let note = grades[0]["items"][1]["note"].as_str().expect("a note");
    assert!(note.contains("no mode"), "{note}");

    let line = r#"program.3a = "server.py""#;
    assert!(note.contains(line), "{note}");

    env.write("fix.toml", &format!("[flag]\n{line}\nargs = ['--mode']"));
    assert_eq!(
        grade_class(&env, "--item 3a --overrides fix.toml"),
        ["echo.py, server.py", "echo.py, ambiguous-program"]
    );
}

#[test]
fn program_with_a_shared_library_is_in_doubt_unless_it_belongs_to_another_item() {
    let env = require!(TestEnv::new());
    let working = format!("import library\n{BROADCAST}");
    let broken = format!("import library\n{IDLE}");
    for (name, path, text) in [
        ("named", "kafka.py", &broken),
        ("unknown", "server.py", &broken),
        ("working", "server.py", &working),
    ] {
        let files = [(path, text.as_str()), ("echo.py", ECHO), ("library.py", "")];
        write_repository(&env, &format!("class/{name}"), &files);
    }

    let expected = [
        "echo.py, not-attempted",
        "echo.py, ambiguous-program",
        "echo.py, not-attempted",
    ];
    assert_eq!(grade_class(&env, "--item 2"), expected);
}

#[test]
fn lint_does_not_fail_a_rust_build() {
    let env = require!(TestEnv::with_tools(&["cargo", "rustc"]));
    let main = "#![deny(warnings)]
        use std::fs;
        fn main() { std::process::exit(if cfg!(own_flag) { 43 } else { 42 }) }";
    let files = [
        ("Cargo.toml", "package.name = 'node'"),
        (".cargo/config.toml", "build.rustflags = '--cfg own_flag'"),
        ("src/main.rs", main),
    ];
    write_repository(&env, "package", &files);
    env.write("single/main.rs", main);

    let grade = "splitbrain grade gossip-glomers --item 1 --program '**/main.rs' --bin";
    env.assert_prints(&format!("{grade} single"), 1, "exited with code 42");
    env.assert_prints(&format!("{grade} package"), 1, "exited with code 43");
}

#[test]
fn compile_error_in_a_dependency_is_not_graded() {
    let env = require!(TestEnv::new());
    for (name, dir) in [("own", "src"), ("theirs", "/registry/src/a/time-0.3.34")] {
        let build = format!("printf 'error[E0282]: no type\\n --> {dir}/lib.rs:1:1'; exit 101");
        env.write(
            &format!("class/{name}/splitbrain.toml"),
            &format!("build = {build:?}"),
        );
        env.write(&format!("class/{name}/echo.py"), ECHO);
    }

    assert_eq!(
        grade_class(&env, ""),
        ["build-failed", "machine-or-program"]
    );
}

#[test]
fn program_that_does_not_start_fails_only_if_it_is_named() {
    let env = require!(TestEnv::new());
    for name in ["echo", "main"] {
        env.write(
            &format!("class/{name}-c/{name}.c"),
            "int main(void) { oops }",
        );
    }
    env.write(
        "class/usage/server.py",
        "import sys; sys.stdin; exit('usage: --mode MODE')",
    );

    let expected = [
        "echo.c build-failed",
        "ambiguous-program",
        "ambiguous-program",
    ];
    assert_eq!(grade_class(&env, ""), expected);
}

#[test]
fn source_file_in_another_language_is_not_graded_even_if_it_is_named() {
    let env = require!(TestEnv::new());
    env.write("class/ada/Program.cs", "class Program {}");

    assert_eq!(
        grade_class(&env, "--program Program.cs"),
        ["ambiguous-program"]
    );
}

#[test]
fn script_for_an_unknown_interpreter_fails_only_once_it_has_started() {
    let env = require!(TestEnv::new()).with_path_dir("bin");
    env.write("bin/snake", "#!/bin/sh\nSNAKE=1 exec python3 \"$2\"\n");
    let needs_snake = format!("import os; os.environ['SNAKE']\n{ECHO}");
    for (student, interpreter, code) in [
        ("absent", "cobra", needs_snake.as_str()),
        ("idle", "cobra", IDLE),
        ("installed", "snake", &needs_snake),
        ("portable", "cobra", ECHO),
    ] {
        let script = format!("#!/usr/bin/env -S {interpreter} run\n{code}");
        env.write(&format!("class/{student}/echo.py"), &script);
    }
    let script = format!("#!/usr/bin/env -S snake run\n{needs_snake}");
    env.write("class/typed/echo.ts", &script);
    env.assert_succeeds("chmod +x bin/snake class/*/echo.py");

    let class = env.run_json("grade gossip-glomers --item 1 --all class");
    let verdicts = [0, 1, 2, 3, 4].map(|index| &class["submissions"][index]["grade"]["verdict"]);
    assert_eq!(verdicts, ["unknown", "invalid", "valid", "valid", "valid"]);
}

#[test]
fn class_lists_the_items_that_pass_only_by_leniency() {
    let env = require!(TestEnv::new());
    let inventive = BROADCAST.replace("seen = []", "seen = [-1]");
    write_repository(&env, "class/ada", &[("broadcast.py", BROADCAST)]);
    write_repository(&env, "class/ben", &[("broadcast.py", &inventive)]);

    let grade = "splitbrain grade gossip-glomers --item 3a --all class";
    env.assert_prints(
        grade,
        0,
        "Passed with warnings: 1 submission ... ben: item 3a",
    );
}

#[test]
fn programs_that_came_with_the_course_earn_no_points() {
    let env = require!(TestEnv::new());
    let runner = "print('maelstrom test -w', 'broadcast')";
    let repositories: [&[_]; 5] = [
        &[
            ("src/main.py", ECHO),
            ("demo/python/broadcast.py", BROADCAST),
            ("demo/python/echo.py", ECHO),
        ],
        &[
            ("echo.py", ECHO),
            ("handout/README.md", ""),
            ("handout/broadcast.py", BROADCAST),
        ],
        // The others are the student's own work.
        &[
            ("demo/echo.py", ECHO),
            ("demo/broadcast.py", BROADCAST),
            ("plot.py", "import sys\nsys.stdin"),
        ],
        &[
            ("run.py", runner),
            ("src/README.md", ""),
            ("src/echo.py", ECHO),
            ("src/broadcast.py", BROADCAST),
        ],
        &[
            ("echo.py", ECHO),
            ("part3/README.md", ""),
            ("part3/broadcast.py", BROADCAST),
        ],
    ];
    for (number, files) in repositories.iter().enumerate() {
        write_repository(&env, &format!("class/{number}"), files);
    }

    let expected = [
        "src/main.py, ambiguous-program",
        "echo.py, ambiguous-program",
        "demo/echo.py, demo/broadcast.py",
        "src/echo.py, src/broadcast.py",
        "echo.py, part3/broadcast.py",
    ];
    assert_eq!(grade_class(&env, "--item 3a"), expected);
}

#[test]
fn project_file_overrides_the_choice() {
    let env = require!(TestEnv::new());
    let texts = [
        "build = 'cp a.txt a.py'\nprogram.1 = 'a.py'",
        "program.ecko = 'echo.py'",
        "program.echo = '../../../../../../class/0/echo.py'",
        "args = ['/etc']",
    ];
    for (number, text) in texts.iter().enumerate() {
        let files = [
            ("splitbrain.toml", *text),
            ("a.txt", ECHO),
            ("echo.py", ECHO),
        ];
        write_repository(&env, &format!("class/{number}"), &files);
    }

    assert_eq!(
        grade_class(&env, ""),
        ["a.py", "unreadable", "no-program", "unreadable"]
    );
}

#[test]
fn python_project_gets_its_packages_or_is_not_graded() {
    let env = require!(TestEnv::with_tools(&["pip3"]));
    let wheel = [
        ("answer.py", ECHO),
        (
            "answer-1.dist-info/METADATA",
            "Metadata-Version: 2.1\nName: answer\nVersion: 1",
        ),
        (
            "answer-1.dist-info/WHEEL",
            "Wheel-Version: 1.0\nRoot-Is-Purelib: true",
        ),
        ("answer-1.dist-info/RECORD", ""),
    ];
    write_repository(&env, "wheel", &wheel);

    let manifests = [
        (
            "requirements.txt",
            "--no-index\n./answer-1-py3-none-any.whl",
        ),
        ("requirements.txt", "--no-index\nanswer"),
        ("README.md", ""),
    ];
    for (number, manifest) in manifests.into_iter().enumerate() {
        write_repository(
            &env,
            &format!("class/{number}"),
            &[("echo.py", "import answer"), manifest],
        );
    }
    let too_new = ("pyproject.toml", "project.requires-python = '>=3.99'");
    write_repository(&env, "class/3", &[("echo.py", "new syntax"), too_new]);
    env.assert_succeeds("cd wheel && python3 -m zipfile -c ../class/0/answer-1-py3-none-any.whl *");

    let excused = "echo.py machine-or-program";
    assert_eq!(
        grade_class(&env, ""),
        ["echo.py", excused, excused, excused]
    );
}

#[test]
fn c_project_uses_its_own_build() {
    let env = require!(TestEnv::with_tools(&["cc", "make", "cmake"]));
    let header = format!("#define SCRIPT {ECHO:?}\n");
    let echo = r#"#include <unistd.h>
#include "../lib/script.h"
int main() { return execlp("python3", "python3", "-c", SCRIPT + FLAG, NULL); }"#;
    let make = "all: a b
a: src/kafka.c
\tcc $< -o $@
b: src/echo.c
\tcc -DFLAG=0 $< -o $@";
    let cmake = "cmake_minimum_required(VERSION 3.10)
project(p C)
add_definitions(-DFLAG=0)
add_executable(a src/kafka.c)
add_executable(b src/echo.c)";

    let builds = [
        ("Makefile", make),
        ("CMakeLists.txt", cmake),
        ("Makefile", &format!("{make} -lno-such")),
        ("Makefile", "all:"),
    ];
    for (number, build) in builds.into_iter().enumerate() {
        let files = [
            ("src/echo.c", echo),
            ("src/kafka.c", "int main() {}"),
            ("lib/script.h", &header),
            build,
        ];
        write_repository(&env, &format!("class/{number}"), &files);
    }

    let expected = [
        "src/echo.c",
        "src/echo.c",
        "src/echo.c machine-or-program",
        "src/echo.c machine-or-program",
    ];
    assert_eq!(grade_class(&env, ""), expected);

    env.write("class/3/lib/script.h", &(header + "#define FLAG 0"));
    let grade = env.run_json("grade gossip-glomers --item 1 --bin 'class/3#src/echo.c'");
    assert_eq!(grade["points"], 5);
}
