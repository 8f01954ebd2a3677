//! Runs the handler that the table has for a system call.

use syscalls::Sysno;

use super::fd_probe::fd_target;
use super::table::{self, Handler, Row};
use super::{
    Syscall, SyscallAction, changes, closed, disk, fail_with, hooks, metadata, multiplex, net,
    nonblocking, paths, reads, writes,
};
use crate::memory::TraceeMemory;
use crate::tracer::World;
use crate::tracer::state::{Fixups, ThreadId, WaitReason};

/// Reads the current system call of a thread, and translates its arguments.
pub(super) fn read_call(world: &World, id: ThreadId, is_retry: bool) -> Syscall {
    let thread = world.thread(id);
    let number = thread.registers.syscall_number();
    let row = table::row(number);
    let mut call = Syscall {
        thread: id,
        number,
        args: std::array::from_fn(|index| thread.registers.arg(index)),
        memory: TraceeMemory(thread.tid),
        is_retry,
        path_args: row.paths,
        path: None,
        given_path: Vec::new(),
        path_errno: None,
    };

    paths::translate(world, &mut call);
    if let Some(translate) = row.translate {
        translate(world, &mut call);
    }
    call
}

/// Dispatches the system call that a thread is entering to its handler.
pub(crate) fn dispatch(world: &mut World, id: ThreadId, is_retry: bool) -> SyscallAction {
    let call = read_call(world, id, is_retry);
    let node = world.node_index(id);
    if let Some(action) = hooks::intercept(world, &call) {
        return action;
    }

    let row = table::row(call.number);
    let action = choose_action(world, &call, row);
    let change_wait_ns = world.change_wait_ns.take();
    match action {
        // `World::on_clone` counts the call.
        SyscallAction::Fork => return action,
        SyscallAction::Block(WaitReason::Io | WaitReason::Retry, _) => {
            debug_assert!(row.wait.is_some(), "the row needs `Row::waits`");
        }
        _ => {}
    }

    tracing::trace!(
        node,
        tid = call.tid(),
        time_ns = world.now_ns,
        name = Sysno::new(call.number as usize).map(|number| number.name()),
        args = ?call.args,
        is_retry,
        ?action,
        "system call"
    );

    // The call may have killed the thread.
    if !world.tasks.is_running(id) {
        return action;
    }

    world.count_syscall(id);
    let mut fixups = match action {
        SyscallAction::PassThrough => Fixups::default(),
        SyscallAction::PassWithFixups(fixups) => fixups,
        _ => return action,
    };
    fixups.disk_wait_ns = fixups.disk_wait_ns.or(change_wait_ns);
    call.pass_with_args(world, call.args, fixups)
}

fn choose_action(world: &mut World, call: &Syscall, row: &Row) -> SyscallAction {
    // The kernel can read write-only memory, so it might accept a path that was not checked.
    if let Some(errno) = call.path_errno {
        return fail_with(errno);
    }
    if let Some(action) = closed::finish(world, call, row) {
        return action;
    }
    changes::observe(world, call, row);
    if let Some(effect) = row.disk_effect
        && let Some(outcome) = disk::observe(world, call, effect)
    {
        return outcome.into_action(world, call);
    }

    // The call may have been trapped only for the sake of simulated disks or of exploration.
    if !row.condition.holds(world.filter_features(), &call.args) {
        if let Handler::Send(transfer) = row.handler
            && world.sees_all_socket_calls()
            && let Some(action) =
                net::send(world, call, transfer, &fd_target(call, call.int_arg(0)))
        {
            return action;
        }
        return SyscallAction::PassThrough;
    }

    match row.handler {
        Handler::Function(handler) => handler(world, call),
        Handler::Poll(poll) => multiplex::handle(world, call, poll),
        Handler::Receive(transfer) => reads::handle(world, call, transfer),
        Handler::Send(transfer) => writes::handle(world, call, transfer),
        Handler::Retry(retried) => nonblocking::handle(world, call, retried),
        Handler::Stat(stat) => metadata::handle(world, call, stat),
        Handler::Socket(socket_call) => net::handle(world, call, socket_call),
    }
}

/// Returns whether the result of a system call can depend on what has arrived at a socket.
pub(crate) fn observes_sockets(number: i64) -> bool {
    let is_socket_call = matches!(
        table::row(number).handler,
        Handler::Poll(_) | Handler::Receive(_) | Handler::Socket(_)
    );
    is_socket_call || number == libc::SYS_ioctl
}

/// Rewrites the output of a completed `stat` or `statfs` call with virtual values.
pub(crate) fn rewrite_metadata(world: &mut World, id: ThreadId) {
    let call = read_call(world, id, true);
    if let Handler::Stat(stat) = table::row(call.number).handler {
        metadata::rewrite_result(world, &call, stat);
    }
}
