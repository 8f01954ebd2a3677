//! The commands of `fcntl`, `ioctl` and `prctl` that are simulated. See also `table::commands`.

use std::mem::offset_of;

use super::fd_probe::fd_target;
use super::nonblocking::{self, RetriedCall};
use super::unsupported::{record_refusal, unclassified};
use super::{Syscall, SyscallAction, fail_with, net, pipes, succeed_if};
use crate::image::page;
use crate::tracer::World;
use crate::tracer::fields::read_i32;
use crate::tracer::state::Fixups;

const F_SETSIG: i32 = 10;
const F_SETOWN_EX: i32 = 15;
const F_GETOWN_EX: i32 = 16;

/// The offset of the ID in `struct f_owner_ex`, which follows the kind of owner.
const OWNER_ID_OFFSET: usize = 4;
const F_OWNER_PID: i32 = 1;
const F_OWNER_PGRP: i32 = 2;

pub(super) fn fcntl(world: &mut World, call: &Syscall) -> SyscallAction {
    let [_, command, argument, ..] = call.int_args();
    match command {
        libc::F_SETLKW | libc::F_OFD_SETLKW => nonblocking::handle(world, call, RetriedCall::Fcntl),
        libc::F_GETLK | libc::F_OFD_GETLK => get_id(world, call, offset_of!(libc::flock, l_pid)),
        F_GETOWN_EX => get_id(world, call, OWNER_ID_OFFSET),
        libc::F_GETOWN => {
            let result = world
                .inject(call.thread, call.number, call.args)
                .unwrap_or(0);
            SyscallAction::Return(to_virtual(world, call, result as i32).into())
        }
        libc::F_SETOWN => set_owner(world, call, F_OWNER_PID, argument),
        F_SETOWN_EX => match call.memory.read_array::<8>(call.args[2]) {
            Some(owner) => set_owner(
                world,
                call,
                read_i32(&owner, 0),
                read_i32(&owner, OWNER_ID_OFFSET),
            ),
            None => fail_with(libc::EFAULT),
        },
        libc::F_SETFL => pipes::set_output_flags(world, call),
        libc::F_SETPIPE_SZ => pipes::resize(world, call),
        F_SETSIG => {
            world.failures.on_signal_requested(argument);
            let note = "chose a signal for I/O events, but only SIGIO interrupts a wait";
            world
                .diagnostics
                .record_note(Some(world.node_index(call.thread)), note);
            SyscallAction::PassThrough
        }
        _ => unclassified(world, call),
    }
}

/// Sets the process or the thread that gets `SIGIO`.
fn set_owner(world: &mut World, call: &Syscall, kind: i32, virtual_id: i32) -> SyscallAction {
    if kind == F_OWNER_PGRP || virtual_id < 0 {
        record_refusal(
            world,
            call.thread,
            "F_SETOWN with a process group",
            libc::EPERM,
        );
        return fail_with(libc::EPERM);
    }

    let mut id = 0;
    if virtual_id != 0 {
        let node = world.node_index(call.thread);
        let Some(real) = world.tasks.ids().resolve_in_node(node, virtual_id) else {
            return fail_with(libc::ESRCH);
        };
        id = world.tasks.ids().to_namespace_id(real);
        world.nodes[node]
            .sigio_owners
            .extend(world.tasks.find_thread_by_tid(real));
    }

    if !call.memory.write(
        page::SCRATCH,
        [kind, id].map(i32::to_le_bytes).as_flattened(),
    ) {
        return fail_with(libc::EFAULT);
    }
    let mut args = call.args;
    args[1] = F_SETOWN_EX as u64;
    args[2] = page::SCRATCH;
    call.pass_with_args(world, args, Fixups::default())
}

/// Runs a command that stores a process ID at `offset` in its argument, and translates that ID.
fn get_id(world: &mut World, call: &Syscall, offset: usize) -> SyscallAction {
    let address = call.args[2].wrapping_add(offset as u64);
    let result = world
        .inject(call.thread, call.number, call.args)
        .unwrap_or(0);
    match call.memory.read_u32(address) {
        Some(id) if result == 0 => {
            let virtual_id = to_virtual(world, call, id.cast_signed());
            succeed_if(call.memory.write(address, &virtual_id.to_le_bytes()))
        }
        _ => SyscallAction::Return(result),
    }
}

/// Translates a positive ID from the kernel. That of another node's process becomes 0.
fn to_virtual(world: &World, call: &Syscall, id: i32) -> i32 {
    if id <= 0 {
        return id;
    }
    world
        .tasks
        .ids()
        .namespace_to_virtual(world.node_index(call.thread), id)
        .unwrap_or(0)
}

pub(super) fn ioctl(world: &mut World, call: &Syscall) -> SyscallAction {
    match u64::from(call.args[1] as u32) {
        libc::FIONBIO => pipes::set_output_flags(world, call),
        libc::FIONREAD => net::count_input(world, call),
        libc::SIOCGIFNAME..libc::SIOCSIFTXQLEN => net::ioctl(world, call),
        // Bun asks this of its standard streams. Only a pseudo-terminal has a number.
        libc::TIOCGPTN if !fd_target(call, call.int_arg(0)).ends_with(b"ptmx") => {
            fail_with(libc::ENOTTY)
        }
        _ => unclassified(world, call),
    }
}

pub(super) fn prctl(world: &mut World, call: &Syscall) -> SyscallAction {
    match call.int_arg(0) {
        libc::PR_SET_PDEATHSIG => world.failures.on_signal_requested(call.int_arg(1)),
        libc::PR_SET_CHILD_SUBREAPER => {
            let note = "became a subreaper, but cannot wait for orphans in virtual time";
            world
                .diagnostics
                .record_note(Some(world.node_index(call.thread)), note);
        }
        _ => return unclassified(world, call),
    }
    SyscallAction::PassThrough
}
