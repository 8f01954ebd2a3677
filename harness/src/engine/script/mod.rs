//! Runs a transcript: sends fixed input lines instead of `init` and client requests, and collects
//! the output.
//!
//! `pacing` decides when each line is sent, and `output` stores the output.

mod output;
mod pacing;

use std::time::Duration;

use bytes::Bytes;
use protocol::{Envelope, Service};
use serde_json::json;
use workloads::event::StartError;
use workloads::suite::transcript::Case;

use super::node_state::NodeState;
use super::{Engine, Input, Output, TimeNs, Timer};
pub use output::OutputBuffer;
use pacing::Pacer;

/// Time that the program gets to exit after it has produced all expected output.
const EXIT_TIMEOUT: Duration = Duration::from_millis(300);

/// The reason why a transcript ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ScriptEnd {
    /// This node could not be started.
    StartFailed(usize, StartError),
    /// This node exited.
    Exited(usize),
    /// All expected output has arrived. A program is not required to exit on EOF.
    Complete,
    /// The time limit was reached.
    TimedOut,
    /// The program exceeded the output limit.
    OutputLimitExceeded,
}

/// The state of a transcript. Times count from the moment when all its processes have started.
pub(super) struct Script<'a> {
    case: &'a Case,
    pacer: Pacer<'a>,
    pub(super) output: OutputBuffer,
    /// For each node, the messages that wait for its first input line, which gives it its ID.
    held: Vec<Option<Vec<String>>>,
    started_count: usize,
    start_ns: Option<TimeNs>,
    /// The end of the pause before the next input line.
    pause_end: Option<Duration>,
    deadline: Duration,
    timer_ns: TimeNs,
    pub(super) is_complete: bool,
    has_input_ended: bool,
    pub(super) end: Option<ScriptEnd>,
}

impl<'a> Script<'a> {
    pub(super) fn new(case: &'a Case, nodes: usize) -> Self {
        let limit = Duration::from_millis(case.time_limit_ms());
        Self {
            case,
            pacer: Pacer::new(&case.input, limit),
            output: OutputBuffer::default(),
            held: vec![Some(Vec::new()); nodes],
            started_count: 0,
            start_ns: None,
            pause_end: None,
            deadline: limit,
            timer_ns: 0,
            is_complete: false,
            has_input_ended: false,
            end: None,
        }
    }

    /// Sends the input lines that are due at `now`.
    fn send_input(&mut self, now: Duration, out: &mut Vec<Output>) {
        while !self.has_input_ended && !self.pacer.is_waiting(now) {
            let (index, pause) = (self.pacer.sent, Duration::from_millis(self.case.pause_ms));
            if index > 0 && now < *self.pause_end.get_or_insert(now + pause) {
                return;
            }
            if self.pacer.is_done(now) {
                // With several nodes, stdin stays open so that they keep receiving messages.
                if self.case.nodes.is_empty() {
                    out.push(Output::CloseStdin(0));
                    self.output.mark_input_closed();
                }
                self.has_input_ended = true;
                return self.update_completion(now);
            }
            let Some(line) = self.case.input_line(index, &self.output.lines) else {
                return;
            };
            self.pacer.next_line(now);
            self.pause_end = None;
            let node = self.case.receiver_index(&line).unwrap_or(0);
            for line in [line]
                .into_iter()
                .chain(self.held[node].take().unwrap_or_default())
            {
                self.forward(node, line, out);
            }
        }
    }

    /// Sends a line to a node, or holds it until the node has had its first input line.
    fn forward(&mut self, node: usize, line: String, out: &mut Vec<Output>) {
        match &mut self.held[node] {
            Some(held) => held.push(line),
            None => out.push(Output::Send(node, Bytes::from(line + "\n"))),
        }
    }

    fn expire(&mut self) {
        self.end = Some(if self.is_complete {
            ScriptEnd::Complete
        } else {
            ScriptEnd::TimedOut
        });
    }

    /// Shortens the deadline to `EXIT_TIMEOUT` once all expected output has arrived.
    fn update_completion(&mut self, now: Duration) {
        let lines = &self.output.lines;
        if !self.is_complete
            && self.has_input_ended
            && lines.len() >= self.case.expected.len()
            && self.case.check(lines).is_complete
        {
            self.is_complete = true;
            self.deadline = self.deadline.min(now + EXIT_TIMEOUT);
        }
    }
}

impl Engine<'_> {
    /// Handles an input about a node's process or its stdout, and returns any other input.
    pub(super) fn on_script_input<'i>(&mut self, input: Input<'i>) -> Option<Input<'i>> {
        let Some(script) = &mut self.script else {
            return Some(input);
        };
        match input {
            Input::Started(node) => {
                self.nodes[node].state = NodeState::Up;
                script.started_count += 1;
                script.start_ns = (script.started_count == self.nodes.len()).then_some(self.now_ns);
            }
            Input::StartFailed(node, error) => {
                script.end = Some(ScriptEnd::StartFailed(node, error));
            }
            Input::Exited(node, _) => script.end = Some(ScriptEnd::Exited(node)),
            Input::Line(_, line) | Input::LineTooLong(_, line, _) | Input::PartialLine(_, line) => {
                self.on_script_line(line);
            }
            // Virtual time stands still while a node computes, so the deadline alone would never
            // pass.
            Input::Computing(node, computation) => {
                self.nodes[node].compute_time += computation.time;
                if self.nodes[node].compute_time >= script.deadline.max(computation.limits.request)
                {
                    script.expire();
                }
            }
            other => return Some(other),
        }
        self.advance_script();
        None
    }

    fn on_script_line(&mut self, line: &[u8]) {
        let Some(script) = &mut self.script else {
            return;
        };
        let Some(line) = script.output.push(line).map(str::to_owned) else {
            script.end = Some(ScriptEnd::OutputLimitExceeded);
            return;
        };
        let (case, request) = (script.case, Envelope::parse(line.as_bytes()).ok());
        // If the input has messages from a service, the transcript plays that service.
        let service = request
            .as_ref()
            .and_then(|it| Service::from_address(&it.dest));
        let service = service.filter(|service| !case.has_input_from(service.name()));
        match (case.receiver_index(&line), request.zip(service)) {
            (Some(node), _) => script.forward(node, line.clone(), &mut self.outputs),
            (None, Some((Envelope { src, dest, body }, service))) => {
                let reply = self.services.execute(service, &src, body);
                let line = json!({"src": dest, "dest": src, "body": reply.body}).to_string();
                script.forward(
                    case.receiver_index(&line).unwrap_or(0),
                    line,
                    &mut self.outputs,
                );
            }
            (None, None) => script.pacer.on_output(&line),
        }
        if let Some(start_ns) = script.start_ns {
            script.update_completion(Duration::from_nanos(self.now_ns - start_ns));
        }
    }

    /// Sends the input that is due, ends the transcript at its deadline, and sets the next timer.
    pub(super) fn advance_script(&mut self) -> Option<()> {
        let script = self.script.as_mut().filter(|script| script.end.is_none())?;
        let start_ns = script.start_ns?;
        let now = Duration::from_nanos(self.now_ns - start_ns);
        script.send_input(now, &mut self.outputs);
        if now >= script.deadline {
            script.expire();
            return None;
        }
        let wake = script
            .pause_end
            .or(script.pacer.deadline())
            .filter(|wake| *wake > now);
        let wake = wake.map_or(script.deadline, |wake| wake.min(script.deadline));
        let at_ns = start_ns + wake.as_nanos() as TimeNs;
        if std::mem::replace(&mut script.timer_ns, at_ns) != at_ns {
            self.timers.schedule(at_ns, Timer::Script);
        }
        Some(())
    }
}
