//! Decodes the system calls by which `sitecustomize.py` talks to the console of pdb.
//!
//! That file calls `preadv` on a descriptor that cannot exist, and the offset selects a request.
//! The program therefore needs no hole in its sandbox.

use super::Syscall;
use crate::tracer::World;
use crate::tracer::debug::pdb::{HOOK_FILE, Request};

const CONSOLE_FD: i32 = 0x7064_6200;
const MAX_BYTES: u64 = 1 << 20;

// The offsets that select a request.
const FETCH: u64 = 0;
const FREEZE: u64 = 1;
const THAW: u64 = 2;
const WRITE: u64 = 3;
const READ: u64 = 4;

/// Handles a request and returns its result, or returns `None` for any other system call.
pub(super) fn intercept(world: &mut World, call: &Syscall) -> Option<i64> {
    if !world.debugger.has_pdb() {
        return None;
    }

    let freeze = Request::Freeze {
        thread: call.thread,
        local_ns: world.thread_process(call.thread).local_ns,
    };

    // The original run did not load the hook.
    if opens_hook(world, call) {
        world.debugger.serve_pdb(freeze);
        return None;
    }
    let is_preadv = matches!(call.number, libc::SYS_preadv | libc::SYS_preadv2);
    if !is_preadv || call.int_arg(0) != CONSOLE_FD {
        return None;
    }

    let [_, iov, _, offset, ..] = call.args;
    let address = call.memory.read_u64(iov)?;
    let length_field = iov + std::mem::offset_of!(libc::iovec, iov_len) as u64;
    let length = call.memory.read_u64(length_field)?.min(MAX_BYTES) as usize;
    let request = match offset {
        FETCH => Request::Fetch {
            node: world.node_index(call.thread),
        },
        FREEZE => freeze,
        THAW => Request::Thaw,
        WRITE if !world.has_user_quit() => {
            let text = call.memory.read_vec(address, length)?;
            Request::Write(world.aliases().real_text(&text))
        }
        READ => Request::Read,
        _ => Request::Quit,
    };

    let reply = world.debugger.serve_pdb(request)?;
    let bytes = world.aliases().visible_text(reply.as_bytes());
    let count = bytes.len().min(length);
    let is_written = call.memory.write(address, &bytes[..count]);
    is_written.then_some(count as i64)
}

fn opens_hook(world: &World, call: &Syscall) -> bool {
    let path = String::from_utf8_lossy(call.path.as_deref().unwrap_or_default());
    call.number == libc::SYS_openat
        && path.ends_with(HOOK_FILE)
        && world.files.stubs.contains(&path)
}
