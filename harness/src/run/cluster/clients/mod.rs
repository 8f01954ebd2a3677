//! The clients of a workload: tasks that send requests over links, and the history of their
//! operations.
//!
//! [`workloads::scenario::register`] generates the operations and interprets the responses.

#![expect(
    clippy::disallowed_methods,
    reason = "programs over TCP run in real time"
)]

mod exchange;

use std::sync::Arc;
use std::time::Duration;

use checker::history::{HistoryLine, Invocation, OpError};
use checker::report::CheckResult;
use results::document::Stats;
use results::run_dir::{HistoryWriter, RunDirError};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};
use workloads::checks::StatsCollector;
use workloads::checks::register::{CompletedOp, check, to_events};
use workloads::random::Seed;
use workloads::scenario::register::{Client, KvOp, OpCompletion, Settings};
use workloads::{Event, OpOutcome, OpRecorder};

use super::journal::Journal;
use crate::run;
use exchange::send_request;

/// A link from a client to a program.
#[derive(Debug, Clone)]
pub(super) struct ClientLink {
    /// The index of the link among all links of the cluster.
    pub(super) link: usize,
    /// The port on which the link accepts connections.
    pub(super) port: u16,
    /// The name of the destination program.
    pub(super) to: String,
}

/// The client tasks of a workload, and the history that they record.
pub(super) struct Clients {
    settings: Arc<Settings>,
    seed: Seed,
    started_at: Instant,
    /// The links of each client.
    links: Vec<Vec<ClientLink>>,
    recorder: OpRecorder,
    /// The pending operation of each client, and the connection that it uses.
    pending: Vec<Option<(Invocation, ConnectionId)>>,
    completed: Vec<(CompletedOp, ConnectionId)>,
    writer: HistoryWriter,
    first_error: Option<RunDirError>,
    sender: mpsc::UnboundedSender<ClientEvent>,
    events: mpsc::UnboundedReceiver<ClientEvent>,
    tasks: JoinSet<()>,
    active_count: usize,
}

/// A link index, and the sequence number of a connection on that link.
type ConnectionId = (usize, u64);

/// An event from a client task. `client` is the index of the client.
#[derive(Debug)]
pub(super) enum ClientEvent {
    Invoke {
        client: usize,
        op: KvOp,
        /// The index among this client's own links.
        link: usize,
        connection: u64,
        time: Duration,
    },
    Complete {
        client: usize,
        end: OpCompletion,
        time: Duration,
    },
    /// The client will invoke no more operations.
    Done,
}

impl Clients {
    /// Creates one client for each element of `links`, without starting them.
    pub(super) fn new(
        settings: &Settings,
        seed: Seed,
        started_at: Instant,
        links: Vec<Vec<ClientLink>>,
        writer: HistoryWriter,
    ) -> Self {
        let (sender, events) = mpsc::unbounded_channel();
        Self {
            recorder: OpRecorder::new(links.len()),
            pending: vec![None; links.len()],
            completed: Vec::new(),
            settings: Arc::new(settings.clone()),
            seed,
            started_at,
            links,
            writer,
            first_error: None,
            sender,
            events,
            tasks: JoinSet::new(),
            active_count: 0,
        }
    }

    /// Spawns a task for each client.
    pub(super) fn start(&mut self) {
        for (number, links) in self.links.iter().enumerate() {
            let worker = Worker {
                index: number,
                client: Client::new(&self.settings, number, self.seed),
                connection_counts: vec![0; links.len()],
                links: links.clone(),
                settings: Arc::clone(&self.settings),
                started_at: self.started_at,
                sender: self.sender.clone(),
            };
            self.tasks.spawn(worker.run());
            self.active_count += 1;
        }
    }

    /// Stops all clients, so that they record no further operations.
    pub(super) fn stop(&mut self) {
        self.tasks.abort_all();
    }

    /// Returns the maximum time to wait for all clients to finish.
    pub(super) fn timeout(&self) -> Duration {
        Duration::from_secs_f64(self.settings.time_limit_s)
            + Duration::from_millis(self.settings.timeout_ms)
            + Duration::from_secs(5)
    }

    /// Returns whether every client that was started has finished.
    pub(super) fn is_finished(&self) -> bool {
        self.active_count == 0
    }

    /// Waits for the next event from any client.
    pub(super) async fn recv(&mut self) -> Option<ClientEvent> {
        self.events.recv().await
    }

    /// Records a client event in the history.
    pub(super) fn on_event(&mut self, event: ClientEvent) {
        match event {
            ClientEvent::Invoke {
                client,
                op,
                link,
                connection,
                time,
            } => {
                let link = &self.links[client][link];
                let (index, process) = self.recorder.invoke(client);
                let invocation = Invocation {
                    index,
                    time_ns: to_nanos(time),
                    process,
                    f: op.function_name().to_owned(),
                    key: Some(op.key.into()),
                    value: op.value.into(),
                    node: link.to.clone(),
                    message: None,
                    is_final: false,
                };
                let connection = (link.link, connection);
                self.write(&HistoryLine::from(&invocation));
                self.pending[client] = Some((invocation, connection));
            }
            ClientEvent::Complete { client, end, time } => self.complete(client, end, time),
            ClientEvent::Done => self.active_count = self.active_count.saturating_sub(1),
        }
    }

    fn complete(&mut self, client: usize, end: OpCompletion, time: Duration) {
        let Some((invocation, connection)) = self.pending[client].take() else {
            return;
        };
        let OpCompletion { outcome, version } = end;
        let recorder = &mut self.recorder;
        let op = recorder.complete(client, invocation, outcome, None, to_nanos(time));
        self.write(&HistoryLine::from(&op));
        self.completed
            .push((CompletedOp { op, version }, connection));
    }

    fn write(&mut self, line: &HistoryLine) {
        if self.first_error.is_none() {
            self.first_error = self.writer.write(line).err();
        }
    }

    /// Stops all clients and checks the history. Pending operations become indeterminate.
    ///
    /// Returns the check results, the statistics, and the first error from writing the history.
    pub(super) fn finish(
        mut self,
        journal: &Journal,
    ) -> (Vec<CheckResult>, Stats, Option<RunDirError>) {
        self.stop();
        while let Ok(event) = self.events.try_recv() {
            self.on_event(event);
        }
        for client in 0..self.pending.len() {
            let interrupted = OpOutcome::Info(OpError {
                code: None,
                name: "interrupted".to_owned(),
                text: "the run was over".to_owned(),
            });
            self.complete(client, interrupted.into(), self.started_at.elapsed());
        }
        self.completed
            .sort_unstable_by_key(|(done, _)| done.op.invocation.index);
        let with_messages = |(mut done, (link, connection)): (CompletedOp, ConnectionId)| {
            let [request, reply] = journal.message_ids(link, connection);
            done.op.invocation.message = request;
            done.op.completion.message = reply;
            done
        };
        let done: Vec<CompletedOp> = self.completed.into_iter().map(with_messages).collect();
        let events = to_events(&done);
        let mut stats = StatsCollector::default();
        events.iter().for_each(|event| stats.on_event(event));
        let first_error = match self.first_error {
            Some(error) => Some(error),
            None => rewrite_history(self.writer, &events).err(),
        };
        let stats = run::build_stats(stats.finish(), 0.0, None);
        (check(&self.settings, &done), stats, first_error)
    }
}

/// Rewrites the history, now that the message IDs of its operations are known.
fn rewrite_history(writer: HistoryWriter, events: &[Event]) -> Result<(), RunDirError> {
    let mut writer = writer.reset()?;
    for event in events {
        run::write_operation(&mut writer, event)?;
    }
    writer.flush()
}

fn to_nanos(time: Duration) -> u64 {
    u64::try_from(time.as_nanos()).unwrap_or(u64::MAX)
}

/// The state of one client task.
struct Worker {
    index: usize,
    client: Client,
    links: Vec<ClientLink>,
    /// The number of connections opened on each link.
    connection_counts: Vec<u64>,
    settings: Arc<Settings>,
    started_at: Instant,
    sender: mpsc::UnboundedSender<ClientEvent>,
}

impl Worker {
    /// Invokes operations sequentially until the time limit. A slow response delays later
    /// operations instead of causing a burst.
    async fn run(mut self) {
        let mut due = Instant::now();
        let end = due + Duration::from_secs_f64(self.settings.time_limit_s);
        loop {
            let turn = self.client.next_op();
            due += Duration::from_secs_f64(turn.delay_s);
            if due >= end {
                break;
            }
            sleep_until(due).await;
            self.invoke(turn.op, turn.replica).await;
            due = due.max(Instant::now());
        }
        self.send(ClientEvent::Done);
    }

    async fn invoke(&mut self, op: KvOp, link: usize) {
        let request = self.settings.mapping.build_request(&op);
        let connection = self.connection_counts[link];
        self.connection_counts[link] += 1;
        let client = self.index;
        self.send(ClientEvent::Invoke {
            client,
            op: op.clone(),
            link,
            connection,
            time: self.started_at.elapsed(),
        });
        let response =
            send_request(self.links[link].port, &request, self.settings.timeout_ms).await;
        self.send(ClientEvent::Complete {
            client,
            end: self.settings.mapping.classify_response(&op, &response),
            time: self.started_at.elapsed(),
        });
    }

    fn send(&self, event: ClientEvent) {
        // The receiver is dropped at the end of the run.
        let _ = self.sender.send(event);
    }
}
