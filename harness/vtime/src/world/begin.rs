//! Program startup: creates the process and prepares its memory before the first instruction.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::CString;
use std::os::unix::ffi::OsStrExt;

use super::World;
use super::table::{Process, ProcessId, Resume, Sites, State, Thread, ThreadId, Wait};
use crate::arch::page::{ADDRESS, redirect};
use crate::arch::{self, HIDDEN_HWCAPS, Registers, faults};
use crate::command::{Command, Error};
use crate::filter;
use crate::image::{page, stack, vdso::Vdso};
use crate::memory::Memory;
use crate::model::entropy::Entropy;
use crate::model::looks::Looks;
use crate::model::runtimes;
use crate::model::signals::Actions;
use crate::model::stagger::{START_GAP_NS, start_jitter_ns};
use crate::raw::descriptors::{handle, pipe, without_waiting};
use crate::raw::launch::{Failed, Launch, Step, launch};
use crate::raw::trace::{self, Stop, Tid, Waited};

/// `AT_IGNORE`, the type of an auxiliary vector entry that programs skip.
const IGNORE: u64 = 1;

impl World {
    /// Spawns the node's first process and leaves it stopped before its first instruction.
    pub(super) fn launch(&mut self, node: usize, command: &Command) -> Result<(), Error> {
        let cannot = |what: &str, error: &std::io::Error| Error::Setup {
            what: format!("{what}: {error}"),
        };
        let no_pipe = |error| cannot("pipe", &error);
        let (in_read, in_write) = pipe().map_err(no_pipe)?;
        let (out_read, out_write) = pipe().map_err(no_pipe)?;
        let (err_read, err_write) = pipe().map_err(no_pipe)?;
        let directory = CString::new(command.directory.as_os_str().as_bytes())
            .map_err(|error| cannot("working directory", &error.into()))?;
        faults::allow();
        let launched = launch(&Launch {
            program: &command.program,
            args: &command.args,
            env: &command.env,
            directory: &directory,
            stdin: &in_read,
            stdout: &out_write,
            stderr: &err_write,
            filter: &filter::program(),
            sandbox: command.sandbox.as_ref(),
        })
        .map_err(|failed| start_error(failed, command))?;
        self.nodes[node].init = launched.init;
        self.nodes[node].is_confined = command
            .sandbox
            .as_ref()
            .is_some_and(sandbox::Sandbox::confines_files);
        let plain = command.directory.canonicalize();
        self.nodes[node].directory = plain.unwrap_or_else(|_| command.directory.clone());
        let mounted = command
            .sandbox
            .as_ref()
            .and_then(sandbox::Sandbox::mount_point);
        self.nodes[node].mount_point = mounted.map(ToOwned::to_owned);
        self.abilities.fixed_addresses &= launched.fixed_addresses;
        self.abilities.hides_time_stamp &= launched.traps_tsc;
        if !launched.fixed_addresses {
            self.ledger.lowers(
                None,
                "memory addresses vary between runs because ASLR cannot be disabled (a \
                 container's seccomp profile may block the personality system call)",
            );
        }
        if !launched.traps_tsc {
            self.ledger.lowers(
                None,
                "reads of the CPU's timestamp counter cannot be intercepted",
            );
        }
        let ends = (in_write, out_read, err_read);
        self.admit(node, launched.tid, ends).map_err(no_pipe)
    }

    fn admit(
        &mut self,
        node: usize,
        tid: Tid,
        ends: (
            std::os::fd::OwnedFd,
            std::os::fd::OwnedFd,
            std::os::fd::OwnedFd,
        ),
    ) -> std::io::Result<()> {
        let place = &mut self.nodes[node];
        place.starts += 1;
        place.processes = 0;
        place.computed_ticks = 0;
        place.stdin = Some(without_waiting(ends.0)?);
        place.stdout = Some(without_waiting(ends.1)?);
        place.stderr = Some(without_waiting(ends.2)?);
        place.stdin_ends = false;
        place.ended = None;
        let process = self.add_process(node, tid, None);
        self.nodes[node].main = Some(process);
        if let Some(thread) = self.add_thread(tid, process) {
            self.start_session(process);
            self.prepare(thread);
            self.schedule_start(node, thread);
        }
        Ok(())
    }

    /// Schedules the first instruction of a node.
    fn schedule_start(&mut self, node: usize, thread: ThreadId) {
        if !self.settings.staggers_nodes {
            return self.make_ready(thread, Resume::GoOn);
        }
        let jitter_ns = start_jitter_ns(self.settings.seed, node, self.nodes[node].starts);
        let at_ns = self.now_ns.max(self.next_start_ns) + jitter_ns;
        self.next_start_ns = at_ns + START_GAP_NS;
        self.park(thread, Wait::Ahead, Some(at_ns));
    }

    /// Registers a new process, which inherits its parent's settings.
    pub(super) fn add_process(
        &mut self,
        node: usize,
        tid: Tid,
        parent: Option<ProcessId>,
    ) -> ProcessId {
        let place = &mut self.nodes[node];
        let entropy = Entropy::new(self.settings.seed, node, place.starts, place.processes);
        place.processes += 1;
        let id = self.new_id();
        let parents = parent.and_then(|p| self.processes.get(&p));
        let process = Process {
            node,
            tid,
            parent,
            threads: BTreeSet::new(),
            // A node's first process becomes the leader of both in `admit`.
            group: parents.map_or(0, |p| p.group),
            session: parents.map_or(0, |p| p.session),
            handle: self.check_resources(handle(tid)),
            looks_from_inside: parents.is_some_and(|p| p.looks_from_inside),
            local_ns: parents.map_or(self.now_ns, |p| p.local_ns),
            cpu_ns: 0,
            page: parents.and_then(|p| p.page),
            page_bases: parents.map_or([0; 12], |p| p.page_bases),
            sites: parents.map_or_else(Sites::default, |p| p.sites.clone()),
            entropy,
            actions: parents.map_or_else(Actions::default, |p| p.actions.clone()),
            looks: Looks::default(),
            gives_way: parents.is_some_and(|p| p.gives_way),
            timer_fds: BTreeMap::new(),
            posix_timers: BTreeMap::new(),
            next_timer: 0,
            ended: None,
        };
        self.processes.insert(id, process);
        id
    }

    /// Registers a new, stopped thread. Returns `None` if its registers cannot be read.
    pub(super) fn add_thread(&mut self, tid: Tid, process: ProcessId) -> Option<ThreadId> {
        let registers: Registers = trace::registers(tid)?;
        let node = self.processes[&process].node;
        let shown = self.ids.next(node);
        self.ids.bind(shown, tid);
        let inner = self.nodes[node]
            .init
            .as_ref()
            .and_then(|_| trace::inner_id(tid));
        self.ids.place(tid, node, inner.unwrap_or(tid));
        self.figures.threads += 1;
        let id = self.new_id();
        self.threads.insert(
            id,
            Thread {
                tid,
                process,
                state: State::Running,
                resume: Resume::GoOn,
                registers,
                at_call: false,
                let_pass: false,
                written: 0,
                until_ns: None,
                watched: Vec::new(),
                opened: None,
                amend: super::table::Amend::default(),
                clear_tid_at: 0,
                signal: 0,
                sent_to_process: 0,
                own_stops: 0,
                forced: 0,
                preempted_at_ticks: None,
                slices_with_clock_reads: 0,
                is_busy: false,
                tried_at_turn: None,
            },
        );
        self.process_mut(process).threads.insert(id);
        Some(id)
    }

    /// Prepares a tracee that is in its exec stop: seeds the `AT_RANDOM` bytes, hides
    /// nondeterministic CPU features and redirects the vDSO to the tracer's clock page.
    pub(super) fn prepare(&mut self, id: ThreadId) {
        let tid = self.thread(id).tid;
        let process = self.process_of_mut(id);
        (process.page, process.sites) = (None, Sites::default());
        // System calls can be injected only after `execve` has returned.
        if !step(tid) {
            return;
        }
        let Some(mut registers) = trace::registers(tid) else {
            return;
        };
        let memory = Memory(tid);
        add_arguments(memory, &mut registers);
        self.thread_mut(id).registers = registers;
        let Some(auxv) = stack::read(registers.stack_pointer(), |at| memory.u64(at)) else {
            self.ledger.lowers(
                Some(self.node_of(id)),
                "the initial stack of the process could not be read",
            );
            return;
        };
        if let Some(at) = auxv.random_at {
            let mut bytes = [0; 16];
            self.process_of_mut(id).entropy.fill(&mut bytes);
            memory.write(at, &bytes);
        }
        hide_features(memory, &auxv);
        let image = auxv
            .vdso_at
            .and_then(|at| Some((at, read_vdso(memory, at)?)));
        if let Some((at, vdso)) = &image
            && let Some(syscall) = vdso.syscall_offset()
        {
            let caller = Caller {
                tid,
                registers,
                syscall_at: at + syscall,
            };
            self.hide_processor(id, &caller);
            if self.install_page(id, &caller, *at, vdso) {
                return;
            }
        }
        // Without the clock page, hide the vDSO so that clock reads cannot bypass the tracer.
        if let Some(at) = auxv.vdso_entry_at {
            memory.write(at, &IGNORE.to_le_bytes());
        }
    }

    fn hide_processor(&mut self, id: ThreadId, caller: &Caller) {
        if !arch::hide(|number, args| caller.call(number, args)) {
            self.abilities.hides_random_numbers = false;
            self.ledger.note(
                None,
                "RDRAND cannot be disabled on this CPU, so programs that use it are not \
                 deterministic",
            );
            let tid = self.thread(id).tid;
            if self.images.asks_processor(tid) {
                let node = self.node_of(id);
                let what = "uses std::random_device, which relies on RDRAND, and RDRAND cannot be \
                     disabled on this CPU";
                self.ledger.lowers(Some(node), what);
            }
        }
    }

    fn install_page(&mut self, id: ThreadId, caller: &Caller, vdso_at: u64, vdso: &Vdso) -> bool {
        const READ_WRITE_EXECUTE: u64 = 7;
        const PRIVATE_FIXED_ANONYMOUS: u64 = 0x32;
        let args = [
            ADDRESS,
            4096,
            READ_WRITE_EXECUTE,
            PRIVATE_FIXED_ANONYMOUS,
            u64::MAX,
            0,
        ];
        if caller.call(libc::SYS_mmap, args) != Some(ADDRESS.cast_signed()) {
            return false;
        }
        let bases = self.page_bases(id);
        let moment = self.moment(id);
        let page = page::build(moment, &bases);
        if !trace::write_code(caller.tid, ADDRESS, &page[..]) {
            return false;
        }
        for (function, offset) in vdso.functions() {
            trace::poke(
                caller.tid,
                vdso_at + offset,
                &redirect(page::entry(function)),
            );
        }
        let process = self.process_of_mut(id);
        process.page = Some(moment);
        process.page_bases = bases;
        true
    }
}

/// Clears the hardware capability bits of CPU features that would make a run nondeterministic.
fn hide_features(memory: Memory, auxv: &stack::Auxv) {
    for (at, hidden) in auxv.hwcaps_at.into_iter().zip(HIDDEN_HWCAPS) {
        if let Some(at) = at.filter(|_| hidden != 0)
            && let Some(features) = memory.u64(at)
        {
            memory.write(at, &(features & !hidden).to_le_bytes());
        }
    }
}

/// Inserts the tracer's extra arguments for a language runtime before the program's own.
fn add_arguments(memory: Memory, registers: &mut Registers) {
    let program = std::fs::read_link(format!("/proc/{}/exe", memory.0));
    let added = runtimes::arguments(&program.unwrap_or_default());
    if added.is_empty() {
        return;
    }
    let stack = stack::with_arguments(registers.stack_pointer(), added, |at| memory.u64(at));
    if let Some((begin, bytes)) = stack
        && memory.write(begin, &bytes)
    {
        registers.set_stack_pointer(begin);
        trace::set_registers(memory.0, registers);
    }
}

/// Injects system calls into a tracee that is stopped outside of a system call.
struct Caller {
    tid: Tid,
    registers: Registers,
    /// Address of a system call instruction in the tracee.
    syscall_at: u64,
}

impl Caller {
    fn call(&self, number: i64, args: [u64; 6]) -> Option<i64> {
        let mut registers = self.registers;
        registers.call_from(self.syscall_at, number);
        for (index, value) in args.into_iter().enumerate() {
            registers.set_arg(index, value);
        }
        trace::set_registers(self.tid, &registers);
        let result = (step(self.tid) && step(self.tid))
            .then(|| trace::registers(self.tid))
            .flatten()
            .map(|r| r.result());
        trace::set_registers(self.tid, &self.registers);
        result
    }
}

/// Runs the tracee to the next system call entry or exit. Returns `false` on any other outcome.
fn step(tid: Tid) -> bool {
    trace::go_on_to_call_end(tid, 0);
    loop {
        match trace::wait(tid) {
            Waited::Interrupted => {}
            Waited::Stop(stop) => return stop == Stop::CallDone,
            Waited::Gone => return false,
        }
    }
}

fn read_vdso(memory: Memory, at: u64) -> Option<Vdso> {
    let bytes = memory.block(at, 8192).or_else(|| memory.block(at, 4096))?;
    Vdso::parse(&bytes)
}

fn translated(error: &std::io::Error) -> Error {
    Error::Unavailable {
        what: format!(
            "cannot read the registers of traced programs, which happens under emulators such as \
             Rosetta or QEMU ({error})"
        ),
        hint: "use --time real, or install the splitbrain build for this machine's native \
             architecture. In Docker, omit --platform"
            .to_owned(),
    }
}

fn start_error(failed: Failed, command: &Command) -> Error {
    let error = std::io::Error::from_raw_os_error(failed.errno);
    let what = match failed.step {
        Step::Execute => {
            return Error::Start {
                errno: failed.errno,
                what: format!("{}: {error}", command.program.to_string_lossy()),
            };
        }
        Step::Streams => format!("dup2: {error}"),
        Step::Directory => format!("{}: {error}", command.directory.display()),
        Step::Sandbox => format!("sandbox: {error}"),
        Step::Fork => format!("fork: {error}"),
        // QEMU does not implement `ptrace`. Rosetta does, but cannot read registers.
        Step::Trace if failed.errno == libc::ENOSYS => return translated(&error),
        Step::Registers => return translated(&error),
        Step::Trace | Step::Filter => {
            return Error::Unavailable {
                what: format!("ptrace is not permitted ({error})"),
                hint: "use --time real, or allow ptrace. In Docker, add --security-opt \
                     seccomp=unconfined. On the host, set /proc/sys/kernel/yama/ptrace_scope to 0 \
                     or 1"
                    .to_owned(),
            };
        }
    };
    Error::Setup { what }
}
