//! The entry point of the `splitbrain` binary.

use std::process::ExitCode;

fn main() -> ExitCode {
    harness::cli::main()
}
