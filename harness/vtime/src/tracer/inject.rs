//! Injects system calls into a waiting tracee whose file descriptors the tracer cannot poll
//! directly.
//!
//! Containers forbid `pidfd_getfd` by default. A tracee that is stopped in a system call can run
//! another one first: the tracer rewrites its registers, runs it until that call returns, and
//! rewinds it to just before the original call.

use super::World;
use super::state::{Fixups, ThreadId};
use super::syscalls::filter;
use crate::arch::{self, SYSCALL_INSTRUCTION};
use crate::image::page::UNTRAPPED_SYSCALL_IP;
use crate::memory::TraceeMemory;
use crate::model::signals::signal_bit;
use crate::sys::trace;
use crate::sys::trace::{Stop, Tid};

/// Limit on the signals that may arrive during one injection. A fault would repeat forever.
const MAX_SIGNALS: usize = 1 << 16;

impl World {
    /// Runs a non-blocking system call in a thread that is stopped in another one, and returns the
    /// result. The original call restarts when the thread resumes. Returns `None` if the thread has
    /// exited.
    pub(crate) fn inject(&mut self, id: ThreadId, number: i64, args: [u64; 6]) -> Option<i64> {
        let thread = self.thread(id);
        let tid = thread.tid;
        let saved = thread.registers;
        let at_syscall_entry = thread.at_syscall_entry;

        let mut registers = saved;
        if at_syscall_entry {
            registers.set_syscall_number(number);
        } else {
            registers.restart_syscall(number);
        }
        for (index, value) in args.into_iter().enumerate() {
            registers.set_arg(index, value);
        }
        arch::set_registers(tid, &registers);

        if !at_syscall_entry {
            self.verify_call_site(id);
            self.run_to_syscall_entry(id, number)?;
        }
        trace::cont_to_syscall(tid, 0);
        self.wait_for_stop(id, Stop::Syscall, trace::cont_to_syscall)?;
        let result = arch::get_registers(tid)?.return_value();

        let mut restored = saved;
        restored.restart_syscall(saved.syscall_number());
        arch::set_registers(tid, &restored);
        self.thread_mut(id).at_syscall_entry = false;
        Some(result)
    }

    /// Checks that the next instruction of a rewound thread is still its system call, and abandons
    /// the process otherwise. Other code could make a call that the tracer takes for its own.
    pub(super) fn verify_call_site(&mut self, id: ThreadId) {
        let thread = self.thread(id);
        let address = thread.registers.instruction_pointer() - SYSCALL_INSTRUCTION.len() as u64;
        let instruction = TraceeMemory(thread.tid).read_array(address);

        // A thread without registers has been killed, which the next wait reports.
        if instruction != Some(SYSCALL_INSTRUCTION) && arch::get_registers(thread.tid).is_some() {
            self.abandon(thread.process, "its call site has changed");
        }
    }

    /// Withdraws the permission for a rewound thread to repeat its call unchecked, if a handler for
    /// `signal` is about to run first. The call is handled again when the handler returns.
    pub(super) fn revoke_pass(&mut self, id: ThreadId, signal: i32) {
        let thread = self.thread_mut(id);
        if thread.pass_next_syscall && trace::caught_signals(thread.tid) & signal_bit(signal) != 0 {
            thread.pass_next_syscall = false;
            thread.fixups = Fixups::default();
            self.rewind(id);
        }
    }

    /// Runs a rewound thread from the system call instruction to the call's entry or seccomp stop.
    fn run_to_syscall_entry(&mut self, id: ThreadId, number: i64) -> Option<()> {
        let tid = self.thread(id).tid;
        let features = self.filter_features();
        // Without a seccomp stop, the thread would run on, and its next call would go unchecked.
        let is_exempt = self.thread(id).registers.instruction_pointer() == UNTRAPPED_SYSCALL_IP;
        if filter::is_trapped(number, features) && !is_exempt {
            trace::cont(tid, 0);
            self.wait_for_stop(id, Stop::Seccomp, trace::cont)
        } else {
            trace::cont_to_syscall(tid, 0);
            self.wait_for_stop(id, Stop::Syscall, trace::cont_to_syscall)
        }
    }

    /// Waits for the `wanted` stop. A signal that arrives first is saved for later delivery.
    fn wait_for_stop(&mut self, id: ThreadId, wanted: Stop, resume: fn(Tid, i32)) -> Option<()> {
        let tid = self.thread(id).tid;
        let process = self.thread(id).process;
        for _ in 0..MAX_SIGNALS {
            match self.next_stop(process, tid)? {
                stop if stop == wanted => return Some(()),
                Stop::Signal(signal) => {
                    self.check_sender(process, tid, signal);
                    // From here on, the tracer is its sender.
                    self.expect_signal(process, signal);
                    self.thread_mut(id).signals.set_pending(signal);
                    resume(tid, 0);
                }
                // The filter has trapped the injected call because of its arguments.
                Stop::Seccomp => resume(tid, 0),
                Stop::Exited(_) => return None,
                _ => break,
            }
        }
        self.abandon(process, "an injected call did not run");
        None
    }
}
