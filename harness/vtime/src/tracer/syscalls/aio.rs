//! Emulates Linux AIO. A request runs as an ordinary call when it is submitted, and its completion
//! is reported when the simulated disk has finished it.

use super::disk::{self, DiskEffect, Outcome, SyncCall, WriteCall};
use super::fd_probe::eventfd_info;
use super::unsupported::record_refusal;
use super::{MaskArg, Syscall, SyscallAction, fail_with, injected_io, succeed_if};
use crate::command::TimeNs;
use crate::image::page;
use crate::model::aio::Request;
use crate::model::timers::Timer;
use crate::sys::fd::{eventfd_add, pidfd_getfd};
use crate::tracer::World;
use crate::tracer::fields::{read_i16, read_i32, read_u64};
use crate::tracer::state::{ProcessId, TimerKey, WaitReason};

/// The least time that a request takes.
const LATENCY_NS: TimeNs = 100_000;

/// The number of bytes after which `io_submit` takes no more requests, so that limits get checked.
const MAX_BATCH_BYTES: u64 = 256 << 20;

/// The ID of the first context. Libraries look for the kernel's ring buffer at that address, and
/// make system calls if they find other data.
const FIRST_CONTEXT: u64 = page::SCRATCH + 2048;

const IOCB_CMD_PREAD: i16 = 0;
const IOCB_CMD_PWRITE: i16 = 1;
const IOCB_CMD_FSYNC: i16 = 2;
const IOCB_CMD_FDSYNC: i16 = 3;
const IOCB_CMD_POLL: i16 = 5;
const IOCB_CMD_PREADV: i16 = 7;
const IOCB_CMD_PWRITEV: i16 = 8;
const IOCB_FLAG_RESFD: i32 = 1;

/// The fields of a `struct iocb`.
struct ControlBlock {
    data: u64,
    rw_flags: i32,
    opcode: i16,
    fd: i32,
    /// The address and the length of an `iovec` array.
    vector: [u64; 2],
    offset: u64,
    eventfd: Option<i32>,
}

impl ControlBlock {
    fn read(call: &Syscall, address: u64) -> Option<Self> {
        const BUFFER_OFFSET: usize = 24;

        let bytes: [u8; 64] = call.memory.read_array(address)?;
        let opcode = read_i16(&bytes, 16);
        let vector = match opcode {
            // `aio_buf` and `aio_nbytes` have the layout of an `iovec`.
            IOCB_CMD_PREAD | IOCB_CMD_PWRITE => [address + BUFFER_OFFSET as u64, 1],
            _ => [read_u64(&bytes, BUFFER_OFFSET), read_u64(&bytes, 32)],
        };
        let has_eventfd = read_i32(&bytes, 56) & IOCB_FLAG_RESFD != 0;
        Some(Self {
            data: read_u64(&bytes, 0),
            // The effect of these flags depends on the host's page cache and device.
            rw_flags: read_i32(&bytes, 12) & !(libc::RWF_NOWAIT | libc::RWF_HIPRI),
            opcode,
            fd: read_i32(&bytes, 20),
            vector,
            offset: read_u64(&bytes, 40),
            eventfd: has_eventfd.then(|| read_i32(&bytes, 60)),
        })
    }
}

fn context_id(call: &Syscall) -> u64 {
    call.args[0].wrapping_sub(FIRST_CONTEXT)
}

pub(super) fn io_setup(world: &mut World, call: &Syscall) -> SyscallAction {
    let capacity = call.args[0] as u32;
    let output = call.args[1];
    match call.memory.read_u64(output) {
        Some(0) if capacity > 0 => {}
        Some(_) => return fail_with(libc::EINVAL),
        None => return fail_with(libc::EFAULT),
    }
    match world
        .thread_process_mut(call.thread)
        .aio
        .create(capacity as usize)
    {
        Some(id) => succeed_if(
            call.memory
                .write(output, &(FIRST_CONTEXT + id).to_le_bytes()),
        ),
        None => fail_with(libc::EAGAIN),
    }
}

/// Emulates `io_destroy`, which waits for the requests in flight.
pub(super) fn io_destroy(world: &mut World, call: &Syscall) -> SyscallAction {
    let Some(end_ns) = world
        .thread_process_mut(call.thread)
        .aio
        .destroy(context_id(call))
    else {
        return fail_with(libc::EINVAL);
    };
    let outcome = Outcome {
        end_ns: (end_ns > world.now_ns).then_some(end_ns),
        ..Outcome::default()
    };
    outcome.into_action(world, call)
}

pub(super) fn io_submit(world: &mut World, call: &Syscall) -> SyscallAction {
    let count = call.args[1].cast_signed();
    if count < 0 {
        return fail_with(libc::EINVAL);
    }
    let mut total_bytes = 0;
    for index in 0..count {
        if total_bytes >= MAX_BATCH_BYTES {
            return SyscallAction::Return(index);
        }

        let entry = call.args[2].wrapping_add(8 * index.cast_unsigned());
        match submit(world, call, entry) {
            Ok(bytes) => total_bytes += bytes,
            Err(errno) if index == 0 => return fail_with(errno),
            Err(_) => return SyscallAction::Return(index),
        }
    }
    SyscallAction::Return(count)
}

/// Executes the request to which `entry` points, and schedules its completion. Returns the number
/// of bytes that it has moved, or an errno.
fn submit(world: &mut World, call: &Syscall, entry: u64) -> Result<u64, i32> {
    let context = context_id(call);
    let process = world.thread(call.thread).process;
    if world
        .tasks
        .process(process)
        .aio
        .contexts
        .get(&context)
        .ok_or(libc::EINVAL)?
        .is_full()
    {
        return Err(libc::EAGAIN);
    }

    let address = call.memory.read_u64(entry).ok_or(libc::EFAULT)?;
    let block = ControlBlock::read(call, address).ok_or(libc::EFAULT)?;
    let file = call.fd_link(block.fd).metadata().map_err(|_| libc::EBADF)?;
    if block.opcode == IOCB_CMD_POLL || !(file.is_file() || file.is_dir()) {
        record_refusal(
            world,
            call.thread,
            "AIO that polls, or uses no file",
            libc::EINVAL,
        );
        return Err(libc::EINVAL);
    }
    let lacks_eventfd = block
        .eventfd
        .is_some_and(|fd| eventfd_info(call.tid(), fd).is_none());
    if lacks_eventfd || block.offset.cast_signed() < 0 {
        return Err(libc::EINVAL);
    }

    let (result, disk_end_ns) = execute(world, call, &block)?;
    let request = Request {
        context,
        event: [block.data, address, result.cast_unsigned(), 0],
        eventfd: block.eventfd,
    };
    let state = world.tasks.process_mut(process);
    let end_ns = disk_end_ns.unwrap_or(state.event_time_ns() + LATENCY_NS);
    state.aio.submit(request, end_ns);
    set_timer(world, process, 0);
    Ok(result.max(0).cast_unsigned())
}

/// Runs the equivalent system call. Returns its result, and the end of any sync.
fn execute(
    world: &mut World,
    call: &Syscall,
    block: &ControlBlock,
) -> Result<(i64, Option<TimeNs>), i32> {
    let (number, effect) = match block.opcode {
        IOCB_CMD_PREAD | IOCB_CMD_PREADV => (libc::SYS_preadv2, None),
        IOCB_CMD_PWRITE | IOCB_CMD_PWRITEV => (
            libc::SYS_pwritev2,
            Some(DiskEffect::Write(WriteCall::Pwritev2)),
        ),
        IOCB_CMD_FSYNC => (libc::SYS_fsync, Some(DiskEffect::Sync(SyncCall::Fsync))),
        IOCB_CMD_FDSYNC => (
            libc::SYS_fdatasync,
            Some(DiskEffect::Sync(SyncCall::Fdatasync)),
        ),
        _ => return Err(libc::EINVAL),
    };
    let [iov, iov_count] = block.vector;
    let args = [
        block.fd as u64,
        iov,
        iov_count,
        block.offset,
        0,
        block.rw_flags as u64,
    ];
    let equivalent = Syscall {
        number,
        args,
        ..call.clone()
    };

    let is_sync = matches!(effect, Some(DiskEffect::Sync(_)));
    let usual = Outcome {
        args: (!is_sync).then_some(args),
        ..Outcome::default()
    };
    let outcome = effect
        .and_then(|effect| disk::observe(world, &equivalent, effect))
        .unwrap_or(usual);
    let mut result = 0;
    if let Some(args) = outcome.args {
        result = world.inject(call.thread, number, args).ok_or(libc::EIO)?;
    }
    if result == -i64::from(libc::EBADF) {
        return Err(libc::EBADF);
    }
    Ok((
        outcome.errno.map_or(result, |errno| -i64::from(errno)),
        outcome.end_ns,
    ))
}

/// Sets the timer for the next completion, but not before `earliest_ns`.
fn set_timer(world: &mut World, process: ProcessId, earliest_ns: TimeNs) {
    if let Some((end_ns, _)) = world.tasks.process(process).aio.next() {
        let timer = Timer {
            next_ns: end_ns.max(earliest_ns),
            interval_ns: 0,
        };
        world.timers.set(TimerKey::Aio(process), timer);
    }
}

/// Reports the completions that are due.
pub(crate) fn complete_requests(world: &mut World, process: ProcessId) {
    world.timers.clear(TimerKey::Aio(process));
    if !world.tasks.is_alive(process) {
        return;
    }

    world
        .nodes
        .may_wake
        .insert(world.tasks.process(process).node);
    while let Some((end_ns, request)) = world.tasks.process(process).aio.next()
        && end_ns <= world.now_ns
    {
        let is_notified = request.eventfd.is_none_or(|fd| notify(world, process, fd));
        if !is_notified {
            set_timer(world, process, world.now_ns + LATENCY_NS);
            return;
        }
        world.tasks.process_mut(process).aio.complete_next();
    }
    set_timer(world, process, 0);
}

/// Increments an eventfd, unless it is closed or full. Returns `false` if that has to wait.
fn notify(world: &mut World, id: ProcessId, fd: i32) -> bool {
    let process = world.tasks.process(id);
    if eventfd_info(process.tid, fd).is_none_or(|info| info.room == 0) {
        return true;
    }
    if let Some(pidfd) = &process.pidfd
        && let Ok(eventfd) = pidfd_getfd(pidfd, fd)
    {
        eventfd_add(&eventfd, 1, false);
        return true;
    }

    let Some(thread) = world.tasks.find_injectable_thread(id) else {
        return false;
    };
    injected_io::add_to_eventfd(world, thread, fd, 1);
    true
}

/// Emulates `io_getevents` and `io_pgetevents`.
pub(super) fn io_getevents(world: &mut World, call: &Syscall) -> SyscallAction {
    let has_mask = call.number != libc::SYS_io_getevents
        && MaskArg::Indirect(5)
            .read(world.thread(call.thread))
            .is_some();
    if has_mask {
        record_refusal(
            world,
            call.thread,
            "io_pgetevents with a signal mask",
            libc::ENOSYS,
        );
        return fail_with(libc::ENOSYS);
    }

    if let Some(result) = try_reap(world, call) {
        if result == 0 {
            world.charge_empty_poll(call.thread);
        }
        return SyscallAction::Return(result);
    }

    let timeout = call.args[4];
    if timeout == 0 {
        return SyscallAction::Block(WaitReason::Retry, None);
    }
    match call.memory.read_timespec_ns(timeout) {
        Some(timeout_ns) => SyscallAction::Block(
            WaitReason::Retry,
            Some(world.relative_deadline_ns(call.thread, timeout_ns)),
        ),
        None => fail_with(libc::EFAULT),
    }
}

/// Returns the result of `io_getevents`, or `None` if it must wait for more completions.
pub(super) fn try_reap(world: &mut World, call: &Syscall) -> Option<i64> {
    let [_, min_count, max_count, ..] = call.args.map(u64::cast_signed);
    let context = world
        .thread_process(call.thread)
        .aio
        .contexts
        .get(&context_id(call));
    match context {
        Some(context) if (0..=max_count).contains(&min_count) => {
            let has_enough = context.completed.len() as i64 >= min_count;
            has_enough.then(|| reap(world, call))
        }
        _ => Some(-i64::from(libc::EINVAL)),
    }
}

/// Moves the available completions to the caller's array, and returns their number.
pub(super) fn reap(world: &mut World, call: &Syscall) -> i64 {
    let [_, _, max_count, array, ..] = call.args;
    let Some(context) = world
        .thread_process_mut(call.thread)
        .aio
        .contexts
        .get_mut(&context_id(call))
    else {
        return -i64::from(libc::EINVAL);
    };

    let count = context.completed.len().min(max_count as usize);
    let bytes = Vec::from_iter(
        context
            .completed
            .range(..count)
            .flatten()
            .flat_map(|field| field.to_le_bytes()),
    );
    if !call.memory.write(array, &bytes) {
        return -i64::from(libc::EFAULT);
    }
    context.completed.drain(..count);
    count as i64
}
