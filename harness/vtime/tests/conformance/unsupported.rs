//! Tests that behavior that virtual time does not model is reported by name, and that no program
//! can hang a world.

use support::{Skip, host, require};
use vtime::{ExitStatus, Settings};

use crate::run::{
    NS_PER_MS, Program, RunOutput, collect_output, command, run_twice, run_until, start_world,
};

/// Runs one scenario of `outside.c` twice, for up to 60 virtual seconds, and asserts that the runs
/// are identical.
fn run_scenario(scenario: &str) -> Result<RunOutput, Skip> {
    let program = Program::compile("outside")?;
    let run_once = || {
        program.remove_file("lock");
        program.remove_file("pipe");
        let mut world = start_world(&Settings::default(), &[program.command(&[scenario])]);
        let mut events = Vec::new();
        run_until(&mut world, &mut events, 60_000 * NS_PER_MS);
        collect_output(&world, events)
    };

    let first = run_once();
    let second = run_once();
    assert_eq!(first, second, "two runs differ");
    Ok(first)
}

#[test]
fn waits_for_lock_held_by_another_process() {
    let output = require!(run_scenario("lock"));
    assert_eq!(output.stdout(0), "locked after a while\n");
    assert_eq!(output.diagnostics, [""; 0]);
}

#[test]
fn fifo_without_writer_does_not_hang() {
    let output = require!(run_scenario("named pipe"));
    assert_eq!(output.stdout(0), "");
    assert_eq!(output.exit_time_and_status(0), None);
    assert_eq!(output.diagnostics, [""; 0]);
}

#[test]
fn unmodeled_blocking_call_is_reported() {
    let output = require!(run_scenario("tee"));
    assert_eq!(output.stdout(0), "");
    assert!(output.is_nondeterministic);
    insta::assert_snapshot!(
        output.diagnostics.join("\n"),
        @"blocked in tee(pipe), which virtual time does not simulate"
    );
}

#[test]
fn retry_backoff_restarts_for_each_blocked_call() {
    let output = require!(run_scenario("backoff"));
    assert_eq!(output.stdout(0), "tee: 1, 2 ms\n".repeat(3));
}

#[test]
fn spinning_thread_is_preempted() {
    let output = require!(run_scenario("compute"));
    assert_eq!(output.stdout(0), "the other thread had its turn\n");
    assert_eq!(output.exit_status(0), Some(ExitStatus::Code(0)));
    let [diagnostic] = &output.diagnostics[..] else {
        panic!("{:?}", output.diagnostics);
    };
    assert!(diagnostic.starts_with("ran in a loop"), "{diagnostic}");
}

#[test]
fn pi_futex_fails_and_is_reported() {
    let output = require!(run_scenario("priority"));
    assert_eq!(output.stdout(0), "ENOSYS\n");
    insta::assert_snapshot!(
        output.diagnostics.join("\n"),
        @"got ENOSYS for futex operation 6, which needs --time real --sandbox off"
    );
}

#[test]
fn external_file_is_reported_unless_removed() {
    let program = require!(Program::compile("outside"));
    let directory = tempfile::tempdir().expect("a directory");
    let path = directory.path().join("file");
    let path = path.to_str().expect("the path is UTF-8");

    for (scenario, expected_count) in [("removed", 0), ("kept", 1)] {
        let mut world = start_world(&Settings::default(), &[program.command(&[scenario, path])]);
        let mut events = Vec::new();
        run_until(&mut world, &mut events, 60_000 * NS_PER_MS);
        world.kill(0);

        let output = collect_output(&world, events);
        assert_eq!(output.exit_status(0), Some(ExitStatus::Code(0)));
        assert_eq!(
            output.diagnostics.len(),
            expected_count,
            "{:?}",
            output.diagnostics
        );
        for diagnostic in &output.diagnostics {
            assert!(diagnostic.contains(path), "{diagnostic}");
        }
    }
}

#[test]
fn shell_wrappers_run_deterministically() {
    use ExitStatus::{Code, Signal};

    crate::run::take_turn();
    require!(host::virtual_time());
    for (script, status, exit_ms) in [
        ("exec sleep 1", Code(0), 1000),
        ("sleep 1; exit 3", Code(3), 1000),
        ("sleep 1 & sleep 2; wait; exit 4", Code(4), 2000),
        ("(sleep 5; echo never) & sleep 1", Code(0), 1000),
        ("sleep 1 | cat; kill -9 $$", Signal(9), 1000),
        (
            "trap 'exit 6' TERM; (sleep 1; kill $$) & while :; do sleep 0.3; done",
            Code(6),
            1200,
        ),
    ] {
        let output = run_twice(&Settings::default(), &command("/bin/sh", &["-c", script]));
        assert_eq!(
            output.exit_time_and_status(0),
            Some((exit_ms, status)),
            "{script}"
        );
        assert_eq!(output.stdout(0), "", "{script}");
        assert!(!output.is_nondeterministic, "{script}");
    }
}
