//! Stops, signals and resumes threads on behalf of the tools in `debug`.

use std::io::{Read, Seek};
use std::os::unix::net::UnixStream;
use std::path::PathBuf;
use std::{fs, io};

use super::World;
use super::debug::pdb::STOP_SIGNAL;
use super::state::{ProcessId, ResumeAction, ThreadId};
use crate::command::{EventKind, Progress, TimeNs};
use crate::debuggee::{Debuggee, Runtime};
use crate::model::signals::SignalAction;
use crate::sys::trace;
use crate::sys::watchdog::coarse_time_ms;

/// The limits of a dump, in real time, virtual time and size.
const MAX_REAL_MS: u64 = 10_000;
const MAX_VIRTUAL_NS: TimeNs = 2_000_000_000;
const MAX_BYTES: usize = 4 << 20;

/// Opens the stderr of a stopped thread if it is a regular file, as under pytest. The file is
/// positioned at its end, so that only later output is read.
fn open_captured_stderr(tid: i32) -> Option<fs::File> {
    let path = format!("/proc/{tid}/fd/2");
    if !fs::metadata(&path).ok()?.is_file() {
        return None;
    }
    let mut file = fs::File::open(path).ok()?;
    file.seek(io::SeekFrom::End(0)).ok()?;
    Some(file)
}

impl World {
    /// Returns the node in which a process has just crashed. It dies in the next [`World::run`].
    #[must_use]
    pub fn crashed_node(&self) -> Option<usize> {
        let crash = self.debugger.crash()?;
        if !self.tasks.is_running(crash.thread) {
            return None;
        }
        Some(self.node_index(crash.thread))
    }

    /// Returns whether a process of `node` holds a lock of `flock` or `fcntl`.
    #[must_use]
    pub fn holds_file_lock(&self, node: usize) -> bool {
        !self.locked_files(node).is_empty()
    }

    /// Returns a path in `/proc` for each descriptor through which `node` holds a lock.
    pub(super) fn locked_files(&self, node: usize) -> Vec<PathBuf> {
        let mut files = Vec::new();
        for pid in self.pids(node) {
            let process = PathBuf::from(format!("/proc/{pid}"));
            for entry in fs::read_dir(process.join("fdinfo"))
                .into_iter()
                .flatten()
                .flatten()
            {
                if fs::read_to_string(entry.path()).is_ok_and(|info| info.contains("\nlock:")) {
                    files.push(process.join("fd").join(entry.file_name()));
                }
            }
        }
        files
    }

    /// Returns whether the user has left a debugger.
    #[must_use]
    pub fn has_user_quit(&self) -> bool {
        self.debugger.has_quit()
    }

    /// Selects the process of `node` that the other tools act on: one that has crashed, runs or has
    /// new input, or else the last one that ran. Returns `None` if the node is down.
    pub fn focus(&mut self, node: usize) -> Option<Debuggee> {
        // The caller is about to start a tool.
        crate::arch::tracer_traps::disable();
        self.flush_sockets();
        let candidates = self.find_wakeup_candidates();
        self.debugger.select(&self.tasks, node, &candidates)
    }

    /// Serves gdb on `socket`, for the process that [`World::focus`] has just selected. Blocks
    /// until gdb resumes or leaves. After it resumes, [`World::run`] blocks at each breakpoint.
    pub fn attach_gdb(&mut self, socket: UnixStream) {
        self.debugger.attach_gdb(&self.tasks, socket);
        self.break_into_gdb();
    }

    /// Stops the process to which gdb is attached, if any, as Ctrl-C does.
    pub fn break_into_gdb(&mut self) {
        let halted = self.halt();
        self.debugger.report_interrupt(&self.tasks, halted);
        if let Some(id) = halted {
            self.resume_thread(id);
        }
    }

    /// Lets Python programs use pdb, which changes nothing until they stop. It reads lines from
    /// this process's stdin. Its output goes to `print`, which must escape it.
    pub fn enable_pdb(&mut self, print: fn(&str) -> io::Result<()>) {
        self.debugger.enable_pdb(print);
    }

    /// Makes the Python programs of `node` open pdb at each failed test and each uncaught
    /// exception.
    pub fn stop_at_failures(&mut self, node: usize) {
        self.debugger.stop_at_failures(node);
    }

    /// Makes the process that [`World::focus`] has just selected stop in the code that handles the
    /// message with this JSON `body`. With `null`, it stops at the next line of its own code.
    /// With `now`, it stops where its main thread is.
    pub fn start_pdb(&mut self, body: &str) {
        if !self.debugger.has_pdb() {
            return;
        }
        let id = self.debugger.focus();
        self.debugger.request_pdb_stop(self.node_index(id), body);

        // An interpreter that is not running yet fetches the request at startup.
        if self.thread_process(id).signal_actions.get(STOP_SIGNAL) != SignalAction::Default {
            self.signal_process(self.thread(id).process, STOP_SIGNAL);
        }
    }

    /// Returns how often pdb has asked for a command.
    #[must_use]
    pub fn pdb_prompt_count(&self) -> u64 {
        self.debugger.pdb_prompt_count()
    }

    /// Returns the stack dump of the process that [`World::focus`] has just selected, in the format
    /// of its `runtime`, and kills its node. This changes the run, so its verdict must be known.
    pub fn dump_stacks(&mut self, runtime: Runtime) -> String {
        let saved_now_ns = self.now_ns;
        let saved_diagnostics = self.diagnostics.clone();
        let id = self.debugger.focus();
        let node = self.node_index(id);
        let process = self.thread(id).process;

        if let Some(halted) = self.halt() {
            self.make_ready(halted, ResumeAction::Continue);
        }
        for (index, node_state) in self.nodes.iter_mut().enumerate() {
            node_state.paused = index != node;
            node_state.is_awaited = false;
        }
        self.watchdog.revoke_compute_allowance();

        let mut captured_stderr = None;
        if self.tasks.threads().contains_key(&id) && !self.tasks.is_running(id) {
            captured_stderr = open_captured_stderr(self.thread(id).tid);
            self.request_dump(id, runtime);
        }
        let mut dump = self.collect_dump(node, process, saved_now_ns + MAX_VIRTUAL_NS);
        if let Some(file) = captured_stderr {
            // A part of the dump is better than none.
            let _ = file.take(MAX_BYTES as u64).read_to_end(&mut dump);
        }

        self.kill(node);
        self.now_ns = saved_now_ns;
        self.diagnostics = saved_diagnostics;
        String::from_utf8_lossy(&dump).into_owned()
    }

    /// Asks the runtime of a stopped thread to print its stacks.
    fn request_dump(&mut self, id: ThreadId, runtime: Runtime) {
        let process = self.thread(id).process;
        match runtime {
            // Go omits the stack of a goroutine that runs on another thread.
            Runtime::Go => {
                let pid = self.thread_process(id).tid;
                self.expect_signal(process, libc::SIGABRT);
                trace::tgkill(pid, self.thread(id).tid, libc::SIGABRT);
                self.on_thread_signaled(id, libc::SIGABRT);
            }
            Runtime::Java => self.signal_process(process, libc::SIGQUIT),
            Runtime::Node => self.signal_process(process, libc::SIGINT),
            Runtime::Python => self.request_python_dump(),
            Runtime::Native => {}
        }
    }

    /// Runs until `process` has printed its dump or a limit is reached. Returns the node's output.
    fn collect_dump(&mut self, node: usize, process: ProcessId, end_ns: TimeNs) -> Vec<u8> {
        let end_ms = coarse_time_ms() + MAX_REAL_MS;
        let mut events = Vec::new();
        let mut dump = Vec::new();
        while coarse_time_ms() < end_ms && dump.len() < MAX_BYTES {
            let progress = self.run(&mut events);
            for event in events.drain(..).filter(|event| event.node == node) {
                if let EventKind::Stdout(bytes) | EventKind::Stderr(bytes) = event.kind {
                    dump.extend(bytes);
                }
            }
            if progress == Progress::Unfinished {
                continue;
            }

            // Only the JVM survives its dump.
            let is_done = !self.tasks.is_alive(process)
                || memchr::memmem::find(&dump, b"\nJNI global ref").is_some();
            match self.next_deadline_ns() {
                Some(next_ns) if !is_done && next_ns < end_ns => self.advance_to(next_ns),
                _ => break,
            }
        }
        dump
    }

    /// Makes a thread of the selected Python process print all stacks.
    fn request_python_dump(&mut self) {
        let id = self.debugger.plan_python_dump(&self.tasks);
        let has_started = self.debugger.start_next_call(&mut self.tasks, id).is_some();
        if has_started && self.tasks.wait_reason(id).is_some() {
            self.futexes.cancel(id);
            self.make_ready(id, ResumeAction::Continue);
        }
    }

    /// Ends the running thread's process. After a crash, gdb or the caller can examine it first.
    pub(super) fn on_fatal_signal(&mut self, id: ThreadId, signal: i32) {
        let is_held = self.debugger.on_fatal_signal(&self.tasks, id, signal);
        if is_held {
            self.watchdog.expire_run();
        } else {
            self.exit_process(id, signal);
        }
    }

    /// Handles a crash or a gdb interrupt that is pending since the last [`World::run`].
    pub(super) fn resume_after_inspection(&mut self) {
        if let Some(crash) = self.debugger.take_crash()
            && self.tasks.is_running(crash.thread)
        {
            self.exit_process(crash.thread, crash.signal);
        }
        if self.debugger.poll_gdb() {
            self.break_into_gdb();
        }
    }

    /// Stops the thread that is still computing, if there is one, and returns it.
    fn halt(&mut self) -> Option<ThreadId> {
        let id = self.watchdog.interrupted()?;
        while self.tasks.is_running(id) && self.debugger.crash().is_none() {
            if self.interrupt_thread(id) {
                return Some(id);
            }
        }
        None
    }
}
