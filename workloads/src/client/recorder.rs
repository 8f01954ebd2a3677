//! Assigns event indices and process IDs in a history.

use checker::EventKind;
use checker::history::{Completion, Invocation, Operation};

use crate::client::generator::OpOutcome;

/// Assigns history indices and process IDs to client operations.
///
/// A client has at most one pending operation. After an indeterminate operation, the client
/// continues as a new process, because that operation may still take effect.
#[derive(Debug)]
pub struct OpRecorder {
    next_index: u64,
    /// The current process ID of each client.
    processes: Vec<u64>,
}

impl OpRecorder {
    /// Creates a recorder for the given number of clients.
    #[must_use]
    pub fn new(clients: usize) -> Self {
        Self {
            next_index: 0,
            processes: (0..clients as u64).collect(),
        }
    }

    /// Records an invocation by `client`. Returns the event's index and the client's process ID.
    pub fn invoke(&mut self, client: usize) -> (u64, u64) {
        (self.allocate_index(), self.processes[client])
    }

    /// Records the completion of a client's operation and returns the full operation. `message` is
    /// the message ID of the response, if there was one.
    pub fn complete(
        &mut self,
        client: usize,
        invocation: Invocation,
        outcome: OpOutcome,
        message: Option<u64>,
        time_ns: u64,
    ) -> Operation {
        let kind = outcome.kind();
        if kind == EventKind::Info {
            self.processes[client] += self.processes.len() as u64;
        }

        let commit_ts = match outcome {
            OpOutcome::Committed(_, time) => Some(time),
            _ => None,
        };
        let (value, error) = match outcome {
            OpOutcome::Ok(value) | OpOutcome::Committed(value, _) => (value, None),
            OpOutcome::Fail(error) | OpOutcome::Info(error) => {
                (invocation.value.clone(), Some(error))
            }
            OpOutcome::Malformed(_) => {
                (invocation.value.clone(), Some(OpOutcome::malformed_error()))
            }
        };

        let completion = Completion {
            index: self.allocate_index(),
            time_ns,
            kind,
            value,
            message,
            error,
            commit_ts,
        };

        Operation {
            invocation,
            completion,
        }
    }

    fn allocate_index(&mut self) -> u64 {
        self.next_index += 1;
        self.next_index - 1
    }
}
