//! Handles threads that spin or that block in the kernel in a way that is not modeled.
//!
//! Spinning is detected by CPU time rather than wall-clock time, so that a loaded machine is not
//! mistaken for a spinning program.

use std::fmt;
use std::rc::Rc;

use syscalls::Sysno;

use super::World;
use super::table::{self, Resume, ThreadId, Wait};
use crate::command::TimeNs;
use crate::memory::Memory;
use crate::raw::descriptors::borrow;
use crate::raw::trace::{self, Stop, Waited};
use crate::raw::watch::{Doing, TICK_MS, doing};

/// Interval, in ticks, between checks on a thread that runs without stopping.
const PATIENCE_TICKS: u32 = 5;

/// CPU time, in ticks, that a thread may use without a stop before it is preempted. The lower
/// `SPIN_AGAIN_TICKS` applies once the thread is known to spin.
const SPIN_TICKS: u64 = 30;
const SPIN_AGAIN_TICKS: u64 = 2;

/// Virtual time that a spinning thread is charged for a time slice. It is constant, so that times
/// are reproducible, and at most the CPU time of the slice, so that a computation that meets a
/// deadline in real time also meets it here.
const SPIN_NS: TimeNs = SPIN_AGAIN_TICKS * TICK_MS * 1_000_000;

/// Initial delay before a blocked call is retried. The delay doubles up to [`RETRY_MOST_NS`].
const RETRY_NS: TimeNs = 1_000_000;
const RETRY_MOST_NS: TimeNs = 1_000_000_000;

/// Samples of the running thread's state, taken since its last stop.
#[derive(Debug, Default)]
pub(super) struct Watched {
    ticks: u32,
    first: Option<Doing>,
    last: Option<Doing>,
}

impl World {
    /// Handles a watchdog tick that arrived while waiting for the running thread to stop.
    pub(super) fn tick(&mut self, id: ThreadId, watched: &mut Watched) {
        self.ticks += 1;
        watched.ticks += 1;
        // The thread may be blocked on a full stdout or stderr pipe.
        let node = self.node_of(id);
        self.drain(node);
        self.reap_what_an_execution_ended(id);
        let Some(seen) = doing(self.thread(id).tid) else {
            return;
        };
        let first = *watched.first.get_or_insert(seen);
        let before = watched.last.replace(seen);
        if seen.state == 'S' && before == Some(seen) && self.waits_for_room(id) {
            return;
        }
        let waited_before = self.thread(id).tried_at_turn.is_some();
        let has_spun = self.thread(id).preempted_at_ticks.is_some();
        if !waited_before && !has_spun && !watched.ticks.is_multiple_of(PATIENCE_TICKS) {
            return;
        }
        match seen.state {
            'Z' | 'X' => self.leave_with_all(id, -1),
            // A disk wait (state D) ends on its own, and the tracee cannot observe its duration.
            'S' if before == Some(seen) => self.kernel_made_it_wait(id),
            'R' => {
                let limit = if has_spun {
                    SPIN_AGAIN_TICKS
                } else {
                    SPIN_TICKS
                };
                if seen.cpu_ticks - first.cpu_ticks >= limit {
                    self.preempt(id, first.cpu_ticks, seen.cpu_ticks);
                    *watched = Watched::default();
                }
            }
            _ => {}
        }
    }

    /// Interrupts a CPU-bound thread and, unless it can resume deterministically, charges it
    /// virtual time. The arguments are the first and last samples of its CPU time in this time
    /// slice.
    fn preempt(&mut self, id: ThreadId, first_ticks: u64, last_ticks: u64) {
        let node = self.node_of(id);
        let known_ns = self.process_of(id).local_ns;
        let before_ticks = self.thread(id).preempted_at_ticks;
        // The slice began up to one tick before the first sample.
        let began_ticks = first_ticks.saturating_sub(1).max(before_ticks.unwrap_or(0));
        let ticks = last_ticks.saturating_sub(began_ticks);
        if !self.take_off(id) {
            return;
        }
        // A thread that reads the clock may be busy-waiting for a deadline. It sees time pass, so
        // this does not count as an endless loop.
        let has_looked = self.process_of(id).local_ns != known_ns;
        if !has_looked {
            self.nodes[node].computed_ticks += ticks;
        }
        let thread = self.thread_mut(id);
        thread.preempted_at_ticks = before_ticks.and(Some(last_ticks));
        thread.slices_with_clock_reads += u32::from(has_looked);
        // A single read may have come before the computation.
        let needs_time = thread.slices_with_clock_reads > 1 || !self.nodes[node].out.is_empty();
        if self.nodes[node].is_awaited && !needs_time && self.is_self_contained(node) {
            // Nothing else runs and no time passes, so the run stays deterministic.
            return self.go_on(id);
        }
        let what = "ran for a long time without a system call, and was preempted at a point that \
                    varies between runs";
        self.ledger.lowers(Some(node), what);
        self.spend(id, SPIN_NS);
        let thread = self.thread_mut(id);
        thread.preempted_at_ticks = Some(last_ticks);
        thread.tried_at_turn = None;
        let until_ns = self.process_of(id).local_ns;
        self.park(id, Wait::Kernel, Some(until_ns));
    }

    /// Parks a thread that is blocked writing to a full pipe or socket. Whether such a write blocks
    /// depends only on earlier reads and writes, so it is deterministic. Returns `false` if the
    /// thread is blocked for another reason.
    fn waits_for_room(&mut self, id: ThreadId) -> bool {
        let tid = self.thread(id).tid;
        let Some(blocked) = Blocked::of(tid).filter(Blocked::is_for_room) else {
            return false;
        };
        if !self.take_off(id) {
            return true;
        }
        let Some(registers) = trace::registers(tid) else {
            return true;
        };
        if !registers.was_interrupted(Memory(tid)) {
            let node = self.node_of(id);
            let what = format!("made a partial write in {blocked} because the buffer was full");
            self.ledger.lowers(Some(node), what);
            self.make_ready(id, Resume::GoOn);
            return true;
        }
        let handle = self.process_of(id).handle.as_ref();
        let handle = handle.filter(|_| self.abilities.looks_from_outside);
        match handle.and_then(|handle| borrow(handle, blocked.fd).ok()) {
            Some(descriptor) => {
                self.park(id, Wait::Room, None);
                self.thread_mut(id).watched = vec![table::Watched {
                    fd: blocked.fd,
                    events: libc::POLLOUT,
                    descriptor: Rc::new(descriptor),
                }];
            }
            None => self.try_later(id),
        }
        true
    }

    fn kernel_made_it_wait(&mut self, id: ThreadId) {
        let node = self.node_of(id);
        let call = Blocked::of(self.thread(id).tid);
        let call = call.map_or_else(|| "the kernel".to_owned(), |call| call.to_string());
        let what = format!("blocked in {call}, which virtual time does not simulate");
        self.ledger.lowers(Some(node), what);
        if self.take_off(id) {
            self.try_later(id);
        }
    }

    fn try_later(&mut self, id: ThreadId) {
        let tries = self.thread(id).forced.min(20);
        let later_ns = (RETRY_NS << tries).min(RETRY_MOST_NS);
        let until_ns = self.process_of(id).local_ns + later_ns;
        self.thread_mut(id).tried_at_turn = Some(self.figures.turns);
        self.park(id, Wait::Kernel, Some(until_ns));
    }

    /// Retries a blocked call, or postpones it again if no thread has run since the last attempt.
    pub(super) fn try_again(&mut self, id: ThreadId) {
        if self.thread(id).tried_at_turn == Some(self.figures.turns) {
            self.try_later(id);
        } else {
            self.make_ready(id, Resume::GoOn);
        }
    }

    /// Interrupts the running thread with `SIGSTOP`. Returns `false` if it exited or stopped for
    /// another reason first, in which case that event has been handled.
    fn take_off(&mut self, id: ThreadId) -> bool {
        let tid = self.thread(id).tid;
        let process = self.process_of(id).tid;
        let thread = self.thread_mut(id);
        thread.forced += 1;
        thread.own_stops += 1;
        trace::signal_thread(process, tid, libc::SIGSTOP);
        loop {
            match trace::wait(tid) {
                Waited::Interrupted => {}
                Waited::Stop(Stop::Signal(libc::SIGSTOP)) => {
                    self.read_page(id);
                    let thread = self.thread_mut(id);
                    thread.own_stops -= 1;
                    thread.resume = Resume::GoOn;
                    return true;
                }
                Waited::Stop(stop) => {
                    self.stopped(id, stop);
                    return false;
                }
                Waited::Gone => {
                    self.lost(id);
                    return false;
                }
            }
        }
    }
}

/// The system call in which a thread is blocked, as reported by `/proc/{tid}/syscall`.
struct Blocked {
    call: Sysno,
    fd: i32,
    /// Target of `/proc/{tid}/fd/{fd}`, or `None` if the first argument is not an open descriptor.
    file: Option<String>,
}

impl Blocked {
    fn of(tid: i32) -> Option<Self> {
        let text = std::fs::read_to_string(format!("/proc/{tid}/syscall")).ok()?;
        let mut words = text.split_ascii_whitespace();
        let call = Sysno::new(words.next()?.parse().ok()?)?;
        let fd = u64::from_str_radix(words.next()?.trim_start_matches("0x"), 16).ok()? as i32;
        let file = std::fs::read_link(format!("/proc/{tid}/fd/{fd}")).ok();
        let file = file.map(|path| path.to_string_lossy().into_owned());
        Some(Self { call, fd, file })
    }

    fn is_for_room(&self) -> bool {
        let is_between_programs =
            |file: &str| file.starts_with("pipe:") || file.starts_with("socket:");
        matches!(
            self.call,
            Sysno::write | Sysno::writev | Sysno::sendto | Sysno::sendmsg
        ) && self.file.as_deref().is_some_and(is_between_programs)
    }
}

impl fmt::Display for Blocked {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.file {
            // Omit the inode number in `pipe:[123]`, which varies between runs.
            Some(file) => {
                let file = file.split(":[").next().unwrap_or(file);
                write!(f, "{}({file})", self.call.name())
            }
            None => f.write_str(self.call.name()),
        }
    }
}
