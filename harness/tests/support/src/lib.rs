//! Helpers that the tests of the workspace share, mainly for running the binary.
//!
//! Tests run concurrently in separate processes. Give each test its own directory, and protect
//! anything that tests share with a file lock.

pub mod host;
pub mod proc;
pub mod program;
pub mod run;
pub mod sample;
mod skip;
pub mod test_env;

use std::fmt;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::OnceLock;

use nix::sys::signal::{SigHandler, Signal, signal};
use serde_json::Value;

pub use sample::is_nightly;
pub use skip::Skip;

/// Returns the root of the repository.
pub fn repo_root() -> &'static Path {
    let crate_dir = Path::new(env!("CARGO_MANIFEST_DIR"));
    crate_dir
        .ancestors()
        .nth(3)
        .expect("this crate is in harness/tests/support")
}

/// Returns the directory with the programs and data of the end-to-end tests.
pub fn fixtures_dir() -> PathBuf {
    repo_root().join("harness/tests/fixtures")
}

/// Returns the path of the `splitbrain` binary under test.
pub fn binary() -> &'static str {
    static PATH: OnceLock<String> = OnceLock::new();
    PATH.get_or_init(|| {
        if let Ok(path) = std::env::var("CARGO_BIN_EXE_splitbrain") {
            return path;
        }

        // Not every test runner sets that variable. A test is in `deps`, next to the binary.
        let test = std::env::current_exe().expect("the path of the test");
        let deps_dir = test.parent().expect("the test is in a directory");
        deps_dir.with_file_name("splitbrain").display().to_string()
    })
}

/// Returns a command that runs the binary under test, with an empty stdin.
pub fn splitbrain() -> Command {
    splitbrain_via(&[binary()])
}

/// Like [`splitbrain`], but starts `launcher`: a wrapper command followed by the path of a binary.
pub fn splitbrain_via(launcher: &[impl AsRef<str>]) -> Command {
    let mut command = Command::new(launcher[0].as_ref());
    command.args(launcher[1..].iter().map(AsRef::as_ref));
    // Unbuffered output would hide a node's missing flush.
    command.env_remove("PYTHONUNBUFFERED").stdin(Stdio::null());
    // These tests ask only for the verdict.
    command.env("SPLITBRAIN_NO_SHRINK", "1");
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

/// Adds [`capture`](Self::capture) to [`Command`].
pub trait CommandExt {
    /// Runs the command to completion and returns its output.
    fn capture(&mut self) -> Output;
}

impl CommandExt for Command {
    fn capture(&mut self) -> Output {
        match self.output() {
            Ok(output) => Output::from(output),
            Err(error) => panic!("failed to run {self:?}: {error}"),
        }
    }
}

/// The exit code and output of a finished command.
pub struct Output {
    /// The exit code, or `None` if a signal killed the process.
    pub exit_code: Option<i32>,
    /// The standard output.
    pub stdout: String,
    /// The standard error.
    pub stderr: String,
}

impl Output {
    /// Waits for `child` to exit, and collects the streams that are piped.
    pub fn wait_for(child: Child) -> Self {
        Self::from(child.wait_with_output().expect("failed to wait"))
    }

    /// Returns whether the exit code is 0.
    pub fn is_success(&self) -> bool {
        self.exit_code == Some(0)
    }

    /// Parses stdout as JSON, and panics with the whole output if that fails.
    #[track_caller]
    pub fn json(&self) -> Value {
        match serde_json::from_str(&self.stdout) {
            Ok(document) => document,
            Err(error) => panic!("stdout is not JSON: {error}\n{self}"),
        }
    }

    /// Parses stdout as JSON, or returns `null` for a command that failed before printing a result.
    pub fn json_or_null(&self) -> Value {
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
