//! Makes a language runtime print the stacks of its threads.

use std::fs::File;
use std::os::fd::AsRawFd;
use std::path::Path;

use object::read::elf::ElfFile64;
use object::{LittleEndian, Object, ObjectKind, ObjectSymbol, ReadCache};

use super::Debugger;
use crate::arch;
use crate::image::page::SCRATCH;
use crate::memory::TraceeMemory;
use crate::sys::fd::open_in_root;
use crate::sys::procfs;
use crate::sys::trace::Tid;
use crate::tracer::mappings::Mapping;
use crate::tracer::state::{Fixups, ResumeAction, ThreadId};
use crate::tracer::tasks::Tasks;

/// The size of the largest file that is searched for a symbol.
const MAX_LIBRARY_BYTES: u64 = 200 << 20;

impl Debugger {
    /// Chooses the calls that dump the stacks, and selects and returns the thread to make them.
    ///
    /// CPython prints the stacks of all threads on a fatal error, which is safe at any instruction.
    /// An idle event loop can run Python code before that, to list its tasks.
    pub(crate) fn plan_python_dump(&mut self, tasks: &Tasks) -> ThreadId {
        let is_idle = |id: &ThreadId| {
            let call = tasks.thread(*id).registers.syscall_number();
            [arch::legacy::SYS_epoll_wait, libc::SYS_epoll_pwait].contains(&call)
                && self.activity(tasks, *id) == super::Activity::Waiting
        };

        let event_loop = tasks
            .thread_process(self.focus)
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

        let id = event_loop.unwrap_or(self.focus);
        self.calls.clear();
        for (name, argument) in calls {
            let Some(function) = find_python_symbol(tasks.thread(id).tid, name) else {
                break;
            };
            self.calls.push((function, argument));
        }

        self.focus = id;
        id
    }

    /// Makes the selected thread abandon its work and call the next function, if there is one.
    /// The function returns to address 0, which stops the thread with `SIGSEGV`.
    pub(crate) fn start_next_call(&mut self, tasks: &mut Tasks, id: ThreadId) -> Option<()> {
        if id != self.focus {
            return None;
        }
        let (function, text) = self.calls.pop()?;

        let thread = tasks.thread_mut(id);
        let memory = TraceeMemory(thread.tid);
        let mut registers = arch::get_registers(thread.tid)?;
        memory.write(SCRATCH, &[text.as_bytes(), &[0]].concat());
        registers.prepare_call(function, memory);
        registers.set_arg(0, SCRATCH);
        arch::set_registers(thread.tid, &registers);

        thread.resume = ResumeAction::Continue;
        thread.fixups = Fixups::default();
        Some(())
    }
}

/// Returns the address of a function in the interpreter or in `libpython`.
fn find_python_symbol(tid: Tid, name: &str) -> Option<u64> {
    let maps = procfs::read_text(tid, "maps").ok()?;
    maps.lines()
        .find_map(|line| find_symbol_in_mapping(tid, line, name))
}

/// Looks for a function of Python in the file that a line of `/proc/PID/maps` names.
fn find_symbol_in_mapping(tid: Tid, line: &str, name: &str) -> Option<u64> {
    let (_, path) = line.split_once(" /")?;
    let data = ReadCache::new(open_python_binary(tid, Path::new(path))?);
    let file = ElfFile64::<LittleEndian, _>::parse(&data).ok()?;
    let symbol = file
        .dynamic_symbols()
        .find(|symbol| symbol.is_definition() && symbol.name() == Ok(name))?;
    if file.kind() != ObjectKind::Dynamic {
        return Some(symbol.address());
    }

    let load_address = Mapping::parse(line)?.start;
    symbol.address().checked_add(load_address)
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
