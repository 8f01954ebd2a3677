//! Tests that run transcript cases against correct and incorrect programs.

use std::process::Command;

use support::{CommandExt, host, require};

use super::*;
use crate::program::Settings;
use crate::supervisor::tests::write_script;

const INPUT: &str = r#"{"src":"c0","dest":"n1","body":{"type":"init","msg_id":1}}
{"src":"c1","dest":"n1","body":{"type":"read","msg_id":2}}
"#;
const OUTPUT: &str = r#"{"dest":"c0","body":{"type":"init_ok","in_reply_to":1}}
{"dest":"c1","body":{"type":"read_ok","in_reply_to":2,"value":5}}
"#;
/// A script that responds correctly to each request as it arrives.
const CORRECT_SCRIPT: &str = r#"
read line; echo '{"dest":"c0","body":{"type":"init_ok","in_reply_to":1,"msg_id":0}}'
read line; echo '{"dest":"c1","body":{"type":"read_ok","in_reply_to":2,"value":5}}'
"#;

/// The timeout of the cases that must not time out.
const HANG_MS: u64 = 120_000;

/// This variable is set in the subprocess of [`in_virtual_time`].
const VIRTUAL_TIME_ENV_VAR: &str = "SPLITBRAIN_TEST_VIRTUAL_TIME";

/// Runs a test whose program has to meet a short deadline. Unit tests share a process, which only
/// one virtual clock can use, so the current test is repeated in a subprocess.
fn in_virtual_time(test: impl FnOnce()) {
    if std::env::var_os(VIRTUAL_TIME_ENV_VAR).is_some() {
        return test();
    }

    require!(host::virtual_time());
    let output = Command::new(std::env::current_exe().unwrap())
        .args(["--exact", std::thread::current().name().unwrap()])
        .env(VIRTUAL_TIME_ENV_VAR, "1")
        .capture();
    assert!(output.stdout.contains("ok. 1 passed"), "{output}");
}

fn case(timeout_ms: u64) -> Case {
    Case {
        timeout_ms,
        ..Case::parse(INPUT, OUTPUT).unwrap()
    }
}

fn run(case: &Case, shell: &str) -> TranscriptRun {
    run_file(case, &format!("#!/bin/sh\n{shell}\n"))
}

fn run_file(case: &Case, text: &str) -> TranscriptRun {
    let dir = tempfile::tempdir().unwrap();
    let bin = write_script(dir.path(), "node.py", text);
    run_in(case, &bin, dir.path())
}

fn run_in(case: &Case, bin: &Path, dir: &Path) -> TranscriptRun {
    let program = Program {
        bin: bin.into(),
        args: Vec::new(),
        ..Default::default()
    };
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap();
    let (_, stop_requests) = tokio::sync::mpsc::channel(1);
    let mut stop = Cancellation::new(stop_requests, Default::default());
    let out = dir.join("out");

    let clock = match std::env::var_os(VIRTUAL_TIME_ENV_VAR) {
        Some(_) => ClockMode::Virtual,
        None => ClockMode::Real,
    };
    runtime
        .block_on(run_transcript(
            case,
            &program,
            &out,
            clock,
            &mut stop,
            &Settings::unsandboxed(),
        ))
        .unwrap()
}

#[test]
fn correct_program_passes_and_exits() {
    in_virtual_time(|| {
        let run = run(&case(HANG_MS), CORRECT_SCRIPT);
        assert_eq!(run.result.verdict, Verdict::Valid);
        assert_eq!(run.termination, Termination::Exited(ExitStatus::Code(0)));
        assert_eq!(run.result.note, "");
    });
}

#[test]
fn program_that_does_not_exit_is_stopped_and_passes() {
    let run = run(
        &case(HANG_MS),
        &format!("{CORRECT_SCRIPT}\nexec sleep 1000"),
    );
    assert_eq!(run.result.verdict, Verdict::Valid);
    assert_eq!(run.termination, Termination::Stopped);
    assert_eq!(run.result.note, "");
}

#[test]
fn reports_wrong_response() {
    let run = run(&case(HANG_MS), &CORRECT_SCRIPT.replace(":5}", ":3}"));
    assert_eq!(run.result.verdict, Verdict::Invalid);
    insta::assert_snapshot!(
        run.result.note,
        @"Wrong response to read: `value` is 3, expected 5"
    );
}

#[test]
fn responses_after_eof_pass_with_warning() {
    in_virtual_time(|| {
        let late = "cat > /dev/null\nset -- < /dev/null\n".to_owned()
            + &CORRECT_SCRIPT.replace("read line; ", "");
        let run = run(&case(1000), &late);
        assert_eq!(run.result.verdict, Verdict::Valid);
        insta::assert_snapshot!(
            run.result.note,
            @"the responses arrived only after stdin was closed, which never happens in a \
              cluster. Read line by line and flush after each line: use print(..., flush=True), \
              or run the program with python3 -u"
        );
    });
}

#[test]
fn silent_program_gets_flush_hint() {
    let run = run(&case(300), "exec sleep 1000");
    assert_eq!(run.result.verdict, Verdict::Invalid);
    assert_eq!(run.termination, Termination::TimedOut);
    insta::assert_snapshot!(
        run.result.note,
        @"the program wrote nothing to stdout; timed out after 300 ms; the output may be stuck in \
          a buffer, so flush after each line: use print(..., flush=True), or run the program with \
          python3 -u"
    );
}

#[test]
fn reports_startup_exception() {
    let shell = r#"echo '  File "node.py", line 3' >&2; echo 'NameError: x' >&2; exit 1"#;
    let run = run(&case(HANG_MS), shell);
    assert_eq!(run.result.verdict, Verdict::Invalid);
    insta::assert_snapshot!(
        run.result.note,
        @"NameError: x in node.py:3; the program exited with exit code 1; the program wrote \
          nothing to stdout"
    );
    assert_eq!(run.stderr_tail.len(), 2);
}

#[test]
fn late_crash_fails_only_if_no_output_is_expected() {
    in_virtual_time(|| {
        let shell = format!("{CORRECT_SCRIPT}\nexit 3");
        let crashed = run(&case(HANG_MS), &shell);
        assert_eq!(crashed.result.verdict, Verdict::Valid);

        insta::assert_snapshot!(
            crashed.result.note,
            @"the program exited with exit code 3 (stderr was empty)"
        );
        let no_output_case = Case {
            expected: Vec::new(),
            ..case(HANG_MS)
        };
        assert_eq!(
            run(&no_output_case, &shell).result.verdict,
            Verdict::Invalid
        );
        assert_eq!(
            run(&no_output_case, CORRECT_SCRIPT).result.verdict,
            Verdict::Valid
        );
    });
}

#[test]
fn reports_start_failure() {
    let dir = tempfile::tempdir().unwrap();
    let run = run_in(&case(HANG_MS), &dir.path().join("nodes.py"), dir.path());
    assert_eq!(run.result.verdict, Verdict::Invalid);
    assert!(matches!(run.termination, Termination::StartFailed(..)));
    assert!(
        run.result.note.starts_with("could not be started: file "),
        "{}",
        run.result.note
    );
}

#[test]
fn stops_at_output_limit() {
    let run = run(&case(HANG_MS), "exec yes");
    assert_eq!(run.termination, Termination::OutputLimitExceeded);
    insta::assert_snapshot!(
        run.result.note,
        @"Wrong response to init: the line is y, expected \
          {\"body\":{\"in_reply_to\":1,\"type\":\"init_ok\",...},\"dest\":\"c0\",...} \
          (1 more wrong or missing); stopped because it wrote more than 10000 lines"
    );
}

#[test]
fn accepts_partial_line_and_invalid_utf8() {
    let case = Case::parse("x", "ready\n/^a.b$/").unwrap();
    let run = run(&case, r"printf 'ready\na\377b'");
    assert_eq!(run.result.verdict, Verdict::Valid, "{}", run.result.note);
}
