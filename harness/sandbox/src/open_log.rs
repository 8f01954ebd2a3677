//! Records the files that a command opens, through the notifications of a seccomp filter.
//!
//! Unlike ptrace, that leaves the command its processes and signals, so builds run in parallel. The
//! filter denies nothing, and a command can mislead it only about its own inputs.

use std::collections::BTreeSet;
use std::ffi::{CStr, OsStr};
use std::fs::File;
use std::io::{self, IoSlice, IoSliceMut};
use std::mem::MaybeUninit;
use std::net::Shutdown;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::FileExt;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::Command;
use std::thread::{self, JoinHandle};

use rustix::event::{PollFd, PollFlags, poll};
use rustix::net::{
    RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer,
    SendAncillaryMessage, SendFlags, recvmsg, sendmsg,
};
use syscalls::Sysno;

use crate::linux::kernel_version;
use crate::{filter, sys};

/// The system calls that name a file to read, each with the index of that argument. Not every
/// architecture has all of them.
const SYSCALLS: [(&str, usize); 4] = [("execve", 0), ("open", 0), ("openat", 1), ("openat2", 1)];
/// The limit on the total length of the recorded paths.
const MAX_BYTES: usize = 4 << 20;

/// The absolute paths that one command and its descendants try to open or execute.
#[derive(Debug)]
pub struct OpenLog {
    /// The socket over which the command sends its listener. Shutting it down ends the thread.
    socket: UnixStream,
    thread: Option<JoinHandle<BTreeSet<PathBuf>>>,
}

impl OpenLog {
    /// Starts a log for a command that will run as `host_user`, or else as the current user.
    /// Returns `None` before Linux 5.5, where a notified call cannot be continued.
    ///
    /// # Errors
    /// Fails if a socket or a thread cannot be created.
    pub fn start(host_user: Option<u32>) -> io::Result<Option<Self>> {
        if kernel_version() < vec![5, 5] {
            return Ok(None);
        }
        let (socket, receiver) = UnixStream::pair()?;
        let thread = thread::Builder::new().spawn(move || record(&receiver, host_user))?;
        Ok(Some(Self {
            socket,
            thread: Some(thread),
        }))
    }

    /// Makes `command` report to this log. Its sandbox must be added later, because that denies
    /// further listeners.
    ///
    /// # Errors
    /// Fails if the process is out of descriptors.
    pub fn attach(&self, command: &mut Command) -> io::Result<()> {
        let socket = self.socket.try_clone()?;
        let syscalls = SYSCALLS.iter().flat_map(|(name, _)| name.parse::<Sysno>());
        let filter = filter::notify_filter(syscalls);
        let install = move || {
            sys::set_no_new_privs()?;
            // An emulator or an outer listener prevents this. The log then stays empty.
            match sys::install_listener(&filter) {
                Ok(listener) => send_descriptor(&socket, &listener),
                Err(_) => Ok(()),
            }
        };
        // SAFETY: the closure only makes raw system calls, which are async-signal-safe.
        unsafe { command.pre_exec(install) };
        Ok(())
    }

    /// Returns the paths. The command must have ended, because it could open no further files.
    #[must_use]
    pub fn finish(mut self) -> BTreeSet<PathBuf> {
        let thread = self.thread.take();
        drop(self);
        thread
            .and_then(|thread| thread.join().ok())
            .unwrap_or_default()
    }
}

impl Drop for OpenLog {
    fn drop(&mut self) {
        // This fails only if the thread has ended.
        let _ = self.socket.shutdown(Shutdown::Both);
    }
}

fn send_descriptor(socket: &UnixStream, fd: &OwnedFd) -> io::Result<()> {
    let fds = [fd.as_fd()];
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
    let mut control = SendAncillaryBuffer::new(&mut space);
    control.push(SendAncillaryMessage::ScmRights(&fds));
    sendmsg(
        socket,
        &[IoSlice::new(b".")],
        &mut control,
        SendFlags::NOSIGNAL,
    )?;
    Ok(())
}

fn receive_descriptor(socket: &UnixStream) -> Option<OwnedFd> {
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
    let mut control = RecvAncillaryBuffer::new(&mut space);
    let mut byte = [0];
    let data = &mut [IoSliceMut::new(&mut byte)];
    let receive = || recvmsg(socket, data, &mut control, RecvFlags::CMSG_CLOEXEC);
    rustix::io::retry_on_intr(receive).ok()?;

    match control.drain().next()? {
        RecvAncillaryMessage::ScmRights(mut fds) => fds.next(),
        _ => None,
    }
}

/// Lets each call of the command continue, and collects their paths, until `socket` is shut down.
fn record(socket: &UnixStream, host_user: Option<u32>) -> BTreeSet<PathBuf> {
    let mut paths = BTreeSet::new();
    let Some(listener) = receive_descriptor(socket) else {
        return paths;
    };
    sys::wake_synchronously(listener.as_fd());
    if let Some(user) = host_user {
        // Without this, the memory of the command may be unreadable, and the log stays empty.
        let _ = sys::keep_capabilities().and_then(|()| sys::set_file_ids(user));
    }

    let mut total_bytes = 0;
    // The sandbox opens files too, before it executes the command.
    let mut has_started = false;
    while wait_for_call(&listener, socket) {
        // This fails if the caller has been killed meanwhile.
        let Ok(call) = sys::receive_notification(listener.as_fd()) else {
            continue;
        };
        has_started |= i64::from(call.data.nr) == libc::SYS_execve;
        if has_started
            && total_bytes < MAX_BYTES
            && let Some(path) = read_path(&call).filter(|path| !paths.contains(path))
        {
            total_bytes += path.as_os_str().len();
            paths.insert(path);
        }
        let _ = sys::continue_call(listener.as_fd(), call.id);
    }
    paths
}

/// Returns false once the command or the log has ended.
fn wait_for_call(listener: &OwnedFd, socket: &UnixStream) -> bool {
    let mut fds = [
        PollFd::new(listener, PollFlags::IN),
        PollFd::new(socket, PollFlags::IN),
    ];
    loop {
        if poll(&mut fds, None).is_ok() {
            let has_ended = fds[0].revents().contains(PollFlags::HUP);
            return !has_ended && fds[1].revents().is_empty();
        }
    }
}

/// Returns the path of a call, if it is absolute.
fn read_path(call: &libc::seccomp_notif) -> Option<PathBuf> {
    let syscall = Sysno::new(call.data.nr.try_into().ok()?)?;
    let (_, index) = SYSCALLS.iter().find(|(name, _)| *name == syscall.name())?;
    let memory = File::open(format!("/proc/{}/mem", call.pid)).ok()?;

    let mut buffer = [0; 1024];
    let length = memory.read_at(&mut buffer, call.data.args[*index]).ok()?;
    let path = CStr::from_bytes_until_nul(&buffer[..length])
        .ok()?
        .to_bytes();
    path.starts_with(b"/")
        .then(|| OsStr::from_bytes(path).into())
}
