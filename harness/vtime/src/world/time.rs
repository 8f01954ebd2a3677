//! The global virtual clock, per-process local time, and timer expiration.

use super::World;
use super::table::{ProcessId, ThreadId, TimerKey, Wait};
use crate::calls::{inside, look};
use crate::command::TimeNs;
use crate::image::page::{self, Moment};
use crate::memory::Memory;
use crate::model::clock::{Kind, NodeClock, READ_NS};
use crate::model::timers::Expired;
use crate::raw::descriptors::tick;

impl World {
    /// Advances the clock to `time_ns`, unless that is in the past, and fires expired timers.
    /// Timers due before `time_ns` fire late, so do not advance past [`World::next_deadline_ns`].
    pub fn advance_to(&mut self, time_ns: TimeNs) {
        self.now_ns = self.now_ns.max(time_ns);
        for Expired { key, times } in self.timers.expire(self.now_ns) {
            match key {
                TimerKey::Thread(id) => {
                    self.timers.clear(key);
                    self.wait_is_over(id);
                }
                TimerKey::Descriptor(process, fd) => self.timer_fd_expired(process, fd, times),
                TimerKey::Alarm(process) => self.send_to_process(process, libc::SIGALRM),
                TimerKey::Posix(process, timer) => self.posix_timer_expired(process, timer, times),
            }
        }
    }

    fn timer_fd_expired(&mut self, id: ProcessId, fd: i32, times: u64) {
        let Some(process) = self.processes.get(&id) else {
            return;
        };
        let node = process.node;
        let Some(timer) = process.timer_fds.get(&fd) else {
            return;
        };
        if look::identity(process.tid, fd) != timer.identity {
            // The timerfd was closed. Its number is now unused or refers to another file.
            self.timers.clear(TimerKey::Descriptor(id, fd));
            self.process_mut(id).timer_fds.remove(&fd);
            return;
        }
        if let Some(descriptor) = &timer.descriptor {
            tick(descriptor, times, false);
        } else if let Some(thread) = self.one_that_waits(id) {
            inside::add_to_counter(self, thread, fd, times);
        }
        self.nodes[node].stirred = true;
    }

    /// Finds a thread of `process` that is parked in a system call and can run an injected call.
    fn one_that_waits(&self, process: ProcessId) -> Option<ThreadId> {
        let waits = |id: &&ThreadId| {
            let wait = self.waits_for(**id);
            !matches!(
                wait,
                None | Some(Wait::Ahead | Wait::Kernel | Wait::Room | Wait::Birth(_))
            )
        };
        self.processes[&process].threads.iter().find(waits).copied()
    }

    /// Returns the timestamp for output that the node has just written.
    pub(super) fn node_time_ns(&self, node: usize) -> TimeNs {
        let main = self.nodes[node].main.and_then(|id| self.processes.get(&id));
        let latest = self.now_ns + self.settings.lookahead_ns;
        main.map_or(self.now_ns, |p| p.local_ns.clamp(self.now_ns, latest))
    }

    /// Returns whether the thread's process is ahead of the global clock by more than the
    /// lookahead.
    pub(crate) fn is_ahead(&self, id: ThreadId) -> bool {
        self.process_of(id).local_ns > self.now_ns + self.settings.lookahead_ns
    }

    /// Charges the thread's process for one clock read and returns its new local time.
    pub(crate) fn read_clock(&mut self, id: ThreadId) -> TimeNs {
        self.spend(id, READ_NS);
        self.process_of(id).local_ns
    }

    /// Advances the local time and CPU time of the thread's process by `ns`.
    pub(crate) fn spend(&mut self, id: ThreadId, ns: TimeNs) {
        let process = self.process_of_mut(id);
        process.local_ns += ns;
        process.cpu_ns += ns;
    }

    /// Charges virtual time for an empty poll, so that busy-waiting advances the clock.
    pub(crate) fn spend_on_idle_look(&mut self, id: ThreadId) {
        let price_ns = self.process_of_mut(id).looks.price_ns();
        self.spend(id, price_ns);
    }

    pub(crate) fn clock_of(&self, id: ThreadId) -> NodeClock {
        self.nodes[self.node_of(id)].clock
    }

    /// Returns the deadline of a wait that starts now and lasts `lasting_ns` on the node's clock.
    pub(crate) fn after_ns(&self, id: ThreadId, lasting_ns: u64) -> TimeNs {
        let real_ns = self.clock_of(id).lasting_ns(lasting_ns);
        self.process_of(id).local_ns.saturating_add(real_ns)
    }

    /// Returns the virtual time at which the node's `clock` will read `shown_ns`.
    pub(crate) fn when_shown_ns(&self, id: ThreadId, clock: i32, shown_ns: u64) -> TimeNs {
        self.clock_of(id).when_shown_ns(Kind::of(clock), shown_ns)
    }

    /// Returns the current value of `clock` as the thread sees it.
    pub(crate) fn shown_ns(&self, id: ThreadId, clock: i32) -> u64 {
        let process = self.process_of(id);
        match Kind::of(clock) {
            Kind::Wall => self.clock_of(id).wall_ns(process.local_ns),
            Kind::Monotonic => self.clock_of(id).monotonic_ns(process.local_ns),
            Kind::Cpu => process.cpu_ns,
        }
    }

    /// Updates the process's local time, CPU time and empty poll count from its clock page.
    pub(super) fn read_page(&mut self, id: ThreadId) {
        let tid = self.thread(id).tid;
        let clock = self.clock_of(id);
        let process = self.process_of_mut(id);
        if let Some(page) = &mut process.page
            && let Some((ns, looks_in_vain)) = page::read(|| Memory(tid).bytes(page::LOCAL))
        {
            (page.local_ns, page.looks_in_vain) = (ns, looks_in_vain);
            process.looks.continue_from(looks_in_vain);
            let shown_ns = ns.saturating_sub(process.local_ns);
            process.cpu_ns += shown_ns;
            // The page ignores drift, and a clock must not fall behind a value it has returned.
            process.local_ns += clock.lasting_ns(shown_ns);
        }
    }

    /// Writes the process's current time and clock offsets to its clock page, if they changed.
    pub(super) fn write_page(&mut self, id: ThreadId) {
        let tid = self.thread(id).tid;
        let Some(known) = self.process_of(id).page else {
            return;
        };
        let (bases, moment) = (self.page_bases(id), self.moment(id));
        let process = self.process_of_mut(id);
        if known != moment {
            process.page = Some(moment);
            Memory(tid).write(page::LOCAL, &moment.to_bytes());
        }
        if process.page_bases != bases {
            process.page_bases = bases;
            let bytes: Vec<u8> = bases.iter().flat_map(|b| b.to_le_bytes()).collect();
            Memory(tid).write(page::BASES, &bytes);
        }
    }

    /// Returns the state that the clock page must hold while this thread runs.
    pub(super) fn moment(&self, id: ThreadId) -> Moment {
        let (thread, process) = (self.thread(id), self.process_of(id));
        let shown = |real| self.ids.to_virtual(real).unwrap_or(real);
        // Only the trampolines of patched call sites read the IDs.
        let asks = !process.sites.next.is_empty();
        Moment {
            local_ns: process.local_ns,
            limit_ns: self.now_ns + self.settings.lookahead_ns,
            looks_in_vain: process.looks.in_vain(),
            has_others: process.gives_way && self.has_ready_sibling(id),
            traps_reads: process.looks_from_inside,
            ids: if asks {
                [shown(process.tid), shown(thread.tid)]
            } else {
                [0; 2]
            },
        }
    }

    /// Returns the offsets that the clock page adds to local time, indexed by clock ID.
    pub(super) fn page_bases(&self, id: ThreadId) -> [u64; 12] {
        let local_ns = self.process_of(id).local_ns;
        let [wall, monotonic] = [libc::CLOCK_REALTIME, libc::CLOCK_MONOTONIC]
            .map(|clock| self.shown_ns(id, clock).wrapping_sub(local_ns));
        // The offset of CPU time changes whenever the global clock advances, so the page falls back
        // to the system call for CPU clocks.
        std::array::from_fn(|clock| match Kind::of(i32::try_from(clock).unwrap_or(0)) {
            Kind::Wall => wall,
            Kind::Monotonic => monotonic,
            Kind::Cpu => 0,
        })
    }
}
