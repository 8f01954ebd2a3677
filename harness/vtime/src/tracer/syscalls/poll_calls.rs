//! The arguments of the relatives of `poll`.

use super::MaskArg;

/// A call that waits for one of several descriptors.
#[derive(Clone, Copy)]
pub(super) struct PollCall {
    pub(super) interface: Interface,
    pub(super) timeout: TimeoutArg,
    pub(super) signal_mask: Option<MaskArg>,
}

/// The way in which a call lists its descriptors.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Interface {
    Poll,
    Select,
    Epoll,
}

/// The format of a timeout, with the index of its argument.
#[derive(Clone, Copy)]
pub(super) enum TimeoutArg {
    Milliseconds(usize),
    Timeval(usize),
    Timespec(usize),
}

pub(super) const POLL: PollCall = PollCall {
    interface: Interface::Poll,
    timeout: TimeoutArg::Milliseconds(2),
    signal_mask: None,
};

pub(super) const PPOLL: PollCall = PollCall {
    interface: Interface::Poll,
    timeout: TimeoutArg::Timespec(2),
    signal_mask: Some(MaskArg::Direct(3)),
};

pub(super) const SELECT: PollCall = PollCall {
    interface: Interface::Select,
    timeout: TimeoutArg::Timeval(4),
    signal_mask: None,
};

pub(super) const PSELECT6: PollCall = PollCall {
    interface: Interface::Select,
    timeout: TimeoutArg::Timespec(4),
    signal_mask: Some(MaskArg::Indirect(5)),
};

pub(super) const EPOLL_WAIT: PollCall = PollCall {
    interface: Interface::Epoll,
    timeout: TimeoutArg::Milliseconds(3),
    signal_mask: None,
};

pub(super) const EPOLL_PWAIT: PollCall = PollCall {
    interface: Interface::Epoll,
    timeout: TimeoutArg::Milliseconds(3),
    signal_mask: Some(MaskArg::Direct(4)),
};

pub(super) const EPOLL_PWAIT2: PollCall = PollCall {
    interface: Interface::Epoll,
    timeout: TimeoutArg::Timespec(3),
    signal_mask: Some(MaskArg::Direct(4)),
};

/// The size and the field offsets of `struct pollfd`.
pub(super) mod pollfd {
    use std::mem::offset_of;

    pub(crate) const BYTES: usize = size_of::<libc::pollfd>();
    pub(crate) const FD: usize = offset_of!(libc::pollfd, fd);
    pub(crate) const EVENTS: usize = offset_of!(libc::pollfd, events);
    pub(crate) const REVENTS: usize = offset_of!(libc::pollfd, revents);
}
