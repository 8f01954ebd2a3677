//! Program startup: creates the process and prepares its memory before the first instruction.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::CString;
use std::os::fd::OwnedFd;
use std::os::unix::ffi::OsStrExt;

use sandbox::Sandbox;

use super::World;
use super::state::{
    GoRuntime, PatchState, Process, ProcessId, ResumeAction, Thread, ThreadId, ThreadState,
    WaitReason,
};
use super::syscalls::filter;
use crate::arch::page::{ADDRESS, encode_vdso_redirect};
use crate::arch::{self, HIDDEN_HWCAPS, Registers, tracer_traps};
use crate::command::{Command, Error};
use crate::debuggee::Runtime;
use crate::image::page;
use crate::image::stack::InitialStack;
use crate::image::vdso::Vdso;
use crate::memory::TraceeMemory;
use crate::model::burst::Burst;
use crate::model::entropy::Entropy;
use crate::model::paths::contents::USER_ID;
use crate::model::poll_backoff::PollBackoff;
use crate::model::runtimes;
use crate::model::signals::{SignalActions, ThreadSignals};
use crate::model::timers::TimerQueue;
use crate::sys::fd::{into_nonblocking_file, pidfd_open, pipe};
use crate::sys::launch::{LaunchConfig, LaunchError, LaunchStep, launch};
use crate::sys::trace;
use crate::sys::trace::{Stop, Tid, WaitResult};

/// The tracer's ends of a node's pipes.
struct Pipes {
    stdin: OwnedFd,
    stdout: OwnedFd,
    stderr: OwnedFd,
}

impl World {
    /// Spawns the node's first process and leaves it stopped before its first instruction.
    pub(super) fn launch(&mut self, node: usize, command: &Command) -> Result<(), Error> {
        let setup_error = |context: &str, error: &std::io::Error| Error::Setup {
            reason: format!("{context}: {error}"),
        };
        let pipe_error = |error| setup_error("pipe", &error);
        let (in_read, in_write) = pipe().map_err(pipe_error)?;
        let (out_read, out_write) = pipe().map_err(pipe_error)?;
        let (err_read, err_write) = pipe().map_err(pipe_error)?;
        let directory = CString::new(command.directory.as_os_str().as_bytes())
            .map_err(|error| setup_error("working directory", &error.into()))?;

        tracer_traps::disable();
        let tracee = launch(&LaunchConfig {
            program: &command.program,
            args: &command.args,
            env: &command.env,
            directory: &directory,
            stdin: &in_read,
            stdout: &out_write,
            stderr: &err_write,
            filter: &filter::build_program(self.filter_features()),
            sandbox: command.sandbox.as_ref(),
            check_registers: |tid| Registers::read(tid).map(drop),
        })
        .map_err(|error| start_error(error, command))?;
        tracing::debug!(node, pid = tracee.tid, program = ?command.program, "spawned a node");
        self.machine.on_launch(&tracee, &mut self.diagnostics);

        let sandbox = command.sandbox.as_ref();
        let node_state = &mut self.nodes[node];
        node_state.init = tracee.init;
        node_state.is_confined = sandbox.is_some_and(Sandbox::confines_files);
        node_state.forbids_unix_sockets =
            sandbox.is_some_and(|sandbox| !sandbox.allows_unix_sockets());
        node_state.tmp_entries = sandbox.and_then(Sandbox::tmp_entries).map(Vec::from);
        node_state.shm_parent.clone_from(&command.shm_parent);
        let canonical = command.directory.canonicalize();
        node_state.directory = canonical.unwrap_or_else(|_| command.directory.clone());

        let pipes = Pipes {
            stdin: in_write,
            stdout: out_read,
            stderr: err_read,
        };
        self.register_main_process(node, tracee.tid, pipes)
            .map_err(pipe_error)
    }

    fn register_main_process(
        &mut self,
        node: usize,
        tid: Tid,
        pipes: Pipes,
    ) -> std::io::Result<()> {
        self.disks.on_node_start(node);
        let node_state = &mut self.nodes[node];
        node_state.start_count += 1;
        node_state.process_count = 0;
        node_state.compute_ticks = 0;
        node_state.stdin = Some(into_nonblocking_file(pipes.stdin)?);
        node_state.stdout = Some(into_nonblocking_file(pipes.stdout)?);
        node_state.stderr = Some(into_nonblocking_file(pipes.stderr)?);
        node_state.stdin_closing = false;
        node_state.exit_status = None;
        let process = self.add_process(node, tid, None);
        self.nodes[node].main = Some(process);
        if let Some(thread) = self.add_thread(tid, process) {
            self.tasks.start_session(process);
            self.prepare_after_exec(thread);
            self.schedule_start(node, thread);
        }
        Ok(())
    }

    /// Schedules the first instruction of a node.
    fn schedule_start(&mut self, node: usize, thread: ThreadId) {
        if !self.settings.stagger_nodes {
            self.make_ready(thread, ResumeAction::Continue);
            return;
        }
        let at_ns = self
            .nodes
            .stagger_start(node, self.settings.seed, self.now_ns);
        self.park(thread, WaitReason::GlobalClock, Some(at_ns));
    }

    /// Registers a new process. It inherits the process group, session, local time, signal actions
    /// and clock page of `parent`, if there is one.
    pub(super) fn add_process(
        &mut self,
        node: usize,
        tid: Tid,
        parent: Option<ProcessId>,
    ) -> ProcessId {
        let node_state = &mut self.nodes[node];
        let entropy = Entropy::new(
            self.settings.seed,
            node,
            node_state.start_count,
            node_state.process_count,
        );
        node_state.process_count += 1;

        let parent_process = parent.and_then(|id| self.tasks.processes().get(&id));
        let process = Process {
            node,
            tid,
            parent,
            threads: BTreeSet::new(),
            // For a node's first process, `register_main_process` sets the group and session.
            group: parent_process.map_or(0, |parent| parent.group),
            session: parent_process.map_or(0, |parent| parent.session),
            pidfd: self.failures.check_resources(pidfd_open(tid)),
            needs_injected_polls: parent_process.is_some_and(|parent| parent.needs_injected_polls),
            local_ns: parent_process.map_or(self.now_ns, |parent| parent.local_ns),
            cpu_ns: 0,
            started_ns: self.now_ns,
            page: parent_process.and_then(|parent| parent.page),
            page_clock_offsets: parent_process.map_or([0; 12], |parent| parent.page_clock_offsets),
            sites: parent_process.map_or_else(PatchState::default, |parent| parent.sites.clone()),
            page_calls: 0,
            listings: BTreeMap::new(),
            go_runtime: GoRuntime::Unknown,
            entropy,
            signal_actions: parent_process.map_or_else(SignalActions::default, |parent| {
                parent.signal_actions.clone()
            }),
            poll_backoff: PollBackoff::default(),
            has_yielded: parent_process.is_some_and(|parent| parent.has_yielded),
            timer_fds: BTreeMap::new(),
            posix_timers: BTreeMap::new(),
            next_timer_id: 0,
            expects_sigkill: false,
            reaped_status: None,
            cpu_timers: TimerQueue::default(),
            exit_status: None,
        };
        self.tasks.insert_process(process)
    }

    /// Registers a new, stopped thread. Returns `None` if its registers cannot be read.
    pub(super) fn add_thread(&mut self, tid: Tid, process: ProcessId) -> Option<ThreadId> {
        let registers: Registers = arch::get_registers(tid)?;
        let node = self.tasks.process(process).node;
        let namespace_id = match self.nodes[node].init {
            Some(_) => trace::namespace_tid(tid).unwrap_or(tid),
            None => tid,
        };
        self.stats.threads += 1;

        let thread = Thread {
            tid,
            process,
            state: ThreadState::Running,
            resume: ResumeAction::Continue,
            registers,
            at_syscall_entry: false,
            pass_next_syscall: false,
            bytes_written: 0,
            deadline_ns: None,
            watched_fds: Vec::new(),
            pending_fifo_fd: None,
            fixups: super::state::Fixups::default(),
            clear_child_tid: 0,
            signals: ThreadSignals::default(),
            blocked_attempts: 0,
            preempted_at_ticks: None,
            slices_with_clock_reads: 0,
            sampled_ns: 0,
            spin_loops: BTreeMap::new(),
            wake_yields: 0,
            burst: Burst::default(),
            last_slice: 0,
            blocked_at_ns: None,
            must_yield: false,
            last_attempt_slice: None,
        };
        Some(self.tasks.insert_thread(thread, namespace_id))
    }

    /// Prepares a tracee that is in its exec stop: replaces its initial stack, hides
    /// nondeterministic CPU features and redirects the vDSO to the tracer's clock page.
    pub(super) fn prepare_after_exec(&mut self, id: ThreadId) {
        let tid = self.thread(id).tid;
        let process = self.thread_process_mut(id);
        process.page = None;
        process.sites = PatchState::default();
        process.go_runtime = GoRuntime::Unknown;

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
        let entry = auxiliary_value(stack, libc::AT_ENTRY).unwrap_or(0);
        self.hide_cpu_features(id, &injector, entry);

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
        let added = runtimes::extra_arguments(&program)
            .iter()
            .map(|arg| arg.as_bytes().to_vec());
        let after_name = stack.args.len().min(1);
        stack.args.splice(after_name..after_name, added);
        if runtimes::from_name(&program) == Runtime::Python {
            self.debugger
                .add_pdb_hook(&mut self.files.stubs, &mut stack.env);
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

fn emulation_error(error: &std::io::Error) -> Error {
    Error::Unavailable {
        reason: format!(
            "cannot read the registers of traced programs, which happens under emulators such as \
             Rosetta or QEMU ({error})"
        ),
        hint: "use --time real, or install the splitbrain build for this machine's native \
             architecture. In Docker, omit --platform"
            .to_owned(),
    }
}

fn start_error(launch_error: LaunchError, command: &Command) -> Error {
    let error = std::io::Error::from_raw_os_error(launch_error.errno);
    let reason = match launch_error.step {
        LaunchStep::Exec => {
            return Error::Start {
                errno: launch_error.errno,
                reason: format!("{}: {error}", command.program.to_string_lossy()),
            };
        }
        LaunchStep::Stdio => format!("dup2: {error}"),
        LaunchStep::Chdir => format!("{}: {error}", command.directory.display()),
        LaunchStep::Sandbox => format!("sandbox: {error}"),
        LaunchStep::Fork => format!("fork: {error}"),
        // QEMU does not implement `ptrace`. Rosetta does, but cannot read registers.
        LaunchStep::Trace if launch_error.errno == libc::ENOSYS => return emulation_error(&error),
        LaunchStep::Registers => return emulation_error(&error),
        LaunchStep::Trace | LaunchStep::Filter => {
            return Error::Unavailable {
                reason: format!("ptrace is not permitted ({error})"),
                hint: "use --time real, or allow ptrace. In Docker, add --security-opt \
                     seccomp=unconfined. On the host, set /proc/sys/kernel/yama/ptrace_scope to 0 \
                     or 1"
                    .to_owned(),
            };
        }
    };
    Error::Setup { reason }
}
