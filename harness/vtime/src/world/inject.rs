//! Injects system calls into a waiting tracee whose file descriptors the tracer cannot poll
//! directly.
//!
//! Containers forbid `pidfd_getfd` by default. A tracee that is stopped in a system call can run
//! another one first: the tracer rewrites its registers, runs it until that call returns, and
//! rewinds it to just before the original call.

use super::World;
use super::table::ThreadId;
use crate::filter;
use crate::raw::trace::{self, Stop, Tid, Waited};

impl World {
    /// Runs a non-blocking system call in a thread that is stopped in another one, and returns the
    /// result. The original call restarts when the thread resumes. Returns `None` if it is gone.
    pub(crate) fn inject(&mut self, id: ThreadId, number: i64, args: [u64; 6]) -> Option<i64> {
        let thread = self.thread(id);
        let (tid, own, at_call) = (thread.tid, thread.registers, thread.at_call);
        let mut registers = own;
        if at_call {
            registers.set_call(number);
        } else {
            registers.redo(number);
        }
        for (index, value) in args.into_iter().enumerate() {
            registers.set_arg(index, value);
        }
        trace::set_registers(tid, &registers);
        if !at_call {
            self.rewind_to(id, number)?;
        }
        trace::go_on_to_call_end(tid, 0);
        self.expect(id, Stop::CallDone, trace::go_on_to_call_end)?;
        let result = trace::registers(tid)?.result();
        let mut back = own;
        back.redo(own.call());
        trace::set_registers(tid, &back);
        self.thread_mut(id).at_call = false;
        Some(result)
    }

    /// Runs a rewound thread from the system call instruction to the call's entry or seccomp stop.
    fn rewind_to(&mut self, id: ThreadId, number: i64) -> Option<()> {
        let tid = self.thread(id).tid;
        if filter::traps(number) {
            trace::go_on(tid, 0);
            self.expect(id, Stop::Call, trace::go_on)
        } else {
            trace::go_on_to_call_end(tid, 0);
            self.expect(id, Stop::CallDone, trace::go_on_to_call_end)
        }
    }

    /// Waits for the `wanted` stop. A signal that arrives first is saved for later delivery.
    fn expect(&mut self, id: ThreadId, wanted: Stop, go: fn(Tid, i32)) -> Option<()> {
        let tid = self.thread(id).tid;
        loop {
            match trace::wait(tid) {
                Waited::Interrupted => {}
                Waited::Stop(stop) if stop == wanted => return Some(()),
                Waited::Stop(Stop::Signal(signal)) => {
                    self.thread_mut(id).signal = signal;
                    go(tid, 0);
                }
                Waited::Stop(_) | Waited::Gone => return None,
            }
        }
    }
}
