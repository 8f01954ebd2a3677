//! Stub for platforms without virtual time. Creating a [`World`] always fails, as it does where
//! `ptrace` is forbidden, so callers need no conditional compilation.
#![expect(missing_docs, reason = "uncallable stubs, documented in `tracer`")]

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::env::consts::{ARCH, OS};
use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use hardware::socket::SocketCommand;
use hardware::{ClockSkew, DiskFault, LostChange};

use crate::aliases::PathAliases;
use crate::capabilities::HostCapabilities;
use crate::command::{Command, Error, Event, Progress, Settings, TimeNs};
use crate::debuggee::{ClockLoop, Debuggee, Runtime};
use crate::failure::Failure;
use crate::host::Host;
use crate::layer::Layer;
use crate::model::determinism::{Determinism, Diagnostics};
use crate::switch::Switch;

/// Reports that virtual time is unavailable.
///
/// # Errors
/// Always [`Error::Unavailable`].
pub fn probe() -> Result<HostCapabilities, Error> {
    Err(unavailable())
}

fn unavailable() -> Error {
    Error::Unavailable {
        reason: format!(
            "this build for {OS} on {ARCH} cannot trace programs, so runs are not deterministic"
        ),
        hint: "use --time real, or run on Linux (x86-64 or ARM), for example in a container. See \
             docs/guides/install.md"
            .to_owned(),
    }
}

/// An uninhabited type. The field is private so that callers get no unreachable-code warnings.
pub struct World(Infallible);

/// Defines methods that can never be called, because `World` is uninhabited.
macro_rules! unreachable_methods {
    ($(fn $name:ident($($argument:ty),*) $(-> $result:ty)?;)*) => {$(
        pub fn $name(&self $(, _: $argument)*) $(-> $result)? {
            match self.0 {}
        }
    )*};
    (mut $(fn $name:ident($($argument:ty),*) $(-> $result:ty)?;)*) => {$(
        pub fn $name(&mut self $(, _: $argument)*) $(-> $result)? {
            match self.0 {}
        }
    )*};
}

impl World {
    /// Fails like [`probe`].
    ///
    /// # Errors
    /// Always [`Error::Unavailable`].
    pub fn new(_settings: Settings, _nodes: usize) -> Result<Self, Error> {
        Err(unavailable())
    }

    unreachable_methods! {
        fn charged_ns(usize) -> u64;
        fn clock_loop() -> Option<(usize, &ClockLoop)>;
        fn stats() -> Stats;
        fn holds_file_lock(usize) -> bool;
        fn timeouts_s() -> &BTreeSet<u64>;
        fn switches() -> Vec<Switch>;
        fn crashed_node() -> Option<usize>;
        fn has_user_quit() -> bool;
        fn pdb_prompt_count() -> u64;
        fn aliases() -> &PathAliases;
        fn opened_dirs() -> &BTreeSet<PathBuf>;
        fn opened_files() -> &BTreeSet<PathBuf>;
        fn used_paths() -> &BTreeMap<OsString, bool>;
        fn is_self_contained(usize) -> bool;
        fn diagnostics() -> &Diagnostics;
        fn determinism() -> Determinism;
        fn next_deadline_ns() -> Option<TimeNs>;
        fn now_ns() -> TimeNs;
        fn cpu_time(usize) -> Duration;
        fn pids(usize) -> Vec<i32>;
        fn failure() -> Option<Failure>;
        fn buffered_stdin_bytes(usize) -> usize;
    }

    unreachable_methods! {
        mut
        fn advance_to(TimeNs);
        fn allow_long_stalls_until(TimeNs);
        fn focus(usize) -> Option<Debuggee>;
        fn attach_gdb(std::os::unix::net::UnixStream);
        fn break_into_gdb();
        fn dump_stacks(Runtime) -> String;
        fn enable_pdb(fn(&str) -> std::io::Result<()>);
        fn stop_at_failures(usize);
        fn start_pdb(&str);
        fn close_stdin(usize);
        fn execute(SocketCommand);
        fn set_hosts(Vec<Host>);
        fn set_aliases(PathAliases);
        fn add_layer(Layer) -> std::io::Result<()>;
        fn copy_up(&std::path::Path) -> std::io::Result<()>;
        fn set_compute_allowance(Duration);
        fn charge_computation(usize, Duration);
        fn limit_memory(u64);
        fn kill(usize);
        fn lose_power(usize) -> Vec<LostChange>;
        fn sync_disks();
        fn forget_disk(usize);
        fn remount(usize) -> Vec<LostChange>;
        fn set_disk_fault(usize, usize, Option<DiskFault>);
        fn keep_ticking(bool);
        fn terminate(usize);
        fn pause(usize);
        fn resume(usize, TimeNs);
        fn run(&mut Vec<Event>) -> Progress;
        fn send(usize, &[u8]) -> bool;
        fn set_awaited(usize, bool);
        fn shut_down(Duration, impl FnMut(Event));
        fn set_clock_skew(usize, ClockSkew, TimeNs);
        fn set_temp_dir(&std::path::Path);
        fn socket_hubs() -> Vec<PathBuf>;
        fn stub_directory() -> Option<PathBuf>;
        fn start(usize, &Command) -> Result<(), Error>;
        fn take_compute_time(usize) -> Duration;
    }
}

/// Execution statistics. Never constructed on this platform.
#[derive(Debug, Clone, Copy)]
pub struct Stats {
    pub traps: u64,
    pub time_slices: u64,
    pub threads: u64,
}

/// A stub time slice that is always expired.
#[derive(Debug)]
pub struct TimeSlice(());

impl TimeSlice {
    #[must_use]
    pub fn start() -> Self {
        Self(())
    }

    #[must_use]
    pub fn is_expired(&self) -> bool {
        true
    }
}
