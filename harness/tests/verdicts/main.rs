//! Verdicts for programs that are not in the zoo: lazy programs must lose points, unusual correct
//! programs must keep them, and explanations must be true. The programs are in `programs/`.

mod availability;
mod clusters;
#[path = "../exercises/desk.rs"]
#[expect(dead_code, reason = "shared with the tests of exercises")]
mod desk;
mod exercises;
mod explanations;
mod limits;
mod mutation;
mod replay;
mod requirements;
mod seed_tasks;
#[path = "../exact/skip.rs"]
mod skip;
mod virtual_time;

/// The directory of the test programs, for use in the command lines of a [`desk::Desk`].
const PROGRAMS: &str = "$ROOT/harness/tests/verdicts/programs";
