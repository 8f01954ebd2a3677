//! The processes of a transcript case, and the delivery of lines to them.

use std::future::poll_fn;
use std::io;
use std::path::Path;
use std::task::Poll;
use std::time::Duration;

use results::run_dir::remove_tree;
use tokio::sync::mpsc;
use workloads::suite::transcript::Case;

use crate::supervisor::{NodeEvent, NodeEventKind, NodeLimits, ProcessState, Program, Supervisor};

/// The processes of a case: one per node, or a single process if the case lists no nodes.
pub(super) struct CaseProcesses(pub(super) Vec<CaseProcess>);

/// One process of a case, with its own supervisor and event channel.
pub(super) struct CaseProcess {
    pub(super) supervisor: Supervisor,
    pub(super) events: mpsc::Receiver<NodeEvent>,
    /// Messages from other processes that are held until the first input line, which gives the
    /// process its node id. `None` after that line.
    held_messages: Option<Vec<String>>,
}

impl CaseProcesses {
    /// Starts each process in its own empty directory under `dir`, so that it cannot see files from
    /// another case.
    pub(super) fn start(
        case: &Case,
        program: &Program,
        dir: &Path,
        cpu_limit: Duration,
    ) -> io::Result<Self> {
        let only = ["program".to_owned()];
        let names = if case.nodes.is_empty() {
            &only[..]
        } else {
            &case.nodes
        };
        let all = names.chunks(1).map(|name| {
            remove_tree(&dir.join(&name[0]))?;
            let (sender, events) = mpsc::channel(64);
            let peer = case.peers.get(&name[0]).map(|bin| Program::new(bin, &[]));
            let limits = NodeLimits {
                max_cpu_time: cpu_limit,
                ..NodeLimits::default()
            };
            let mut supervisor =
                Supervisor::new(peer.as_ref().unwrap_or(program), dir, name, limits, sender)?;
            supervisor.start(0);
            Ok(CaseProcess {
                supervisor,
                events,
                held_messages: Some(Vec::new()),
            })
        });
        all.collect::<io::Result<_>>().map(Self)
    }

    /// Returns true if any process has exited, even if the exit has not been reported yet.
    pub(super) fn has_exited(&self) -> bool {
        let mut lifecycles = self
            .0
            .iter()
            .map(|process| process.supervisor.process_state(0));
        lifecycles.any(|lifecycle| lifecycle == Some(ProcessState::Exited))
    }

    /// Waits for the next event from any process, and returns it with the index of that process.
    pub(super) async fn next_event(&mut self) -> (usize, NodeEventKind) {
        poll_fn(|context| {
            for (number, process) in self.0.iter_mut().enumerate() {
                if let Poll::Ready(Some(event)) = process.events.poll_recv(context) {
                    return Poll::Ready((number, event.kind));
                }
            }
            Poll::Pending
        })
        .await
    }
}

impl CaseProcess {
    /// Sends a line of the case's input, followed by any held messages.
    pub(super) fn send_input(&mut self, line: String) {
        for line in [line]
            .into_iter()
            .chain(self.held_messages.take().unwrap_or_default())
        {
            self.forward(&line);
        }
    }

    /// Sends a message from another process, or holds it if no input line has been sent yet.
    pub(super) fn forward(&mut self, line: &str) {
        match &mut self.held_messages {
            Some(held) => held.push(line.to_owned()),
            // Sending fails if the program has exited, and the exit is reported separately.
            None => _ = self.supervisor.send(0, line.as_bytes()),
        }
    }
}
