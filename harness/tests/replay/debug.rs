//! Stack traces in reports, and `splitbrain debug` with the real gdb and pdb.
//!
//! In the programs in `fixtures/faulty`, a comment marks the line of each fault.

use support::test_env::TestEnv;
use support::{Skip, host, is_nightly, require};

pub(super) const ECHO: &str =
    "splitbrain test -w echo --node-count 1 --concurrency 1 --time-limit 2 --seed 1 --out run";

/// Returns an environment with a copy of the faulty program `file`.
pub(super) fn with_program(file: &str, tools: &[&str]) -> Result<TestEnv, Skip> {
    host::exact_replay()?;
    let env = TestEnv::with_tools(tools)?;

    // The C program doubles as the C++ program.
    let fixture = file.replace(".cpp", ".c");
    env.assert_succeeds(&format!("cp $FIXTURES/faulty/{fixture} {file}"));
    Ok(env)
}

/// Returns the `FILE:LINE` of the comment that marks `fault`.
fn location_of(env: &TestEnv, file: &str, fault: &str) -> String {
    let output = env.stdout(&format!("sed -n '/[/#] {fault}$/=' {file}"));
    let line: u32 = output.trim().parse().expect("one marked line");
    format!("{file}:{line}")
}

/// An endless loop takes seconds to detect, so most are left to the nightly run.
fn assert_names_lines(file: &str, tools: &[&str], more_faults: &[&str]) {
    let env = require!(with_program(file, tools));
    let mut faults = vec!["crash", "deadlock"];
    faults.extend(more_faults);
    if is_nightly() {
        faults.push("loop");
    }

    for fault in faults {
        let location = location_of(&env, file, fault);
        let state = match fault {
            "crash" => "",
            "loop" => "Running:",
            _ => "Blocked on a lock",
        };

        env.assert_prints(
            &format!("{ECHO} --timeout 500 --bin {file} -- {fault}"),
            1,
            &format!("FAIL\n{state}...{location}"),
        );
    }
}

#[test]
fn reports_name_lines_in_scripts() {
    assert_names_lines("faulty.py", &[], &["task", "loop"]);
    assert_names_lines("faulty.js", &["node"], &[]);
}

#[test]
fn reports_name_lines_in_go_and_java() {
    assert_names_lines("faulty.go", &["go"], &[]);
    assert_names_lines("Faulty.java", &["javac"], &[]);
}

#[test]
fn reports_name_lines_in_native_code() {
    assert_names_lines("faulty.cpp", &["gdb", "c++"], &[]);
    assert_names_lines("faulty.rs", &["gdb", "rustc"], &[]);
}

#[test]
fn reports_name_the_line_or_what_is_missing() {
    let env = require!(with_program("segfault.c", &["gdb"]));
    let test = format!("{ECHO} --bin");

    // Each step builds on the previous ones. `{}` stands for the test command.
    for (line, exit_code, expected) in [
        (
            "cp $FIXTURES/faulty/deadlock.py .; {} deadlock.py",
            1,
            "Blocked on a lock\ndeadlock.py:10",
        ),
        ("{} segfault.c", 1, "Crashed: segfault.c:7 in main"),
        ("cc segfault.c; {} ./a.out", 1, "Compile it with -g"),
        (
            "cc -g segfault.c; PATH=${PATH%%:*} {} ./a.out",
            1,
            "gdb is not installed",
        ),
        (
            "PATH=${PATH%%:*} splitbrain debug run",
            3,
            "gdb is not installed",
        ),
        (
            "splitbrain grade counter --item cluster --bin ./a.out --out g; \
             test $? = 1 && cat g/report.html",
            0,
            "segfault.c:7\n<!DOCTYPE\nsegfault.c:7",
        ),
    ] {
        env.assert_prints(&line.replace("{}", &test), exit_code, expected);
    }
}

/// Asserts that the debugger stops in the failing request, where `command` prints `value`.
///
/// The pause at the prompt is longer than the timeout of the request.
fn assert_debugs(file: &str, tools: &[&str], command: &str, value: &str) {
    let env = require!(with_program(file, tools));
    // An argument that identifies the processes of this test.
    let tag = format!("{}-{file}", std::process::id());
    let run = env.run_json(&format!(
        "{} --timeout 100 --bin {file} -- wrong wrong-{tag}",
        ECHO.trim_start_matches("splitbrain ")
    ));
    let location = location_of(&env, file, "wrong");
    let summary = run["summary"].as_str().expect("text");

    let uses_pdb = tools.is_empty();
    let wait = if uses_pdb {
        "p sum(range(20_000_000))"
    } else {
        "shell sleep 0.2"
    };
    env.write(
        "input",
        &format!("tbreak {location}\ncontinue\n{command}\n{wait}\nnext\ncontinue\n"),
    );
    env.assert_prints(
        "splitbrain debug run <input",
        0,
        &format!("Stopped at\nDebugging n0\n{value}\nThe replay ended. FAIL: {summary}"),
    );

    env.assert_succeeds(
        "echo quit | splitbrain debug run >out 2>&1 && ! grep -e diverged -e FAIL out",
    );
    let count = format!("echo nodes=$(grep -ls 'wrong[-]{tag}' /proc/[0-9]*/cmdline | wc -l)");
    env.assert_prints(&count, 0, "nodes=0");

    env.write("input", &count);
    env.assert_prints(
        "SHELL=sh splitbrain debug run --with shell <input",
        0,
        "nodes=1",
    );
}

#[test]
fn gdb_stops_at_the_failing_request() {
    assert_debugs("faulty.c", &["gdb"], "print id", "$1 = 3");
}

#[test]
fn pdb_stops_in_the_handler() {
    assert_debugs("faulty.py", &[], "p 'id', body['msg_id']", "('id', 3)");
}

#[test]
fn other_points_tools_and_mistakes() {
    let env = require!(with_program("faulty.py", &[]));
    env.assert_succeeds(r#"sed -i '2s/$/; open("state", "w").write("saved")/' faulty.py"#);
    env.assert_prints(&format!("{ECHO} --bin faulty.py -- crash"), 1, "FAIL");

    // Each step builds on the previous ones. `{}` stands for the debug command.
    for (line, exit_code, expected) in [
        (
            "printf 'c\\np fault\\n' | {}",
            0,
            "Uncaught KeyError\n'crash'",
        ),
        ("echo args | {} --op 1", 0, "(Pdb)\n'msg_id': 1"),
        (
            "{} --message 2 --with stacks",
            0,
            "Stacks of n0\nfaulty.py:25",
        ),
        // A response stands for the request that caused it.
        (
            "{} --message 1 --with stacks",
            0,
            "as message 0 from c0 reaches n0",
        ),
        (
            "echo cat state | SHELL=sh {} --op 1 --with shell",
            0,
            "saved",
        ),
        ("{} --node n7", 2, "no node `n7`. It has n0."),
        (
            "{} --at 99",
            2,
            "after the end of the run, which lasts from 0 to",
        ),
        ("{} --op 2", 2, "no op 2\nthe nearest are 1, 3"),
        ("{} --message 99", 2, "It has messages 0 to"),
        (
            "sed -i 's/print(\"handling.*/breakpoint()/' faulty.py; echo 'p body' | {}",
            0,
            "'type': 'init'",
        ),
        (
            "splitbrain replay run --out again",
            1,
            "the failure is still there",
        ),
        (
            "sed -i 's/breakpoint()/body[\"echo\"] = 1/' faulty.py; {} --op 3 --with stacks",
            0,
            "the replay diverged",
        ),
    ] {
        env.assert_prints(
            &line.replace("{}", "splitbrain debug run"),
            exit_code,
            expected,
        );
    }
}

#[test]
fn debugger_waits_for_a_restart_and_stops_at_a_panic() {
    let env = require!(with_program("faulty.go", &["go", "gdb"]));

    env.assert_prints(
        &format!("{ECHO} --bin faulty.go -- crash; printf 'c\\nbt\\n' | splitbrain debug run"),
        0,
        "Breakpoint 1,\nin main.handle",
    );

    let debug_while_down = format!(
        r"{ECHO} --nemesis kill --nemesis-interval 0.3 --bin faulty.go -- none
        at=$(splitbrain log run --type node | awk '/killed/ {{ print $1 + 0.001; exit }}')
        printf 'b main.main\nc\n' | splitbrain debug run --at $at"
    );
    env.assert_prints(
        &debug_while_down,
        0,
        "n0 is down at\nBreakpoint 3, main.main",
    );
}

#[test]
fn gdb_runs_no_script_and_is_confined() {
    let env = require!(with_program("script.c", &["gdb", "cc"]));
    let compile = r#"cc -g -DLIBRARY=\"$PWD/app/library\" script.c"#;
    env.assert_succeeds(&format!(
        "mkdir app; {compile} -o app/node && cp app/node app/library"
    ));
    let run = env.run_json(&format!(
        "{} --bin app/node",
        ECHO.trim_start_matches("splitbrain ")
    ));

    // These commands stand for a gdb that the program has taken over.
    let outside = env.file_path("outside");
    env.write(
        "input",
        &format!(
            "echo \\033]0;title\nshell echo $SECRET; touch {}\nquit\n",
            outside.display()
        ),
    );
    let printed = env.stdout("SECRET=CANARY splitbrain debug run <input");

    assert!(printed.contains("\\u001b]0;title"), "{printed:?}");
    assert!(!printed.contains("CANARY"), "{printed}");
    if run["sandbox"] == "full" {
        assert!(!outside.exists());
    }
}

#[test]
fn debuggers_do_not_get_the_terminal() {
    let probe = "test -t 0 -o -t 1 -o -t 2 || (: </dev/tty)";
    for (file, input) in [
        (
            "faulty.c",
            format!(r"shell {probe} || printf '\033]%s' detached"),
        ),
        (
            "faulty.py",
            format!(r"p __import__('os').system('{probe}') and 'ed'.join([']detach', ''])"),
        ),
    ] {
        let env = require!(with_program(file, &["gdb", "cc", "script"]));
        env.assert_prints(&format!("{ECHO} --bin {file} -- wrong"), 1, "FAIL");
        env.write("input", &format!("{input}\nquit\n"));

        let printed = env.stdout("timeout 120 script -qc 'splitbrain debug run' /dev/null <input");

        assert!(printed.contains("]detached"), "{printed:?}");
        assert!(!printed.contains("\u{1b}]"), "{printed:?}");
    }
}
