//! Signal semantics from signal(7): the choice of target thread, and the effect on blocked calls.

/// The disposition of a signal.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SignalAction {
    /// The default action (`SIG_DFL`).
    Default,
    /// The signal is ignored (`SIG_IGN`).
    Ignore,
    /// A signal handler runs.
    Handler {
        /// Whether an interrupted system call is restarted (`SA_RESTART`).
        restart: bool,
    },
}

/// A signal handler as the program passed it to `rt_sigaction`.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RawHandler {
    /// The kernel's `struct sigaction`.
    pub(crate) bytes: [u8; 32],
    /// Whether the handler runs only once (`SA_RESETHAND`).
    pub(crate) is_one_shot: bool,
}

/// The highest signal number.
const MAX_SIGNAL: usize = 64;

/// The signal dispositions of a process.
#[derive(Debug, Clone)]
pub(crate) struct SignalActions {
    actions: [SignalAction; MAX_SIGNAL],
    segv_handler: Option<RawHandler>,
}

impl Default for SignalActions {
    fn default() -> Self {
        Self {
            actions: [SignalAction::Default; MAX_SIGNAL],
            segv_handler: None,
        }
    }
}

/// The kind of system call that a thread is blocked in.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum BlockedCallKind {
    /// A call that `SA_RESTART` restarts, such as a read, a futex wait or a wait for a child.
    Restartable,
    /// A call that is never restarted after a handler, such as a sleep or a poll with a timeout.
    NonRestartable,
}

/// The effect of a signal on a blocked system call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SignalEffect {
    /// The thread stays blocked.
    None,
    /// The signal is delivered, and the call is restarted if the thread survives.
    Restart,
    /// The signal is delivered, and the call fails with `EINTR`.
    Interrupt,
}

impl SignalActions {
    /// Sets the disposition of a signal. Has no effect for `SIGKILL` and `SIGSTOP`.
    pub(crate) fn set(&mut self, signal: i32, action: SignalAction) {
        if let Some(slot) = index(signal)
            && !is_uncatchable(signal)
        {
            self.actions[slot] = action;
        }
    }

    /// Returns the disposition of a signal.
    pub(crate) fn get(&self, signal: i32) -> SignalAction {
        index(signal).map_or(SignalAction::Default, |slot| self.actions[slot])
    }

    /// Returns the handler that the program expects for its next `SIGSEGV`.
    pub(crate) fn segv_handler(&self) -> Option<RawHandler> {
        self.segv_handler
    }

    pub(crate) fn set_segv_handler(&mut self, handler: Option<RawHandler>) {
        self.segv_handler = handler;
    }

    /// Records that the program is about to receive `signal`.
    pub(crate) fn on_delivery(&mut self, signal: i32) {
        if signal == libc::SIGSEGV {
            self.segv_handler.take_if(|handler| handler.is_one_shot);
        }
    }

    /// Resets handled signals to the default action, as `execve` does. Ignored ones stay ignored.
    pub(crate) fn on_exec(&mut self) {
        self.segv_handler = None;
        for action in &mut self.actions {
            if let SignalAction::Handler { .. } = action {
                *action = SignalAction::Default;
            }
        }
    }

    /// Returns the effect of a signal on a waiting thread whose signal mask is `blocked`.
    pub(crate) fn effect(
        &self,
        signal: i32,
        blocked: u64,
        call_kind: BlockedCallKind,
    ) -> SignalEffect {
        if index(signal).is_none() || is_blocked(signal, blocked) {
            return SignalEffect::None;
        }
        match (self.get(signal), call_kind) {
            (SignalAction::Ignore, _) => SignalEffect::None,
            (SignalAction::Default, _) if is_ignored_by_default(signal) => SignalEffect::None,
            // The default action terminates or stops the process.
            (SignalAction::Default, _) => SignalEffect::Restart,
            (SignalAction::Handler { restart: true }, BlockedCallKind::Restartable) => {
                SignalEffect::Restart
            }
            (SignalAction::Handler { .. }, _) => SignalEffect::Interrupt,
        }
    }
}

/// Picks the thread that receives a process-directed signal. `threads` yields each thread with its
/// signal mask.
///
/// Prefers `main_thread`, and then the first thread that does not block the signal. Returns `None`
/// if all threads block the signal, in which case it stays pending.
pub(crate) fn choose_receiver<T: Copy + PartialEq>(
    signal: i32,
    main_thread: T,
    threads: impl Iterator<Item = (T, u64)>,
) -> Option<T> {
    let mut earliest = None;
    for (thread, blocked) in threads {
        if is_blocked(signal, blocked) {
            continue;
        }
        if thread == main_thread {
            return Some(thread);
        }
        earliest = earliest.or(Some(thread));
    }
    earliest
}

/// Returns the bit for `signal` in a signal mask, or 0 if the number is invalid.
pub(crate) fn signal_bit(signal: i32) -> u64 {
    index(signal).map_or(0, |index| 1 << index)
}

fn index(signal: i32) -> Option<usize> {
    let signal = usize::try_from(signal).ok()?;
    match signal {
        1..=MAX_SIGNAL => Some(signal - 1),
        _ => None,
    }
}

fn is_blocked(signal: i32, blocked: u64) -> bool {
    !is_uncatchable(signal) && blocked & signal_bit(signal) != 0
}

/// Returns whether the signal cannot be caught, blocked or ignored.
fn is_uncatchable(signal: i32) -> bool {
    matches!(signal, libc::SIGKILL | libc::SIGSTOP)
}

fn is_ignored_by_default(signal: i32) -> bool {
    matches!(
        signal,
        libc::SIGCHLD | libc::SIGCONT | libc::SIGURG | libc::SIGWINCH
    )
}

/// The signals that are on their way from the tracer to one thread.
#[derive(Default)]
pub(crate) struct ThreadSignals {
    /// Signal to deliver when the thread resumes, or 0 for none.
    pending: i32,
    /// Mask of process-directed signals that this thread was chosen to receive.
    redirected: u64,
    /// Number of `SIGSTOP` signals sent by the tracer that are still pending.
    interrupts: u32,
}

impl ThreadSignals {
    /// Sets the signal to deliver when the thread resumes.
    pub(crate) fn set_pending(&mut self, signal: i32) {
        self.pending = signal;
    }

    /// Returns and clears that signal, which is 0 if there is none.
    pub(crate) fn take_pending(&mut self) -> i32 {
        std::mem::take(&mut self.pending)
    }

    /// Records that a signal for the whole process was sent to this thread.
    pub(crate) fn mark_redirected(&mut self, signal: i32) {
        self.redirected |= signal_bit(signal);
    }

    /// Returns whether `signal` was meant for the whole process, and clears that mark.
    pub(crate) fn take_redirected(&mut self, signal: i32) -> bool {
        let is_redirected = self.redirected & signal_bit(signal) != 0;
        self.redirected &= !signal_bit(signal);
        is_redirected
    }

    /// Returns whether the next `SIGSTOP` is the tracer's own.
    pub(crate) fn expects_interrupt(&self) -> bool {
        self.interrupts > 0
    }

    pub(crate) fn on_interrupt_sent(&mut self) {
        self.interrupts += 1;
    }

    pub(crate) fn on_interrupt_received(&mut self) {
        self.interrupts -= 1;
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const HANDLER: SignalAction = SignalAction::Handler { restart: false };
    const RESTARTING: SignalAction = SignalAction::Handler { restart: true };

    fn effect(
        signal: i32,
        action: SignalAction,
        blocked: u64,
        call_kind: BlockedCallKind,
    ) -> SignalEffect {
        let mut actions = SignalActions::default();
        actions.set(signal, action);
        actions.effect(signal, blocked, call_kind)
    }

    #[test]
    fn handler_interrupts_or_restarts_call() {
        use BlockedCallKind::{NonRestartable, Restartable};
        let on_alarm = |action, call_kind| effect(libc::SIGALRM, action, 0, call_kind);
        assert_eq!(on_alarm(RESTARTING, Restartable), SignalEffect::Restart);
        assert_eq!(
            on_alarm(RESTARTING, NonRestartable),
            SignalEffect::Interrupt
        );
        assert_eq!(on_alarm(HANDLER, Restartable), SignalEffect::Interrupt);
        assert_eq!(on_alarm(HANDLER, NonRestartable), SignalEffect::Interrupt);
    }

    #[test]
    fn blocked_and_ignored_signals_have_no_effect() {
        let effect_on_sleep = |signal, action, blocked| {
            effect(signal, action, blocked, BlockedCallKind::NonRestartable)
        };
        assert_eq!(
            effect_on_sleep(libc::SIGUSR1, HANDLER, signal_bit(libc::SIGUSR1)),
            SignalEffect::None
        );
        assert_eq!(
            effect_on_sleep(libc::SIGUSR1, HANDLER, !signal_bit(libc::SIGUSR1)),
            SignalEffect::Interrupt
        );
        assert_eq!(
            effect_on_sleep(libc::SIGUSR1, SignalAction::Ignore, 0),
            SignalEffect::None
        );
        for signal in [libc::SIGCHLD, libc::SIGCONT, libc::SIGURG, libc::SIGWINCH] {
            assert_eq!(
                effect_on_sleep(signal, SignalAction::Default, 0),
                SignalEffect::None
            );
            assert_eq!(effect_on_sleep(signal, HANDLER, 0), SignalEffect::Interrupt);
        }
        assert_eq!(
            effect_on_sleep(libc::SIGTERM, SignalAction::Default, 0),
            SignalEffect::Restart
        );
    }

    #[test]
    fn sigkill_and_sigstop_cannot_be_blocked_or_ignored() {
        for signal in [libc::SIGKILL, libc::SIGSTOP] {
            assert_eq!(
                effect(
                    signal,
                    SignalAction::Ignore,
                    u64::MAX,
                    BlockedCallKind::NonRestartable
                ),
                SignalEffect::Restart
            );
            assert_eq!(
                choose_receiver(signal, 1, [(1, u64::MAX)].into_iter()),
                Some(1)
            );
        }
    }

    #[test]
    fn exec_keeps_only_ignored_dispositions() {
        let mut actions = SignalActions::default();
        actions.set(libc::SIGPIPE, SignalAction::Ignore);
        actions.set(libc::SIGTERM, HANDLER);
        actions.on_exec();
        assert_eq!(actions.get(libc::SIGPIPE), SignalAction::Ignore);
        assert_eq!(actions.get(libc::SIGTERM), SignalAction::Default);
    }

    #[test]
    fn prefers_main_thread_then_first_unblocked() {
        let blocked = signal_bit(libc::SIGTERM);
        let receiver =
            |masks: [u64; 3]| choose_receiver(libc::SIGTERM, 2, [1, 2, 3].into_iter().zip(masks));
        assert_eq!(receiver([0, 0, 0]), Some(2));
        assert_eq!(receiver([0, blocked, 0]), Some(1));
        assert_eq!(receiver([blocked, blocked, 0]), Some(3));
        assert_eq!(receiver([blocked; 3]), None);
    }

    proptest! {
        #[test]
        fn invalid_signal_numbers_are_ignored(signal: i32, blocked: u64) {
            let mut actions = SignalActions::default();
            actions.set(signal, HANDLER);
            if !(1..=64).contains(&signal) {
                prop_assert_eq!(actions.get(signal), SignalAction::Default);
                let effect = actions.effect(signal, blocked, BlockedCallKind::NonRestartable);
                prop_assert_eq!(effect, SignalEffect::None);
                prop_assert!(choose_receiver(signal, 1, [(1, blocked)].into_iter()).is_some());
            }
        }

        #[test]
        fn dispositions_are_independent(signal in 1i32..=64, other in 1i32..=64) {
            let mut actions = SignalActions::default();
            actions.set(signal, HANDLER);
            let is_set = signal == other && !is_uncatchable(signal);
            let expected = if is_set { HANDLER } else { SignalAction::Default };
            prop_assert_eq!(actions.get(other), expected);
        }
    }
}
