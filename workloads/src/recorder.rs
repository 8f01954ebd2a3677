//! Numbers the events of a history and the processes of its clients.

use checker::EventKind;
use checker::run::{Completion, Invocation, Operation};

use crate::generator::Answer;

/// Gives operations their places in a history.
///
/// A client has one pending operation at a time. After an indeterminate one it continues as another
/// process, because that operation may still take effect.
#[derive(Debug)]
pub struct OpRecorder {
    next_index: u64,
    /// By client: its current process.
    processes: Vec<u64>,
}

impl OpRecorder {
    /// For this number of clients.
    #[must_use]
    pub fn new(clients: usize) -> Self {
        Self {
            next_index: 0,
            processes: (0..clients as u64).collect(),
        }
    }

    /// A client invokes an operation: returns the index of this event, and the client's process.
    pub fn invoke(&mut self, client: usize) -> (u64, u64) {
        (self.index(), self.processes[client])
    }

    /// The operation of a client completes.
    pub fn complete(
        &mut self,
        client: usize,
        invocation: Invocation,
        answer: Answer,
        message: Option<u64>,
        time_ns: u64,
    ) -> Operation {
        let kind = answer.kind();
        if kind == EventKind::Info {
            self.processes[client] += self.processes.len() as u64;
        }
        let (value, error) = match answer {
            Answer::Ok(value) => (value, None),
            Answer::Fail(error) | Answer::Info(error) => (invocation.value.clone(), Some(error)),
            Answer::Malformed(expected) => {
                (invocation.value.clone(), Some(Answer::malformed(&expected)))
            }
        };
        let completion = Completion {
            index: self.index(),
            time_ns,
            kind,
            value,
            message,
            error,
        };
        Operation {
            invocation,
            completion,
        }
    }

    fn index(&mut self) -> u64 {
        self.next_index += 1;
        self.next_index - 1
    }
}
