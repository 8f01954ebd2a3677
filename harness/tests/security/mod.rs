//! Tests the promises of `SECURITY.md` with hostile programs, submissions and run directories.
//! Every attack aims at a canary in a throwaway directory.

#![expect(
    clippy::unwrap_used,
    reason = "Clippy does not recognize the bodies of `in_every_setup!` as tests"
)]

/// Defines a module of four tests that call the function `$name` with a new course: as root and as
/// an ordinary user, each with a full and a partial sandbox. The gate runs two of them, which cover
/// both users and both levels.
macro_rules! in_every_setup {
    ($name:ident, tools: $tools:expr) => {
        mod $name {
            use crate::security::course::{Course, Level, User};

            fn run(user: User, level: Level) {
                let course = support::require!(Course::with_setup(user, level, $tools));
                super::$name(&course);
            }

            #[test]
            #[ignore = "slow"]
            fn root_full() {
                run(User::Root, Level::Full);
            }

            #[test]
            fn root_partial() {
                run(User::Root, Level::Partial);
            }

            #[test]
            fn user_full() {
                run(User::Ordinary, Level::Full);
            }

            #[test]
            #[ignore = "slow"]
            fn user_partial() {
                run(User::Ordinary, Level::Partial);
            }
        }
    };
}

mod access;
mod builds;
mod class;
pub(crate) mod course;
mod downloads;
mod foreign_runs;
mod hosts;
mod links;
mod machine;
mod replays;
mod sandbox;
mod secrets;
mod shared;
mod teacher_files;
mod tracer;
