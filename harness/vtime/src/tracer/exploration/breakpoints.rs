//! Switches at the synchronization operations in machine code, by means of breakpoints.
//!
//! A thread passes a breakpoint by removing it. The next stop of its process puts it back, while
//! the process has credit. That bounds the overhead, and rare operations are still always seen.
//!
//! A goroutine is suspended as Go's own signal handler does it, with a call of
//! `runtime.asyncPreempt`. It then returns to its breakpoint, and is preempted again until its time
//! is up.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::rc::Rc;

use super::Occasion;
use crate::arch::{self, BREAKPOINT_PC_OFFSET, Registers, exploration};
use crate::command::TimeNs;
use crate::debuggee::Runtime;
use crate::image::sync_sites::{SyncSites, Unexplorable};
use crate::memory::TraceeMemory;
use crate::model::runtimes;
use crate::switch::{Actor, SwitchPoint};
use crate::sys::executable::map_executable;
use crate::sys::trace::{self, Tid};
use crate::tracer::instrumentation::{Breakpoints, Instrumentation, Waiter};
use crate::tracer::state::ThreadId;
use crate::tracer::{World, executables};

/// Limit on the bytes of executables that one run searches.
const MAX_SEARCHED_BYTES: u64 = 400 << 20;

/// Limit on the sites of all executables of one run.
const MAX_TOTAL_SITES: usize = 200_000;

/// The stack space that `runtime.asyncPreempt` may need (`stackNosplit`).
const PREEMPT_STACK_BYTES: u64 = 800;

/// Limit on the threads of a process that wait at breakpoints.
const MAX_WAITERS: usize = 8;

/// The number of steps in which a goroutine's stall passes. Other goroutines run between them.
const STALL_STEPS: u64 = 4;

/// The sites of each executable, by its device, inode number and time of change.
#[derive(Default)]
pub(crate) struct SiteCache {
    entries: BTreeMap<(u64, u64, i64), Result<Rc<SyncSites>, Unexplorable>>,
    searched_bytes: u64,
    site_count: usize,
}

impl SiteCache {
    /// Returns the sites of the executable that `tid` runs, whose real path is `path`.
    fn get(
        &mut self,
        tid: Tid,
        path: &Path,
    ) -> std::io::Result<Result<Rc<SyncSites>, Unexplorable>> {
        let link = format!("/proc/{tid}/exe");
        let metadata = fs::metadata(&link)?;
        let key = (metadata.dev(), metadata.ino(), metadata.ctime_nsec());
        if let Some(known) = self.entries.get(&key) {
            return Ok(known.clone());
        }
        if self.searched_bytes + metadata.len() > MAX_SEARCHED_BYTES
            || self.site_count > MAX_TOTAL_SITES
        {
            return Ok(Err(Unexplorable::Unreadable));
        }

        let result = SyncSites::find(&map_executable(tid)?, path, executables::is_go_program(tid))
            .map(Rc::new);
        self.searched_bytes += metadata.len();
        self.site_count += result.as_ref().map_or(0, |found| found.sites.len());
        self.entries.insert(key, result.clone());
        Ok(result)
    }
}

impl World {
    /// Sets the breakpoints of a process that has started a thread, or notes that it cannot.
    pub(in crate::tracer) fn instrument(&mut self, id: ThreadId) {
        if !matches!(
            self.thread_process(id).instrumentation,
            Instrumentation::Pending
        ) {
            return;
        }
        self.thread_process_mut(id).instrumentation = Instrumentation::None;

        let tid = self.thread(id).tid;
        let path = fs::read_link(format!("/proc/{tid}/exe")).unwrap_or_default();
        let result = match runtimes::from_name(&path) {
            // The threads belong to the runtime.
            Runtime::Node => {
                self.thread_process_mut(id).instrumentation =
                    Instrumentation::EventLoops(BTreeSet::new());
                return;
            }
            Runtime::Python => Err(Unexplorable::PythonHook),
            Runtime::Java => Err(Unexplorable::Java),
            Runtime::Go | Runtime::Native => {
                let result = self.explorer.executables.get(tid, &path);
                self.failures
                    .check_resources(result)
                    .unwrap_or(Err(Unexplorable::Unreadable))
            }
        };

        match result {
            Ok(program) => {
                let breakpoints = Breakpoints::insert(tid, program, self.thread_process(id).entry);
                self.thread_process_mut(id).instrumentation =
                    Instrumentation::Breakpoints(breakpoints);
            }
            Err(reason) => self.note_unexplorable(id, &reason),
        }
    }

    /// Handles an `epoll_ctl` call, by which a worker of Node.js is recognized.
    pub(in crate::tracer) fn on_event_loop(&mut self, id: ThreadId) {
        /// Those of the main thread, and of the scheduler for delayed tasks.
        const RUNTIME_LOOPS: usize = 2;

        let tid = self.thread(id).tid;
        let instrumentation = &mut self.thread_process_mut(id).instrumentation;
        if let Instrumentation::EventLoops(threads) = instrumentation {
            threads.insert(tid);
            if threads.len() > RUNTIME_LOOPS {
                *instrumentation = Instrumentation::None;
                self.note_unexplorable(id, &Unexplorable::NodeWorkers);
            }
        }
    }

    fn note_unexplorable(&mut self, id: ThreadId, reason: &Unexplorable) {
        let note = format!("{}, because {reason}", crate::switch::SHALLOW_EXPLORATION);
        self.diagnostics
            .record_note(Some(self.node_index(id)), note);
    }

    /// Returns the breakpoints of the thread's process, if it has any.
    pub(in crate::tracer) fn breakpoints(&mut self, id: ThreadId) -> Option<&mut Breakpoints> {
        match &mut self.thread_process_mut(id).instrumentation {
            Instrumentation::Breakpoints(breakpoints) => Some(breakpoints),
            _ => None,
        }
    }

    /// Handles a `SIGTRAP` of the running thread. Returns `None` if it has another cause.
    pub(in crate::tracer) fn on_breakpoint(&mut self, id: ThreadId) -> Option<()> {
        let tid = self.thread(id).tid;
        let breakpoints = self.breakpoints(id)?;
        let mut registers = arch::get_registers(tid)?;
        // Every site is longer than a breakpoint, so no other stop has this instruction pointer.
        let address = registers
            .instruction_pointer()
            .wrapping_sub(BREAKPOINT_PC_OFFSET);
        let (site, point) = breakpoints.on_hit(tid, address)?;
        registers.set_instruction_pointer(address);

        let go_preempt = breakpoints.go_preempt();
        let actor = match go_preempt {
            Some(_) => Actor::Goroutine(exploration::goroutine(&registers)),
            None => Actor::Thread(id.into()),
        };
        self.read_clock_page(id);

        let hit = Hit {
            id,
            tid,
            actor,
            site,
            point,
            registers,
        };
        let Some(delay_ns) = self.choose_delay(&hit) else {
            return self.pass(&hit);
        };
        if let Some(function) = go_preempt {
            exploration::push_call(&mut registers, function, TraceeMemory(tid));
        }
        arch::set_registers(tid, &registers);
        if delay_ns == 0 {
            self.resume_thread(id);
        } else {
            self.stall(id, delay_ns);
        }
        Some(())
    }

    /// Returns `None` if the actor passes its breakpoint. Otherwise, it must come back to it, and
    /// the result is the time for which its thread stalls first.
    fn choose_delay(&mut self, hit: &Hit) -> Option<TimeNs> {
        let now_ns = self.thread_time_ns(hit.id);
        let breakpoints = self.breakpoints(hit.id)?;
        let waiter = breakpoints.waiters.remove(&hit.actor);
        if !hit.has_stack_space() {
            return None;
        }
        if let Some(waiter) = waiter
            && waiter.site == hit.site
        {
            return breakpoints.keep_waiting(hit.actor, waiter, now_ns);
        }
        if breakpoints.waiters.len() >= MAX_WAITERS {
            return None;
        }

        let decision = self.draw_switch(
            hit.id,
            hit.actor,
            Occasion::Breakpoint(hit.site),
            &hit.point,
        )?;
        let breakpoints = self.breakpoints(hit.id)?;
        let waiter = Waiter {
            site: hit.site,
            switch: decision.index,
            until_ns: now_ns + decision.stall_ns,
            step_ns: decision.stall_ns.div_ceil(STALL_STEPS),
            is_idle: true,
        };
        breakpoints.waiters.insert(hit.actor, waiter);
        match hit.actor {
            Actor::Thread(_) => Some(decision.stall_ns),
            Actor::Goroutine(_) => Some(0),
        }
    }

    /// Lets the thread execute the instruction under its breakpoint.
    fn pass(&mut self, hit: &Hit) -> Option<()> {
        arch::set_registers(hit.tid, &hit.registers);
        let Instrumentation::Breakpoints(breakpoints) =
            &mut self.tasks.thread_process_mut(hit.id).instrumentation
        else {
            return None;
        };
        breakpoints.remove(hit.tid, hit.site);
        for waiter in breakpoints.waiters.values() {
            self.explorer
                .log
                .add_overtaker(waiter.switch, hit.actor, &hit.point);
        }

        // The runtime can switch to a waiting goroutine without any stop.
        let is_needed =
            matches!(hit.actor, Actor::Goroutine(_)) && breakpoints.is_awaited(hit.site);
        if is_needed || breakpoints.can_afford_step() {
            trace::single_step(hit.tid, 0);
            let has_stepped = self.wait_for_signal(hit.id, libc::SIGTRAP);
            if !has_stepped {
                return Some(());
            }
            self.breakpoints(hit.id)?.reinsert(hit.tid);
        }
        self.resume_thread(hit.id);
        Some(())
    }
}

/// The arrival of a thread or a goroutine at a breakpoint.
struct Hit {
    id: ThreadId,
    tid: Tid,
    actor: Actor,
    /// The address at link time.
    site: u64,
    point: SwitchPoint,
    /// The registers as they were before the breakpoint.
    registers: Registers,
}

impl Hit {
    /// Returns whether the stack has room for a preemption.
    fn has_stack_space(&self) -> bool {
        let Actor::Goroutine(address) = self.actor else {
            return true;
        };
        // `runtime.g` starts with the lower bound of the stack.
        TraceeMemory(self.tid).read_u64(address).is_some_and(|low| {
            self.registers.stack_pointer().saturating_sub(low) >= PREEMPT_STACK_BYTES
        })
    }
}
