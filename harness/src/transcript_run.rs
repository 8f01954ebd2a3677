//! Runs one transcript case against real programs: lines in, lines out.
//!
//! `pacing` decides when a line is sent, `record` what is kept of the output, and `note` describes
//! the end; all three are pure. This module connects them to the `processes`.

#![expect(
    clippy::disallowed_methods,
    reason = "a program has until its deadline"
)]

mod note;
mod pacing;
mod processes;
mod record;
#[cfg(test)]
mod tests;

use std::io;
use std::path::Path;
use std::time::Duration;

use checker::Verdict;
use nodes::Services;
use protocol::{Envelope, Service};
use serde_json::json;
use tokio::time::{Instant, sleep_until};
use workloads::transcript::{Case, TranscriptResult};

use crate::stop::Cause;
use crate::supervisor::{Exit, ExitStatus, NodeEventKind, Program, StartError};
use pacing::Pacing;
use processes::Processes;
use record::Record;

/// Maximum time to exit after all expected output.
const EXIT_TIMEOUT: Duration = Duration::from_millis(300);
/// Maximum time for the operating system to start a process.
const START_TIMEOUT: Duration = Duration::from_secs(20);

/// Result of a case.
#[derive(Debug)]
pub struct TranscriptRun {
    /// The expected output that is missing. Verdict and note also consider how the program ended.
    pub result: TranscriptResult,
    /// How the program ended.
    pub ending: Ending,
    /// The last lines of its stderr.
    pub stderr_tail: Vec<String>,
    /// Running time of the program.
    pub time: Duration,
}

/// How a program in a transcript ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Ending {
    /// The process could not be started.
    NotStarted(StartError),
    /// It exited by itself.
    Exited(ExitStatus),
    /// It was stopped after all expected output; a program need not exit at the end of its input.
    Stopped,
    /// It was stopped at the timeout.
    TimedOut,
    /// It was stopped because it wrote too much.
    TooMuch,
}

/// Runs a case in a directory: the program works in `DIR/program`, and its stderr is beside it. A
/// program that uses more processor time than `cpu` is stopped; missing output then makes the
/// verdict unknown, not invalid.
///
/// # Errors
/// If the directory cannot be created, or the machine is out of a resource.
pub async fn run_transcript(
    case: &Case,
    program: &Program,
    dir: &Path,
    cpu: Duration,
) -> io::Result<TranscriptRun> {
    let now = Instant::now();
    let mut session = Session {
        case,
        processes: Processes::start(case, program, dir, cpu)?,
        running: 0,
        blamed: case
            .nodes
            .iter()
            .position(|node| !case.peers.contains_key(node))
            .unwrap_or(0),
        pause_end: None,
        pacing: Pacing::new(&case.input, Duration::from_millis(case.limit_ms())),
        record: Record::default(),
        services: Services::new(0),
        started: None,
        deadline: now + START_TIMEOUT,
        complete: false,
        input_ended: false,
    };
    let ending = session.run().await;
    let time = session.elapsed();
    session.shut_down().await;
    let stderr_tail = session.processes.0[session.blamed]
        .supervisor
        .stderr_tail(0);
    let mut result = case.judge(&session.record.lines);
    let failure = match &ending {
        Ending::NotStarted(error) => Cause::of_start(error),
        _ => Cause::of_full_disk(dir).filter(|_| result.verdict == Verdict::Invalid),
    };
    if let Some(failure) = failure {
        return Err(io::Error::other(failure.to_string()));
    }
    let outcome = note::Outcome {
        case,
        ending: &ending,
        record: &session.record,
        stderr_tail: &stderr_tail,
        flush_hint: program.language().map(|language| language.flush),
    };
    result.note = outcome.note(&result);
    if matches!(ending, Ending::Exited(ExitStatus::Spent(_))) {
        result.verdict = result.verdict.min(Verdict::Unknown);
    } else if outcome.is_fatal() {
        result.verdict = Verdict::Invalid;
    }
    Ok(TranscriptRun {
        result,
        ending,
        stderr_tail,
        time,
    })
}

/// State of a case while its program runs.
struct Session<'a> {
    case: &'a Case,
    processes: Processes,
    /// Number of processes that have started.
    running: usize,
    /// The process whose stderr is shown.
    blamed: usize,
    /// When the pause before the next line of input ends.
    pause_end: Option<Duration>,
    pacing: Pacing<'a>,
    record: Record,
    services: Services,
    started: Option<Instant>,
    deadline: Instant,
    /// All expected output has arrived.
    complete: bool,
    input_ended: bool,
}

impl Session<'_> {
    /// Runs the program until there is nothing more to wait for.
    async fn run(&mut self) -> Ending {
        loop {
            let now = self.elapsed();
            self.send_input(now);
            let wake = self.wake(now);
            tokio::select! {
                (number, event) = self.processes.next() => {
                    if let Some(ending) = self.on_event(event) {
                        self.blamed = number;
                        return ending;
                    }
                }
                // An exit is reported when what the process left is killed, which may take long.
                () = sleep_until(wake), if !self.processes.has_exited() => {
                    if Instant::now() >= self.deadline && !self.processes.has_exited() {
                        return if self.complete { Ending::Stopped } else { Ending::TimedOut };
                    }
                }
            }
        }
    }

    fn elapsed(&self) -> Duration {
        self.started
            .map_or(Duration::ZERO, |started| started.elapsed())
    }

    /// When to check again if there is no event.
    fn wake(&self, now: Duration) -> Instant {
        match (self.started, self.pause_end.or(self.pacing.wake())) {
            (Some(started), Some(wake)) if wake > now => self.deadline.min(started + wake),
            _ => self.deadline,
        }
    }

    fn send_input(&mut self, now: Duration) {
        while self.started.is_some() && !self.input_ended && !self.pacing.is_waiting(now) {
            let (index, pause) = (self.pacing.sent, Duration::from_millis(self.case.pause_ms));
            if index > 0 && now < *self.pause_end.get_or_insert(now + pause) {
                return;
            }
            if self.pacing.is_done(now) {
                return self.end_input();
            }
            let Some(line) = self.case.input_line(index, &self.record.lines) else {
                return;
            };
            self.pacing.take(now);
            self.pause_end = None;
            self.processes.0[self.case.receiver(&line).unwrap_or(0)].input(line);
        }
    }

    fn end_input(&mut self) {
        // Nodes go on hearing each other.
        if self.case.nodes.is_empty() {
            self.processes.0[0].supervisor.close_stdin(0);
            self.record.input_ends();
        }
        self.input_ended = true;
        self.check_complete();
    }

    fn on_event(&mut self, kind: NodeEventKind) -> Option<Ending> {
        match kind {
            NodeEventKind::Started { .. } => {
                let now = Instant::now();
                self.running += 1;
                self.started = (self.running == self.processes.0.len()).then_some(now);
                self.deadline = now + Duration::from_millis(self.case.limit_ms());
            }
            NodeEventKind::StartFailed(error) => return Some(Ending::NotStarted(error)),
            NodeEventKind::Exited(Exit { status, .. }) => return Some(Ending::Exited(status)),
            NodeEventKind::Lines(batch) => {
                for line in batch.iter() {
                    self.on_line(line);
                }
            }
            NodeEventKind::LineTooLong { prefix, .. } => self.on_line(&prefix),
            NodeEventKind::Unterminated(_) => {}
            NodeEventKind::PartialLine(line) => self.on_line(&line),
        }
        if self.record.is_full() {
            return Some(Ending::TooMuch);
        }
        self.check_complete();
        None
    }

    fn on_line(&mut self, line: &[u8]) {
        let Some(line) = self.record.push(line) else {
            return;
        };
        let request = Envelope::parse(line.as_bytes()).ok();
        // A case may play a service itself.
        let service = request.as_ref().and_then(|one| Service::at(&one.dest));
        let service = service.filter(|service| !self.case.has_input_from(service.name()));
        match (request.zip(service), self.case.receiver(line)) {
            (_, Some(node)) => self.processes.0[node].forward(line),
            (Some((Envelope { src, dest, body }, service)), None) => {
                let reply = self.services.execute(service, &src, body);
                let line = json!({"src": dest, "dest": src, "body": reply.body}).to_string();
                self.processes.0[self.case.receiver(&line).unwrap_or(0)].forward(&line);
            }
            (None, None) => self.pacing.on_output(line),
        }
    }

    /// Once all expected output has arrived, the program has a little time to exit by itself.
    fn check_complete(&mut self) {
        if self.complete || !self.input_ended || self.record.lines.len() < self.case.expected.len()
        {
            return;
        }
        if self.case.judge(&self.record.lines).is_complete {
            self.complete = true;
            self.deadline = self.deadline.min(Instant::now() + EXIT_TIMEOUT);
        }
    }

    /// Stops all processes, and takes the events that arrived before.
    async fn shut_down(&mut self) {
        for number in 0..self.processes.0.len() {
            self.processes.0[number].supervisor.shutdown().await;
            while let Ok(event) = self.processes.0[number].events.try_recv() {
                self.on_event(event.kind);
            }
        }
    }
}
