//! The system calls of a seccomp listener.

use std::io;
use std::os::fd::{AsRawFd, BorrowedFd, FromRawFd, OwnedFd};

use libc::c_long;

use super::check_errno;

/// `SECCOMP_IOCTL_NOTIF_SET_FLAGS`.
const SET_FLAGS: c_long = 0x4008_2104;
/// `SECCOMP_USER_NOTIF_FD_SYNC_WAKE_UP`.
const SYNC_WAKE_UP: c_long = 1;

/// Installs `filter` on the calling thread, and returns its listener.
pub(crate) fn install_listener(filter: &[libc::sock_filter]) -> io::Result<OwnedFd> {
    let program = libc::sock_fprog {
        len: filter.len() as u16,
        filter: filter.as_ptr().cast_mut(),
    };
    let flags = libc::SECCOMP_FILTER_FLAG_NEW_LISTENER;
    // SAFETY: the kernel only reads `program` and `filter`, and returns a new descriptor.
    unsafe {
        let fd = syscall!(
            SYS_seccomp,
            libc::SECCOMP_SET_MODE_FILTER,
            flags,
            &raw const program
        )?;
        Ok(OwnedFd::from_raw_fd(fd))
    }
}

/// Lets the caller and the listener take turns on one CPU, which is faster. Needs Linux 6.6.
pub(crate) fn wake_synchronously(listener: BorrowedFd<'_>) {
    // SAFETY: this request takes no pointers.
    let _ = unsafe { syscall!(SYS_ioctl, listener.as_raw_fd(), SET_FLAGS, SYNC_WAKE_UP) };
}

/// Returns the next call that waits for `listener`.
pub(crate) fn receive_notification(listener: BorrowedFd<'_>) -> io::Result<libc::seccomp_notif> {
    let request = libc::SECCOMP_IOCTL_NOTIF_RECV;
    // SAFETY: the structure has only integers, and is the one that this request writes.
    unsafe {
        let mut call: libc::seccomp_notif = std::mem::zeroed();
        syscall!(SYS_ioctl, listener.as_raw_fd(), request, &raw mut call)?;
        Ok(call)
    }
}

/// Lets the kernel execute the call with this ID.
pub(crate) fn continue_call(listener: BorrowedFd<'_>, id: u64) -> io::Result<()> {
    let response = libc::seccomp_notif_resp {
        id,
        val: 0,
        error: 0,
        flags: libc::SECCOMP_USER_NOTIF_FLAG_CONTINUE as u32,
    };
    let request = libc::SECCOMP_IOCTL_NOTIF_SEND;
    // SAFETY: `response` is the structure that this request reads.
    unsafe {
        syscall!(
            SYS_ioctl,
            listener.as_raw_fd(),
            request,
            &raw const response
        )
    }
    .map(drop)
}
