//! Helpers that the end-to-end tests and the benchmarks share, mainly for running the binary.
//!
//! Tests run concurrently in separate processes. Give each test its own directory, and protect
//! anything that tests share with a file lock.

#![allow(dead_code, reason = "each test binary uses only some of the helpers")]

pub(crate) mod host;
pub(crate) mod skip;
pub(crate) mod test_env;
pub(crate) mod trial;

use std::fmt;
use std::os::unix::process::CommandExt as _;
use std::process::{Child, Command, Stdio};
use std::sync::OnceLock;

use nix::sys::signal::{SigHandler, Signal, signal};
use serde_json::Value;

/// The path of the `splitbrain` binary under test.
pub(crate) const BINARY: &str = env!("CARGO_BIN_EXE_splitbrain");

/// Returns a command that runs the binary under test, with an empty stdin.
pub(crate) fn splitbrain() -> Command {
    splitbrain_via(&[BINARY])
}

/// Like [`splitbrain`], but starts `launcher`: a wrapper command followed by the path of a binary.
pub(crate) fn splitbrain_via(launcher: &[impl AsRef<str>]) -> Command {
    let mut command = Command::new(launcher[0].as_ref());
    command.args(launcher[1..].iter().map(AsRef::as_ref));
    // Unbuffered output would hide a node's missing flush.
    command.env_remove("PYTHONUNBUFFERED").stdin(Stdio::null());
    reset_signals(&mut command);
    command
}

/// Restores the default actions of SIGINT and SIGHUP in the child. They are ignored if the tests
/// run in the background or under `nohup`, and Splitbrain would keep ignoring them.
#[expect(
    unsafe_code,
    reason = "only `pre_exec` can change a child's signal actions"
)]
fn reset_signals(command: &mut Command) {
    // SAFETY: `sigaction` is async-signal-safe, and `SIG_DFL` installs no handler.
    unsafe {
        command.pre_exec(|| {
            for number in [Signal::SIGINT, Signal::SIGHUP] {
                signal(number, SigHandler::SigDfl)?;
            }
            Ok(())
        });
    }
}

/// Returns whether `SPLITBRAIN_NIGHTLY` is set, which asks tests for more seeds and cases.
pub(crate) fn is_nightly() -> bool {
    std::env::var_os("SPLITBRAIN_NIGHTLY").is_some()
}

/// Adds [`capture`](Self::capture) to [`Command`].
pub(crate) trait CommandExt {
    /// Runs the command to completion and returns its output.
    fn capture(&mut self) -> Output;
}

impl CommandExt for Command {
    fn capture(&mut self) -> Output {
        let output = self.output();
        Output::from(output.unwrap_or_else(|error| panic!("failed to run {self:?}: {error}")))
    }
}

/// The exit code and output of a finished command.
pub(crate) struct Output {
    /// The exit code, or `None` if a signal killed the process.
    pub(crate) exit_code: Option<i32>,
    pub(crate) stdout: String,
    pub(crate) stderr: String,
}

impl Output {
    /// Waits for `child` to exit, and collects the streams that are piped.
    pub(crate) fn wait_for(child: Child) -> Self {
        Self::from(child.wait_with_output().expect("failed to wait"))
    }

    /// Parses stdout as JSON, and panics with the whole output if that fails.
    #[track_caller]
    pub(crate) fn json(&self) -> Value {
        match serde_json::from_str(&self.stdout) {
            Ok(document) => document,
            Err(error) => panic!("stdout is not JSON: {error}\n{self}"),
        }
    }

    /// Parses stdout as JSON, or returns `null` for a command that failed before printing a result.
    pub(crate) fn json_or_null(&self) -> Value {
        serde_json::from_str(&self.stdout).unwrap_or_default()
    }
}

impl From<std::process::Output> for Output {
    fn from(output: std::process::Output) -> Self {
        Self {
            exit_code: output.status.code(),
            stdout: String::from_utf8(output.stdout).expect("stdout is not UTF-8"),
            stderr: String::from_utf8_lossy(&output.stderr).into_owned(),
        }
    }
}

impl fmt::Display for Output {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "exit {:?}\n{}\n{}",
            self.exit_code, self.stdout, self.stderr
        )
    }
}

/// Returns the path of the Python interpreter, or reports a skipped test if there is none.
///
/// The path bypasses `python3` on `PATH`, which may be a wrapper that is slow to start.
pub(crate) fn require_python() -> Option<&'static str> {
    static INTERPRETER: OnceLock<Option<String>> = OnceLock::new();
    let find = || {
        let output = Command::new("python3")
            .args(["-c", "import sys; print(sys.executable)"])
            .output();
        let text = String::from_utf8(output.ok()?.stdout).ok()?;
        Some(text.trim().to_owned()).filter(|path| !path.is_empty())
    };
    let interpreter = INTERPRETER.get_or_init(find).as_deref();
    if interpreter.is_none() {
        skip::report("python3 is not installed");
    }
    interpreter
}
