//! Makes a language runtime print the stacks of its threads.

use std::fs::File;
use std::os::fd::AsRawFd;
use std::path::Path;

use object::read::elf::ElfFile64;
use object::{LittleEndian, Object, ObjectKind, ObjectSymbol, ReadCache};

use crate::arch;
use crate::command::{EventKind, Progress, TimeNs};
use crate::debuggee::Runtime;
use crate::image::page::SCRATCH;
use crate::memory::TraceeMemory;
use crate::sys::fd::open_in_root;
use crate::sys::procfs;
use crate::sys::trace::{self, Tid};
use crate::sys::watchdog::coarse_time_ms;
use crate::tracer::World;
use crate::tracer::state::{Fixups, ResumeAction, ThreadId};

/// The limits of a dump, in real time, virtual time and size.
const MAX_REAL_MS: u64 = 10_000;
const MAX_VIRTUAL_NS: TimeNs = 2_000_000_000;
const MAX_BYTES: usize = 4 << 20;
/// The size of the largest file that is searched for a symbol.
const MAX_LIBRARY_BYTES: u64 = 200 << 20;

impl World {
    /// Returns the stack dump of the process that [`World::focus`] has just selected, in the format
    /// of its `runtime`, and kills its node. This changes the run, so its verdict must be known.
    pub fn dump_stacks(&mut self, runtime: Runtime) -> String {
        let (id, saved) = (self.debug.focus, (self.now_ns, self.diagnostics.clone()));
        let (node, process) = (self.node_index(id), self.thread(id).process);
        if let Some(halted) = self.halt() {
            self.make_ready(halted, ResumeAction::Continue);
        }
        for (index, it) in self.nodes.iter_mut().enumerate() {
            (it.paused, it.is_awaited) = (index != node, false);
        }
        self.compute_allowance_ticks = None;
        match runtime {
            _ if !self.threads.contains_key(&id) || self.is_running(id) => {}
            // Go omits the stack of a goroutine that runs on another thread.
            Runtime::Go => {
                trace::tgkill(
                    self.thread_process(id).tid,
                    self.thread(id).tid,
                    libc::SIGABRT,
                );
                self.on_thread_signaled(id, libc::SIGABRT);
            }
            Runtime::Java => self.signal_process(process, libc::SIGQUIT),
            Runtime::Node => self.signal_process(process, libc::SIGINT),
            Runtime::Python => self.request_python_dump(id),
            Runtime::Native => {}
        }
        let (end_ms, mut events, mut text) =
            (coarse_time_ms() + MAX_REAL_MS, Vec::new(), Vec::new());
        while coarse_time_ms() < end_ms && text.len() < MAX_BYTES {
            let progress = self.run(&mut events);
            for event in events.drain(..).filter(|it| it.node == node) {
                if let EventKind::Stdout(bytes) | EventKind::Stderr(bytes) = event.kind {
                    text.extend(bytes);
                }
            }
            // Only the JVM survives its dump.
            let is_done = !self.is_alive(process)
                || memchr::memmem::find(&text, b"\nJNI global ref").is_some();
            match self.next_deadline_ns() {
                _ if progress == Progress::Unfinished => {}
                Some(ns) if !is_done && ns < saved.0 + MAX_VIRTUAL_NS => self.advance_to(ns),
                _ => break,
            }
        }
        self.kill(node);
        (self.now_ns, self.diagnostics) = saved;
        String::from_utf8_lossy(&text).into_owned()
    }

    /// CPython prints the stacks of all threads on a fatal error, which is safe at any instruction.
    /// An idle event loop can run Python code before that, to list its tasks.
    fn request_python_dump(&mut self, focus: ThreadId) {
        let is_idle = |id: &ThreadId| {
            let call = self.thread(*id).registers.syscall_number();
            [arch::legacy::SYS_epoll_wait, libc::SYS_epoll_pwait].contains(&call)
                && self.activity(*id) == super::Activity::Waiting
        };
        let event_loop = self
            .thread_process(focus)
            .threads
            .iter()
            .copied()
            .find(is_idle);
        let mut calls = vec![("Py_FatalError", "stack dump")];
        if event_loop.is_some() {
            calls.extend([
                ("PyRun_SimpleString", include_str!("tasks.py")),
                ("PyGILState_Ensure", ""),
            ]);
        }
        let id = event_loop.unwrap_or(focus);
        let find = |(name, text)| Some((find_python_symbol(self.thread(id).tid, name)?, text));
        (self.debug.calls, self.debug.focus) = (calls.into_iter().map_while(find).collect(), id);
        if self.start_next_call(id).is_some() && self.wait_reason(id).is_some() {
            self.futexes.cancel(id);
            self.make_ready(id, ResumeAction::Continue);
        }
    }

    /// Makes the selected thread abandon its work and call the next function, if there is one.
    /// The function returns to address 0, which stops the thread with `SIGSEGV`.
    pub(in crate::tracer) fn start_next_call(&mut self, id: ThreadId) -> Option<()> {
        let (function, text) = self.debug.calls.pop_if(|_| id == self.debug.focus)?;
        let thread = self.thread_mut(id);
        let (memory, mut registers) = (TraceeMemory(thread.tid), arch::get_registers(thread.tid)?);
        memory.write(SCRATCH, &[text.as_bytes(), &[0]].concat());
        registers.prepare_call(function, memory);
        registers.set_arg(0, SCRATCH);
        arch::set_registers(thread.tid, &registers);
        (thread.resume, thread.fixups) = (ResumeAction::Continue, Fixups::default());
        Some(())
    }
}

/// Returns the address of a function in the interpreter or in `libpython`.
fn find_python_symbol(tid: Tid, name: &str) -> Option<u64> {
    let maps = procfs::read_text(tid, "maps").ok()?;
    maps.lines().find_map(|line| {
        let path = Path::new(line.split_once(" /")?.1);
        let data = ReadCache::new(open_python_binary(tid, path)?);
        let file = ElfFile64::<LittleEndian, _>::parse(&data).ok()?;
        let symbol = file
            .dynamic_symbols()
            .find(|symbol| symbol.is_definition() && symbol.name() == Ok(name))?;
        if file.kind() != ObjectKind::Dynamic {
            return Some(symbol.address());
        }
        let start = u64::from_str_radix(line.split('-').next()?, 16).ok()?;
        symbol.address().checked_add(start)
    })
}

/// Opens a file that a tracee has mapped, if it is named like the interpreter or `libpython`.
fn open_python_binary(tid: Tid, path: &Path) -> Option<File> {
    let name = path.file_name()?.to_str()?;
    if !name.trim_start_matches("lib").starts_with("python") {
        return None;
    }

    // The tracee may have put a link or a FIFO in its place.
    let handle = open_in_root(format!("/proc/{tid}/root").as_ref(), path, false).ok()?;
    let metadata = handle.metadata().ok()?;
    if !metadata.is_file() || metadata.len() >= MAX_LIBRARY_BYTES {
        return None;
    }
    File::open(format!("/proc/self/fd/{}", handle.as_raw_fd())).ok()
}
