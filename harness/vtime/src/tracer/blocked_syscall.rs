//! Finds out what a thread that sleeps in the kernel is waiting for.

use std::fmt;
use std::fs::File;
use std::os::fd::OwnedFd;
use std::os::unix::fs::OpenOptionsExt;

use syscalls::Sysno;

/// The calls that look up a path. Not every architecture has all of them.
const PATH_CALLS: &str = "access chdir creat execve execveat faccessat faccessat2 fstatat lstat \
    newfstatat open openat openat2 readlink readlinkat stat statfs statx truncate";
/// The calls that use the file of their first argument, and take no lock of a program.
const DESCRIPTOR_CALLS: &str = "fdatasync fstat fsync ftruncate getdents64 pread64 preadv \
    pwrite64 pwritev read readv write writev";
/// The functions of the kernel in which opening a FIFO waits for its other end.
const FIFO_WAITS: [&str; 3] = ["fifo_open", "pipe_wait", "wait_for_partner"];

/// The system call in which a thread is blocked, as reported by `/proc/{tid}/syscall`.
pub(super) struct BlockedSyscall {
    tid: i32,
    call: Sysno,
    pub(super) fd: i32,
    /// Target of `/proc/{tid}/fd/{fd}`, or `None` if the first argument is not an open descriptor.
    pub(super) file: Option<String>,
}

impl BlockedSyscall {
    pub(super) fn read(tid: i32) -> Option<Self> {
        let text = std::fs::read_to_string(format!("/proc/{tid}/syscall")).ok()?;
        let mut words = text.split_ascii_whitespace();
        let number = words.next()?.parse().ok()?;
        let call = Sysno::new(number)?;
        let first_arg = words.next()?.trim_start_matches("0x");
        let fd = u64::from_str_radix(first_arg, 16).ok()? as i32;

        let target = std::fs::read_link(format!("/proc/{tid}/fd/{fd}")).ok();
        let file = target.map(|path| path.to_string_lossy().into_owned());
        Some(Self {
            tid,
            call,
            fd,
            file,
        })
    }

    /// Returns whether the call waits for a file system, as it does for a lease or for FUSE. No
    /// traced thread can end that wait.
    pub(super) fn waits_for_host(&self) -> bool {
        let is_among = |names: &str| names.split(' ').any(|name| name == self.call.name());
        if is_among(PATH_CALLS) {
            let function = std::fs::read_to_string(format!("/proc/{}/wchan", self.tid));
            return !function.is_ok_and(|name| FIFO_WAITS.contains(&name.as_str()));
        }

        let file = format!("/proc/{}/fd/{}", self.tid, self.fd);
        // Anonymous inodes, such as that of an eventfd, can also look like regular files.
        let has_path = self.file.as_ref().is_some_and(|path| path.starts_with('/'));
        is_among(DESCRIPTOR_CALLS)
            && has_path
            && std::fs::metadata(file).is_ok_and(|file| file.is_file() || file.is_dir())
    }

    pub(super) fn is_pipe_or_socket_write(&self) -> bool {
        let Some(file) = &self.file else {
            return false;
        };
        let is_write = matches!(
            self.call,
            Sysno::write | Sysno::writev | Sysno::sendto | Sysno::sendmsg
        );
        is_write && (file.starts_with("pipe:") || file.starts_with("socket:"))
    }

    /// Opens another write end of the call's pipe. A socket cannot be opened through `/proc`.
    pub(super) fn reopen_pipe(&self) -> Option<OwnedFd> {
        if !self.file.as_ref()?.starts_with("pipe:") {
            return None;
        }
        let path = format!("/proc/{}/fd/{}", self.tid, self.fd);
        let mut options = File::options();
        options.write(true).custom_flags(libc::O_NONBLOCK);
        options.open(path).ok().map(OwnedFd::from)
    }
}

impl fmt::Display for BlockedSyscall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.file {
            // Omit the inode number in `pipe:[123]`, which varies between runs.
            Some(file) => {
                let file = file.split(":[").next().unwrap_or(file);
                write!(f, "{}({file})", self.call.name())
            }
            None => f.write_str(self.call.name()),
        }
    }
}
