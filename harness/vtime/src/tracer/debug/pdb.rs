//! Connects pdb to the user's terminal. The other side is `sitecustomize.py`.
//! `syscalls::pdb` decodes its requests.

use std::io;
use std::os::unix::ffi::OsStrExt;

use super::DebugState;
use crate::command::TimeNs;
use crate::model::signals::SignalAction;
use crate::tracer::World;
use crate::tracer::state::ThreadId;

/// The name of the module that Python loads at startup.
pub(crate) const HOOK_FILE: &str = "sitecustomize.py";
/// The signal that makes a program fetch its stop request.
const STOP_SIGNAL: i32 = 57;

pub(super) struct Console {
    /// The node that must stop, and the argument of [`World::start_pdb`].
    request: Option<(usize, String)>,
    /// The thread that runs pdb's own code, and the local time at which it stays.
    frozen: Option<(ThreadId, TimeNs)>,
    prompt_count: u64,
    print: fn(&str) -> io::Result<()>,
}

impl World {
    /// Lets Python programs that start from now on use pdb. It reads lines from this process's
    /// stdin. Its output goes to `print`, which must escape it.
    ///
    /// # Errors
    /// Fails if a temporary file cannot be written.
    pub fn enable_pdb(&mut self, print: fn(&str) -> io::Result<()>) -> io::Result<()> {
        self.debug.pdb = Some(Console {
            request: None,
            frozen: None,
            prompt_count: 0,
            print,
        });
        let dir = self
            .stubs
            .ensure_directory()
            .ok_or(io::ErrorKind::NotFound)?;
        std::fs::write(dir.join(HOOK_FILE), include_str!("sitecustomize.py"))
    }

    /// Makes the process that [`World::focus`] has just selected stop in the code that handles the
    /// message with this JSON `body`. With `null`, it stops at the next line of its own code.
    pub fn start_pdb(&mut self, body: &str) {
        let (id, node) = (self.debug.focus, self.node_index(self.debug.focus));
        let Some(console) = &mut self.debug.pdb else {
            return;
        };
        console.request = Some((node, body.to_owned()));
        // An interpreter that is not running yet fetches the request at startup.
        if self.thread_process(id).signal_actions.get(STOP_SIGNAL) != SignalAction::Default {
            self.signal_process(self.thread(id).process, STOP_SIGNAL);
        }
    }

    /// Returns how often pdb has asked for a command.
    #[must_use]
    pub fn pdb_prompt_count(&self) -> u64 {
        self.debug.pdb.as_ref().map_or(0, |it| it.prompt_count)
    }

    /// Makes a starting interpreter load `sitecustomize.py`, if pdb is enabled.
    pub(in crate::tracer) fn add_pdb_hook(&mut self, env: &mut Vec<Vec<u8>>) {
        const NAME: &[u8] = b"PYTHONPATH=";
        if let Some(dir) = self
            .debug
            .pdb
            .as_ref()
            .and_then(|_| self.stubs.ensure_directory())
        {
            let old = env.extract_if(.., |it| it.starts_with(NAME)).next();
            let rest = old.map_or_else(Vec::new, |it| [b":", &it[NAME.len()..]].concat());
            env.push([NAME, dir.as_os_str().as_bytes(), &rest].concat());
        }
    }

    /// If the thread runs pdb's own code, takes back the time that it has used, and returns `true`.
    pub(in crate::tracer) fn hold_time_for_pdb(&mut self, id: ThreadId) -> bool {
        let frozen = self
            .debug
            .pdb
            .as_ref()
            .and_then(|it| it.frozen)
            .filter(|it| it.0 == id);
        frozen
            .inspect(|it| self.thread_process_mut(id).local_ns = it.1)
            .is_some()
    }
}

/// A request of `sitecustomize.py`.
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

impl DebugState {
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
