//! Runs unmodified processes under a virtual clock, repeatably.
//!
//! A [`World`] starts processes, traces them, lets one of their threads run at a time, and answers
//! every system call that has to do with time, chance, waiting or identity itself. Time stands
//! still while anything can run, and jumps to the next deadline when nothing can: a minute of
//! waiting takes no longer than the work in it, and the same seed gives the same bytes.
//!
//! - `model`: what is decided, as pure state machines: schedule, futexes, timers, clocks, ids,
//!   signals, entropy.
//! - `calls`: one file for each family of system calls.
//! - `world`: the loop that runs threads until none can go on, and processes' births and deaths.
//! - `image`: what is changed in a program's memory when it begins.
//! - `raw`: ptrace, seccomp, fork and memory of other processes.
//! - `arch`: all that differs between processors, in a folder for each.
//!
//! It exists on Linux, for the processors that `build.rs` finds; elsewhere `absent` says so. How it
//! works and why: `docs/concepts/virtual-time.md`.

mod abilities;
mod command;

cfg_if::cfg_if! {
    if #[cfg(virtual_time)] {
        mod arch;
        mod calls;
        mod filter;
        mod image;
        mod machine_time;
        mod memory;
        mod model;
        mod probe;
        mod raw;
        mod standins;
        mod stretch;
        mod world;

        pub use probe::probe;
        pub use stretch::Stretch;
        pub use world::{Figures, World};
    } else {
        mod absent;
        mod model {
            pub(crate) mod level;
        }

        pub use absent::{Figures, Stretch, World, probe};
    }
}

pub use abilities::Abilities;
pub use command::{Command, Error, Event, Exit, Progress, Schedule, Settings, Skew, TimeNs, What};
pub use model::level::{Ledger, Level, Remark};

/// Whether this build has virtual time; [`probe()`] says whether the machine allows it.
pub const EXISTS: bool = cfg!(virtual_time);
