//! Suspends threads at seeded points, in order to expose races.
//!
//! This file decides on a switch, and has the points that every program offers: its system calls,
//! and the moments at which its threads start or wake up. Programs with threads have more:
//!
//! - `breakpoints`: the synchronization operations in machine code.
//! - `python`: the points at which CPython can hand over its interpreter lock.
//!
//! A run without exploration has only the stalls of `late_work`.

pub(super) mod breakpoints;
mod late_work;
pub(super) mod python;

use syscalls::Sysno;

use super::World;
use super::state::{ThreadId, ThreadState, TimerKey};
use crate::command::{SchedulingPolicy, Settings, TimeNs};
use crate::model::entropy::stable_hash;
use crate::model::late_work::LateWakeups;
use crate::model::stall_lengths::{LONG_STALL_NS, StallLengths};
use crate::model::switch_log::{SwitchIndex, SwitchLog};
use crate::model::timers::Timer;
use crate::switch::{Actor, Switch, SwitchPoint};

/// A goroutine only yields in place of a shorter stall, which has the same effect and is cheaper.
const MIN_GOROUTINE_STALL_NS: TimeNs = 50_000;

/// The state of exploration that all nodes share.
pub(super) struct Explorer {
    lengths: StallLengths,
    late_wakeups: LateWakeups,
    log: SwitchLog,
    pub(super) executables: breakpoints::SiteCache,
}

impl Explorer {
    pub(super) fn new(settings: &Settings) -> Self {
        let seed = match settings.schedule {
            SchedulingPolicy::Fair => 0,
            SchedulingPolicy::Explore { seed, .. } => seed,
        };
        Self {
            lengths: StallLengths::new(seed, settings.stall_budget_ns.unwrap_or(0)),
            late_wakeups: LateWakeups::default(),
            log: SwitchLog::default(),
            executables: breakpoints::SiteCache::default(),
        }
    }
}

/// An occasion for a switch.
#[derive(Clone, Copy)]
enum Occasion<'a> {
    /// A system call with this number. The thread can only yield, because it may hold a lock of its
    /// runtime.
    Syscall(i64),
    /// The end of a wait in this system call.
    Wakeup(i64),
    /// The breakpoint at this address.
    Breakpoint(u64),
    /// An instruction at which the hook in Python has already chosen to switch.
    Python(&'a [u8]),
}

/// A switch that the caller must carry out.
struct Decision {
    index: SwitchIndex,
    stall_ns: TimeNs,
}

impl World {
    /// Lets long stalls happen, as long as they end by `deadline_ns`. At first there are none.
    pub fn allow_long_stalls_until(&mut self, deadline_ns: TimeNs) {
        self.explorer.lengths.deadline_ns = deadline_ns;
    }

    /// Returns the last 20,000 switches that have been forced, oldest first.
    #[must_use]
    pub fn switches(&self) -> Vec<Switch> {
        self.explorer.log.to_vec()
    }

    pub(super) fn is_exploring(&self) -> bool {
        self.settings.schedule != SchedulingPolicy::Fair
    }

    /// Returns whether exploration stalls threads, which all switches at locks need.
    pub(super) fn may_stall(&self) -> bool {
        self.is_exploring() && self.settings.stall_budget_ns.is_some()
    }

    /// Decides whether the thread yields after the system call `number`.
    pub(super) fn draw_yield(&mut self, id: ThreadId, number: i64) -> bool {
        let occasion = Occasion::Syscall(number);
        self.draw_switch(
            id,
            Actor::Thread(id.into()),
            occasion,
            &syscall_point(number),
        )
        .is_some()
    }

    /// Reports that a thread starts work of its own accord, which could race with requests.
    pub(super) fn report_wakeup(&mut self, id: ThreadId) {
        if !self.may_stall() || !self.tasks.threads().contains_key(&id) {
            return;
        }
        if self.thread_process(id).threads.len() > 1 {
            let node = self.node_index(id);
            self.nodes[node].has_wakeup = true;
            self.nodes.may_have_events.insert(node);
        }
    }

    /// May stall a thread that is about to start or to wake up. Returns whether it did.
    pub(super) fn try_delay_wakeup(&mut self, id: ThreadId) -> bool {
        let thread = self.thread_mut(id);
        let is_new = thread.last_slice == 0;
        let was_stalled = std::mem::take(&mut thread.was_stalled);
        if was_stalled || (!is_new && thread.blocked_at_ns.is_none()) {
            return false;
        }

        let (call, point) = if is_new {
            (libc::SYS_clone, SwitchPoint::Start)
        } else {
            (thread.blocked_in, syscall_point(thread.blocked_in))
        };
        let stall_ns = if self.may_stall() {
            let actor = Actor::Thread(id.into());
            let decision = self.draw_switch(id, actor, Occasion::Wakeup(call), &point);
            decision.map(|decision| decision.stall_ns)
        } else {
            self.draw_lateness(id, call, point)
        };
        if let Some(stall_ns) = stall_ns {
            self.stall(id, stall_ns);
        }
        stall_ns.is_some()
    }

    /// Keeps a runnable thread out of the run queue for some time, as a busy machine would.
    pub(super) fn stall(&mut self, id: ThreadId, stall_ns: TimeNs) {
        let timer = Timer {
            next_ns: self.thread_time_ns(id) + stall_ns,
            interval_ns: 0,
        };
        self.timers.set(TimerKey::Stall(id), timer);

        let thread = self.thread_mut(id);
        thread.state = ThreadState::Ready;
        thread.was_stalled = true;
    }

    /// Returns the time that the thread sees, without the nanoseconds that clock reads have added.
    fn thread_time_ns(&self, id: ThreadId) -> TimeNs {
        self.thread_process(id).event_time_ns().max(self.now_ns)
    }

    /// Decides whether `actor`, which runs on the thread `id`, is suspended. Records it if so.
    fn draw_switch(
        &mut self,
        id: ThreadId,
        actor: Actor,
        occasion: Occasion<'_>,
        point: &SwitchPoint,
    ) -> Option<Decision> {
        let (kind, detail) = match occasion {
            Occasion::Syscall(number) => (number.cast_unsigned(), &b""[..]),
            Occasion::Wakeup(number) => (number.cast_unsigned(), &b"wakeup"[..]),
            Occasion::Breakpoint(address) => (address, &b"breakpoint"[..]),
            Occasion::Python(site) => (0, site),
        };
        let is_goroutine = matches!(actor, Actor::Goroutine(_));
        let mut name = self.tasks.thread_name(id);
        if is_goroutine {
            // Any thread may run it.
            name.virtual_tid = self.tasks.virtual_pid(self.thread(id).process);
        }
        let switch_id = self.scheduler.draw(name, kind, detail)?;
        if !matches!(occasion, Occasion::Python(_)) && !self.scheduler.is_switch(switch_id) {
            return None;
        }

        let node = name.node;
        let time_ns = self.thread_time_ns(id);
        let lengths = &mut self.explorer.lengths;
        let mut stall_ns = match (&self.settings.switches, occasion) {
            (Some(switches), _) => lengths.limit(*switches.get(&switch_id)?, time_ns),
            (None, Occasion::Syscall(..)) => 0,
            (None, _) => lengths.draw(
                switch_id,
                stable_hash(&[node as u64, kind], detail),
                node,
                time_ns,
            ),
        };
        // Short stalls stay as they are, and so does the schedule up to the first long one.
        if stall_ns >= LONG_STALL_NS
            && let Some(max_ns) = self.settings.max_stall_ns
        {
            stall_ns = stall_ns.min(max_ns);
        }
        if is_goroutine && stall_ns < MIN_GOROUTINE_STALL_NS {
            stall_ns = 0;
        }
        if stall_ns >= LONG_STALL_NS {
            self.nodes[node].long_stalls_ns.push(stall_ns);
            self.nodes.may_have_events.insert(node);
        }

        let index = self.explorer.log.push(Switch {
            id: switch_id,
            node,
            time_ns,
            stall_ns,
            thread: actor,
            point: point.clone(),
            overtakers: Vec::new(),
        });
        Some(Decision { index, stall_ns })
    }
}

fn syscall_point(number: i64) -> SwitchPoint {
    SwitchPoint::Syscall(Sysno::new(number as usize).map_or("unknown", |call| call.name()))
}
