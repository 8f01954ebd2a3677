//! Runs unmodified processes deterministically in virtual time.
//!
//! A [`World`] starts and traces processes, runs one thread at a time, and handles every system
//! call that involves time, randomness, blocking or process identity. Time stands still while any
//! thread is runnable, and jumps to the next deadline when all are blocked. Idle time therefore
//! costs nothing, and the same seed produces the same output.
//!
//! Each of the main modules imports only from those listed above it:
//!
//! - `layer`: the description of a private, writable view of a directory.
//! - `aliases`: the fixed names under which programs see their directories.
//! - `switch`: the record of a thread switch that exploration has forced.
//! - `sys`: wrappers for ptrace, seccomp, fork and file descriptors.
//! - `memory`: typed access to a tracee's memory.
//! - `arch`: architecture-specific code, one directory per architecture.
//! - `model`: pure state machines for scheduling, futexes, timers, clocks, IDs, signals and
//!   entropy.
//! - `image`: patches applied to a program's memory after exec.
//! - `overlay`: copies the files of such a view as programs use them.
//! - `tracer`: the loop that runs threads until all are blocked, and handles clone, exec and exit.
//!   `tracer::syscalls` has the table of system calls and their handlers, one file per family.
//!
//! Virtual time requires Linux and an architecture that `build.rs` recognizes. On other targets,
//! the `unsupported` module reports that it is unavailable. See `docs/reference/virtual-time.md`
//! for the design.

mod aliases;
mod capabilities;
mod command;
mod debuggee;
mod failure;
mod host;
mod layer;
mod switch;

cfg_select! {
    virtual_time => {
        mod arch;
        mod image;
        mod host_time;
        mod memory;
        mod model;
        mod overlay;
        mod probe;
        mod sys;
        mod stubs;
        mod time_slice;
        mod tracer;

        pub use probe::probe;
        pub use time_slice::TimeSlice;
        pub use tracer::{Stats, World};
    }
    _ => {
        mod unsupported;
        mod model {
            pub(crate) mod determinism;
        }

        pub use unsupported::{Stats, TimeSlice, World, probe};
    }
}

pub use hardware::socket::{
    ConnectError, ConnectionId, Datagram, End, Side, SocketCommand, SocketEvent, Timeouts,
};

pub use aliases::{HIDDEN_PREFIX, HOOKS_ROOT, NODES_ROOT, PathAliases, relative_to_program};
pub use capabilities::HostCapabilities;
pub use command::{
    Command, DEFAULT_DATE_NS, Error, Event, EventKind, ExitStatus, Progress, SchedulingPolicy,
    Settings, TimeNs,
};
pub use debuggee::{Activity, ClockLoop, Debuggee, Runtime};
pub use failure::{Failure, HostFault, ProgramFault};
pub use host::Host;
pub use layer::{CopyOn, CopyRule, Layer};
pub use model::determinism::{Determinism, Diagnostic, Diagnostics, Impact};
pub use switch::{Actor, SHALLOW_EXPLORATION, Switch, SwitchPoint};

/// Whether this build supports virtual time. [`probe()`] checks whether the machine allows it.
pub const IS_SUPPORTED: bool = cfg!(virtual_time);
