//! Connects pdb to the user's terminal. The other side is `sitecustomize.py`.
//!
//! That file calls `preadv` on a descriptor that cannot exist, and the offset selects a request.
//! The program therefore needs no hole in its sandbox.

use std::io;
use std::os::unix::ffi::OsStrExt;

use crate::command::TimeNs;
use crate::model::signals::SignalAction;
use crate::tracer::World;
use crate::tracer::state::ThreadId;
use crate::tracer::syscalls::Syscall;

const HOOK_FILE: &str = "sitecustomize.py";
const CONSOLE_FD: i32 = 0x7064_6200;
/// The signal that makes a program fetch its stop request.
const STOP_SIGNAL: i32 = 57;
const MAX_BYTES: u64 = 1 << 20;

/// The requests.
const FETCH: u64 = 0;
const FREEZE: u64 = 1;
const THAW: u64 = 2;
const WRITE: u64 = 3;
const READ: u64 = 4;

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

/// Handles a request and returns its result, or returns `None` for any other system call.
pub(in crate::tracer) fn handle(world: &mut World, call: &Syscall) -> Option<i64> {
    world.debug.pdb.as_ref()?;
    let (node, now_ns) = (
        world.node_index(call.thread),
        world.thread_process(call.thread).local_ns,
    );
    let console = world.debug.pdb.as_mut()?;
    let path = String::from_utf8_lossy(call.path.as_deref().unwrap_or_default());
    // The original run did not load the hook.
    if path.ends_with(HOOK_FILE) && world.stubs.contains(&path) && call.number == libc::SYS_openat {
        console.frozen = Some((call.thread, now_ns));
    }
    if !matches!(call.number, libc::SYS_preadv | libc::SYS_preadv2) || call.int_arg(0) != CONSOLE_FD
    {
        return None;
    }
    let address = call.memory.read_u64(call.args[1])?;
    let length = call.memory.read_u64(call.args[1] + 8)?.min(MAX_BYTES) as usize;
    let mut reply = String::new();
    match call.args[3] {
        FETCH => reply.extend(console.request.take_if(|it| it.0 == node).map(|it| it.1)),
        FREEZE => console.frozen = Some((call.thread, now_ns)),
        THAW => console.frozen = None,
        WRITE if !world.debug.has_quit => {
            let bytes = world
                .aliases
                .real_text(&call.memory.read_vec(address, length)?);
            world.debug.has_quit = (console.print)(&String::from_utf8_lossy(&bytes)).is_err();
        }
        // The input of the user belongs to gdb.
        READ if world.debug.gdb.is_some() => {}
        READ if !world.debug.has_quit => {
            console.prompt_count += 1;
            io::stdin().read_line(&mut reply).ok()?;
        }
        _ => world.debug.has_quit = true,
    }
    let reply = world.aliases.visible_text(reply.as_bytes());
    let count = reply.len().min(length);
    call.memory
        .write(address, &reply[..count])
        .then_some(count as i64)
}
