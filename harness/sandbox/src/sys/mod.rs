//! System call wrappers. All of them are async-signal-safe: they do not allocate or take locks, so
//! they may be called between fork and exec.
#![expect(
    clippy::cast_lossless,
    reason = "`syscall!` casts both integers and pointers to `c_long`"
)]

use std::ffi::CStr;
use std::io;
use std::os::fd::{AsRawFd, BorrowedFd, OwnedFd};
use std::ptr;

use libc::{SIGCHLD, c_int, c_long, c_ulong, pid_t};
use rustix::fs::{self, AtFlags, CWD, FileType, Gid, Mode, OFlags, ResolveFlags, Uid};
use rustix::io::Errno;
use rustix::mount::{MoveMountFlags, OpenTreeFlags, UnmountFlags};
use rustix::process::{self, DumpableBehavior, Pid, PidfdFlags};
use rustix::thread::{self, CapabilitiesSecureBits, CapabilitySet};

const LANDLOCK_CREATE_RULESET_VERSION: c_int = 1;
const LANDLOCK_RULE_PATH_BENEATH: c_int = 1;
const LINUX_CAPABILITY_VERSION_3: u32 = 0x2008_0522;

/// Makes a raw system call and returns an `io::Result<c_int>`.
///
/// # Safety
/// The macro expands to an unsafe call. The arguments must be valid for the system call, and the
/// call must not invalidate memory or descriptors that other code owns.
macro_rules! syscall {
    ($name:ident $(, $arg:expr)*) => {
        check_errno(libc::syscall(libc::$name $(, $arg as c_long)*))
    };
}

// The module needs the macro.
mod notify;
pub(crate) use notify::{
    continue_call, install_listener, receive_notification, wake_synchronously,
};

fn check_errno(result: c_long) -> io::Result<c_int> {
    match result {
        -1 => Err(io::Error::last_os_error()),
        _ => Ok(result as c_int),
    }
}

fn retry_on_eintr(mut call: impl FnMut() -> io::Result<c_int>) {
    while let Err(error) = call() {
        if error.kind() != io::ErrorKind::Interrupted {
            return;
        }
    }
}

/// Forks with a raw `clone` system call. Returns 0 in the child.
///
/// # Safety
/// `flags` must be 0 or `CLONE_PARENT`. The child may make only async-signal-safe calls until it
/// execs or exits, because other threads may have held locks at the time of the fork.
pub(crate) unsafe fn fork(flags: c_int) -> io::Result<pid_t> {
    // SAFETY: with `flags` of 0 or `CLONE_PARENT`, the child shares no memory. Our caller
    // guarantees that the child makes only async-signal-safe calls.
    unsafe { syscall!(SYS_clone, flags | SIGCHLD, 0, 0, 0, 0) }
}

/// Forks a child whose PID in its namespace is `pid`. Returns 0 in the child.
///
/// # Safety
/// The child may make only async-signal-safe calls until it execs or exits.
pub(crate) unsafe fn fork_with_pid(pid: pid_t) -> io::Result<pid_t> {
    // SAFETY: all fields of `clone_args` are integers, so zero is valid.
    let mut args: libc::clone_args = unsafe { std::mem::zeroed() };
    args.exit_signal = SIGCHLD as u64;
    args.set_tid = &raw const pid as u64;
    args.set_tid_size = 1;

    // SAFETY: `args` and `pid` outlive the call. Our caller guarantees that the child makes only
    // async-signal-safe calls.
    unsafe { syscall!(SYS_clone3, &raw const args, size_of_val(&args)) }
}

/// Terminates the process without running exit handlers.
pub(crate) fn exit(code: c_int) -> ! {
    // SAFETY: `_exit` only terminates the process.
    unsafe { libc::_exit(code) }
}

/// Waits for `child` with `wait4` and returns its wait status, or -1 if there is none.
pub(crate) fn wait(child: pid_t, options: c_int) -> c_int {
    let mut status = -1;
    // SAFETY: `status` is a writable `c_int`.
    retry_on_eintr(|| unsafe { syscall!(SYS_wait4, child, &raw mut status, options, 0) });
    status
}

/// Waits until the process behind `pidfd` exits or the timeout expires.
pub(crate) fn wait_for_exit(pidfd: BorrowedFd<'_>, timeout_s: i64) {
    let mut entry = libc::pollfd {
        fd: pidfd.as_raw_fd(),
        events: libc::POLLIN,
        revents: 0,
    };

    // The kernel updates the remaining time, so retrying after `EINTR` does not extend the wait.
    let mut remaining = libc::timespec {
        tv_sec: timeout_s,
        tv_nsec: 0,
    };
    // SAFETY: the pointers refer to one writable `pollfd` and a writable `timespec`.
    retry_on_eintr(|| unsafe { syscall!(SYS_ppoll, &raw mut entry, 1, &raw mut remaining, 0, 0) });
}

/// Returns the ID of this process.
pub(crate) fn getpid() -> pid_t {
    process::getpid().as_raw_pid()
}

/// Returns the effective user and group IDs.
pub(crate) fn effective_ids() -> (libc::uid_t, libc::gid_t) {
    (process::geteuid().as_raw(), process::getegid().as_raw())
}

/// Opens a descriptor that refers to a process.
pub(crate) fn pidfd_open(pid: pid_t) -> io::Result<OwnedFd> {
    let pid = Pid::from_raw(pid).ok_or(Errno::INVAL)?;
    Ok(process::pidfd_open(pid, PidfdFlags::empty())?)
}

/// Sends a signal to a process.
pub(crate) fn kill(pid: pid_t, signal: c_int) -> io::Result<()> {
    // SAFETY: the call takes no pointers.
    unsafe { syscall!(SYS_kill, pid, signal) }.map(drop)
}

/// Restores the default action of a signal.
pub(crate) fn reset_signal(signal: c_int) {
    // SAFETY: `SIG_DFL` installs no handler.
    unsafe { libc::signal(signal, libc::SIG_DFL) };
}

/// Ignores a signal.
pub(crate) fn ignore_signal(signal: c_int) {
    // SAFETY: `SIG_IGN` installs no handler.
    unsafe { libc::signal(signal, libc::SIG_IGN) };
}

/// Sets the mask of blocked signals. Bit 0 represents signal 1.
pub(crate) fn set_signal_mask(mask: u64) {
    let how = libc::SIG_SETMASK;
    let size = size_of_val(&mask);
    // SAFETY: `mask` is readable for `size` bytes.
    let _ = unsafe { syscall!(SYS_rt_sigprocmask, how, &raw const mask, 0, size) };
}

/// Moves this process into the new namespaces that `flags` selects.
pub(crate) fn unshare(flags: c_int) -> io::Result<()> {
    // SAFETY: the call takes no pointers.
    unsafe { syscall!(SYS_unshare, flags) }.map(drop)
}

/// Opens an existing file.
pub(crate) fn open(path: &CStr, flags: c_int) -> io::Result<OwnedFd> {
    openat(CWD, path, flags)
}

/// Opens an existing file in the directory `dir`.
pub(crate) fn openat(dir: BorrowedFd<'_>, path: &CStr, flags: c_int) -> io::Result<OwnedFd> {
    let flags = OFlags::from_bits_retain(flags.cast_unsigned()) | OFlags::CLOEXEC;
    Ok(fs::openat(dir, path, flags, Mode::empty())?)
}

/// Makes a single `write` call.
pub(crate) fn write(fd: BorrowedFd<'_>, bytes: &[u8]) -> io::Result<()> {
    rustix::io::write(fd, bytes)?;
    Ok(())
}

/// Closes all descriptors except `kept`, which must be sorted.
///
/// # Safety
/// The owners of the closed descriptors must never use or drop them.
pub(crate) unsafe fn close_all_except(kept: &[c_int]) {
    debug_assert!(kept.is_sorted());
    let mut first = 0;
    for next_kept in kept.iter().copied().chain([c_int::MAX]) {
        let last = next_kept - 1;
        if first <= last {
            // SAFETY: the call takes no pointers. Our caller guarantees that the closed descriptors
            // are never used or dropped.
            let _ = unsafe { syscall!(SYS_close_range, first, last, 0) };
        }
        first = next_kept.saturating_add(1);
    }
}

/// Marks all descriptors from `first` upward close-on-exec. Before Linux 5.11, stops at 1024.
pub(crate) fn set_cloexec_from(first: c_int) {
    let flags = libc::CLOSE_RANGE_CLOEXEC;
    // SAFETY: the call takes no pointers, and closes nothing with this flag.
    let result = unsafe { syscall!(SYS_close_range, first, c_int::MAX, flags) };

    if result.is_err() {
        for fd in first..1024 {
            // SAFETY: `F_SETFD` takes no pointers.
            let _ = unsafe { syscall!(SYS_fcntl, fd, libc::F_SETFD, libc::FD_CLOEXEC) };
        }
    }
}

/// Changes the working directory.
pub(crate) fn chdir(path: &CStr) -> io::Result<()> {
    Ok(process::chdir(path)?)
}

/// Opens a file with `O_PATH`. Fails with `ELOOP` if any part of `path` is a link.
pub(crate) fn open_without_links(path: &CStr) -> io::Result<OwnedFd> {
    let flags = OFlags::PATH | OFlags::CLOEXEC;
    Ok(fs::openat2(
        CWD,
        path,
        flags,
        Mode::empty(),
        ResolveFlags::NO_SYMLINKS,
    )?)
}

/// Removes a System V object with its control call: `shmctl`, `semctl` or `msgctl`.
pub(crate) fn remove_ipc_object(control_call: c_long, id: c_int) -> io::Result<()> {
    let command = libc::IPC_RMID;
    // SAFETY: this command takes no pointer. It is 0, so it can fill every argument.
    check_errno(unsafe { libc::syscall(control_call, id, command, command, command) }).map(drop)
}

/// Creates a directory.
pub(crate) fn mkdir(path: &CStr, mode: libc::mode_t) -> io::Result<()> {
    Ok(fs::mkdirat(CWD, path, Mode::from_raw_mode(mode))?)
}

/// Creates a file whose type and permissions are given by `mode`.
pub(crate) fn mknod(path: &CStr, mode: libc::mode_t) -> io::Result<()> {
    let kind = FileType::from_raw_mode(mode);
    Ok(fs::mknodat(CWD, path, kind, Mode::from_raw_mode(mode), 0)?)
}

/// Creates a symbolic link to `target` at `path`.
pub(crate) fn symlink(target: &CStr, path: &CStr) -> io::Result<()> {
    Ok(fs::symlinkat(target, CWD, path)?)
}

/// Mounts a file system or changes a mount, as described in mount(2).
pub(crate) fn mount(
    source: Option<&CStr>,
    target: &CStr,
    fs_type: Option<&CStr>,
    flags: c_ulong,
    options: Option<&CStr>,
) -> io::Result<()> {
    let source = source.map_or(ptr::null(), CStr::as_ptr);
    let fs_type = fs_type.map_or(ptr::null(), CStr::as_ptr);
    let options = options.map_or(ptr::null(), CStr::as_ptr);
    // SAFETY: each pointer is null or refers to a C string.
    unsafe { syscall!(SYS_mount, source, target.as_ptr(), fs_type, flags, options) }.map(drop)
}

/// Returns a detached copy of the mounts at and below `file`.
pub(crate) fn open_tree(file: BorrowedFd<'_>) -> io::Result<OwnedFd> {
    let lookup = OpenTreeFlags::AT_EMPTY_PATH | OpenTreeFlags::AT_RECURSIVE;
    let flags = lookup | OpenTreeFlags::OPEN_TREE_CLONE | OpenTreeFlags::OPEN_TREE_CLOEXEC;
    Ok(rustix::mount::open_tree(file, c"", flags)?)
}

/// Attaches the result of [`open_tree`] at `path`.
pub(crate) fn move_mount(tree: BorrowedFd<'_>, path: &CStr) -> io::Result<()> {
    let flags = MoveMountFlags::MOVE_MOUNT_F_EMPTY_PATH;
    Ok(rustix::mount::move_mount(tree, c"", CWD, path, flags)?)
}

/// Sets the `MOUNT_ATTR_*` bits in `attributes` on the mount at `path`, which is relative to `dir`.
pub(crate) fn mount_setattr(
    dir: c_int,
    path: &CStr,
    flags: c_int,
    attributes: u64,
) -> io::Result<()> {
    let attr = [attributes, 0, 0, 0];
    let path = path.as_ptr();
    let size = size_of_val(&attr);
    // SAFETY: `path` is a C string, and `attr` has the layout of `struct mount_attr`.
    unsafe { syscall!(SYS_mount_setattr, dir, path, flags, attr.as_ptr(), size) }.map(drop)
}

/// Makes `new_root` the root mount, and moves the old root to `put_old`.
pub(crate) fn pivot_root(new_root: &CStr, put_old: &CStr) -> io::Result<()> {
    Ok(process::pivot_root(new_root, put_old)?)
}

/// Unmounts the topmost mount at `path`.
pub(crate) fn umount2(path: &CStr, flags: c_int) -> io::Result<()> {
    let flags = UnmountFlags::from_bits_retain(flags.cast_unsigned());
    Ok(rustix::mount::unmount(path, flags)?)
}

/// Returns the soft and hard limits of an `RLIMIT_*` resource.
pub(crate) fn getrlimit(resource: i64) -> io::Result<[u64; 2]> {
    let mut limits = [0u64; 2];
    // SAFETY: `limits` is writable and has the layout of `struct rlimit64`.
    unsafe { syscall!(SYS_prlimit64, 0, resource, 0, limits.as_mut_ptr()) }?;
    Ok(limits)
}

/// Sets the soft and hard limits of an `RLIMIT_*` resource.
pub(crate) fn setrlimit(resource: i64, limits: [u64; 2]) -> io::Result<()> {
    // SAFETY: `limits` has the layout of `struct rlimit64`.
    unsafe { syscall!(SYS_prlimit64, 0, resource, limits.as_ptr(), 0) }.map(drop)
}

/// Sets the dumpable flag, which controls core dumps and the ownership of files in `/proc`.
pub(crate) fn set_dumpable(is_dumpable: bool) -> io::Result<()> {
    let behavior = if is_dumpable {
        DumpableBehavior::Dumpable
    } else {
        DumpableBehavior::NotDumpable
    };
    Ok(process::set_dumpable_behavior(behavior)?)
}

/// Prevents `execve` from granting privileges.
pub(crate) fn set_no_new_privs() -> io::Result<()> {
    Ok(thread::set_no_new_privs(true)?)
}

/// Removes a capability from the bounding set.
pub(crate) fn drop_bounding_capability(capability: u32) -> io::Result<()> {
    let set = CapabilitySet::from_bits_retain(1 << capability);
    Ok(thread::remove_capability_from_bounding_set(set)?)
}

/// The sets of 32 capabilities, as in `struct __user_cap_data_struct`.
#[derive(Clone, Copy, Default)]
#[repr(C)]
pub(crate) struct CapabilitySets {
    pub(crate) effective: u32,
    pub(crate) permitted: u32,
    pub(crate) inheritable: u32,
}

/// Returns the capabilities 0 to 31 of this thread, and then 32 to 63.
pub(crate) fn capget() -> io::Result<[CapabilitySets; 2]> {
    let mut header = [LINUX_CAPABILITY_VERSION_3, 0];
    let mut sets = [CapabilitySets::default(); 2];
    // SAFETY: both arrays are writable and have the layout of `_LINUX_CAPABILITY_VERSION_3` in
    // capget(2).
    unsafe { syscall!(SYS_capget, header.as_mut_ptr(), sets.as_mut_ptr()) }?;
    Ok(sets)
}

/// Sets the capabilities of this thread.
pub(crate) fn capset(sets: [CapabilitySets; 2]) -> io::Result<()> {
    let mut header = [LINUX_CAPABILITY_VERSION_3, 0];
    // SAFETY: both arrays have the layout of `_LINUX_CAPABILITY_VERSION_3` in capset(2), and
    // `header` is writable.
    unsafe { syscall!(SYS_capset, header.as_mut_ptr(), sets.as_ptr()) }.map(drop)
}

/// Returns the kernel's Landlock ABI version.
pub(crate) fn landlock_abi() -> io::Result<c_int> {
    // SAFETY: with this flag, the call takes no pointers and creates no descriptor.
    unsafe {
        syscall!(
            SYS_landlock_create_ruleset,
            0,
            0,
            LANDLOCK_CREATE_RULESET_VERSION
        )
    }
}

/// Adds a rule that grants the `access` rights beneath `dir`.
pub(crate) fn landlock_add_rule(
    ruleset: BorrowedFd<'_>,
    dir: BorrowedFd<'_>,
    access: u64,
) -> io::Result<()> {
    #[repr(C, packed)]
    struct PathBeneath {
        allowed_access: u64,
        parent_fd: i32,
    }

    let ruleset = ruleset.as_raw_fd();
    let kind = LANDLOCK_RULE_PATH_BENEATH;
    let rule = PathBeneath {
        allowed_access: access,
        parent_fd: dir.as_raw_fd(),
    };
    // SAFETY: `rule` has the layout of `struct landlock_path_beneath_attr`.
    unsafe { syscall!(SYS_landlock_add_rule, ruleset, kind, &raw const rule, 0) }.map(drop)
}

/// Enforces a ruleset on this thread.
pub(crate) fn landlock_restrict_self(ruleset: BorrowedFd<'_>) -> io::Result<()> {
    // SAFETY: the call takes no pointers.
    unsafe { syscall!(SYS_landlock_restrict_self, ruleset.as_raw_fd(), 0) }.map(drop)
}

/// Keeps changes of the user ID, and `access`, from dropping capabilities.
pub(crate) fn keep_capabilities() -> io::Result<()> {
    let bits = CapabilitiesSecureBits::NO_SETUID_FIXUP;
    Ok(thread::set_capabilities_secure_bits(bits)?)
}

/// Lets a permitted and inheritable capability survive `execve` for a user other than root.
pub(crate) fn raise_ambient_capability(capability: u32) -> io::Result<()> {
    let set = CapabilitySet::from_bits_retain(1 << capability);
    Ok(thread::configure_capability_in_ambient_set(set, true)?)
}

/// Leaves all supplementary groups.
pub(crate) fn clear_groups() -> io::Result<()> {
    Ok(thread::set_thread_groups(&[])?)
}

/// Sets the user and group IDs of this thread alone. The file system IDs follow `real`, and the
/// saved IDs follow `effective`.
pub(crate) fn set_ids(real: u32, effective: u32) -> io::Result<()> {
    // SAFETY: these calls take no pointers.
    unsafe {
        syscall!(SYS_setresgid, real, effective, effective)?;
        syscall!(SYS_setresuid, real, effective, effective)?;
    }
    set_file_ids(real)
}

/// Sets the file system IDs of this thread alone. They do not let that user signal it.
pub(crate) fn set_file_ids(id: u32) -> io::Result<()> {
    // SAFETY: these calls take no pointers.
    unsafe {
        syscall!(SYS_setfsgid, id)?;
        syscall!(SYS_setfsuid, id).map(drop)
    }
}

/// Sets all group IDs of this thread alone.
pub(crate) fn set_group_ids(id: u32) -> io::Result<()> {
    // SAFETY: the call takes no pointers.
    unsafe { syscall!(SYS_setresgid, id, id, id) }.map(drop)
}

/// Sets the three user IDs of this thread alone.
pub(crate) fn set_user_ids(real: u32, effective: u32, saved: u32) -> io::Result<()> {
    // SAFETY: the call takes no pointers.
    unsafe { syscall!(SYS_setresuid, real, effective, saved) }.map(drop)
}

/// Runs a change of IDs, and restores the `PR_SET_PDEATHSIG` that the kernel clears with it.
pub(crate) fn keeping_death_signal(change: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
    let mut signal: c_int = 0;
    // SAFETY: `signal` is writable, and outlives the call.
    unsafe { syscall!(SYS_prctl, libc::PR_GET_PDEATHSIG, &raw mut signal) }?;
    change()?;
    // SAFETY: this option takes no pointers.
    unsafe { syscall!(SYS_prctl, libc::PR_SET_PDEATHSIG, signal) }.map(drop)
}

/// Sets the owner and the group of a file, which may be opened with `O_PATH`.
pub(crate) fn set_owner(file: BorrowedFd<'_>, user: u32, group: u32) -> io::Result<()> {
    let user = Some(Uid::from_raw(user));
    let group = Some(Gid::from_raw(group));
    Ok(fs::chownat(file, c"", user, group, AtFlags::EMPTY_PATH)?)
}

/// Gives the standard streams that are pipes to the user `id`, who can then open `/dev/stdout`.
pub(crate) fn set_owner_of_pipes(id: u32) -> io::Result<()> {
    for fd in 0..3 {
        // SAFETY: these calls take no pointers, and close no descriptor.
        unsafe {
            if syscall!(SYS_fcntl, fd, libc::F_GETPIPE_SZ).is_ok() {
                syscall!(SYS_fchown, fd, id, id)?;
            }
        }
    }
    Ok(())
}
