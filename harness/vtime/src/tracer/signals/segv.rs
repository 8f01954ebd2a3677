//! Keeps a program's `SIGSEGV` handler across the instructions that the tracer emulates.
//!
//! Such an instruction faults. If its thread has blocked `SIGSEGV`, the kernel resets the action of
//! the whole process and unblocks the signal before it stops the thread (`force_sig_info_to_task`).

use crate::arch;
use crate::image::page::{SCRATCH, UNTRAPPED_SYSCALL_IP};
use crate::memory::TraceeMemory;
use crate::model::signals::signal_bit;
use crate::sys::trace;
use crate::tracer::World;
use crate::tracer::state::ThreadId;

/// The size of the kernel's signal mask, which `rt_sigaction` takes as its last argument.
const MASK_BYTES: u64 = 8;

impl World {
    /// Undoes the kernel's reset, if there was one, for a thread whose instruction was emulated.
    pub(super) fn restore_segv_handler(&mut self, id: ThreadId) {
        let tid = self.thread(id).tid;
        let process = self.thread_process(id);
        let Some(handler) = process.signal_actions.segv_handler() else {
            return;
        };

        let segv_bit = signal_bit(libc::SIGSEGV);
        if process.page.is_none() || trace::caught_signals(tid) & segv_bit != 0 {
            return;
        }

        TraceeMemory(tid).write(SCRATCH, &handler.bytes);
        let args = [libc::SIGSEGV as u64, SCRATCH, 0, MASK_BYTES, 0, 0];
        self.inject_from_clock_page(id, libc::SYS_rt_sigaction, args);
        trace::set_signal_mask(tid, trace::signal_mask(tid) | segv_bit);
    }

    /// Like [`Self::inject`], for a thread that is stopped outside of a system call.
    fn inject_from_clock_page(&mut self, id: ThreadId, number: i64, args: [u64; 6]) {
        let thread = self.thread_mut(id);
        let Some(real) = arch::get_registers(thread.tid) else {
            return;
        };

        let mut in_page = real;
        in_page.set_instruction_pointer(UNTRAPPED_SYSCALL_IP);
        let recorded = std::mem::replace(&mut thread.registers, in_page);
        thread.at_syscall_entry = false;

        if self.inject(id, number, args).is_some() {
            let thread = self.thread_mut(id);
            thread.registers = recorded;
            arch::set_registers(thread.tid, &real);
        }
    }
}
