//! Decodes the system calls by which the hook in Python talks to the tracer.
//!
//! A hook calls `preadv` on a descriptor that cannot exist, and the offset selects a request. The
//! program therefore needs no hole in its sandbox.

use super::{Syscall, SyscallAction};

use crate::tracer::World;
use crate::tracer::debug::pdb::Request;

const HOOK_FD: i32 = 0x7064_6200;
const MAX_BYTES: u64 = 1 << 20;

// The offsets that select a request of pdb.
const FETCH: u64 = 0;
const FREEZE: u64 = 1;
const THAW: u64 = 2;
const WRITE: u64 = 3;
const READ: u64 = 4;

// The offsets of the requests that also occur without a debugger.
const START: u64 = 100;
const SWITCH: u64 = 101;
const OVERTAKERS: u64 = 102;
const IS_STOP_DUE: u64 = 103;
const IS_DEBUGGED: u64 = 104;
const HAS_DEBUGGER: u64 = 105;
const TEST: u64 = 106;
const TRANSLATE: u64 = 107;

/// Handles a request, or returns `None` for any other system call.
pub(super) fn intercept(world: &mut World, call: &Syscall) -> Option<SyscallAction> {
    let is_preadv = matches!(call.number, libc::SYS_preadv | libc::SYS_preadv2);
    if !is_preadv || call.int_arg(0) != HOOK_FD {
        return None;
    }

    let [_, iov, _, offset, ..] = call.args;
    let address = call.memory.read_u64(iov)?;
    let length_field = iov + std::mem::offset_of!(libc::iovec, iov_len) as u64;
    let length = call.memory.read_u64(length_field)?.min(MAX_BYTES) as usize;
    let buffer = call.memory.read_vec(address, length)?;
    let text = String::from_utf8_lossy(&buffer);

    if offset >= START {
        world.count_busy_syscall(call.thread);
    }
    let node = world.node_index(call.thread);
    let reply = match offset {
        START => match world.on_python_hook(call.thread) {
            Some((seed, one_in)) => format!("{seed} {one_in}"),
            None => String::new(),
        },
        SWITCH | OVERTAKERS if !world.is_exploring() => return None,
        SWITCH => match world.on_python_switch(call.thread, &text) {
            Some(stall_ns) => return Some(SyscallAction::Stall(stall_ns)),
            None => String::new(),
        },
        OVERTAKERS => {
            world.on_python_overtakers(call.thread, &text);
            String::new()
        }
        IS_STOP_DUE => to_reply(world.debugger.is_pdb_stop_due(node)),
        IS_DEBUGGED => to_reply(world.debugger.stops_at_failures(node)),
        HAS_DEBUGGER => to_reply(world.debugger.has_pdb()),
        TEST => {
            world.on_test_record(call.thread, &text);
            String::new()
        }
        TRANSLATE => {
            let real = world.aliases().real_path(text.trim_end().as_bytes());
            let visible = real.and_then(|real| world.aliases().visible_path(&real));
            String::from_utf8(visible.unwrap_or_default()).unwrap_or_default()
        }
        _ => serve_pdb(world, call, offset, &buffer)?,
    };

    let bytes = world.aliases().visible_text(reply.as_bytes());
    let count = bytes.len().min(length);
    let is_written = call.memory.write(address, &bytes[..count]);
    is_written.then_some(SyscallAction::Return(count as i64))
}

fn serve_pdb(world: &mut World, call: &Syscall, offset: u64, buffer: &[u8]) -> Option<String> {
    let request = match offset {
        FETCH => Request::Fetch {
            node: world.node_index(call.thread),
        },
        FREEZE => Request::Freeze {
            thread: call.thread,
            local_ns: world.thread_process(call.thread).local_ns,
        },
        THAW => Request::Thaw,
        WRITE if !world.has_user_quit() => Request::Write(world.aliases().real_text(buffer)),
        READ => Request::Read,
        _ => Request::Quit,
    };
    world.debugger.serve_pdb(request)
}

/// Returns a reply that Python takes as this Boolean.
fn to_reply(is_true: bool) -> String {
    if is_true { "1" } else { "" }.to_owned()
}
