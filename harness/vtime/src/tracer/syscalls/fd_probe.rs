//! Probes a tracee's file descriptors, through duplicates in the tracer or, where `pidfd_getfd` is
//! not permitted, through injected system calls.

use std::os::fd::OwnedFd;
use std::rc::Rc;

use libc::c_short;
use nix::unistd::{Whence, lseek};

use super::{Syscall, SyscallAction, injected_io};
use crate::sys::{fd, procfs};
use crate::tracer::World;
use crate::tracer::state::{WaitReason, WatchedFd};

/// A probe for the state of one of the tracee's descriptors.
#[derive(Debug)]
pub(super) struct FdProbe {
    fd: i32,
    method: ProbeMethod,
}

#[derive(Debug)]
enum ProbeMethod {
    /// Uses a duplicate of the descriptor in the tracer. `None` if it could not be duplicated.
    Duplicate(Option<Rc<OwnedFd>>),
    /// Injects system calls into the tracee.
    Inject,
}

impl FdProbe {
    /// Creates a probe for the caller's descriptor `fd`. A blocked call keeps the open file that it
    /// started with, even if the descriptor has since been closed or reused.
    pub(super) fn new(world: &World, call: &Syscall, fd: i32) -> Self {
        let method = if world.can_poll_directly(call.thread) {
            ProbeMethod::Duplicate(Self::duplicate_fd(world, call, fd))
        } else {
            ProbeMethod::Inject
        };
        Self { fd, method }
    }

    fn duplicate_fd(world: &World, call: &Syscall, fd: i32) -> Option<Rc<OwnedFd>> {
        let watched = &world.thread(call.thread).watched_fds;
        if call.is_retry
            && let Some(held) = watched.iter().find(|held| held.fd == fd)
        {
            return Some(Rc::clone(&held.descriptor));
        }

        let pidfd = world.thread_process(call.thread).pidfd.as_ref()?;
        world
            .failures
            .check_resources(fd::pidfd_getfd(pidfd, fd))
            .map(Rc::new)
    }

    /// Polls for the `wanted` events. Returns `POLLNVAL` if the descriptor does not exist.
    pub(super) fn poll(&self, world: &mut World, call: &Syscall, wanted: c_short) -> c_short {
        match &self.method {
            ProbeMethod::Duplicate(Some(descriptor)) => fd::poll(descriptor, wanted),
            ProbeMethod::Duplicate(None) => libc::POLLNVAL,
            ProbeMethod::Inject => injected_io::poll_fd(world, call, self.fd, wanted),
        }
    }

    /// Returns whether I/O returns immediately, because the descriptor is non-blocking or invalid.
    pub(super) fn is_nonblocking(&self, world: &mut World, call: &Syscall) -> bool {
        match &self.method {
            ProbeMethod::Duplicate(Some(descriptor)) => fd::is_nonblocking(descriptor),
            ProbeMethod::Duplicate(None) => true,
            ProbeMethod::Inject => injected_io::is_nonblocking(world, call, self.fd),
        }
    }

    /// Runs `lseek`, and returns the new offset.
    pub(super) fn seek(
        &self,
        world: &mut World,
        call: &Syscall,
        offset: usize,
        whence: Whence,
    ) -> Option<usize> {
        let position = match &self.method {
            ProbeMethod::Duplicate(Some(descriptor)) => {
                lseek(descriptor, offset as i64, whence).ok()?
            }
            ProbeMethod::Duplicate(None) => return None,
            ProbeMethod::Inject => {
                let args = [self.fd as u64, offset as u64, whence as u64, 0, 0, 0];
                world.inject(call.thread, libc::SYS_lseek, args)?
            }
        };
        usize::try_from(position).ok()
    }

    /// Returns the socket type, such as `SOCK_STREAM`, or 0 if the descriptor is not a socket.
    pub(super) fn socket_type(&self, world: &mut World, call: &Syscall) -> i32 {
        match &self.method {
            ProbeMethod::Duplicate(Some(descriptor)) => fd::socket_type(descriptor),
            ProbeMethod::Duplicate(None) => 0,
            ProbeMethod::Inject => injected_io::socket_type(world, call, self.fd),
        }
    }

    /// Fetches up to `max_events` ready events from an epoll descriptor without blocking. Returns
    /// the raw `epoll_event` array and the number of events. Fails with `EBADF` if the tracer has
    /// no duplicate of the descriptor.
    pub(super) fn epoll_wait(&self, max_events: usize) -> std::io::Result<(Vec<u8>, usize)> {
        match &self.method {
            ProbeMethod::Duplicate(Some(descriptor)) => fd::epoll_wait(descriptor, max_events),
            _ => Err(std::io::Error::from_raw_os_error(libc::EBADF)),
        }
    }

    /// Blocks the thread until the descriptor has the `wanted` events, or until the send or receive
    /// timeout of a socket expires.
    pub(super) fn block(self, world: &mut World, call: &Syscall, wanted: c_short) -> SyscallAction {
        let option = match wanted {
            libc::POLLOUT => libc::SO_SNDTIMEO,
            _ => libc::SO_RCVTIMEO,
        };

        let deadline_ns = if call.is_retry {
            world.thread(call.thread).deadline_ns
        } else {
            match self.socket_timeout_ns(world, call, option) {
                0 => None,
                timeout_ns => Some(world.relative_deadline_ns(call.thread, timeout_ns)),
            }
        };

        world.thread_mut(call.thread).watched_fds = match self.into_watch(wanted) {
            Some(watch) => vec![watch],
            None => Vec::new(),
        };
        SyscallAction::Block(WaitReason::Io, deadline_ns)
    }

    fn socket_timeout_ns(&self, world: &mut World, call: &Syscall, option: i32) -> u64 {
        // A node's stdin is a pipe.
        if self.fd == libc::STDIN_FILENO {
            return 0;
        }

        match &self.method {
            ProbeMethod::Duplicate(Some(descriptor)) => fd::socket_timeout_ns(descriptor, option),
            ProbeMethod::Duplicate(None) => 0,
            ProbeMethod::Inject => injected_io::socket_timeout_ns(world, call, self.fd, option),
        }
    }

    /// Returns the tracer's duplicate of the descriptor, or `None` if calls must be injected.
    pub(super) fn descriptor(&self) -> Option<&OwnedFd> {
        match &self.method {
            ProbeMethod::Duplicate(descriptor) => descriptor.as_deref(),
            ProbeMethod::Inject => None,
        }
    }

    /// Converts the probe into a watch for `events`. Returns `None` if the tracer has no duplicate.
    pub(super) fn into_watch(self, events: c_short) -> Option<WatchedFd> {
        Some(WatchedFd::new(self.fd, events, self.into_descriptor()?))
    }

    /// Returns the tracer's duplicate of the descriptor, if any.
    pub(super) fn into_descriptor(self) -> Option<Rc<OwnedFd>> {
        match self.method {
            ProbeMethod::Duplicate(descriptor) => descriptor,
            ProbeMethod::Inject => None,
        }
    }
}

/// Records the lookup of a path. Charges virtual time for a repeated one, so that polling for a
/// file advances the clock.
pub(super) fn on_lookup(world: &mut World, call: &Syscall) {
    // With an empty path, the call refers to a descriptor.
    let Some(path) = call.path.as_ref().filter(|path| !path.is_empty()) else {
        return;
    };

    super::disk::record_lookup(world, call);
    let is_repeated = world.thread_mut(call.thread).burst.record_lookup(path);
    if is_repeated {
        world.charge_empty_poll(call.thread);
    }
}

/// Returns the target of a descriptor's `/proc` link: a path, or a name such as `pipe:[123]`.
pub(super) fn fd_target(call: &Syscall, fd: i32) -> Vec<u8> {
    use std::os::unix::ffi::OsStringExt;
    let link = std::fs::read_link(call.fd_link(fd));
    link.map(|path| path.into_os_string().into_vec())
        .unwrap_or_default()
}

/// Returns the inode number in a descriptor target of the form `socket:[123]`.
pub(crate) fn socket_inode(target: &[u8]) -> Option<u64> {
    let digits = target.strip_prefix(b"socket:[")?.strip_suffix(b"]")?;
    std::str::from_utf8(digits).ok()?.parse().ok()
}

/// Returns whether the caller's descriptor `fd` refers to a FIFO.
pub(super) fn is_fifo(call: &Syscall, fd: i32) -> bool {
    use std::os::unix::fs::FileTypeExt;
    let metadata = std::fs::metadata(call.fd_link(fd));
    metadata.is_ok_and(|file| file.file_type().is_fifo())
}

/// The state of an eventfd.
pub(crate) struct EventFdInfo {
    /// A number that no other open eventfd has.
    pub(crate) id: u64,
    /// The largest value that can be added to the counter without blocking.
    pub(crate) room: u64,
}

/// Returns the state of a descriptor, or `None` if it is not an eventfd.
pub(crate) fn eventfd_info(process: i32, fd: i32) -> Option<EventFdInfo> {
    let info = procfs::read_text(process, &format!("fdinfo/{fd}")).ok()?;
    let field = |name| info.lines().find_map(|line| line.strip_prefix(name));
    let count = u64::from_str_radix(field("eventfd-count:")?.trim(), 16).ok()?;
    Some(EventFdInfo {
        id: field("eventfd-id:")?.trim().parse().ok()?,
        room: (u64::MAX - 1).saturating_sub(count),
    })
}
