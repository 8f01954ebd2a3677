//! The processes of a case, and the lines between them.

use std::future::poll_fn;
use std::io;
use std::path::Path;
use std::task::Poll;
use std::time::Duration;

use results::run_dir::remove_tree;
use tokio::sync::mpsc;
use workloads::transcript::Case;

use crate::supervisor::{Lifecycle, Limits, NodeEvent, NodeEventKind, Program, Supervisor};

/// One process for each node of a case, or a single one.
pub(super) struct Processes(pub(super) Vec<Process>);

pub(super) struct Process {
    pub(super) supervisor: Supervisor,
    pub(super) events: mpsc::Receiver<NodeEvent>,
    /// What other processes sent before its first line of input, which tells it its name.
    early: Option<Vec<String>>,
}

impl Processes {
    /// Starts each in an empty directory below `dir`: it must not find the files of another.
    pub(super) fn start(
        case: &Case,
        program: &Program,
        dir: &Path,
        cpu: Duration,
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
            let limits = Limits {
                cpu,
                ..Limits::default()
            };
            let mut supervisor =
                Supervisor::new(peer.as_ref().unwrap_or(program), dir, name, limits, sender)?;
            supervisor.start(0);
            Ok(Process {
                supervisor,
                events,
                early: Some(Vec::new()),
            })
        });
        all.collect::<io::Result<_>>().map(Self)
    }

    /// Whether one of them has exited, reported or not.
    pub(super) fn has_exited(&self) -> bool {
        let mut lifecycles = self.0.iter().map(|process| process.supervisor.lifecycle(0));
        lifecycles.any(|lifecycle| lifecycle == Some(Lifecycle::Exited))
    }

    /// The next event, with the number of its process.
    pub(super) async fn next(&mut self) -> (usize, NodeEventKind) {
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

impl Process {
    /// Sends a line of the input.
    pub(super) fn input(&mut self, line: String) {
        for line in [line]
            .into_iter()
            .chain(self.early.take().unwrap_or_default())
        {
            self.forward(&line);
        }
    }

    /// Sends a line of another process.
    pub(super) fn forward(&mut self, line: &str) {
        match &mut self.early {
            Some(early) => early.push(line.to_owned()),
            // A program that has already exited cannot take it; its exit is reported.
            None => _ = self.supervisor.send(0, line.as_bytes()),
        }
    }
}
