//! Runs a thread for one time slice and handles its ptrace stops.

use super::World;
use super::table::{Amend, Resume, State, ThreadId, Wait};
use super::trouble::Watched;
use crate::arch::faults;
use crate::calls::{self, Answer};
use crate::command::TimeNs;
use crate::memory::Memory;
use crate::model::schedule::FAIR_CALLS;
use crate::raw::trace::{self, Stop, Waited};

/// Virtual time charged per system call when a thread is descheduled without blocking, so that a
/// loop of system calls advances the clock.
const CALL_NS: TimeNs = 200;

impl World {
    /// Runs a thread until it blocks, yields or exits.
    pub(super) fn turn(&mut self, id: ThreadId) {
        self.figures.turns += 1;
        self.stir(id);
        let thread = self.thread_mut(id);
        thread.state = State::Running;
        match std::mem::replace(&mut thread.resume, Resume::GoOn) {
            Resume::Answer => self.answer(id, true),
            Resume::GoOn => self.go_on(id),
        }
        self.watched = Watched::default();
        self.watch(id);
    }

    /// Handles stops until the thread is no longer running or `return_at_tick` is reached.
    pub(super) fn watch(&mut self, id: ThreadId) {
        let mut watched = std::mem::take(&mut self.watched);
        while self.is_running(id) {
            faults::renew();
            match trace::wait(self.thread(id).tid) {
                Waited::Stop(stop) => {
                    self.stopped(id, stop);
                    watched = Watched::default();
                }
                Waited::Interrupted => {
                    self.tick(id, &mut watched);
                    if self.ticks >= self.return_at_tick && self.is_running(id) {
                        self.interrupted = Some(id);
                        self.watched = watched;
                        return;
                    }
                }
                Waited::Gone => self.lost(id),
            }
        }
    }

    /// Dispatches a ptrace stop of the running thread.
    pub(super) fn stopped(&mut self, id: ThreadId, stop: Stop) {
        if !matches!(stop, Stop::Ended(_)) {
            self.read_page(id);
        }
        match stop {
            Stop::Call => self.called(id),
            Stop::CallDone => self.call_done(id),
            Stop::Born { child, waits } => self.born(id, child, waits),
            Stop::Exec => self.executed(id),
            Stop::ChildLeft => self.go_on(id),
            Stop::Signal(signal) => self.signal_stop(id, signal),
            Stop::Ended(exit) => self.thread_ended(id, exit),
        }
    }

    fn called(&mut self, id: ThreadId) {
        self.figures.traps += 1;
        let Some(registers) = trace::registers(self.thread(id).tid) else {
            // The thread was killed while stopped. The next wait reports its exit.
            return;
        };
        let thread = self.thread_mut(id);
        thread.registers = registers;
        thread.at_call = true;
        thread.written = 0;
        if std::mem::take(&mut thread.let_pass) {
            self.make_call(id);
        } else {
            self.settle_in_place(id);
            self.answer(id, false);
        }
    }

    /// Handles the thread's current system call. `again` is set if it already blocked in this call.
    fn answer(&mut self, id: ThreadId, again: bool) {
        let answer = calls::answer(self, id, again);
        // The call may have killed the thread by signaling it or its node's main process.
        if !self.is_running(id) {
            return;
        }
        if again && !matches!(answer, Answer::Wait(..)) {
            self.thread_mut(id).watched.clear();
        }
        match answer {
            Answer::Return(woken @ 0..) if self.yields_to_woken(id) => {
                self.set_result(id, woken);
                self.make_ready(id, Resume::GoOn);
            }
            Answer::Return(value) => {
                self.set_result(id, value);
                self.go_on_or_give_way(id);
            }
            Answer::Pass => self.make_call(id),
            Answer::PassAndAmend(amend) => {
                self.thread_mut(id).amend = amend;
                self.make_call(id);
            }
            Answer::Wait(wait, until_ns) => {
                self.thread_mut(id).is_busy &= wait == Wait::Futex;
                self.park(id, wait, until_ns);
                if again {
                    self.signals_since(id);
                }
            }
            Answer::GiveWay => {
                self.set_result(id, 0);
                if self.is_ahead(id) {
                    self.wait_for_the_world(id);
                } else {
                    self.make_ready(id, Resume::GoOn);
                }
            }
            Answer::End => self.leave(id),
            Answer::EndProcess => self.leave_with_all(id, 0),
        }
    }

    /// Returns whether a futex wake ends the time slice. The waiter may be ready and not yet
    /// asleep.
    ///
    /// This models Linux's wake-up preemption. Without it, a thread that releases and reacquires a
    /// lock such as Python's GIL in a busy loop holds the lock at the end of every time slice and
    /// starves the waiters.
    fn yields_to_woken(&self, id: ThreadId) -> bool {
        let thread = self.thread(id);
        thread.is_busy && thread.registers.call() == libc::SYS_futex && !self.is_ahead(id)
    }

    /// Sets the return value of the intercepted system call and makes the kernel skip the call.
    pub(crate) fn set_result(&mut self, id: ThreadId, value: i64) {
        let thread = self.thread_mut(id);
        thread.registers.set_result(value);
        trace::set_registers(thread.tid, &thread.registers);
    }

    /// Lets the kernel execute the system call. Any context switch is deferred until the call
    /// returns, because another thread could invalidate the checks that were just made for it.
    pub(super) fn make_call(&mut self, id: ThreadId) {
        let thread = self.thread_mut(id);
        let is_amended = thread.amend != Amend::default();
        if !thread.at_call {
            thread.let_pass = true;
            self.go_on(id);
        } else if is_amended || self.is_ahead(id) || self.schedule.gives_way().is_some() {
            self.go_on_to_call_end(id);
        } else {
            self.go_on(id);
        }
    }

    fn spend_on_long_turn(&mut self, id: ThreadId, calls: u32) {
        self.spend(id, u64::from(calls) * CALL_NS);
        // This slice may have unblocked another thread. Check now, as the run queue may never
        // empty.
        self.looks_for_others |= calls >= FAIR_CALLS;
        self.thread_mut(id).is_busy |= calls >= FAIR_CALLS;
    }

    fn go_on_or_give_way(&mut self, id: ThreadId) {
        let gives_way = self.schedule.gives_way();
        if self.is_ahead(id) {
            self.wait_for_the_world(id);
        } else if let Some(calls) = gives_way {
            self.spend_on_long_turn(id, calls);
            self.make_ready(id, Resume::GoOn);
        } else {
            self.go_on(id);
        }
    }

    fn wait_for_the_world(&mut self, id: ThreadId) {
        let local_ns = self.process_of(id).local_ns;
        self.thread_mut(id).is_busy = true;
        self.park(id, Wait::Ahead, Some(local_ns));
    }

    /// Updates the clock page and resumes the thread, delivering its pending signal, if any.
    pub(super) fn go_on(&mut self, id: ThreadId) {
        self.write_page(id);
        let thread = self.thread_mut(id);
        let signal = std::mem::take(&mut thread.signal);
        trace::go_on(thread.tid, signal);
    }

    fn go_on_to_call_end(&mut self, id: ThreadId) {
        self.write_page(id);
        trace::go_on_to_call_end(self.thread(id).tid, 0);
    }

    /// Handles the syscall-exit stop of a call that was passed to the kernel.
    fn call_done(&mut self, id: ThreadId) {
        self.put_right(id);
        self.go_on_or_give_way(id);
    }

    /// Applies the thread's `Amend` fixups to the arguments and results of a completed system call.
    pub(super) fn put_right(&mut self, id: ThreadId) {
        let thread = self.thread_mut(id);
        let amend = std::mem::take(&mut thread.amend);
        let Some(mut registers) = trace::registers(thread.tid) else {
            return;
        };
        for (index, value) in amend.args.iter().enumerate() {
            if let Some(value) = value {
                registers.restore_arg(index, *value);
            }
        }
        if let Some(result) = amend.result
            && registers.result() > 0
        {
            registers.replace_result(result);
        }
        trace::set_registers(thread.tid, &registers);
        if let Some((at, value)) = amend.memory
            && registers.result() >= 0
        {
            Memory(thread.tid).write(at, &value.to_le_bytes());
        }
        if let Some(sender) = amend.sender
            && let Ok(result @ 1..) = u64::try_from(registers.result())
        {
            self.put_sender_right(id, sender, result);
        }
        if amend.metadata && registers.result() == 0 {
            calls::metadata::put_right(self, id);
        }
    }
}
