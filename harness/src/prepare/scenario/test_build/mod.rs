//! Compiles the tests of `go test` and `cargo test` once, in real time.
//!
//! Both tools can start each test executable through another program. The build is the user's own
//! command with a recorder in that place, so the tool itself interprets all flags. A run then
//! starts the recorded executables, and involves neither a compiler nor a cache of results.

use std::path::Path;

use crate::prepare::build::{Dependencies, shell_program};
use crate::program::Program;

/// The directory of the executables and of their command lines, at the top of the project.
pub(crate) const TESTS_DIR: &str = ".splitbrain-tests";
/// The text in a command that stands for the name of the selected test.
const TEST_PLACEHOLDER: &str = "{test}";

/// A tool whose test command is split into a build and a run.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum TestTool {
    Go,
    Cargo,
}

impl TestTool {
    pub(super) fn of_command(command: &[String]) -> Option<Self> {
        let words = Vec::from_iter(command.iter().map(String::as_str));
        let has_own_runner = words.iter().any(|word| word.starts_with("-exec"));
        match words[..] {
            ["go", "test", ..] if !has_own_runner => Some(Self::Go),
            ["cargo", "test", ..] => Some(Self::Cargo),
            ["cargo", toolchain, "test", ..] if toolchain.starts_with('+') => Some(Self::Cargo),
            _ => None,
        }
    }

    /// Turns the user's `command` into the program that builds and records the tests.
    pub(super) fn build_program(self, command: Program) -> Program {
        let mut args = command.all_args();
        let (start, recorder) = match self {
            Self::Go => {
                args.insert(1, r#"-exec=sh -c 'eval "$RECORDER"' sh"#.to_owned());
                (
                    Program::with_derived_args(&command.bin, args),
                    include_str!("record_go.sh"),
                )
            }
            Self::Cargo => (
                shell_program(include_str!("build_cargo.sh"), args),
                include_str!("record_cargo.sh"),
            ),
        };

        let mut program = replace_command(command, start);
        let recorder = [include_str!("quote.sh"), recorder].concat();
        program.env.push(("RECORDER".to_owned(), recorder));
        program
    }

    /// Returns the packages that a build in `dir` needs.
    pub(super) fn dependencies(self, dir: &Path) -> Dependencies {
        match self {
            Self::Go => Dependencies::Go(dir.to_owned()),
            Self::Cargo => Dependencies::Cargo,
        }
    }

    /// Returns the arguments with which an executable runs only the test `name`.
    fn filter_args(self, name: &str) -> Vec<String> {
        match self {
            Self::Go => {
                let levels = name
                    .split('/')
                    .map(|level| format!("^{}$", regex::escape(level)));
                vec![format!("-test.run={}", Vec::from_iter(levels).join("/"))]
            }
            Self::Cargo => vec!["--exact".to_owned(), name.to_owned()],
        }
    }
}

/// Turns the user's `command` into the program that runs all tests, or only `test`, in the copy at
/// `top`.
pub(super) fn run_program(
    command: Program,
    tool: Option<TestTool>,
    test: Option<&str>,
    top: &Path,
) -> Program {
    if let Some(tool) = tool {
        let mut args = vec![top.display().to_string()];
        args.extend(test.into_iter().flat_map(|name| tool.filter_args(name)));
        return replace_command(command, shell_program(include_str!("run.sh"), args));
    }
    let Some(name) = test else {
        return command;
    };

    let mut args = command.all_args();
    if !args.iter().any(|arg| arg.contains(TEST_PLACEHOLDER)) {
        args.push(TEST_PLACEHOLDER.to_owned());
    }
    let args = Vec::from_iter(args.iter().map(|arg| arg.replace(TEST_PLACEHOLDER, name)));
    Program {
        derived_args: args.into(),
        ..command
    }
}

/// Returns `program` with the executable and the arguments of `start`.
fn replace_command(program: Program, start: Program) -> Program {
    Program {
        bin: start.bin,
        derived_args: start.derived_args,
        ..program
    }
}
