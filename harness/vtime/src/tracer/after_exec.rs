//! Prepares a program's memory between `execve` and its first instruction.

use std::io::Read;

use super::instrumentation::Instrumentation;
use super::state::{GoRuntime, PatchState, ThreadId};
use super::{World, executables};
use crate::arch::page::{ADDRESS, encode_vdso_redirect};
use crate::arch::{self, HIDDEN_HWCAPS, Registers};
use crate::debuggee::Runtime;
use crate::image::page;
use crate::image::stack::InitialStack;
use crate::image::vdso::Vdso;
use crate::memory::TraceeMemory;
use crate::model::paths::contents::USER_ID;
use crate::model::runtimes;
use crate::sys::trace::{self, Stop, Tid, WaitResult};

impl World {
    /// Prepares a tracee that is in its exec stop: replaces its initial stack, hides
    /// nondeterministic CPU features and redirects the vDSO to the tracer's clock page.
    pub(super) fn prepare_after_exec(&mut self, id: ThreadId) {
        let tid = self.thread(id).tid;
        let process = self.thread_process_mut(id);
        process.page = None;
        process.sites = PatchState::default();
        process.go_runtime = GoRuntime::Unknown;
        process.heap_counter = None;
        process.instrumentation = Instrumentation::None;

        if is_32_bit(tid) {
            let refusal = "started a 32-bit program, which needs --time real --sandbox off";
            self.diagnostics
                .record_refusal(self.node_index(id), refusal);
            return;
        }

        // System calls can be injected only after `execve` has returned.
        if !step_to_syscall_stop(tid) {
            return;
        }
        let Some(mut registers) = arch::get_registers(tid) else {
            return;
        };

        let memory = TraceeMemory(tid);
        let old_stack_pointer = registers.stack_pointer();
        let bytes = memory.read_to_unmapped(old_stack_pointer);
        if bytes.is_empty() && arch::get_registers(tid).is_some() {
            // The executable is not readable, so the kernel hides the process from the tracer.
            self.abandon(self.thread(id).process, "its memory is unreadable");
            return;
        }

        let Some(mut stack) = InitialStack::parse(old_stack_pointer, &bytes) else {
            self.diagnostics.record_nondeterminism(
                Some(self.node_index(id)),
                "the initial stack of the process could not be read",
            );
            return;
        };
        self.thread_process_mut(id).entry = auxiliary_value(&stack, libc::AT_ENTRY).unwrap_or(0);
        if self.may_stall() {
            self.thread_process_mut(id).instrumentation = Instrumentation::Pending;
        }
        self.virtualize_vdso_and_cpu(id, &registers, &mut stack);
        self.virtualize_stack(id, &mut stack);

        let (stack_pointer, bytes) = stack.encode(old_stack_pointer);
        if memory.write(stack_pointer, &bytes) {
            registers.set_stack_pointer(stack_pointer);
            arch::set_registers(tid, &registers);
        } else {
            let reason = "started a program with so many arguments that it saw the host's values";
            self.diagnostics
                .record_nondeterminism(Some(self.node_index(id)), reason);
        }
        self.thread_mut(id).registers = registers;
    }

    /// Hides CPU features and redirects the vDSO, through calls that are injected at the vDSO's
    /// system call instruction.
    fn virtualize_vdso_and_cpu(
        &mut self,
        id: ThreadId,
        registers: &Registers,
        stack: &mut InitialStack,
    ) {
        let tid = self.thread(id).tid;
        let Some(vdso_address) = remove_auxiliary_value(stack, libc::AT_SYSINFO_EHDR) else {
            return;
        };
        let Some(vdso) = read_vdso(TraceeMemory(tid), vdso_address) else {
            return;
        };
        let Some(syscall_offset) = vdso.syscall_offset() else {
            return;
        };

        let injector = SyscallInjector {
            tid,
            registers: *registers,
            syscall_address: vdso_address + syscall_offset,
        };
        self.hide_cpu_features(id, &injector, self.thread_process(id).entry);

        // Without the clock page, the vDSO stays hidden, so that clock reads trap.
        let is_installed = self.install_clock_page(id, &injector, vdso_address, &vdso);
        if is_installed {
            stack.values.push((libc::AT_SYSINFO_EHDR, vdso_address));
        }
    }

    /// Replaces the host's paths, IDs and random bytes, and adds the arguments for a runtime.
    fn virtualize_stack(&mut self, id: ThreadId, stack: &mut InitialStack) {
        for text in stack.args.iter_mut().chain(&mut stack.env) {
            *text = self.aliases().visible_text(text);
        }

        for (kind, bytes) in &mut stack.strings {
            match *kind {
                libc::AT_RANDOM => self.thread_process_mut(id).entropy.fill(bytes),
                _ => *bytes = self.aliases().visible_text(bytes),
            }
        }

        for (kind, value) in &mut stack.values {
            match *kind {
                libc::AT_UID..=libc::AT_EGID => *value = USER_ID.into(),
                libc::AT_HWCAP => *value &= !HIDDEN_HWCAPS[0],
                libc::AT_HWCAP2 => *value &= !HIDDEN_HWCAPS[1],
                _ => {}
            }
        }

        let program =
            std::fs::read_link(format!("/proc/{}/exe", self.thread(id).tid)).unwrap_or_default();
        let mut added = runtimes::extra_arguments(&program, &stack.env);
        if self.settings.is_precise && runtimes::from_name(&program) == Runtime::Node {
            self.add_node_hook(&mut added);
        }
        let after_name = stack.args.len().min(1);
        stack.args.splice(after_name..after_name, added);
        if runtimes::from_name(&program) == Runtime::Python
            && runtimes::loads_sitecustomize(&stack.args)
        {
            self.add_python_hook(&mut stack.env);
        }
        if self.settings.visible_cpus > 1
            && !self.is_exploring()
            && executables::is_go_program(self.thread(id).tid)
        {
            runtimes::add_defaults(&mut stack.env, runtimes::GO_DEFAULTS);
        }
        if runtimes::is_dotnet_host(&program) {
            runtimes::add_defaults(&mut stack.env, runtimes::DOTNET_DEFAULTS);
        }
        self.files.record_opened_file(program);
    }

    fn hide_cpu_features(&mut self, id: ThreadId, injector: &SyscallInjector, entry: u64) {
        let is_hidden = arch::hide_cpu_entropy(|number, args| injector.syscall(number, args));
        if is_hidden {
            return;
        }

        let tid = self.thread(id).tid;
        let is_avoided = self.machine.avoid_hardware_rng(tid, entry);
        if !is_avoided {
            let node = self.node_index(id);
            let reason = "uses std::random_device, which relies on RDRAND, and RDRAND cannot \
                          be disabled on this CPU";
            self.diagnostics.record_nondeterminism(Some(node), reason);
        }
    }

    fn install_clock_page(
        &mut self,
        id: ThreadId,
        injector: &SyscallInjector,
        vdso_address: u64,
        vdso: &Vdso,
    ) -> bool {
        let protection = (libc::PROT_READ | libc::PROT_WRITE | libc::PROT_EXEC) as u64;
        let flags = (libc::MAP_PRIVATE | libc::MAP_FIXED | libc::MAP_ANONYMOUS) as u64;
        let no_fd = u64::MAX;
        let args = [ADDRESS, page::MAPPED_BYTES, protection, flags, no_fd, 0];
        let address = injector.syscall(libc::SYS_mmap, args);
        if address != Some(ADDRESS.cast_signed()) {
            return false;
        }

        let clock_offsets = self.page_clock_offsets(id);
        let state = self.page_state(id);
        let page = page::build(state, &clock_offsets);
        if !arch::write_code(injector.tid, ADDRESS, &page[..]) {
            return false;
        }

        for (function, offset) in vdso.functions() {
            let redirect = encode_vdso_redirect(page::entry_point(function));
            trace::poke(injector.tid, vdso_address + offset, &redirect);
        }
        let process = self.thread_process_mut(id);
        process.page = Some(state);
        process.page_clock_offsets = clock_offsets;
        true
    }
}

/// Injects system calls into a tracee that is stopped outside of a system call.
struct SyscallInjector {
    tid: Tid,
    registers: Registers,
    /// Address of a system call instruction in the tracee.
    syscall_address: u64,
}

impl SyscallInjector {
    fn syscall(&self, number: i64, args: [u64; 6]) -> Option<i64> {
        let mut registers = self.registers;
        registers.prepare_syscall(self.syscall_address, number);
        for (index, value) in args.into_iter().enumerate() {
            registers.set_arg(index, value);
        }
        arch::set_registers(self.tid, &registers);

        let has_entered = step_to_syscall_stop(self.tid);
        let has_returned = has_entered && step_to_syscall_stop(self.tid);
        let result = if has_returned {
            arch::get_registers(self.tid).map(|registers| registers.return_value())
        } else {
            None
        };

        arch::set_registers(self.tid, &self.registers);
        result
    }
}

/// Returns whether the executable of a process has `ELFCLASS32`. The filter kills such a process.
fn is_32_bit(tid: Tid) -> bool {
    let mut identity = [0; 5];
    let file = std::fs::File::open(format!("/proc/{tid}/exe"));
    file.and_then(|mut file| file.read_exact(&mut identity))
        .is_ok()
        && identity == *b"\x7fELF\x01"
}

/// Runs the tracee to the next system call entry or exit. Returns `false` on any other outcome.
fn step_to_syscall_stop(tid: Tid) -> bool {
    trace::cont_to_syscall(tid, 0);
    loop {
        match trace::wait(tid) {
            WaitResult::Interrupted => {}
            WaitResult::Stop(stop) => return stop == Stop::Syscall,
            WaitResult::Gone => return false,
        }
    }
}

fn read_vdso(memory: TraceeMemory, address: u64) -> Option<Vdso> {
    const PAGE_BYTES: usize = 4096;
    let bytes = memory
        .read_vec(address, 2 * PAGE_BYTES)
        .or_else(|| memory.read_vec(address, PAGE_BYTES))?;
    Vdso::parse(&bytes)
}

/// Returns the value of an entry in the auxiliary vector.
fn auxiliary_value(stack: &InitialStack, wanted: u64) -> Option<u64> {
    let (_, value) = stack.values.iter().find(|(kind, _)| *kind == wanted)?;
    Some(*value)
}

/// Removes an entry from the auxiliary vector, and returns its value.
fn remove_auxiliary_value(stack: &mut InitialStack, wanted: u64) -> Option<u64> {
    let index = stack.values.iter().position(|(kind, _)| *kind == wanted)?;
    let (_, value) = stack.values.remove(index);
    Some(value)
}
