//! The breakpoints that exploration has set in one process. See `exploration/breakpoints.rs`.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use crate::arch::BREAKPOINT;
use crate::command::TimeNs;
use crate::image::sync_sites::SyncSites;
use crate::memory::TraceeMemory;
use crate::model::switch_log::SwitchIndex;
use crate::switch::{Actor, SwitchPoint};
use crate::sys::trace::{self, Tid};

/// The hits that a process may have at first. A short test is thus explored completely.
const MAX_CREDIT: i64 = 2_000;

/// The first part of that credit, during which no operation at all is missed.
const STEP_CREDIT: i64 = 300;

/// The hits that a process earns with [`REFILL_CALLS`] system calls. They come all at once, so that
/// a whole request is seen.
const REFILL_CREDIT: i64 = 100;
const REFILL_CALLS: u64 = 300;

/// The progress of instrumenting a process.
#[derive(Default)]
pub(crate) enum Instrumentation {
    /// The process gets no breakpoints.
    #[default]
    None,
    /// The process gets them with its second thread.
    Pending,
    Breakpoints(Breakpoints),
    /// The process is Node.js, and these threads have an event loop.
    EventLoops(BTreeSet<Tid>),
}

impl Instrumentation {
    /// Returns the state of a forked child, which has the same code but none of the other threads.
    pub(super) fn fork(&self) -> Self {
        match self {
            Self::None | Self::EventLoops(_) => Self::None,
            Self::Pending => Self::Pending,
            Self::Breakpoints(parent) => {
                Self::Breakpoints(Breakpoints::new(Rc::clone(&parent.program), parent.bias))
            }
        }
    }
}

/// The breakpoints of one process. A site is an address at link time.
pub(crate) struct Breakpoints {
    program: Rc<SyncSites>,
    /// The difference between the addresses in memory and those at link time.
    bias: u64,
    /// The sites that have their original code at present.
    removed: BTreeSet<u64>,
    credit: i64,
    calls: u64,
    pub(super) waiters: BTreeMap<Actor, Waiter>,
}

/// A thread or a goroutine that was suspended at a site.
pub(super) struct Waiter {
    pub(super) site: u64,
    pub(super) switch: SwitchIndex,
    pub(super) until_ns: TimeNs,
    /// The longest time for which a goroutine may keep its thread from running others.
    pub(super) step_ns: TimeNs,
    /// Whether nothing has happened in the process since the goroutine was last preempted.
    pub(super) is_idle: bool,
}

impl Breakpoints {
    fn new(program: Rc<SyncSites>, bias: u64) -> Self {
        Self {
            program,
            bias,
            removed: BTreeSet::new(),
            credit: MAX_CREDIT,
            calls: 0,
            waiters: BTreeMap::new(),
        }
    }

    /// Sets a breakpoint at every site of a program whose entry point is at `entry` in memory.
    pub(super) fn insert(tid: Tid, program: Rc<SyncSites>, entry: u64) -> Self {
        let bias = entry.wrapping_sub(program.entry);
        let mut breakpoints = Self::new(program, bias);
        breakpoints.removed.extend(breakpoints.program.sites.keys());
        breakpoints.reinsert(tid);
        breakpoints
    }

    /// Returns the address of `runtime.asyncPreempt` in a Go process.
    pub(super) fn go_preempt(&self) -> Option<u64> {
        Some(self.program.go_preempt?.wrapping_add(self.bias))
    }

    /// Counts a stop at `address`, and returns its site. Returns `None` if there is none.
    pub(super) fn on_hit(&mut self, tid: Tid, address: u64) -> Option<(u64, SwitchPoint)> {
        let site = address.wrapping_sub(self.bias);
        let point = self.program.sites.get(&site)?.point.clone();
        self.credit = (self.credit - 1).max(-MAX_CREDIT);
        if self.credit == -MAX_CREDIT {
            // A loop keeps passing a site that is awaited.
            self.waiters.clear();
        }
        self.reinsert(tid);
        Some((site, point))
    }

    pub(super) fn on_syscall(&mut self, tid: Tid) {
        self.calls += 1;
        if self.calls.is_multiple_of(REFILL_CALLS) {
            self.credit = (self.credit + REFILL_CREDIT).min(MAX_CREDIT);
        }
        self.reinsert(tid);
    }

    /// Restores the original code of a site.
    pub(super) fn remove(&mut self, tid: Tid, site: u64) {
        self.patch(tid, site, self.program.sites[&site].original);
        self.removed.insert(site);
        // Without credit, a busy goroutine must not keep the time from passing.
        if self.credit > 0 {
            self.clear_idle_flags();
        }
    }

    /// Puts removed breakpoints back. Call this only at stops that are the same in every run.
    pub(super) fn reinsert(&mut self, tid: Tid) {
        let sites: Vec<u64> = if self.credit > 0 {
            self.removed.iter().copied().collect()
        } else {
            self.waiters.values().map(|waiter| waiter.site).collect()
        };
        for site in sites {
            let was_removed = self.removed.remove(&site);
            if was_removed {
                self.patch(tid, site, BREAKPOINT);
            }
        }
    }

    /// Returns whether a breakpoint may be put back at once, which takes a single step. Otherwise,
    /// a loop with only one site stops only in its first iteration.
    pub(super) fn can_afford_step(&self) -> bool {
        self.credit > MAX_CREDIT - STEP_CREDIT
    }

    /// Returns whether a suspended thread will come back to `site`.
    pub(super) fn is_awaited(&self, site: u64) -> bool {
        self.waiters.values().any(|waiter| waiter.site == site)
    }

    /// Handles a waiter that has come back to its site. Returns `None` if its time is up, and
    /// otherwise the time for which its thread stalls. Time passes only if nothing else happens.
    pub(super) fn keep_waiting(
        &mut self,
        actor: Actor,
        waiter: Waiter,
        now_ns: TimeNs,
    ) -> Option<TimeNs> {
        if now_ns >= waiter.until_ns {
            return None;
        }

        let is_idle = waiter.is_idle;
        self.waiters.insert(actor, waiter);
        let mut delay_ns = 0;
        if is_idle {
            let pending = self
                .waiters
                .values()
                .filter(|waiter| waiter.until_ns > now_ns);
            delay_ns = pending
                .map(|waiter| waiter.step_ns.min(waiter.until_ns - now_ns))
                .min()?;
            self.clear_idle_flags();
        }
        self.waiters.get_mut(&actor)?.is_idle = true;
        Some(delay_ns)
    }

    fn clear_idle_flags(&mut self) {
        for waiter in self.waiters.values_mut() {
            waiter.is_idle = false;
        }
    }

    /// Writes `code` at a site. That fails only if the program has unmapped its own code.
    fn patch(&self, tid: Tid, site: u64, code: [u8; BREAKPOINT.len()]) {
        let address = site.wrapping_add(self.bias);
        if let Some(mut word) = TraceeMemory(tid).read_array::<8>(address) {
            word[..code.len()].copy_from_slice(&code);
            trace::poke(tid, address, &word);
        }
    }
}
