//! Attacks on the tracer by its own tracees, and failures of the machine that resemble them.

mod bounds;
mod bypasses;
mod fuzz;
mod host_faults;

use support::program::{Program, python_node};
use support::run::{RunBuilder, RunOutput};
use support::test_env::TestEnv;
use support::{Skip, binary, host, require};

/// A command prefix that ends a harness which hangs or keeps growing.
const OUTER_LIMITS: &[&str] = &["timeout", "-sKILL", "600", "prlimit", "--data=1000000000"];

const IMPORTS: &str = "
import ctypes, errno, fcntl, mmap, resource, socket, struct, threading
libc = ctypes.CDLL(None, use_errno=True)
def on(m): echo(m)";

/// Creates an echo node that first executes `code`.
fn attacker(code: &str) -> Result<Program, Skip> {
    host::virtual_time()?;
    python_node(&format!("{IMPORTS}\n{code}"))
}

/// Creates a run in virtual time, under the outer limits.
fn limited_run(node: &Program) -> RunBuilder<'_> {
    RunBuilder::echo(node)
        .flag("--time", "virtual")
        .wrapper(OUTER_LIMITS, binary().as_ref())
}

/// Asserts that a node passes after executing `code`, which makes its own assertions.
fn assert_passes(code: &str) {
    let node = require!(attacker(code));
    limited_run(&node).output().assert_valid();
}

/// Asserts that a run was stopped for `fault`, and that the machine is not blamed.
fn assert_stopped_for(outcome: &RunOutput, fault: vtime::ProgramFault) {
    assert_eq!(
        outcome.document["stop_reason"]["message"],
        fault.to_string(),
        "{outcome}"
    );
    assert_ne!(
        outcome.document["stop_reason"]["kind"], "host-failure",
        "{outcome}"
    );
}

/// Returns a shell command that starts the binary in `env` without privileges, under the outer
/// limits and the further options `limits` of `prlimit`. If the tests run as root, the command
/// prefix `user` drops the privileges.
fn unprivileged_splitbrain(env: &TestEnv, user: &[&str], limits: &str) -> String {
    // The original may be in a private directory.
    std::fs::copy(binary(), env.file_path("splitbrain")).expect("a copy");
    env.assert_succeeds("chmod -R a+rwX .");

    let user = if host::is_root() { user } else { &[] };
    let prefix = [user, OUTER_LIMITS].concat().join(" ");
    format!("HOME=$PWD {prefix} {limits} ./splitbrain")
}
