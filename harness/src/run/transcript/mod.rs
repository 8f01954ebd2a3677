//! Runs one transcript case against real processes: sends the input lines and checks the output.
//!
//! `pacing` decides when each line is sent, `output` stores the output, and `note` describes the
//! result. These modules perform no I/O. This module connects them to `processes`.

#![expect(
    clippy::disallowed_methods,
    reason = "transcript deadlines are in real time"
)]

mod note;
mod output;
mod pacing;
mod processes;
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
use workloads::suite::transcript::{Case, TranscriptResult};

use crate::supervisor::{ExitStatus, NodeEventKind, ProcessExit, Program, StartError, StopReason};
use output::OutputBuffer;
use pacing::Pacer;
use processes::CaseProcesses;

/// Time that the program gets to exit after it has produced all expected output.
const EXIT_TIMEOUT: Duration = Duration::from_millis(300);
/// Maximum time for the operating system to start a process.
const START_TIMEOUT: Duration = Duration::from_secs(20);

/// The result of running one transcript case.
#[derive(Debug)]
pub struct TranscriptRun {
    /// The result of comparing the output with the expectation. Its verdict and note also reflect
    /// how the program terminated.
    pub result: TranscriptResult,
    /// The way in which the program terminated.
    pub termination: Termination,
    /// The last lines of the program's stderr.
    pub stderr_tail: Vec<String>,
    /// Running time of the program.
    pub elapsed: Duration,
}

/// The way in which a program terminated in a transcript case.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Termination {
    /// The process could not be started.
    StartFailed(StartError),
    /// The program exited without being stopped by the harness.
    Exited(ExitStatus),
    /// The program was stopped after it produced all expected output. It is not required to exit on
    /// EOF.
    Stopped,
    /// The program was stopped at the timeout.
    TimedOut,
    /// The program was stopped because it exceeded the output limit.
    OutputLimitExceeded,
}

/// Runs a transcript case. The program's working directory is `DIR/program`, and its stderr log is
/// next to that.
///
/// A program that uses more CPU time than `cpu` is stopped. Missing output then makes the verdict
/// unknown instead of invalid.
///
/// # Errors
///
/// Fails if the directory cannot be created, or the host runs out of a resource.
pub async fn run_transcript(
    case: &Case,
    program: &Program,
    dir: &Path,
    cpu: Duration,
) -> io::Result<TranscriptRun> {
    let now = Instant::now();
    let mut session = Session {
        case,
        processes: CaseProcesses::start(case, program, dir, cpu)?,
        running: 0,
        reported_process: case
            .nodes
            .iter()
            .position(|node| !case.peers.contains_key(node))
            .unwrap_or(0),
        pause_end: None,
        pacer: Pacer::new(&case.input, Duration::from_millis(case.time_limit_ms())),
        output: OutputBuffer::default(),
        services: Services::new(0),
        started: None,
        deadline: now + START_TIMEOUT,
        complete: false,
        input_ended: false,
    };
    let termination = session.run().await;
    let time = session.elapsed();
    session.shut_down().await;
    let stderr_tail = session.processes.0[session.reported_process]
        .supervisor
        .stderr_tail(0);
    let mut result = case.check(&session.output.lines);
    let failure = match &termination {
        Termination::StartFailed(error) => StopReason::from_start_error(error),
        _ => StopReason::detect_full_disk(dir).filter(|_| result.verdict == Verdict::Invalid),
    };
    if let Some(failure) = failure {
        return Err(io::Error::other(failure.to_string()));
    }
    let outcome = note::CaseOutcome {
        case,
        termination: &termination,
        output: &session.output,
        stderr_tail: &stderr_tail,
        flush_hint: program.language().map(|language| language.flush_hint),
    };
    result.note = outcome.format_note(&result);
    if matches!(
        termination,
        Termination::Exited(ExitStatus::LimitExceeded(_))
    ) {
        result.verdict = result.verdict.min(Verdict::Unknown);
    } else if outcome.is_fatal() {
        result.verdict = Verdict::Invalid;
    }
    Ok(TranscriptRun {
        result,
        termination,
        stderr_tail,
        elapsed: time,
    })
}

/// State of a case while its program runs.
struct Session<'a> {
    case: &'a Case,
    processes: CaseProcesses,
    /// Number of processes that have started.
    running: usize,
    /// Index of the process whose stderr is shown.
    reported_process: usize,
    /// The time since `started` at which the pause before the next input line ends.
    pause_end: Option<Duration>,
    pacer: Pacer<'a>,
    output: OutputBuffer,
    services: Services,
    started: Option<Instant>,
    deadline: Instant,
    /// Whether all expected output has arrived.
    complete: bool,
    input_ended: bool,
}

impl Session<'_> {
    /// Runs the program until there is nothing more to wait for.
    async fn run(&mut self) -> Termination {
        loop {
            let now = self.elapsed();
            self.send_input(now);
            let wake = self.next_wakeup(now);
            tokio::select! {
                (number, event) = self.processes.next_event() => {
                    if let Some(termination) = self.on_event(event) {
                        self.reported_process = number;
                        return termination;
                    }
                }
                // Do not time out once a process has exited. The exit is only reported after its
                // descendants are killed, which can be slow.
                () = sleep_until(wake), if !self.processes.has_exited() => {
                    if Instant::now() >= self.deadline && !self.processes.has_exited() {
                        return match self.complete {
                            true => Termination::Stopped,
                            false => Termination::TimedOut,
                        };
                    }
                }
            }
        }
    }

    fn elapsed(&self) -> Duration {
        self.started
            .map_or(Duration::ZERO, |started| started.elapsed())
    }

    /// Returns the time at which to wake up if no event arrives.
    fn next_wakeup(&self, now: Duration) -> Instant {
        match (self.started, self.pause_end.or(self.pacer.deadline())) {
            (Some(started), Some(wake)) if wake > now => self.deadline.min(started + wake),
            _ => self.deadline,
        }
    }

    fn send_input(&mut self, now: Duration) {
        while self.started.is_some() && !self.input_ended && !self.pacer.is_waiting(now) {
            let (index, pause) = (self.pacer.sent, Duration::from_millis(self.case.pause_ms));
            if index > 0 && now < *self.pause_end.get_or_insert(now + pause) {
                return;
            }
            if self.pacer.is_done(now) {
                return self.end_input();
            }
            let Some(line) = self.case.input_line(index, &self.output.lines) else {
                return;
            };
            self.pacer.next_line(now);
            self.pause_end = None;
            self.processes.0[self.case.receiver_index(&line).unwrap_or(0)].send_input(line);
        }
    }

    fn end_input(&mut self) {
        // In a multi-node case, stdin stays open so that nodes keep receiving each other's
        // messages.
        if self.case.nodes.is_empty() {
            self.processes.0[0].supervisor.close_stdin(0);
            self.output.mark_input_closed();
        }
        self.input_ended = true;
        self.update_completion();
    }

    fn on_event(&mut self, kind: NodeEventKind) -> Option<Termination> {
        match kind {
            NodeEventKind::Started { .. } => {
                let now = Instant::now();
                self.running += 1;
                self.started = (self.running == self.processes.0.len()).then_some(now);
                self.deadline = now + Duration::from_millis(self.case.time_limit_ms());
            }
            NodeEventKind::StartFailed(error) => return Some(Termination::StartFailed(error)),
            NodeEventKind::Exited(ProcessExit { status, .. }) => {
                return Some(Termination::Exited(status));
            }
            NodeEventKind::Lines(batch) => {
                for line in batch.iter() {
                    self.on_line(line);
                }
            }
            NodeEventKind::LineTooLong { prefix, .. } => self.on_line(&prefix),
            NodeEventKind::Unterminated(_) => {}
            NodeEventKind::PartialLine(line) => self.on_line(&line),
        }
        if self.output.is_full() {
            return Some(Termination::OutputLimitExceeded);
        }
        self.update_completion();
        None
    }

    fn on_line(&mut self, line: &[u8]) {
        let Some(line) = self.output.push(line) else {
            return;
        };
        let request = Envelope::parse(line.as_bytes()).ok();
        // If the case's input includes messages from a service, the case plays that service, so the
        // built-in one must not respond.
        let service = request
            .as_ref()
            .and_then(|one| Service::from_address(&one.dest));
        let service = service.filter(|service| !self.case.has_input_from(service.name()));
        match (request.zip(service), self.case.receiver_index(line)) {
            (_, Some(node)) => self.processes.0[node].forward(line),
            (Some((Envelope { src, dest, body }, service)), None) => {
                let reply = self.services.execute(service, &src, body);
                let line = json!({"src": dest, "dest": src, "body": reply.body}).to_string();
                self.processes.0[self.case.receiver_index(&line).unwrap_or(0)].forward(&line);
            }
            (None, None) => self.pacer.on_output(line),
        }
    }

    /// Shortens the deadline to `EXIT_TIMEOUT` once all expected output has arrived.
    fn update_completion(&mut self) {
        if self.complete || !self.input_ended || self.output.lines.len() < self.case.expected.len()
        {
            return;
        }
        if self.case.check(&self.output.lines).is_complete {
            self.complete = true;
            self.deadline = self.deadline.min(Instant::now() + EXIT_TIMEOUT);
        }
    }

    /// Stops all processes, and handles the events that are still queued.
    async fn shut_down(&mut self) {
        for number in 0..self.processes.0.len() {
            self.processes.0[number].supervisor.shutdown().await;
            while let Ok(event) = self.processes.0[number].events.try_recv() {
                self.on_event(event.kind);
            }
        }
    }
}
