//! The lifecycle of a node's process, as a pure state machine.

/// State of one process (one incarnation of a node).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ProcessState {
    /// Requested, not yet spawned.
    Starting,
    /// Spawned and running.
    Running,
    /// Stopped by SIGSTOP. The process keeps its memory and its pipes.
    Paused,
    /// SIGKILL was sent, but the exit has not been observed yet.
    Killed,
    /// Exited, or never spawned.
    Exited,
}

/// A transition between process states.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Transition {
    /// The operating system created the process.
    Spawned,
    /// The process could not be created.
    SpawnFailed,
    /// The harness pauses the process.
    Pause,
    /// The harness resumes the process.
    Resume,
    /// The harness kills the process.
    Kill,
    /// The process exited, for any reason.
    Exit,
}

impl ProcessState {
    /// Returns the state after the transition `step`, or `None` if it is not allowed in this state.
    #[must_use]
    pub fn next_state(self, step: Transition) -> Option<Self> {
        use ProcessState::{Exited, Killed, Paused, Running, Starting};
        match (self, step) {
            (Starting, Transition::Spawned) | (Paused, Transition::Resume) => Some(Running),
            (Running, Transition::Pause) => Some(Paused),
            (Starting | Running | Paused, Transition::Kill) => Some(Killed),
            // Killing a process in `Starting` also leads to `Killed`, and from there to `Exited`.
            (Starting, Transition::SpawnFailed) | (Running | Paused | Killed, Transition::Exit) => {
                Some(Exited)
            }
            _ => None,
        }
    }

    /// Returns true if lines can still be queued for the process's stdin.
    #[must_use]
    pub fn accepts_input(self) -> bool {
        matches!(self, Self::Starting | Self::Running | Self::Paused)
    }
}

#[cfg(test)]
mod tests {
    use super::ProcessState::{Exited, Killed, Paused, Running, Starting};
    use super::*;

    const TRANSITIONS: [Transition; 6] = [
        Transition::Spawned,
        Transition::SpawnFailed,
        Transition::Pause,
        Transition::Resume,
        Transition::Kill,
        Transition::Exit,
    ];

    #[test]
    fn transitions_match_table() {
        // The columns are in the order of `TRANSITIONS`.
        let table = [
            (
                Starting,
                [Some(Running), Some(Exited), None, None, Some(Killed), None],
            ),
            (
                Running,
                [None, None, Some(Paused), None, Some(Killed), Some(Exited)],
            ),
            (
                Paused,
                [None, None, None, Some(Running), Some(Killed), Some(Exited)],
            ),
            (Killed, [None, None, None, None, None, Some(Exited)]),
            (Exited, [None; 6]),
        ];

        for (state, row) in table {
            for (step, expected) in TRANSITIONS.into_iter().zip(row) {
                assert_eq!(state.next_state(step), expected, "{state:?} and {step:?}");
            }
        }
    }

    #[test]
    fn only_live_states_accept_input() {
        let accepts = [Starting, Running, Paused, Killed, Exited].map(ProcessState::accepts_input);
        assert_eq!(accepts, [true, true, true, false, false]);
    }
}
