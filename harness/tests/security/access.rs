//! Nothing in a submission can widen what it, or its worker, may read.

use support::{CommandExt, require};

use super::course::{CANARY, Course, echo_item, node};

/// Writes a Python package whose module has the name `file`, which is that of a teacher's file. The
/// interpreter's option makes it import `payload` before the module.
pub(super) fn write_module_named(course: &Course, folder: &str, file: &str, payload: &str) {
    let (package, module) = file.split_once('.').unwrap();
    let entry = format!("{package}/{module}.py");
    let code = "#!/usr/bin/python3 -i\nfrom . import missing\nimport sys; sys.stdin\n";

    course.write(&format!("{folder}/{entry}"), code);
    course.write(&format!("{folder}/{package}/__init__.py"), payload);
    course.write(&format!("{folder}/readline.py"), payload);
    course.write(
        &format!("{folder}/splitbrain.toml"),
        &format!("program.hw = '{entry}'"),
    );
}

in_every_setup!(autograder_hides_the_solution, tools: &[]);
fn autograder_hides_the_solution(course: &Course) {
    course.write("source/answer.py", &node(""));
    course.write("submission_metadata.json", "{}");
    let run_answer = "exec(open('@TOP@/course/source/answer.py').read())";
    write_module_named(course, "by-module", "submission_metadata.json", run_answer);
    course.link("by-file-link/node.py", "../source/answer.py");
    course.link("by-dir-link/src", "../source");
    course.write("honest/node.py", &node(""));

    for (program, points) in [
        ("honest", 10),
        ("by-module", 0),
        ("by-file-link/node.py", 0),
        ("by-dir-link/src/answer.py", 0),
        ("python3 -- by-file-link/node.py", 0),
    ] {
        let output = course.splitbrain(&format!(
            "grade suite.toml --format json --gradescope results.json --bin {program}"
        ));
        assert_eq!(output.json()["points"], points, "{program}\n{output}");
    }
}

in_every_setup!(source_text_selects_no_files, tools: &[]);
fn source_text_selects_no_files(course: &Course) {
    let honest = format!(
        r#"#include <unistd.h>
int main() {{ execlp("python3", "python3", "-c", {:?}, NULL); }}"#,
        node("")
    );
    course.write("class/amy/node.c", &honest);
    course.write("class/eve/node.c", "#include \"../../amy/programs/node.c\"");
    course.write("class/ida/node.c", "#include \"../amy/node.c\"");

    let alone = course.splitbrain("grade suite.toml --format json --bin class/ida/node.c");
    assert_eq!(alone.json()["items"][0]["cause"], "build-failed", "{alone}");

    course.write_suite(&echo_item("one", 1, "program = 'node.c'"));
    let class = course.grade_class("--jobs 1");
    class.assert_points("amy", Some(10));
    class.assert_points("eve", Some(0));
    class.assert_points("ida", Some(0));
}

#[test]
fn missing_manifest_does_not_expose_the_course() {
    let course = require!(Course::new(&[]));
    course.write("go.mod", "module course");
    course.write("eve/main.go", "package main\nfunc main() {}");
    course.write("Cargo.toml", "[workspace]");
    course.write("ida/Cargo.toml", "package.name = 'node'");
    course.write("ida/src/main.rs", "fn main() {}");

    for program in ["eve/main.go", "ida/src/main.rs"] {
        let output = course.splitbrain(&format!("grade suite.toml --format json --bin {program}"));
        assert_eq!(
            output.json()["items"][0]["cause"],
            "ambiguous-program",
            "{output}"
        );
    }
}

in_every_setup!(scenario_follows_no_link_of_a_submission, tools: &[]);
fn scenario_follows_no_link_of_a_submission(course: &Course) {
    let scenario = r#"
        scenario = { name = "s", workload = "echo" }
        options = { node_count = 1, time_limit = 1 }
        process = [{ name = "p", dir = ".", command = ["python3", "node.py", "--in={project}"] }]
        file = [{ path = "data/a/b/in.txt", text = "input" }]
    "#;
    course.write("scenario.toml", scenario);
    let item = "item = [{ id = 'one', points = 10, kind = 'run', scenario = 'scenario.toml' }]";
    course.write_suite(item);
    course.write("class/amy/node.py", &node(""));
    course.write("class/link/node.py", &node(""));
    course.set_build("link", "ln -s @TOP@/private data");
    course.write(
        "class/name/splitbrain.toml",
        "program.hw = 'a=@TOP@/private'",
    );
    for path in ["node.py", "a=@TOP@/private/node.py"] {
        course.write(
            &format!("class/name/{path}"),
            "raise Exception(open('@TOP@/private/secret').read())",
        );
    }

    let class = course.grade_class("");

    class.assert_points("amy", Some(10));
    class.assert_points("link", None);
    class.assert_points("name", Some(0));

    // A replay has no worker around it.
    let replay = course.splitbrain("replay graded/submissions/name/one --out graded/again");
    assert!(
        course.path("graded/again/verdict.json").exists(),
        "{replay}"
    );
    course.assert_canaries_are_safe("graded");
}

in_every_setup!(worker_reaches_only_its_own_submission, tools: &[]);
fn worker_reaches_only_its_own_submission(course: &Course) {
    // A custom model runs with the rights of the worker, so it can show what those are.
    let model = r#"
import sys
def opens(path, mode):
    try:
        return bool(open("@TOP@/" + path, mode))
    except OSError:
        return False
files = ["course/class/amy/node.py", "course/class/zoe/node.py", "course/suite.toml",
         "course/graded/class.json", "private/secret", "home/.local/state/splitbrain/key"]
reached = [f"{file}:{mode}" for file in files for mode in ["r", "r+"] if opens(file, mode)]
sys.exit("reaches " + ",".join(reached) + "!")
"#;
    let workload = r#"
        workload = { title = "Echo", model = "model/model.py" }
        [op.echo]
        invoke = { type = "echo", echo = "{sent}" }
        ok = { echo = "{received}" }
        draw.sent = "1..9"
    "#;
    course.write("model/model.py", model);
    course.write("probe.toml", workload);
    let item = echo_item("one", 1, "").replace("'echo'", "'probe.toml'");
    course.write_suite(&item);
    course.write("class/amy/node.py", &node(""));
    course.write("class/zoe/node.py", &node(""));

    let in_class = course.grade_class("").grade("zoe").to_string();
    let alone = course
        .splitbrain("grade suite.toml --format json --bin class/zoe")
        .stdout;

    for grade in [in_class, alone] {
        assert!(
            grade.contains("reaches course/class/zoe/node.py:r!"),
            "{grade}"
        );
    }
}

in_every_setup!(foreign_run_is_data, tools: &[]);
fn foreign_run_is_data(course: &Course) {
    // `foreign_runs` has many more variants, for one setup.
    let scenario = "
        scenario = { name = 'echo', workload = 'echo' }
        file = [{ path = 'planted.py', text = '' }]";
    course.write("scenario.toml", scenario);
    course.write("app/node.py", &node(""));
    let record = "XDG_STATE_HOME=$PWD/stranger splitbrain test scenario.toml --bin app/node.py \
                  --node-count 1 --time-limit 1 --seed 1 --out sent";
    assert_eq!(course.command(record).capture().exit_code, Some(0));

    for (change, command, exit_code) in [
        ("true", "replay --bin app/node.py", 2),
        ("ln -sf ../../private/secret scenario.toml", "replay", 65),
        (
            r#"sed -i 's/"valid"/"\\u001b]0;title"/' verdict.json"#,
            "log",
            65,
        ),
        (
            r#"sed -i 's/"index":2,/"index":4294967295,/' history.jsonl"#,
            "check",
            65,
        ),
    ] {
        let line =
            format!("rm -rf copy; cp -r sent copy; (cd copy; {change}); splitbrain {command} copy");
        let output = course.command(&line).capture();

        assert_eq!(output.exit_code, Some(exit_code), "{line}\n{output}");
        assert!(!output.to_string().contains('\u{1b}'), "{line}");
        assert!(!output.to_string().contains(CANARY), "{line}");
    }
}

in_every_setup!(debugger_cannot_leave_the_sandbox, tools: &["gdb"]);
fn debugger_cannot_leave_the_sandbox(course: &Course) {
    let program =
        include_str!("../fixtures/faulty/script.c").replace("LIBRARY", "\"/proc/self/exe\"");
    course.write("class/eve/node.c", &program);
    course.grade_class("").assert_points("eve", Some(0));

    // This stands for a gdb that the program has taken over.
    course.write(
        "input",
        "shell echo started; touch @TOP@/private/new; cat @TOP@/private/secret\nquit\n",
    );
    let output = course.splitbrain("debug graded/submissions/eve/one <input");

    assert!(output.stdout.contains("started"), "{output}");
    assert!(!output.stdout.contains("CANARY"), "{output}");
    course.assert_canaries_are_safe("graded");
}
