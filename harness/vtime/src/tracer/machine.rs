//! The real machine on which the programs run.

use std::io;
use std::marker::PhantomData;

use super::executables::ExecutableCache;
use crate::arch::InstructionEmulator;
use crate::capabilities::HostCapabilities;
use crate::model::determinism::Diagnostics;
use crate::model::footprint::Footprint;
use crate::sys::affinity::{AffinityGuard, pin_to_one_cpu};
use crate::sys::launch::Tracee;
use crate::sys::trace::Tid;

/// The CPU that the tracer shares with the programs, and the means of hiding it from them.
pub(crate) struct Machine {
    pub(crate) capabilities: HostCapabilities,
    pub(super) instructions: InstructionEmulator,
    pub(super) executables: ExecutableCache,
    _affinity: AffinityGuard,
    /// Both `ptrace` and the affinity belong to the creating thread.
    _not_send: PhantomData<*const ()>,
}

impl Machine {
    /// Pins the calling thread to one CPU until the result is dropped.
    pub(super) fn claim() -> io::Result<Self> {
        Ok(Self {
            _affinity: pin_to_one_cpu()?,
            capabilities: HostCapabilities::default(),
            instructions: InstructionEmulator::default(),
            executables: ExecutableCache::default(),
            _not_send: PhantomData,
        })
    }

    /// Records the features of the machine that could not be hidden from a new process.
    pub(super) fn on_launch(&mut self, tracee: &Tracee, diagnostics: &mut Diagnostics) {
        self.capabilities.can_disable_aslr &= tracee.aslr_disabled;
        self.capabilities.can_trap_tsc &= tracee.traps_tsc;
        if !tracee.aslr_disabled {
            diagnostics.record_nondeterminism(
                None,
                "memory addresses vary between runs because ASLR cannot be disabled (a \
                 container's seccomp profile may block the personality system call)",
            );
        }

        if !tracee.traps_tsc {
            diagnostics.record_nondeterminism(
                None,
                "reads of the CPU's timestamp counter cannot be intercepted",
            );
        }
    }

    /// Handles a new program from which the CPU's random number generator could not be hidden.
    /// `entry` is the value of `AT_ENTRY`. Returns `false` if the program still uses the generator.
    pub(super) fn avoid_hardware_rng(&mut self, tid: Tid, entry: u64) -> bool {
        self.capabilities.can_hide_hardware_rng = false;
        self.executables.replace_random_device(tid, entry)
    }
}

impl Footprint for Machine {
    fn footprint_bytes(&self) -> usize {
        self.executables.footprint_bytes()
    }
}
