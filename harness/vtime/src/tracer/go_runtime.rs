//! Spares Go programs the wake-ups in which their runtime has no work: those of the monitor thread
//! (see `model/go_monitor.rs`), and the early ones of the network poller. Also measures their
//! work (see `model/go_heap.rs`).

use super::state::{GoRuntime, ThreadId, TimerKey, WaitReason};
use super::tasks::Tasks;
use super::{World, executables};
use crate::command::{SchedulingPolicy, TimeNs};
use crate::memory::TraceeMemory;
use crate::model::futex::FutexKey;
use crate::model::go_heap::HeapCounter;
use crate::model::go_monitor::{FIRST_SLEEP_NS, GoMonitor};
use crate::model::timers::Timer;

/// Size of the event array that Go's network poller passes to `epoll_pwait`.
const NETPOLL_EVENTS: u64 = 128;

/// The futex operation with which idle Go threads wait.
const FUTEX_WAIT_PRIVATE: u64 = (libc::FUTEX_WAIT | libc::FUTEX_PRIVATE_FLAG) as u64;

/// Returns the deadline of a `nanosleep` call. It is later than requested only if the caller is
/// an idle Go monitor thread.
pub(super) fn nanosleep_deadline_ns(world: &mut World, id: ThreadId, duration_ns: u64) -> TimeNs {
    let deadline_ns = world.relative_deadline_ns(id, duration_ns);

    let tid = world.thread(id).tid;
    let process = world.thread_process_mut(id);
    // The monitor starts before any of the program's own code, and sleeps immediately.
    if matches!(process.go_runtime, GoRuntime::Unknown)
        && duration_ns == FIRST_SLEEP_NS
        && tid != process.tid
    {
        if executables::is_go_program(tid) {
            process.go_runtime = GoRuntime::Present(id, GoMonitor::new());
            world.thread_process_mut(id).heap_counter = find_heap_counter(world, id);
        } else {
            process.go_runtime = GoRuntime::Absent;
        }
    }

    let now_ns = world.thread_process(id).local_ns;
    match as_go_monitor(world, id) {
        Some(monitor) => monitor.on_sleep(now_ns, deadline_ns),
        None => deadline_ns,
    }
}

fn find_heap_counter(world: &mut World, id: ThreadId) -> Option<HeapCounter> {
    let tid = world.thread(id).tid;
    let result = world.machine.executables.heap_counter(tid);
    let site = world.failures.check_resources(result)??;
    let address = world.thread_process(id).entry.wrapping_add(site.offset);
    // The clock page will read this address.
    TraceeMemory(tid).read_u64(address)?;
    Some(HeapCounter::new(address, site.has_race_detector))
}

/// Returns the price of the memory that a Go program has allocated since the last call.
pub(super) fn sample_allocations(world: &mut World, id: ThreadId) -> TimeNs {
    let memory = TraceeMemory(world.thread(id).tid);
    if let Some(counter) = &mut world.thread_process_mut(id).heap_counter
        && let Some(total_bytes) = memory.read_u64(counter.address)
    {
        counter.sample(total_bytes)
    } else {
        0
    }
}

/// Wakes one waiter of the futex at `address`, as the monitor thread `id` requested in the
/// clock page. The delay is invisible, because no other thread has run since the request. Only
/// the monitor may defer a wake-up, because it is known to ignore the number of woken threads.
pub(super) fn perform_deferred_wake(world: &mut World, id: ThreadId, address: u64) {
    let process = world.thread(id).process;
    let key = FutexKey::Private { process, address };
    for woken in world.futexes.wake(key, 1, u32::MAX) {
        world.complete_wait(woken, 0);
        record_go_handoff(world, id);
    }
}

/// Records that a thread has woken another one. A Go monitor thread does so to hand over a
/// processor.
pub(super) fn record_go_handoff(world: &mut World, id: ThreadId) {
    // Exploration suspends threads that hold the runtime's locks, so the monitor may instead
    // have woken a thread that waits for a lock.
    if world.settings.schedule == SchedulingPolicy::Fair
        && let Some(monitor) = as_go_monitor(world, id)
    {
        monitor.on_handoff();
    }
}

/// Returns the thread's sleep state if it is the monitor thread of a Go program.
fn as_go_monitor(world: &mut World, id: ThreadId) -> Option<&mut GoMonitor> {
    match &mut world.thread_process_mut(id).go_runtime {
        GoRuntime::Present(thread, monitor) if *thread == id => Some(monitor),
        _ => None,
    }
}

/// Ends the extended sleep of a Go monitor thread if the thread `id`, which was just parked,
/// may hold a processor that other goroutines need.
pub(super) fn alert_go_monitor(world: &mut World, id: ThreadId) {
    let GoRuntime::Present(monitor, _) = world.thread_process(id).go_runtime else {
        return;
    };
    if id == monitor
        || is_idle_go_thread(world, id)
        || !world.tasks.threads().contains_key(&monitor)
    {
        return;
    }

    let requested = as_go_monitor(world, monitor).and_then(GoMonitor::on_processor_blocked);
    let Some(next_ns) = requested else {
        return;
    };
    if world.tasks.wait_reason(monitor) != Some(WaitReason::Sleep) {
        return;
    }

    if next_ns <= world.now_ns {
        world.complete_wait(monitor, 0);
        return;
    }

    world.thread_mut(monitor).deadline_ns = Some(next_ns);
    let timer = Timer {
        next_ns,
        interval_ns: 0,
    };
    world.timers.set(TimerKey::Thread(monitor), timer);
}

/// Returns whether a parked thread waits in one of the two calls before which Go's scheduler
/// releases the thread's processor.
fn is_idle_go_thread(world: &World, id: ThreadId) -> bool {
    let registers = &world.thread(id).registers;
    match world.tasks.wait_reason(id) {
        // A mutex of libc uses the same operation, but waits for another value.
        Some(WaitReason::Futex) => {
            let operation = registers.arg(1);
            let expected = registers.arg(2);
            operation == FUTEX_WAIT_PRIVATE && expected == 0
        }
        Some(WaitReason::Io) => is_go_netpoll(world, id),
        _ => false,
    }
}

/// Returns whether the thread's current call is that of Go's network poller.
fn is_go_netpoll(world: &World, id: ThreadId) -> bool {
    let registers = &world.thread(id).registers;
    matches!(world.thread_process(id).go_runtime, GoRuntime::Present(..))
        && registers.syscall_number() == libc::SYS_epoll_pwait
        && registers.arg(2) == NETPOLL_EVENTS
}

/// Returns the deadline of a poll. Go's network poller rounds the time until its next timer
/// down to milliseconds, wakes too early, and then waits one more millisecond. Both waits
/// become one.
pub(super) fn poll_deadline_ns(world: &World, id: ThreadId, timeout_ns: u64) -> TimeNs {
    const NS_PER_MS: u64 = 1_000_000;
    // A timeout of one millisecond may have been rounded up.
    if timeout_ns > NS_PER_MS && is_go_netpoll(world, id) {
        world.relative_deadline_ns(id, timeout_ns + NS_PER_MS)
    } else {
        world.relative_deadline_ns(id, timeout_ns)
    }
}

/// Returns whether the thread is the monitor thread of a Go program.
pub(super) fn is_go_monitor(tasks: &Tasks, id: ThreadId) -> bool {
    matches!(tasks.thread_process(id).go_runtime, GoRuntime::Present(thread, _) if thread == id)
}
