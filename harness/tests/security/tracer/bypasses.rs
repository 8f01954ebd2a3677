//! Checks that a node cannot make a system call without the tracer's consent. Process IDs reveal
//! such a call, because those of the kernel differ from the virtual ones.

use nix::libc;

use super::assert_passes;

#[test]
fn own_seccomp_filter_cannot_forge_an_ipc_id() {
    assert_passes(&format!(
        "
# The filter returns 0 for the tracer's shmget(IPC_PRIVATE), without creating a segment.
rules = [(0x20, 0, 0, 0), (0x15, 0, 3, {shmget}), (0x20, 0, 0, 16), (0x15, 0, 1, 0),
         (6, 0, 0, 0x50000), (6, 0, 0, 0x7fff0000)]
code = ctypes.create_string_buffer(b''.join(struct.pack('HBBI', *rule) for rule in rules))
program = struct.pack('HP', len(rules), ctypes.addressof(code))
assert libc.prctl(22, 2, program, 0, 0) == -1
assert libc.syscall({seccomp}, 1, 0, program) == -1
assert libc.shmat(libc.shmget(5, 4096, 0o1600), None, 0) != -1",
        shmget = libc::SYS_shmget,
        seccomp = libc::SYS_seccomp
    ));
}

#[test]
fn upper_half_of_the_call_number_is_ignored() {
    assert_passes(&format!(
        "
assert libc.syscall(ctypes.c_long({getppid} | 1 << 32), 0) == os.getppid()",
        getppid = libc::SYS_getppid
    ));
}

#[test]
fn failed_sigaction_does_not_make_a_signal_fatal() {
    assert_passes(&format!(
        "
pid = os.getpid()
signal.signal(signal.SIGUSR1, lambda *_: None)
assert libc.syscall({sigaction}, signal.SIGUSR1, bytes(32), None, 0) == -1
os.kill(pid, signal.SIGUSR1)
assert os.getpid() == pid",
        sigaction = libc::SYS_rt_sigaction
    ));
}

#[test]
fn path_in_write_only_memory_is_refused() {
    assert_passes(
        "
memory = mmap.mmap(-1, 4096)
memory.write(b'/proc/self/stat')
path = ctypes.byref(ctypes.c_char.from_buffer(memory))
assert libc.mprotect(path, 4096, mmap.PROT_WRITE) == 0
assert (libc.open(path, os.O_RDONLY), ctypes.get_errno()) == (-1, errno.EFAULT)",
    );
}

#[test]
fn kill_through_a_directory_in_proc_is_not_blamed_on_the_machine() {
    assert_passes(
        "
child = os.fork() or signal.pause()
signal.pidfd_send_signal(os.open(f'/proc/{child}', os.O_RDONLY), signal.SIGKILL)
assert os.wait() == (child, signal.SIGKILL)",
    );
}
