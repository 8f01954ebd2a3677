//! Connects pdb to the user's terminal. The other side is `debugger.py`.
//! `syscalls::hooks` decodes its requests.

use std::io;

use super::Debugger;
use crate::command::TimeNs;

use crate::tracer::state::ThreadId;
use crate::tracer::tasks::Tasks;

/// The signal that makes a program fetch its stop request.
pub(crate) const STOP_SIGNAL: i32 = 57;

pub(super) struct Console {
    /// The node that must stop, and the argument of `World::start_pdb`.
    request: Option<(usize, String)>,
    /// The node that stops at its failures.
    debugged_node: Option<usize>,
    /// The thread that runs pdb's own code, and the local time at which it stays.
    frozen: Option<(ThreadId, TimeNs)>,
    prompt_count: u64,
    print: fn(&str) -> io::Result<()>,
}

/// A request of `debugger.py`.
pub(crate) enum Request {
    /// Asks where the node must stop.
    Fetch {
        node: usize,
    },
    /// Keeps the local time constant while the thread runs pdb's own code.
    Freeze {
        thread: ThreadId,
        local_ns: TimeNs,
    },
    /// Lets time pass again.
    Thaw,
    /// Prints this text.
    Write(Vec<u8>),
    /// Asks the user for a command.
    Read,
    Quit,
}

impl Debugger {
    pub(crate) fn enable_pdb(&mut self, print: fn(&str) -> io::Result<()>) {
        self.pdb = Some(Console {
            debugged_node: None,
            request: None,
            frozen: None,
            prompt_count: 0,
            print,
        });
    }

    /// Sets the reply to the next [`Request::Fetch`] of `node`.
    pub(crate) fn request_pdb_stop(&mut self, node: usize, body: &str) {
        if let Some(console) = &mut self.pdb {
            console.request = Some((node, body.to_owned()));
        }
    }

    pub(crate) fn pdb_prompt_count(&self) -> u64 {
        self.pdb.as_ref().map_or(0, |console| console.prompt_count)
    }

    /// Makes `node` stop at each failed test and each uncaught exception.
    pub(crate) fn stop_at_failures(&mut self, node: usize) {
        if let Some(console) = &mut self.pdb {
            console.debugged_node = Some(node);
        }
    }

    pub(crate) fn stops_at_failures(&self, node: usize) -> bool {
        self.pdb
            .as_ref()
            .is_some_and(|console| console.debugged_node == Some(node))
    }

    pub(crate) fn is_pdb_stop_due(&self, node: usize) -> bool {
        matches!(&self.pdb, Some(Console { request: Some((target, _)), .. }) if *target == node)
    }

    /// If the thread runs pdb's own code, takes back the time that it has used, and returns `true`.
    pub(crate) fn hold_time_for_pdb(&self, tasks: &mut Tasks, id: ThreadId) -> bool {
        if let Some(console) = &self.pdb
            && let Some((thread, local_ns)) = console.frozen
            && thread == id
        {
            tasks.thread_process_mut(id).local_ns = local_ns;
            return true;
        }
        false
    }

    /// Returns whether pdb is enabled.
    pub(crate) fn has_pdb(&self) -> bool {
        self.pdb.is_some()
    }

    /// Executes a request and returns the reply. Returns `None` if pdb or stdin is unavailable.
    pub(crate) fn serve_pdb(&mut self, request: Request) -> Option<String> {
        let console = self.pdb.as_mut()?;
        let mut reply = String::new();
        match request {
            Request::Fetch { node } => {
                if let Some((_, body)) = console.request.take_if(|(target, _)| *target == node) {
                    reply = body;
                }
            }
            Request::Freeze { thread, local_ns } => console.frozen = Some((thread, local_ns)),
            Request::Thaw => console.frozen = None,
            Request::Write(text) => {
                let result = (console.print)(&String::from_utf8_lossy(&text));
                self.has_quit = result.is_err();
            }
            // If gdb is attached, the input of the user belongs to it.
            Request::Read if self.gdb.is_some() || self.has_quit => {}
            Request::Read => {
                console.prompt_count += 1;
                io::stdin().read_line(&mut reply).ok()?;
            }
            Request::Quit => self.has_quit = true,
        }
        Some(reply)
    }
}
