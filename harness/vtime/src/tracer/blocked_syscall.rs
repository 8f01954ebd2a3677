//! Finds out what a thread that sleeps in the kernel is waiting for.

use std::fmt;

use syscalls::Sysno;

/// The system call in which a thread is blocked, as reported by `/proc/{tid}/syscall`.
pub(super) struct BlockedSyscall {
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
        Some(Self { call, fd, file })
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
