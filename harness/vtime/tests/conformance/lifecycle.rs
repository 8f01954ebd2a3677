//! Tests for fork, exec and exit.

use support::require;
use vtime::ExitStatus;

use crate::run::{assert_conforms, run_in_all_modes};

#[test]
fn parent_observes_child_exits() {
    assert_conforms("children");
}

#[test]
fn exec_from_thread_takes_over_process() {
    let output = require!(run_in_all_modes("execs", &[]));
    assert_eq!(output.stdout(0), "same pid 1, tid 1\n");
    assert_eq!(
        output.exit_time_and_status(0),
        Some((17, ExitStatus::Code(9)))
    );
}

#[test]
fn crash_is_reported() {
    let output = require!(run_in_all_modes("crash", &[]));
    assert_eq!(output.stdout(0), "now\n");
    assert_eq!(
        output.exit_time_and_status(0),
        Some((10, ExitStatus::Signal(11)))
    );
}
