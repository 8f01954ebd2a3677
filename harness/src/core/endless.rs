//! Endless loops: nodes that compute without a system call while a request waits for an answer.

use std::time::Duration;

use workloads::problem::Problem;

use super::Core;
use super::recorder::Details;

/// CPU time that a node may spend in long computations without responding.
#[derive(Debug, Clone, Copy)]
pub struct ComputingLimits {
    /// While `init` or a set-up request is waiting.
    pub init: Duration,
    /// While a client's request is waiting.
    pub request: Duration,
}

/// CPU time that a node has spent without a system call, since the previous report.
#[derive(Debug, Clone, Copy)]
pub struct Computation {
    /// The CPU time.
    pub time: Duration,
    /// Whether the node has no other thread and no timer that the loop could be waiting for.
    pub is_self_contained: bool,
    /// The limits of this run.
    pub limits: ComputingLimits,
}

impl Core<'_> {
    /// Adds a computation to the node's total, and ends the run if that exceeds the limit.
    pub(super) fn node_computing(&mut self, node: usize, computation: Computation) {
        // The node may be busy-waiting for a message that a fault delays.
        let may_wait = !computation.is_self_contained && !self.nemesis.active.is_empty();
        if may_wait || !self.is_asked(node) {
            self.nodes[node].computed = Duration::ZERO;
            return;
        }
        self.nodes[node].computed += computation.time;
        let limit = match self
            .admin
            .is_waiting_for(node, self.nodes[node].incarnation)
        {
            true => computation.limits.init,
            false => computation.limits.request,
        };
        if self.nodes[node].computed < limit {
            return;
        }
        let id = &self.nodes[node].id;
        let last = self.nodes[node]
            .last_message
            .as_ref()
            .map(|message| message.id);
        let since = last.map_or("its start".to_owned(), |id| format!("message {id}"));
        let what = format!(
            "{id} is in an endless loop since {since}: it has computed for {} s without \
             responding, while a request waits.",
            limit.as_secs_f64()
        );
        let details = Details {
            message: last,
            ..Details::default()
        };
        self.problem(node, Problem::EndlessLoop, what, details);
        self.over = Some("an endless loop ended the run");
    }

    /// Whether a client or the harness itself waits for an answer of this node.
    pub(crate) fn is_asked(&self, node: usize) -> bool {
        self.admin
            .is_waiting_for(node, self.nodes[node].incarnation)
            || self.clients.iter().any(|c| c.waits_for(node))
    }
}

#[cfg(test)]
mod tests {
    use workloads::event::NodeEventKind;
    use workloads::problem::Problem;
    use workloads::random::Seed;
    use workloads::{Event, RunOptions, workload_by_name};

    use super::{Computation, ComputingLimits, Duration};
    use crate::core::{Core, HostLimits, Input, Output};
    use crate::plan::Plan;

    fn computing(seconds: u64) -> Input<'static> {
        let computation = Computation {
            time: Duration::from_secs(seconds),
            is_self_contained: true,
            limits: ComputingLimits {
                init: Duration::from_secs(10),
                request: Duration::from_secs(5),
            },
        };
        Input::Computing(0, computation)
    }

    #[test]
    fn who_computes_while_a_request_waits_is_in_an_endless_loop_and_others_are_not() {
        let options = RunOptions {
            workload: "echo".to_owned(),
            node_count: 1,
            ..RunOptions::default()
        };
        let plan = Plan::draw(vec!["test".to_owned()], Seed(1), options).expect("a plan");
        let limits = HostLimits {
            starting_at_once: 1,
            language: None,
            lines_per_second: None,
        };
        let echo = workload_by_name("echo").expect("a workload");
        let mut core = Core::new(&plan, echo, limits);
        let mut out = Vec::new();
        core.begin(&mut out);
        core.step(0, Input::Started(0), &mut out);
        core.step(0, computing(9), &mut out);
        let init_ok = br#"{"src":"n0","dest":"c0","body":{"type":"init_ok","in_reply_to":1}}"#;
        core.step(1, Input::Line(0, init_ok), &mut out);
        core.step(2, computing(60), &mut out);
        assert!(
            !out.iter().any(|o| matches!(o, Output::Done)),
            "nobody waits"
        );
        out.clear();
        while !out.iter().any(|o| matches!(o, Output::Send(..))) {
            let next_ns = core.next_deadline_ns().expect("a request to come");
            core.step(next_ns, Input::Tick, &mut out);
        }
        core.step(0, computing(4), &mut out);
        assert!(
            !matches!(out.last(), Some(Output::Done)),
            "within the limit"
        );
        core.step(0, computing(1), &mut out);
        let told = out.iter().find_map(|output| match output {
            Output::Event(Event::Node(event)) => match &event.kind {
                NodeEventKind::Problem(problem) => Some(problem),
                _ => None,
            },
            _ => None,
        });
        let told = told.expect("an endless loop");
        assert_eq!(told.problem, Problem::EndlessLoop);
        assert!(
            told.what.contains("endless loop since message 2"),
            "{}",
            told.what
        );
        assert!(matches!(out.last(), Some(Output::Done)));
    }
}
