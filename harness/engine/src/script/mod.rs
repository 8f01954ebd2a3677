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

use super::context::Context;
use super::node_state::{Node, NodeState};
use super::services::ServiceHost;
use super::{Input, Output, TimeNs, Timer};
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
    /// This node computed without a system call until its limit.
    EndlessLoop(usize),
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
    /// The node that has computed for half of its limit, and has written nothing since.
    busy_node: Option<usize>,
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
            busy_node: None,
            timer_ns: 0,
            is_complete: false,
            has_input_ended: false,
            end: None,
        }
    }

    /// Sends the input lines that are due at `now`.
    fn send_input(&mut self, now: Duration, out: &mut Vec<Output>) {
        while !self.has_input_ended && !self.pacer.is_waiting(now) {
            let index = self.pacer.sent;
            if index > 0 {
                let pause = Duration::from_millis(self.case.pause_ms);
                let pause_end = *self.pause_end.get_or_insert(now + pause);
                if now < pause_end {
                    return;
                }
            }

            if self.pacer.is_done(now) {
                // With several nodes, stdin stays open so that they keep receiving messages.
                if self.case.nodes.is_empty() {
                    out.push(Output::CloseStdin(0));
                    self.output.mark_input_closed();
                }
                self.has_input_ended = true;
                self.update_completion(now);
                return;
            }

            let Some(line) = self.case.input_line(index, &self.output.lines) else {
                return;
            };
            self.pacer.next_line(now);
            self.pause_end = None;

            let node = self.case.receiver_index(&line).unwrap_or(0);
            let held_lines = self.held[node].take().unwrap_or_default();
            self.forward(node, line, out);
            for held_line in held_lines {
                self.forward(node, held_line, out);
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
        } else if let Some(node) = self.busy_node {
            ScriptEnd::EndlessLoop(node)
        } else {
            ScriptEnd::TimedOut
        });
    }

    /// Shortens the deadline to `EXIT_TIMEOUT` once all expected output has arrived.
    fn update_completion(&mut self, now: Duration) {
        if self.is_complete || !self.has_input_ended {
            return;
        }

        let lines = &self.output.lines;
        if lines.len() >= self.case.expected.len() && self.case.check(lines).is_complete {
            self.is_complete = true;
            self.deadline = self.deadline.min(now + EXIT_TIMEOUT);
        }
    }

    /// Handles an input about a node's process or its stdout, and returns any other input.
    pub(super) fn on_input<'i>(
        &mut self,
        cx: &mut Context<'_>,
        nodes: &mut [Node],
        services: &mut ServiceHost,
        input: Input<'i>,
    ) -> Option<Input<'i>> {
        match input {
            Input::Started(node) => {
                nodes[node].state = NodeState::Up;
                self.started_count += 1;
                self.start_ns = (self.started_count == nodes.len()).then_some(cx.now_ns);
            }
            Input::StartFailed(node, error) => {
                self.end = Some(ScriptEnd::StartFailed(node, error));
            }
            Input::Exited(node, _) => self.end = Some(ScriptEnd::Exited(node)),
            Input::LineTooLong(..) => self.end = Some(ScriptEnd::OutputLimitExceeded),
            Input::Line(node, line) | Input::PartialLine(node, line) => {
                self.busy_node.take_if(|busy_node| *busy_node == node);
                let text = String::from_utf8_lossy(line);
                match self.case.describe_forgery(node, &text) {
                    Some(note) => self.on_line(cx, services, note.as_bytes()),
                    None => self.on_line(cx, services, line),
                }
            }
            // Virtual time stands still while a node computes, so the deadline alone would never
            // pass.
            Input::Computing(node, computation) => {
                nodes[node].compute_time += computation.time;
                if nodes[node].compute_time >= computation.limits.request / 2 {
                    self.busy_node = Some(node);
                }
                if nodes[node].compute_time >= computation.limits.request {
                    self.expire();
                }
            }
            other => return Some(other),
        }
        self.advance(cx);
        None
    }

    fn on_line(&mut self, cx: &mut Context<'_>, services: &mut ServiceHost, line: &[u8]) {
        let Some(line) = self.output.push(line).map(str::to_owned) else {
            self.end = Some(ScriptEnd::OutputLimitExceeded);
            return;
        };

        if let Some(node) = self.case.receiver_index(&line) {
            self.forward(node, line, &mut cx.outputs);
        } else if let Ok(Envelope { src, dest, body }) = Envelope::parse(line.as_bytes())
            && let Some(service) = self.hosted_service(&dest)
        {
            let reply = services.execute(service, &src, body);
            let reply_line = json!({"src": dest, "dest": src, "body": reply.body}).to_string();
            let node = self.case.receiver_index(&reply_line).unwrap_or(0);
            self.forward(node, reply_line, &mut cx.outputs);
        } else {
            self.pacer.on_output(&line);
        }

        if let Some(start_ns) = self.start_ns {
            self.update_completion(Duration::from_nanos(cx.now_ns - start_ns));
        }
    }

    /// Returns the service at `address`, if the harness must respond for it. If the input has
    /// messages from a service, the transcript plays that service.
    fn hosted_service(&self, address: &str) -> Option<Service> {
        Service::from_address(address).filter(|service| !self.case.has_input_from(service.name()))
    }

    /// Sends the input that is due, ends the transcript at its deadline, and sets the next timer.
    pub(super) fn advance(&mut self, cx: &mut Context<'_>) {
        let Some(start_ns) = self.start_ns else {
            return;
        };
        if self.end.is_some() {
            return;
        }

        let now = Duration::from_nanos(cx.now_ns - start_ns);
        self.send_input(now, &mut cx.outputs);
        if now >= self.deadline {
            self.expire();
            return;
        }

        let next_input = self.pause_end.or(self.pacer.deadline());
        let wakeup = match next_input {
            Some(time) if time > now => time.min(self.deadline),
            _ => self.deadline,
        };
        let at_ns = start_ns + wakeup.as_nanos() as TimeNs;
        if self.timer_ns != at_ns {
            self.timer_ns = at_ns;
            cx.timers.schedule(at_ns, Timer::Script);
        }
    }
}
