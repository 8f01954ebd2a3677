//! Checks that a node can neither block the tracer nor make it hold more and more.

use support::require;
use vtime::ProgramFault;

use super::{assert_passes, assert_stopped_for, attacker, limited_run};
use crate::security::class::NESTED_RENAMES;

#[test]
fn timer_on_a_socket_is_refused() {
    assert_passes(
        "
a, b = socket.socketpair()
result = libc.timerfd_settime(a.fileno(), 0, struct.pack('4q', 0, 10**6, 0, 10**6), None)
assert (result, ctypes.get_errno()) == (-1, errno.EINVAL)
time.sleep(2)",
    );
}

#[test]
fn fast_timer_with_a_full_counter_does_not_stop_time() {
    assert_passes(
        "
timer = libc.timerfd_create(time.CLOCK_MONOTONIC, 0)
assert libc.timerfd_settime(timer, 0, struct.pack('4q', 0, 1, 0, 10**6), None) == 0
os.write(timer, struct.pack('Q', 2**64 - 2))
time.sleep(0.1)
os.close(timer)",
    );
}

#[test]
fn number_of_timers_is_limited() {
    assert_passes(
        "
timer = ctypes.c_void_p()
assert any(libc.timer_create(0, None, ctypes.byref(timer)) for _ in range(10000))
assert ctypes.get_errno() == errno.EAGAIN",
    );
}

#[test]
fn stubs_for_proc_do_not_pile_up() {
    assert_passes(
        "
if 'A' not in os.environ:
    os.execve(sys.executable, [sys.executable, *sys.argv], {name: 'x' * 120000 for name in 'ABCD'})
libc.getenv.restype = ctypes.c_void_p
stubs = set()
for number in range(40):
    ctypes.memmove(libc.getenv(b'A'), b'%04d' % number, 4)
    with open('/proc/self/environ', 'rb') as file:
        assert b'A=%04d' % number in file.read()
        stubs.add(os.readlink(f'/proc/self/fd/{file.fileno()}'))
assert 0 < sum(map(os.path.getsize, filter(os.path.exists, stubs))) < 5 << 20",
    );
}

#[test]
fn nested_renames_need_little_memory() {
    let node = require!(attacker(NESTED_RENAMES));

    limited_run(&node)
        .flag("--nemesis", "power")
        .flag("--nemesis-interval", "1")
        .flag("--time-limit", "5")
        .flag("--memory-limit", "64")
        .output()
        .assert_valid();
}

#[test]
fn state_in_the_tracer_counts_toward_the_memory_limit() {
    let code = "
for number in range(2000):
    open(f'{number:0200}', 'w').close()
listings = []
while True:
    listings.append(os.scandir())
    next(listings[-1])";
    let node = require!(attacker(code));

    let outcome = limited_run(&node).flag("--memory-limit", "64").output();

    assert_stopped_for(&outcome, ProgramFault::TooMuchMemory(64 << 20));
}
