//! The global virtual clock, per-process local time, and timer expiration.

use std::time::Duration;

use super::state::{ProcessId, ThreadId, TimerKey};
use super::syscalls::{changes, complete_requests, fd_probe, injected_io};
use super::{World, go_runtime};
use crate::command::TimeNs;
use crate::image::page::{self, PageState, WAKE_SLOT_OPEN};
use crate::memory::TraceeMemory;
use crate::model::clock::{
    ClockKind, NodeClock, RESOLUTION_NS, busy_read_jitter_ns, loop_read_cost_ns, read_cost_ns,
};
use crate::model::go_heap::HeapCounter;
use crate::model::timers::{ExpiredTimer, Timer};
use crate::sys::fd::eventfd_add;

/// Limit on the time in a clock page, which its process can overwrite. It is about two years, so
/// that sums of times cannot overflow.
const MAX_PAGE_TIME_NS: TimeNs = 1 << 56;

impl World {
    /// Advances the clock to `time_ns`, unless that is in the past, and fires expired timers.
    /// Timers due before `time_ns` fire late, so do not advance past [`World::next_deadline_ns`].
    pub fn advance_to(&mut self, time_ns: TimeNs) {
        if time_ns > self.now_ns {
            tracing::debug!(
                from_ns = self.now_ns,
                to_ns = time_ns,
                "advancing the clock"
            );
            changes::on_advance(self, time_ns);
            self.now_ns = time_ns;
            self.network.set_time(time_ns);
            self.disks.write_back(time_ns);
        }

        for ExpiredTimer { key, expirations } in self.timers.expire(self.now_ns) {
            match key {
                TimerKey::Thread(id) => {
                    self.timers.clear(key);
                    self.report_wakeup(id);
                    self.on_wait_timeout(id);
                }
                // An earlier timer may have killed the thread.
                TimerKey::Stall(id) if !self.tasks.threads().contains_key(&id) => {}
                TimerKey::Stall(id) => {
                    self.timers.clear(key);
                    self.scheduler.enqueue(id, self.tasks.thread_name(id));
                }
                TimerKey::TimerFd(process, fd) => {
                    self.on_timer_fd_expired(process, fd, expirations);
                }
                TimerKey::Busy(_) => {
                    self.timers.clear(key);
                }
                TimerKey::Aio(process) => complete_requests(self, process),
                TimerKey::Alarm(process) => self.signal_process(process, libc::SIGALRM),
                TimerKey::Posix(process, timer) => {
                    self.on_posix_timer_expired(process, timer, expirations);
                }
            }
        }
    }

    fn on_timer_fd_expired(&mut self, id: ProcessId, fd: i32, expirations: u64) {
        let Some(process) = self.tasks.processes().get(&id) else {
            return;
        };

        let node = process.node;
        let Some(timer) = process.timer_fds.get(&fd) else {
            return;
        };

        let info = fd_probe::eventfd_info(process.tid, fd);
        let Some(info) = info.filter(|info| info.id == timer.eventfd_id) else {
            // The timerfd was closed. Its number is now unused or refers to another file.
            self.timers.clear(TimerKey::TimerFd(id, fd));
            self.tasks.process_mut(id).timer_fds.remove(&fd);
            return;
        };

        let expirations = expirations.min(info.room);
        if let Some(descriptor) = &timer.descriptor {
            eventfd_add(descriptor, expirations, false);
        } else if let Some(thread) = self.tasks.find_injectable_thread(id) {
            injected_io::add_to_eventfd(self, thread, fd, expirations);
        }
        self.nodes.may_wake.insert(node);
    }

    /// Returns the timestamp for output that the node has just written.
    pub(super) fn node_time_ns(&self, node: usize) -> TimeNs {
        if let Some(id) = self.nodes[node].main
            && let Some(main) = self.tasks.processes().get(&id)
        {
            let latest_ns = self.now_ns + self.settings.lookahead_ns;
            main.event_time_ns().clamp(self.now_ns, latest_ns)
        } else {
            self.now_ns
        }
    }

    /// Returns whether the thread's process is ahead of the global clock by more than the
    /// lookahead.
    pub(crate) fn is_ahead(&self, id: ThreadId) -> bool {
        self.thread_process(id).local_ns > self.now_ns + self.settings.lookahead_ns
    }

    /// Charges the thread's process for reading `clock`, and returns its new local time.
    pub(crate) fn read_clock(&mut self, id: ThreadId, clock: i32) -> TimeNs {
        self.charge_load(id, 0);
        let cost_ns = if self.is_in_clock_loop(id) {
            loop_read_cost_ns(clock)
        } else {
            read_cost_ns(clock, self.thread_process(id).local_ns)
        };
        let least_ns = self.thread_process(id).least_read_ns.into();
        self.charge_time(id, cost_ns.max(least_ns));
        if self.is_ahead(id) {
            self.charge_time(id, busy_read_jitter_ns(self.now_ns));
        }

        self.thread_process(id).local_ns
    }

    /// Advances the local time and CPU time of the thread's process by `ns`.
    pub(crate) fn charge_time(&mut self, id: ThreadId, ns: TimeNs) {
        let process = self.thread_process_mut(id);
        process.local_ns += ns;
        process.cpu_ns += ns;
        let node = process.node;
        self.nodes[node].cpu_ns = self.nodes[node].cpu_ns.saturating_add(ns);
    }

    /// Returns the virtual time that the work of a node's processes has taken, in nanoseconds.
    #[must_use]
    pub fn charged_ns(&self, node: usize) -> TimeNs {
        self.nodes[node].cpu_ns
    }

    /// Returns whether the thread keeps reading clocks, and does not count as busy-waiting.
    fn is_in_clock_loop(&self, id: ThreadId) -> bool {
        self.thread(id).burst.is_in_clock_loop() && !self.thread_process(id).load.is_spinning
    }

    /// Charges a busy process for work with this price, and for its allocations. Call this only at
    /// stops that are the same in every run. Returns the cost.
    pub(super) fn charge_load(&mut self, id: ThreadId, price_ns: TimeNs) -> TimeNs {
        let allocation_ns = go_runtime::sample_allocations(self, id);
        if allocation_ns > 0 {
            self.thread_mut(id).burst.idle_slices = 0;
        }
        let total_ns = price_ns + allocation_ns;
        let cost_ns = self.thread_process_mut(id).load.charge(total_ns);
        self.charge_time(id, cost_ns);
        cost_ns
    }

    /// Charges a busy process for a thread that blocks.
    pub(super) fn charge_wait(&mut self, id: ThreadId, price_ns: TimeNs) {
        let cost_ns = self.charge_load(id, price_ns) + self.pay_for_computation(id);
        if cost_ns > 0 {
            self.try_hold_process(id);
        }
    }

    /// Lets the threads of a node pay `time` in small parts as they block, in place of any earlier
    /// debt. The time is measured on the host, so a run in which they do is not exact.
    pub fn charge_computation(&mut self, node: usize, time: Duration) {
        self.nodes[node].unpaid_ns = time.as_nanos() as TimeNs;
    }

    /// Charges the next part of the node's debt, and returns it.
    fn pay_for_computation(&mut self, id: ThreadId) -> TimeNs {
        let node = self.node_index(id);
        let part_ns = self.nodes[node].unpaid_ns.min(self.settings.lookahead_ns);
        if part_ns > 0 {
            self.nodes[node].unpaid_ns -= part_ns;
            self.charge_time(id, part_ns);
            let reason = "kept computing until it neared its CPU time limit (--cpu-limit), and was \
                          then charged a time that varies between runs";
            self.diagnostics.record_nondeterminism(Some(node), reason);
            // On a faster machine, the program would have had this time for free.
            let excuse = "was slowed down near its CPU time limit, which --cpu-limit can raise";
            self.diagnostics.record_refusal(node, excuse);
        }
        part_ns
    }

    /// Keeps all threads of a process where they are until the global clock has caught up with it.
    /// They would otherwise stop at their next clock read, inside the spin locks of their runtime.
    /// Returns `false` if the process has most of its lookahead left.
    pub(super) fn try_hold_process(&mut self, id: ThreadId) -> bool {
        let next_ns = self.thread_process(id).event_time_ns();
        if next_ns <= self.now_ns + self.settings.lookahead_ns / 4 {
            return false;
        }

        self.thread_process_mut(id).load.busy_until_ns = next_ns;
        let timer = Timer {
            next_ns,
            interval_ns: 0,
        };
        self.timers
            .set(TimerKey::Busy(self.thread(id).process), timer);
        true
    }

    /// Charges virtual time for an empty poll, so that busy-waiting advances the clock.
    pub(crate) fn charge_empty_poll(&mut self, id: ThreadId) {
        let cost_ns = self.thread_process_mut(id).poll_backoff.record_empty_poll();
        self.charge_time(id, cost_ns);
    }

    /// Charges for a yield or an empty `poll`, which may be a turn of an event loop that has work.
    pub(crate) fn charge_loop_turn(&mut self, id: ThreadId) {
        if self.thread_process(id).load.is_spinning {
            self.charge_empty_poll(id);
        } else {
            self.charge_time(id, RESOLUTION_NS);
        }
    }

    /// Returns the clocks of the thread's node.
    pub(crate) fn node_clock(&self, id: ThreadId) -> NodeClock {
        self.nodes[self.node_index(id)].clock
    }

    /// Returns the deadline of a wait that starts now and lasts `duration_ns` on the node's clock.
    pub(crate) fn relative_deadline_ns(&self, id: ThreadId, duration_ns: u64) -> TimeNs {
        let world_ns = self.node_clock(id).to_world_duration_ns(duration_ns);
        self.thread_process(id).local_ns.saturating_add(world_ns)
    }

    /// Returns the time until `deadline_ns`, measured by the node's clock.
    pub(crate) fn remaining_ns(&self, id: ThreadId, deadline_ns: TimeNs) -> u64 {
        // The local time of a blocked process may lag behind the global clock.
        let now_ns = self.thread_process(id).local_ns.max(self.now_ns);
        self.node_clock(id)
            .to_node_duration_ns(deadline_ns.saturating_sub(now_ns))
    }

    /// Returns the virtual time at which the node's `clock` will read `reading_ns`. Remembers a
    /// deadline on the wall clock, because a later jump of that clock does not move it.
    pub(crate) fn absolute_deadline_ns(
        &mut self,
        id: ThreadId,
        clock: i32,
        reading_ns: u64,
    ) -> TimeNs {
        let kind = ClockKind::from_id(clock);
        let index = self.node_index(id);
        let node = &mut self.nodes[index];
        let deadline_ns = node.clock.to_world_time_ns(kind, reading_ns);
        if kind == ClockKind::Wall {
            node.wall_deadline_ns = node.wall_deadline_ns.max(deadline_ns);
        }
        deadline_ns
    }

    /// Returns the current value of `clock` as the thread sees it.
    pub(crate) fn clock_reading_ns(&self, id: ThreadId, clock: i32) -> u64 {
        let process = self.thread_process(id);
        match ClockKind::from_id(clock) {
            ClockKind::Wall => self.node_clock(id).wall_ns(process.local_ns),
            ClockKind::Monotonic => self.node_clock(id).monotonic_ns(process.local_ns),
            ClockKind::Cpu => process.cpu_ns,
        }
    }

    /// Updates the process's local time, CPU time and empty poll count from its clock page, and
    /// performs the futex wake-up that the thread has deferred, if any.
    pub(super) fn read_clock_page(&mut self, id: ThreadId) {
        let tid = self.thread(id).tid;
        let clock = self.node_clock(id);
        let process = self.thread_process_mut(id);
        let Some(page) = &mut process.page else {
            return;
        };
        let Some(bytes) = TraceeMemory(tid).read_array(page::LOCAL_TIME) else {
            return;
        };

        let was_open = page.wake_slot == WAKE_SLOT_OPEN;
        page.update(bytes);
        let wake_slot = page.wake_slot;
        let new_calls = page.calls.wrapping_sub(process.page_calls);
        process.page_calls = page.calls;
        process.poll_backoff.empty_polls = page.empty_polls;

        let page_ns = page.local_ns.min(MAX_PAGE_TIME_NS);
        let elapsed_ns = page_ns.saturating_sub(process.local_ns);
        process.cpu_ns += elapsed_ns;
        // The page's code counts time on the node's clock, without drift. Convert it to world time,
        // so that a drifting clock never reads less than a value that the page already returned.
        process.local_ns += clock.to_world_duration_ns(elapsed_ns);
        let node = process.node;
        self.nodes[node].cpu_ns = self.nodes[node].cpu_ns.saturating_add(elapsed_ns);

        self.thread_mut(id).burst.calls += u64::from(new_calls);
        if was_open && wake_slot != WAKE_SLOT_OPEN {
            go_runtime::perform_deferred_wake(self, id, wake_slot);
        }
    }

    /// Writes the process's current time and clock offsets to its clock page, if they changed.
    pub(super) fn write_clock_page(&mut self, id: ThreadId) {
        let tid = self.thread(id).tid;
        let Some(current) = self.thread_process(id).page else {
            return;
        };

        let offsets = self.page_clock_offsets(id);
        let state = self.page_state(id);
        let process = self.thread_process_mut(id);
        if current != state || process.sites.is_shared {
            process.page = Some(state);
            TraceeMemory(tid).write(page::LOCAL_TIME, &state.to_bytes());
        }

        if process.page_clock_offsets != offsets {
            process.page_clock_offsets = offsets;
            let words = offsets.map(u64::to_le_bytes);
            TraceeMemory(tid).write(page::CLOCK_OFFSETS, words.as_flattened());
        }
    }

    /// Returns the state that the clock page must hold while this thread runs.
    pub(super) fn page_state(&self, id: ThreadId) -> PageState {
        let thread = self.thread(id);
        let process = self.thread_process(id);
        let to_virtual = |real| self.tasks.ids().to_virtual(real).unwrap_or(real);
        // Only the trampolines of patched call sites use the IDs and the wake slot.
        let has_trampolines = !process.sites.next_slots.is_empty();
        let page_id = |real| if has_trampolines { to_virtual(real) } else { 0 };
        let may_defer_wake = has_trampolines && go_runtime::is_go_monitor(&self.tasks, id);

        PageState {
            local_ns: process.local_ns,
            limit_ns: self.now_ns + self.settings.lookahead_ns,
            empty_polls: process.poll_backoff.empty_polls,
            calls: process.page_calls,
            has_runnable_sibling: process.has_yielded && self.has_ready_sibling(id),
            wake_slot: if may_defer_wake { WAKE_SLOT_OPEN } else { 0 },
            is_read_blocked: false,
            trap_reads: process.needs_injected_polls
                || self.network.must_trap_reads(process.node)
                || self.sees_all_socket_calls(),
            trap_calls: self.network.uses_loopback(process.node),
            is_spinning: process.load.is_spinning,
            least_read_ns: process.least_read_ns,
            is_in_clock_loop: self.is_in_clock_loop(id),
            counter_address: process.heap_counter.map_or(0, |counter| counter.address),
            counter_limit: process.heap_counter.map_or(0, HeapCounter::limit_bytes),
            pid: page_id(process.tid),
            tid: page_id(thread.tid),
        }
    }

    /// Returns the offsets that the clock page adds to local time, indexed by clock ID.
    pub(super) fn page_clock_offsets(&self, id: ThreadId) -> [u64; 12] {
        let local_ns = self.thread_process(id).local_ns;
        let offset_ns = |clock| self.clock_reading_ns(id, clock).wrapping_sub(local_ns);
        let wall = offset_ns(libc::CLOCK_REALTIME);
        let monotonic = offset_ns(libc::CLOCK_MONOTONIC);

        // The offset of CPU time changes whenever the global clock advances, so the page falls back
        // to the system call for CPU clocks.
        std::array::from_fn(|clock| match ClockKind::from_id(clock as i32) {
            ClockKind::Wall => wall,
            ClockKind::Monotonic => monotonic,
            ClockKind::Cpu => 0,
        })
    }
}
