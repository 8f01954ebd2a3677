//! Tests verdicts for the handwritten programs in `programs/`. Programs that cut corners must lose
//! points, unusual but correct programs must keep them, and explanations must be accurate.

mod availability;
mod basic_suites;
mod clusters;
mod exercises;
mod explanations;
mod grading;
mod limits;
mod mutation;
mod power_loss;
mod replay;
mod requirements;
mod scripts;
mod virtual_time;

/// The directory of the test programs, for use in shell commands that define `$ROOT`.
const PROGRAMS_DIR: &str = "$ROOT/harness/tests/verdicts/programs";
