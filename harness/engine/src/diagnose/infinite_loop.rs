//! Detects infinite loops: a node computes without system calls while a request is pending.

use std::time::Duration;

use checker::history::EndReason;
use workloads::event::{Problem, Symptom};
use workloads::scenario::Role;

use crate::context::Context;
use crate::node_state::Node;
use crate::recorder::ProblemDetails;

/// Limits on the CPU time that a node may use without making a system call while it owes a
/// response. A node that reaches a limit is reported as being in an infinite loop.
#[derive(Debug, Clone, Copy)]
pub struct ComputeLimits {
    /// The limit while `init` or a setup request is pending.
    pub init: Duration,
    /// The limit while a client request is pending.
    pub request: Duration,
}

/// CPU time that a node has spent without a system call, since the previous report.
#[derive(Debug, Clone, Copy)]
pub struct Computation {
    /// The CPU time used since the previous report.
    pub time: Duration,
    /// Whether the node has no other thread and no timer that the loop could be waiting for.
    pub is_self_contained: bool,
    /// The limits of this run.
    pub limits: ComputeLimits,
}

/// Adds `time` to the node's total, and aborts the run if the total reaches `limit`. Without a
/// limit, the node owes no response, and its total starts again.
pub(crate) fn check(
    cx: &mut Context<'_>,
    node: &mut Node,
    time: Duration,
    limit: Option<Duration>,
) {
    let Some(limit) = limit else {
        node.compute_time = Duration::ZERO;
        return;
    };
    node.compute_time += time;
    if node.compute_time < limit {
        return;
    }

    let symptom = Symptom::EndlessLoop {
        cpu_ms: limit.as_millis() as u64,
    };
    let details = ProblemDetails::message(node.last_message.as_ref().map(|message| message.id));
    let problem = match node.role {
        Role::Node => Problem::EndlessLoop,
        _ => Problem::TimedOut,
    };
    cx.report_problem(node.index, problem, symptom, details);
    cx.abort_reason = Some(EndReason::EndlessLoop);
}

#[cfg(test)]
mod tests {
    use workloads::event::{NodeEventKind, Problem, ProblemEvent, Symptom};
    use workloads::random::Seed;
    use workloads::{Event, RunOptions, scenario_by_name};

    use super::{Computation, ComputeLimits, Duration};
    use crate::plan::Plan;
    use crate::{Engine, HostLimits, Input, Output};

    fn computing_input(seconds: u64) -> Input<'static> {
        let computation = Computation {
            time: Duration::from_secs(seconds),
            is_self_contained: true,
            limits: ComputeLimits {
                init: Duration::from_secs(10),
                request: Duration::from_secs(5),
            },
        };
        Input::Computing(0, computation)
    }

    /// Returns the problem that `output` reports, if any.
    fn as_problem(output: &Output) -> Option<&ProblemEvent> {
        if let Output::Event(Event::Node(event)) = output
            && let NodeEventKind::Problem(problem) = &event.kind
        {
            return Some(problem);
        }
        None
    }

    #[test]
    fn infinite_loop_is_reported_only_with_pending_request() {
        let options = RunOptions {
            workload: "echo".to_owned(),
            node_count: 1,
            ..RunOptions::default()
        };
        let plan = Plan::generate(vec!["test".to_owned()], Seed(1), options).expect("a plan");
        let limits = HostLimits {
            max_concurrent_starts: 1,
            language: None,
            max_lines_per_second: None,
        };
        let echo = scenario_by_name("echo").expect("a workload");
        let mut engine = Engine::new(&plan, echo, limits);

        let mut out = Vec::new();
        engine.start(&mut out);
        engine.step(0, Input::Started(0), &mut out);
        engine.step(0, computing_input(9), &mut out);

        let init_ok = br#"{"src":"n0","dest":"c0","body":{"type":"init_ok","in_reply_to":1}}"#;
        engine.step(1, Input::Line(0, init_ok), &mut out);
        engine.step(2, computing_input(60), &mut out);
        assert!(
            !out.iter().any(|output| matches!(output, Output::Done)),
            "no request is pending, so the run must continue"
        );

        out.clear();
        while !out.iter().any(|output| matches!(output, Output::Send(..))) {
            let next_ns = engine
                .next_deadline_ns()
                .expect("a client timer is pending");
            engine.step(next_ns, Input::Tick, &mut out);
        }

        engine.step(0, computing_input(4), &mut out);
        assert!(
            !matches!(out.last(), Some(Output::Done)),
            "within the limit"
        );

        engine.step(0, computing_input(1), &mut out);
        let reported = out.iter().find_map(as_problem).expect("an endless loop");
        assert_eq!(reported.problem, Problem::EndlessLoop);
        assert_eq!(reported.symptom, Symptom::EndlessLoop { cpu_ms: 5000 });
        assert_eq!(reported.message, Some(2));
        assert!(matches!(out.last(), Some(Output::Done)));
    }
}
