//! Tests for the storm thresholds, and for heavy traffic that is not a storm.

use serde_json::{Value, json};
use workloads::event::NodeEventKind;
use workloads::random::Seed;
use workloads::{Event, RunOptions, scenario_by_name};

use super::*;
use crate::plan::Plan;
use crate::{Engine, HostLimits, Input, Output};

const GOSSIP: &[u8] = br#"{"src":"n0","dest":"n1","body":{"type":"gossip","all":[7]}}"#;

/// Returns a plan with two nodes and no client operations.
fn plan(latency: Option<f64>) -> Plan {
    let options = RunOptions {
        workload: "g-counter".to_owned(),
        time_limit: 0.1,
        node_count: 2,
        rate: 0.0,
        latency,
        ..RunOptions::default()
    };
    Plan::generate(vec!["test".to_owned()], Seed(1), options).expect("a plan")
}

fn new_engine(plan: &Plan, lines_per_second: Option<u64>) -> Engine<'_> {
    let workload = scenario_by_name("g-counter").expect("a workload");
    let limits = HostLimits {
        max_concurrent_starts: 2,
        language: None,
        max_lines_per_second: lines_per_second,
    };
    Engine::new(plan, workload, limits)
}

/// Returns the text of the storm report, if `output` is one.
fn storm_report(output: &Output) -> Option<String> {
    if let Output::Event(Event::Node(event)) = output
        && let NodeEventKind::Problem(problem) = &event.kind
        && problem.problem == Problem::MessageStorm
    {
        let text = problem.describe_with_hint(&event.node, event.time_ns);
        return Some(format!("{}: {text}", event.node));
    }
    None
}

/// A line that a node writes.
struct TimedLine {
    time_ns: TimeNs,
    node: usize,
    text: &'static [u8],
}

/// The result of [`feed_lines`].
#[derive(Default)]
struct Run {
    storm_reports: Vec<String>,
    has_ended: bool,
}

/// Starts the run and both its nodes, and returns the outputs.
fn start_nodes(engine: &mut Engine<'_>) -> Vec<Output> {
    let mut out = Vec::new();
    engine.start(&mut out);
    engine.step(0, Input::Started(0), &mut out);
    engine.step(0, Input::Started(1), &mut out);
    out
}

/// Feeds lines to a two-node run with zero latency.
fn feed_lines(lines: impl Iterator<Item = TimedLine>, lines_per_second: Option<u64>) -> Run {
    let plan = plan(Some(0.0));
    let mut engine = new_engine(&plan, lines_per_second);
    let mut out = start_nodes(&mut engine);

    let mut run = Run::default();
    for line in lines {
        engine.step(line.time_ns, Input::Line(line.node, line.text), &mut out);
        for output in out.drain(..) {
            assert!(!run.has_ended, "after the end: {output:?}");
            if let Some(report) = storm_report(&output) {
                run.storm_reports.push(report);
            }
            run.has_ended = matches!(output, Output::Done);
        }
    }
    run
}

/// Returns `count` lines from n0, evenly spaced over `seconds` seconds, starting at 2 s.
fn gossip(count: u64, seconds: u64) -> impl Iterator<Item = TimedLine> {
    (0..count).map(move |index| TimedLine {
        time_ns: 2 * SECOND_NS + index * seconds * SECOND_NS / count,
        node: 0,
        text: GOSSIP,
    })
}

/// Returns the report about a storm in which n1 repeats one line.
fn report_for(text: &'static [u8]) -> String {
    let lines = (0..50_001).map(|time_ns| TimedLine {
        time_ns,
        node: 1,
        text,
    });
    let mut run = feed_lines(lines, Some(MAX_LINES_PER_VIRTUAL_SECOND));
    run.storm_reports.pop().expect("a storm")
}

#[test]
fn exceeding_line_rate_ends_virtual_run() {
    let at_limit = feed_lines(gossip(50_000, 1), Some(MAX_LINES_PER_VIRTUAL_SECOND));
    assert_eq!(at_limit.storm_reports.len(), 0);
    assert!(!at_limit.has_ended);

    let over_limit = feed_lines(gossip(50_001, 1), Some(MAX_LINES_PER_VIRTUAL_SECOND));
    assert!(over_limit.has_ended);
    assert_eq!(over_limit.storm_reports.len(), 1);
    insta::assert_snapshot!(
        over_limit.storm_reports[0],
        @"n0: Message storm: the nodes wrote more than 50000 lines between 2 s and 3 s (before \
          the first operation), and n0 wrote 50001 of them. Of the last 1001, 100% had type \
          `gossip`, most often from n0 to n1, such as \
          `{\"src\":\"n0\",\"dest\":\"n1\",\"body\":{\"type\":\"gossip\",\"all\":[7]}}`. The run \
          was stopped. With `--latency 0`, replying to every reply is enough to cause a storm. \
          Remove the flag or forward only new data."
    );
}

#[test]
fn line_rate_is_measured_per_second() {
    let run = feed_lines(gossip(99_000, 2), Some(MAX_LINES_PER_VIRTUAL_SECOND));
    assert_eq!(run.storm_reports.len(), 0);
    assert!(!run.has_ended);
}

#[test]
fn real_time_storm_is_reported_once_and_run_continues() {
    let run = feed_lines(gossip(4 * MAX_LINES_PER_REAL_SECOND, 2), None);
    assert!(!run.has_ended);
    assert_eq!(run.storm_reports.len(), 1);
    let report = &run.storm_reports[0];
    assert!(!report.contains("stopped"), "{report}");
}

#[test]
fn non_peer_storms_get_specific_hints() {
    let junk = report_for(b"x");
    insta::assert_snapshot!(
        junk,
        @"n1: Message storm: the nodes wrote more than 50000 lines between 0 s and 1 s (before \
          the first operation), and n1 wrote 50001 of them. Of the last 1001, 100% were not valid \
          messages, such as `x`. The run was stopped. Look for a print statement in an infinite \
          loop."
    );

    let responses =
        report_for(br#"{"src":"n1","dest":"c1","body":{"type":"echo_ok","in_reply_to":1}}"#);
    insta::assert_snapshot!(
        responses,
        @"n1: Message storm: the nodes wrote more than 50000 lines between 0 s and 1 s (before \
          the first operation), and n1 wrote 50001 of them. Of the last 1001, 100% had type \
          `echo_ok`, most often from n1 to c1, such as \
          `{\"src\":\"n1\",\"dest\":\"c1\",\"body\":{\"type\":\"echo_ok\",\"in_reply_to\":1}}`. \
          The run was stopped. Respond to each request once. Look for an infinite loop that sends \
          responses."
    );

    let self_sends = report_for(br#"{"src":"n1","dest":"n1","body":{"type":"tick"}}"#);
    insta::assert_snapshot!(
        self_sends,
        @"n1: Message storm: the nodes wrote more than 50000 lines between 0 s and 1 s (before \
          the first operation), and n1 wrote 50001 of them. Of the last 1001, 100% had type \
          `tick`, most often from n1 to n1, such as \
          `{\"src\":\"n1\",\"dest\":\"n1\",\"body\":{\"type\":\"tick\"}}`. The run was stopped. \
          The node keeps sending messages to itself. Use a timer with a delay instead."
    );
}

/// The traffic of two nodes of a counter that gets no updates.
#[derive(Default, Clone, Copy)]
struct Traffic {
    latency_ms: Option<f64>,
    /// The messages that each node sends after `init`.
    first: usize,
    /// The messages that it sends for each one that it receives.
    replies: usize,
    /// The time at which it stops replying.
    replies_end_ns: Option<TimeNs>,
    /// The period of a timer that sends one message.
    period_ms: Option<u64>,
}

impl Traffic {
    /// Returns the lines that a node writes when it receives `line`.
    fn respond(self, now_ns: TimeNs, node: usize, line: &[u8]) -> Vec<Vec<u8>> {
        let message: Value = serde_json::from_slice(line).expect("a message");
        let kind = message["body"]["type"].as_str().expect("a type");
        let count = match kind {
            "init" => self.first,
            "gossip" if self.replies_end_ns.is_none_or(|end_ns| now_ns < end_ns) => self.replies,
            _ => 0,
        };

        let mut lines = vec![GOSSIP_BY_NODE[node].to_vec(); count];
        if kind != "gossip" {
            let request_id = &message["body"]["msg_id"];
            let body = json!({"type": format!("{kind}_ok"), "in_reply_to": request_id, "value": 0});
            let response = json!({"src": message["dest"], "dest": message["src"], "body": body});
            lines.insert(0, response.to_string().into());
        }
        lines
    }

    /// Performs a whole run. Returns the storm report and its time, if there is one.
    fn run(self) -> Option<(String, TimeNs)> {
        let mut plan = plan(self.latency_ms);
        if self.latency_ms.is_none() {
            plan.options.recovery = 0.5;
        }
        let mut engine = new_engine(&plan, Some(MAX_LINES_PER_VIRTUAL_SECOND));
        let mut out = start_nodes(&mut engine);

        let period_ns = self.period_ms.map_or(TimeNs::MAX, |ms| ms * NS_PER_MS);
        let mut timer_ns = period_ns;
        let mut now_ns = 0;
        loop {
            for output in std::mem::take(&mut out) {
                if let Some(report) = storm_report(&output) {
                    return Some((report, now_ns));
                }
                match output {
                    Output::Done => return None,
                    Output::Send(node, received) => {
                        for line in self.respond(now_ns, node, &received) {
                            engine.step(now_ns, Input::Line(node, &line), &mut out);
                        }
                    }
                    _ => {}
                }
            }

            if out.is_empty() {
                now_ns = timer_ns.min(engine.next_deadline_ns().expect("the end of the run"));
                engine.step(now_ns, Input::Tick, &mut out);
            }
            if now_ns == timer_ns {
                timer_ns += period_ns;
                for (node, line) in GOSSIP_BY_NODE.into_iter().enumerate() {
                    engine.step(now_ns, Input::Line(node, line), &mut out);
                }
            }
        }
    }
}

/// Returns traffic in which every message causes another one.
fn exchanges(first: usize, latency_ms: Option<f64>) -> Traffic {
    Traffic {
        latency_ms,
        first,
        replies: 1,
        ..Traffic::default()
    }
}

const GOSSIP_BY_NODE: [&[u8]; 2] = [
    GOSSIP,
    br#"{"src":"n1","dest":"n0","body":{"type":"gossip","all":[7]}}"#,
];

#[test]
fn ping_pong_is_not_a_storm() {
    assert_eq!(exchanges(2, None).run(), None);
}

#[test]
fn endless_exchanges_are_a_storm_at_any_latency() {
    assert!(exchanges(40, None).run().is_some());
    assert!(exchanges(40, Some(900.0)).run().is_some());

    let growing = Traffic {
        period_ms: Some(230),
        ..exchanges(0, Some(100.0))
    };
    let (report, _) = growing.run().expect("a storm");
    insta::assert_snapshot!(report);
}

#[test]
fn periodic_gossip_that_fills_the_network_is_not_a_storm() {
    let gossip = Traffic {
        latency_ms: Some(500.0),
        period_ms: Some(10),
        ..Traffic::default()
    };
    assert_eq!(gossip.run(), None);
}

#[test]
fn backlog_that_drains_is_not_a_storm() {
    let backlog = Traffic {
        replies_end_ns: Some(9 * SECOND_NS),
        ..exchanges(40, Some(200.0))
    };
    assert_eq!(backlog.run(), None);
}

#[test]
fn amplification_is_detected_quickly() {
    let doubling = Traffic {
        replies: 2,
        ..exchanges(1, None)
    };
    let (report, at_ns) = doubling.run().expect("a storm");
    assert!(report.contains("messages are multiplying"), "{report}");
    assert!(at_ns <= SECOND_NS / 5, "{at_ns}");
}

#[test]
fn thresholds_scale_with_op_count() {
    let mut detector = StormDetector::new(&plan(None), Some(MAX_LINES_PER_VIRTUAL_SECOND));
    let mut detects_storm =
        |ops| (0..60_000).any(|now_ns| detector.on_line(now_ns, 0, GOSSIP, ops, 0));
    assert!(!detects_storm(25), "fewer than 5000 lines per operation");
    assert!(detects_storm(20), "up to 6000 lines per operation");
    assert_eq!(detector.check_in_flight(20_000, 500), None);
    assert_ne!(detector.check_in_flight(20_001, 500), None);
}

#[test]
fn line_limit_scales_with_cluster_size() {
    let limit = |nodes| {
        let mut plan = plan(None);
        plan.layout.ids = (0..nodes).map(|node| format!("n{node}")).collect();
        StormDetector::new(&plan, Some(MAX_LINES_PER_VIRTUAL_SECOND)).limit
    };
    for nodes in [1, 2, 5, 7] {
        assert_eq!(limit(nodes), 50_000, "{nodes} nodes");
    }
    assert_eq!(limit(25), 600_000);
}
