//! The columns of the table of system calls.

use crate::tracer::World;
use crate::tracer::syscalls::condition::{Condition, Features};
use crate::tracer::syscalls::disk::{DiskEffect, WriteCall};
use crate::tracer::syscalls::metadata::StatCall;
use crate::tracer::syscalls::net::SocketCall;
use crate::tracer::syscalls::nonblocking::RetriedCall;
use crate::tracer::syscalls::poll_calls::PollCall;
use crate::tracer::syscalls::{MaskArg, PathArg, Syscall, SyscallAction, Transfer};

type HandlerFn = fn(&mut World, &Syscall) -> SyscallAction;
type TranslateFn = fn(&World, &mut Syscall);

/// The treatment of one system call. The methods that set the fields describe them.
#[derive(Clone, Copy)]
pub(in crate::tracer::syscalls) struct Row {
    /// The number, which is negative for a legacy call that this architecture lacks.
    pub(crate) number: i64,
    pub(crate) handler: Handler,
    pub(crate) condition: Condition,
    switch_condition: Condition,
    pub(crate) shortcuts: &'static [Shortcut],
    pub(crate) disk_effect: Option<DiskEffect>,
    pub(crate) paths: &'static [PathArg],
    pub(crate) translate: Option<TranslateFn>,
    pub(crate) wait: Option<Wait>,
    pub(crate) is_restartable: bool,
    pub(crate) signal_mask: Option<MaskArg>,
}

/// The code that handles a call: its own function, or that of a family of similar calls.
#[derive(Clone, Copy)]
pub(in crate::tracer::syscalls) enum Handler {
    Function(HandlerFn),
    Poll(PollCall),
    Receive(Transfer),
    Send(Transfer),
    Retry(RetriedCall),
    Stat(StatCall),
    Socket(SocketCall),
}

/// The event that ends a wait with `WaitReason::Io` or `WaitReason::Retry`.
#[derive(Clone, Copy)]
pub(in crate::tracer::syscalls) enum Wait {
    /// One of several descriptors is ready.
    Poll(PollCall),
    /// The descriptor in the first argument is readable.
    Readable,
    /// That descriptor is writable.
    Writable,
    /// That socket has connected, or failed to.
    Connected,
    /// The non-blocking variant of the call succeeds.
    Retry(RetriedCall),
    /// The other end of a FIFO is opened.
    Fifo,
    /// Enough AIO requests have completed.
    Completions,
}

/// A result for a call that the kernel never executes.
pub(in crate::tracer::syscalls) struct Shortcut {
    pub(crate) condition: Condition,
    /// The error, or 0 for success.
    pub(crate) errno: i32,
    /// Whether the run reports the call as unsupported.
    pub(crate) is_refusal: bool,
}

impl Shortcut {
    pub(super) const fn succeed(condition: Condition) -> Self {
        Self::fail(condition, 0)
    }

    /// Fails as an ordinary machine may.
    pub(super) const fn fail(condition: Condition, errno: i32) -> Self {
        Self {
            condition,
            errno,
            is_refusal: false,
        }
    }

    /// Fails although an ordinary machine would not.
    pub(super) const fn refuse(condition: Condition, errno: i32) -> Self {
        Self {
            condition,
            errno,
            is_refusal: true,
        }
    }
}

impl Row {
    const fn new(number: i64, handler: Handler) -> Self {
        Self {
            number,
            handler,
            condition: Condition::Always,
            switch_condition: Condition::Never,
            shortcuts: &[],
            disk_effect: None,
            paths: &[],
            translate: None,
            wait: None,
            is_restartable: false,
            signal_mask: None,
        }
    }

    /// Traps a call, and lets `handler` decide on it.
    pub(super) const fn trap(number: i64, handler: HandlerFn) -> Self {
        Self::new(number, Handler::Function(handler))
    }

    /// Traps a call only to translate its arguments, and passes it to the kernel.
    pub(super) const fn pass(number: i64) -> Self {
        Self::trap(number, |_, _| SyscallAction::PassThrough)
    }

    /// Leaves a deterministic call to the kernel. Only [`Self::on_disk`] and
    /// [`Self::switch_point`] trap it.
    pub(super) const fn allow(number: i64) -> Self {
        Self::pass(number).only_if(Condition::Never)
    }

    /// Makes a call return 0 without executing it, whether or not it is trapped.
    pub(super) const fn skip(number: i64) -> Self {
        const SUCCESS: &[Shortcut] = &[Shortcut::succeed(Condition::Always)];
        Self::trap(number, |_, _| SyscallAction::Return(0)).otherwise(SUCCESS)
    }

    /// Traps a relative of `poll`.
    pub(super) const fn poll(number: i64, poll: PollCall) -> Self {
        let mut row = Self::new(number, Handler::Poll(poll));
        row.signal_mask = poll.signal_mask;
        row.waits(Wait::Poll(poll))
    }

    /// Traps a relative of `read`.
    pub(super) const fn receive(number: i64, transfer: Transfer) -> Self {
        Self::new(number, Handler::Receive(transfer)).waits(Wait::Readable)
    }

    /// Traps a relative of `write`.
    pub(super) const fn send(number: i64, transfer: Transfer) -> Self {
        Self::new(number, Handler::Send(transfer)).waits(Wait::Writable)
    }

    /// Traps a blocking call that cannot be polled.
    pub(super) const fn retry(number: i64, retried: RetriedCall) -> Self {
        Self::new(number, Handler::Retry(retried)).waits(Wait::Retry(retried))
    }

    /// Traps a relative of `stat`.
    pub(super) const fn stat(number: i64, stat: StatCall) -> Self {
        Self::new(number, Handler::Stat(stat))
    }

    /// Traps a call whose first argument is a socket.
    pub(super) const fn socket(number: i64, socket_call: SocketCall) -> Self {
        Self::new(number, Handler::Socket(socket_call))
    }

    /// Limits the trap and the handler to the calls that meet `condition`.
    pub(super) const fn only_if(mut self, condition: Condition) -> Self {
        self.condition = condition;
        self
    }

    /// Gives a call that is not trapped the result of the first matching shortcut, if any.
    pub(super) const fn otherwise(mut self, shortcuts: &'static [Shortcut]) -> Self {
        self.shortcuts = shortcuts;
        self
    }

    /// Also traps the call if schedules are explored, in order to switch threads.
    pub(super) const fn switch_point(self) -> Self {
        self.switch_point_if(Condition::Always)
    }

    /// Like [`Self::switch_point`], but only for the calls that meet `condition`.
    pub(super) const fn switch_point_if(mut self, condition: Condition) -> Self {
        self.switch_condition = condition;
        self
    }

    /// Also traps the call if disks are simulated, and records `effect` before the handler runs.
    pub(super) const fn on_disk(mut self, effect: DiskEffect) -> Self {
        self.disk_effect = Some(effect);
        self
    }

    /// Replaces these arguments with the real paths.
    pub(super) const fn paths(mut self, paths: &'static [PathArg]) -> Self {
        self.paths = paths;
        self
    }

    /// Replaces other arguments with the values that the kernel expects.
    pub(super) const fn translate(mut self, translate: TranslateFn) -> Self {
        self.translate = Some(translate);
        self
    }

    /// Sets the event that a blocked call waits for.
    pub(super) const fn waits(mut self, wait: Wait) -> Self {
        self.wait = Some(wait);
        self
    }

    /// Lets a signal handler with `SA_RESTART` restart the [`Wait`] instead of interrupting it.
    pub(super) const fn restartable(mut self) -> Self {
        self.is_restartable = true;
        self
    }

    /// Sets the argument that replaces the thread's signal mask during the call.
    pub(super) const fn signal_mask(mut self, arg: MaskArg) -> Self {
        self.signal_mask = Some(arg);
        self
    }

    /// Returns whether the call writes to the file or socket in its first argument.
    pub(crate) fn writes_to_fd(&self) -> bool {
        match self.disk_effect {
            Some(DiskEffect::Write(call)) => !matches!(call, WriteCall::Splice),
            Some(DiskEffect::Truncate) => true,
            _ => matches!(self.handler, Handler::Send(_)),
        }
    }

    /// Returns the conditions of which one must hold for the filter to trap the call.
    pub(crate) fn trap_conditions(&self, features: Features) -> [Condition; 3] {
        let for_disks = match self.disk_effect {
            Some(_) => Condition::WithDisks,
            None => Condition::Never,
        };
        let for_switching = if features.explores || (features.is_precise && self.writes_to_fd()) {
            self.switch_condition
        } else {
            Condition::Never
        };
        [for_disks, for_switching, self.condition]
    }
}
