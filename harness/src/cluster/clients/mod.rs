//! The clients of a workload: tasks that send requests over links, and the history of their
//! operations.
//!
//! [`workloads::quorum_kv`] decides which operations there are and what an answer means.

#![expect(
    clippy::disallowed_methods,
    reason = "programs over TCP run in real time"
)]

mod exchange;

use std::sync::Arc;
use std::time::Duration;

use checker::run::{CheckResult, HistoryLine, Invocation, OpError};
use results::document::Stats;
use results::run_dir::{HistoryWriter, RunDirError};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};
use workloads::quorum_kv::{Client, Done, End, Op, Settings, events, judge};
use workloads::random::Seed;
use workloads::run_checks::StatsFold;
use workloads::{Answer, Event, OpRecorder};

use super::journal::Journal;
use crate::run;
use exchange::exchange;

/// A link of a client.
#[derive(Debug, Clone)]
pub(super) struct ClientLink {
    /// Its number among all links.
    pub(super) link: usize,
    /// The port at which it accepts connections.
    pub(super) port: u16,
    /// The program at its other end.
    pub(super) to: String,
}

/// All clients and their history.
pub(super) struct Clients {
    settings: Arc<Settings>,
    seed: Seed,
    begun: Instant,
    /// By client.
    links: Vec<Vec<ClientLink>>,
    recorder: OpRecorder,
    /// By client: its pending operation, with the link and the number of the connection.
    pending: Vec<Option<(Invocation, Connection)>>,
    done: Vec<(Done, Connection)>,
    writer: HistoryWriter,
    trouble: Option<RunDirError>,
    sender: mpsc::UnboundedSender<ClientEvent>,
    events: mpsc::UnboundedReceiver<ClientEvent>,
    tasks: JoinSet<()>,
    under_way: usize,
}

/// The number of a link among all links, and of a connection on it.
type Connection = (usize, u64);

/// A message from the task of a client, by the client's number.
#[derive(Debug)]
pub(super) enum ClientEvent {
    Invoke {
        client: usize,
        op: Op,
        /// Which of its links, and which connection of that.
        link: usize,
        connection: u64,
        time: Duration,
    },
    Complete {
        client: usize,
        end: End,
        time: Duration,
    },
    /// It invokes no more operations.
    Done,
}

impl Clients {
    /// Clients that have not begun, on these links.
    pub(super) fn new(
        settings: &Settings,
        seed: Seed,
        begun: Instant,
        links: Vec<Vec<ClientLink>>,
        writer: HistoryWriter,
    ) -> Self {
        let (sender, events) = mpsc::unbounded_channel();
        Self {
            recorder: OpRecorder::new(links.len()),
            pending: vec![None; links.len()],
            done: Vec::new(),
            settings: Arc::new(settings.clone()),
            seed,
            begun,
            links,
            writer,
            trouble: None,
            sender,
            events,
            tasks: JoinSet::new(),
            under_way: 0,
        }
    }

    /// All of them begin.
    pub(super) fn start(&mut self) {
        for (number, links) in self.links.iter().enumerate() {
            let worker = Worker {
                number,
                client: Client::new(&self.settings, number, self.seed),
                connections: vec![0; links.len()],
                links: links.clone(),
                settings: Arc::clone(&self.settings),
                begun: self.begun,
                sender: self.sender.clone(),
            };
            self.tasks.spawn(worker.run());
            self.under_way += 1;
        }
    }

    /// Stops all clients, so that they record no further operations.
    pub(super) fn stop(&mut self) {
        self.tasks.abort_all();
    }

    /// How long they may take in all.
    pub(super) fn patience(&self) -> Duration {
        Duration::from_secs_f64(self.settings.time_limit_s)
            + Duration::from_millis(self.settings.timeout_ms)
            + Duration::from_secs(5)
    }

    /// Whether all of them are done, if they began.
    pub(super) fn are_done(&self) -> bool {
        self.under_way == 0
    }

    /// The next thing that one of them tells.
    pub(super) async fn listen(&mut self) -> Option<ClientEvent> {
        self.events.recv().await
    }

    /// Records an event of a client.
    pub(super) fn take(&mut self, event: ClientEvent) {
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
                    time_ns: nanos(time),
                    process,
                    f: op.f().to_owned(),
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
            ClientEvent::Done => self.under_way = self.under_way.saturating_sub(1),
        }
    }

    fn complete(&mut self, client: usize, end: End, time: Duration) {
        let Some((invocation, connection)) = self.pending[client].take() else {
            return;
        };
        let End { answer, version } = end;
        let recorder = &mut self.recorder;
        let op = recorder.complete(client, invocation, answer, None, nanos(time));
        self.write(&HistoryLine::from(&op));
        self.done.push((Done { op, version }, connection));
    }

    fn write(&mut self, line: &HistoryLine) {
        if self.trouble.is_none() {
            self.trouble = self.writer.write(line).err();
        }
    }

    /// Ends them all; pending operations are indeterminate. Returns the judgement, the statistics,
    /// and the first error of writing.
    pub(super) fn finish(
        mut self,
        journal: &Journal,
    ) -> (Vec<CheckResult>, Stats, Option<RunDirError>) {
        self.stop();
        while let Ok(event) = self.events.try_recv() {
            self.take(event);
        }
        for client in 0..self.pending.len() {
            let interrupted = Answer::Info(OpError {
                code: None,
                name: "interrupted".to_owned(),
                text: "the run was over".to_owned(),
            });
            self.complete(client, interrupted.into(), self.begun.elapsed());
        }
        self.done
            .sort_unstable_by_key(|(done, _)| done.op.invocation.index);
        let with_messages = |(mut done, (link, connection)): (Done, Connection)| {
            let [request, reply] = journal.messages_of(link, connection);
            done.op.invocation.message = request;
            done.op.completion.message = reply;
            done
        };
        let done: Vec<Done> = self.done.into_iter().map(with_messages).collect();
        let events = events(&done);
        let mut stats = StatsFold::default();
        events.iter().for_each(|event| stats.on_event(event));
        let trouble = match self.trouble {
            Some(trouble) => Some(trouble),
            None => rewrite(self.writer, &events).err(),
        };
        let stats = run::stats(stats.finish(), 0.0, None);
        (judge(&self.settings, &done), stats, trouble)
    }
}

/// Writes the history once more, now that the messages of operations are known.
fn rewrite(writer: HistoryWriter, events: &[Event]) -> Result<(), RunDirError> {
    let mut writer = writer.anew()?;
    for event in events {
        run::write_operation(&mut writer, event)?;
    }
    writer.flush()
}

fn nanos(time: Duration) -> u64 {
    u64::try_from(time.as_nanos()).unwrap_or(u64::MAX)
}

/// One client while it works.
struct Worker {
    number: usize,
    client: Client,
    links: Vec<ClientLink>,
    /// By link: how many connections it has opened.
    connections: Vec<u64>,
    settings: Arc<Settings>,
    begun: Instant,
    sender: mpsc::UnboundedSender<ClientEvent>,
}

impl Worker {
    /// Invokes one operation after the other until the time is over. After a late answer it does
    /// not catch up.
    async fn run(mut self) {
        let mut due = Instant::now();
        let end = due + Duration::from_secs_f64(self.settings.time_limit_s);
        loop {
            let turn = self.client.turn();
            due += Duration::from_secs_f64(turn.pause_s);
            if due >= end {
                break;
            }
            sleep_until(due).await;
            self.ask(turn.op, turn.to).await;
            due = due.max(Instant::now());
        }
        self.send(ClientEvent::Done);
    }

    async fn ask(&mut self, op: Op, link: usize) {
        let request = self.settings.mapping.request(&op);
        let connection = self.connections[link];
        self.connections[link] += 1;
        let client = self.number;
        self.send(ClientEvent::Invoke {
            client,
            op: op.clone(),
            link,
            connection,
            time: self.begun.elapsed(),
        });
        let heard = exchange(self.links[link].port, &request, self.settings.timeout_ms).await;
        self.send(ClientEvent::Complete {
            client,
            end: self.settings.mapping.end(&op, &heard),
            time: self.begun.elapsed(),
        });
    }

    fn send(&self, event: ClientEvent) {
        // At the end of a run the receiver is gone.
        let _ = self.sender.send(event);
    }
}
