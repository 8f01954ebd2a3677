//! Reports the system calls that are refused, and those that the table does not know.

use nix::errno::Errno;
use syscalls::Sysno;

use super::{Syscall, SyscallAction, table};
use crate::arch;
use crate::debuggee::Runtime;
use crate::model::runtimes;
use crate::sys::procfs;
use crate::sys::trace::{self, Tid};
use crate::tracer::World;
use crate::tracer::fields::read_i32;
use crate::tracer::signals::siginfo;
use crate::tracer::state::ThreadId;

/// The `si_code` of a `SIGSYS` from a seccomp filter, and the offset of its `si_syscall`.
const SYS_SECCOMP: i32 = 1;
const SYSCALL_OFFSET: usize = 24;

/// Passes a call to the kernel, whose response may differ between runs.
pub(super) fn unclassified(world: &mut World, call: &Syscall) -> SyscallAction {
    let name = describe(call.number, &call.args);
    let reason = format!("used {name}, which virtual time does not know");
    world
        .diagnostics
        .record_nondeterminism(Some(world.node_index(call.thread)), reason);
    SyscallAction::PassThrough
}

/// Completes a call that the filter has refused with `SIGSYS`. Returns `None` if the signal has
/// another cause.
pub(crate) fn complete_refusal(world: &mut World, id: ThreadId) -> Option<()> {
    let tid = world.thread(id).tid;
    let info = trace::signal_info(tid).filter(|info| siginfo::code(info) == SYS_SECCOMP)?;
    let number = read_i32(&info, SYSCALL_OFFSET).into();
    let mut registers = arch::get_registers(tid)?;
    let args = std::array::from_fn(|index| registers.arg(index));
    let refusal = table::row(number).shortcuts.iter().find(|shortcut| {
        shortcut.is_refusal && shortcut.condition.holds(world.filter_features(), &args)
    })?;

    registers.set_return_value(-i64::from(refusal.errno));
    arch::set_registers(tid, &registers);

    let is_routine_probe = number == libc::SYS_io_uring_setup && uses_libuv(tid);
    if !is_routine_probe {
        record_refusal(world, id, &describe(number, &args), refusal.errno);
    }
    Some(())
}

/// Records that a thread got `errno` for a feature that Linux has.
pub(super) fn record_refusal(world: &mut World, id: ThreadId, feature: &str, errno: i32) {
    let errno = Errno::from_raw(errno);
    let message = format!("got {errno:?} for {feature}, which needs --time real --sandbox off");
    world
        .diagnostics
        .record_refusal(world.node_index(id), message);
}

/// Returns whether a process uses libuv, which tries io_uring at every start and works without it.
fn uses_libuv(tid: Tid) -> bool {
    let executable = std::fs::read_link(format!("/proc/{tid}/exe")).unwrap_or_default();
    let maps = procfs::read_text(tid, "maps").unwrap_or_default();
    runtimes::from_name(&executable) == Runtime::Node
        || maps.contains("/libuv.so")
        || maps.contains("/uvloop/")
}

fn describe(number: i64, args: &[u64; 6]) -> String {
    match Sysno::new(number as usize) {
        Some(Sysno::fcntl) => format!("fcntl command {}", args[1] as u32),
        Some(Sysno::ioctl) => format!("ioctl request {:#x}", args[1] as u32),
        Some(Sysno::prctl) => format!("prctl option {}", args[0] as u32),
        Some(call) => call.name().to_owned(),
        None => format!("system call {number}"),
    }
}
