//! Tests that run all checks on handwritten event sequences.

use std::sync::Arc;

use checker::Verdict;
use checker::history::Operation;
use checker::report::AnomalyKind;
use checker::testing::{TestEvent, TestHistory};
use protocol::RawValue;

use super::*;
use crate::event::{
    Excerpt, FaultEvent, MessageEvent, MessageEventKind, NodeEvent, NodeEventKind, Problem,
    ProblemEvent, Symptom,
};
use crate::fault::{Fault, FaultSpec};
use crate::options::Availability;

fn events(history: TestHistory) -> Vec<Event> {
    history
        .into_events()
        .into_iter()
        .map(|event| match event {
            TestEvent::Invoke(invocation) => Event::Invoke(Box::new(invocation)),
            TestEvent::Complete(operation) => Event::Complete(Box::new(operation)),
        })
        .collect()
}

fn echo_history() -> TestHistory {
    let mut history = TestHistory::new();
    history.ok("n0", "echo", "a", "a");
    history
}

/// Returns the events of a node that starts and responds to one request.
fn echo_run() -> Vec<Event> {
    let start = Event::Node(NodeEvent {
        time_ns: 0,
        node: "n0".into(),
        kind: NodeEventKind::Starting(1),
    });
    let mut run = vec![start, message(MessageEventKind::Send, false, "echo_ok")];
    run.extend(events(echo_history()));
    run
}

fn problem(node: &str, problem: Problem, message: u64) -> Event {
    Event::Node(NodeEvent {
        time_ns: 0,
        node: node.into(),
        kind: NodeEventKind::Problem(Box::new(ProblemEvent {
            problem,
            symptom: Symptom::PartialLine(Excerpt::new(b"x")),
            message: Some(message),
            op: None,
        })),
    })
}

fn message(step: MessageEventKind, between_nodes: bool, kind: &str) -> Event {
    let body =
        RawValue::from_string(format!("{{\"type\":\"{kind}\"}}")).expect("the body is valid JSON");
    Event::Message(MessageEvent {
        time_ns: 0,
        id: 0,
        kind: step,
        src: "n0".into(),
        dest: "n1".into(),
        is_internal: between_nodes,
        body: Arc::from(body),
        note: None,
    })
}

/// Returns the start or the end of a partition.
fn partition(is_start: bool) -> Event {
    Event::Fault(FaultEvent {
        time_ns: 0,
        id: 0,
        is_start,
        spec: Box::new(FaultSpec::new(Fault::Partition, Vec::new())),
    })
}

fn new_checks(workload: &str, options: &RunOptions) -> RunChecks<'static> {
    let scenario = crate::scenario_by_name(workload).expect("the workload is built in");
    let layout = scenario.layout(options).expect("a layout");
    RunChecks::new(scenario, options, &layout)
}

fn check_with(options: &RunOptions, events: &[Event]) -> RunReport {
    let mut checks = new_checks("echo", options);
    for event in events {
        checks.on_event(event);
    }
    checks.finish()
}

fn check_events(events: &[Event]) -> RunReport {
    check_with(&RunOptions::default(), events)
}

fn find_check<'a>(report: &'a RunReport, name: &str) -> &'a CheckResult {
    report
        .checks
        .iter()
        .find(|check| check.name == name)
        .unwrap_or_else(|| panic!("no check {name}"))
}

#[test]
fn valid_run_passes_all_checks_in_fixed_order() {
    let report = check_events(&echo_run());
    let names: Vec<&str> = report
        .checks
        .iter()
        .map(|check| check.name.as_str())
        .collect();

    assert_eq!(names, ["protocol", "crash", "progress", "echo", "coverage"]);
    let categories: Vec<_> = report.checks.iter().map(|check| check.category).collect();
    let expected = [
        CheckCategory::Protocol,
        CheckCategory::Crash,
        CheckCategory::Progress,
        CheckCategory::Workload,
        CheckCategory::Setup,
    ];

    assert_eq!(categories, expected);
    let verdict = Verdict::merge(report.checks.iter().map(|check| check.verdict()));
    assert_eq!(verdict, Verdict::Valid);
}

#[test]
fn run_without_requests_is_unknown() {
    let report = check_events(&[]);
    let progress = find_check(&report, "progress");
    assert_eq!(progress.verdict(), Verdict::Unknown);
    insta::assert_snapshot!(progress.summary, @"Not tested: no node became ready.");

    let ready = Event::Node(NodeEvent {
        time_ns: 0,
        node: "n0".into(),
        kind: NodeEventKind::Ready,
    });
    let report = check_events(&[ready]);
    assert!(
        find_check(&report, "progress")
            .details()
            .contains("Try a longer run")
    );
}

#[test]
fn run_without_acknowledgements_fails() {
    let mut history = TestHistory::new();
    history.info("n0", "echo", "a");
    history.fail("n0", "echo", "b");

    let report = check_events(&events(history));
    let progress = find_check(&report, "progress");
    assert_eq!(progress.anomalies[0].kind, AnomalyKind::NoAnswer);
    assert!(
        progress.summary.contains("2 sent: 1 timeout, 1 node-down"),
        "{}",
        progress.summary
    );
}

#[test]
fn uninvoked_function_is_not_reported_with_unacknowledged_one() {
    let mut history = TestHistory::new();
    history.fail("n0", "read", "a");
    let options = RunOptions::default();
    let mut checks = new_checks("g-counter", &options);
    for event in events(history) {
        checks.on_event(&event);
    }

    let report = checks.finish();
    let progress = find_check(&report, "progress");
    let kinds: Vec<_> = progress
        .anomalies
        .iter()
        .map(|anomaly| anomaly.kind)
        .collect();
    assert_eq!(kinds, [AnomalyKind::NoAnswer]);
}

#[test]
fn high_message_volume_adds_overload_hint() {
    let mut history = echo_history();
    history.start_final_phase();
    history.fail("n1", "echo", "c");

    let mut run = events(history);
    let quiet = check_events(&run);
    assert!(!find_check(&quiet, "progress").summary.contains("messages"));
    run.extend((0..1_000).map(|_| message(MessageEventKind::Send, true, "gossip")));

    let busy = check_events(&run);
    assert!(
        find_check(&busy, "progress")
            .summary
            .contains("500 messages per operation")
    );
}

#[test]
fn note_is_reported_without_failing() {
    let mut run = echo_run();
    run.push(problem("n0", Problem::DuplicateReply, 0));
    run.push(problem("n0", Problem::DuplicateReply, 1));

    let report = check_events(&run);
    let protocol = find_check(&report, "protocol");
    assert_eq!(protocol.verdict(), Verdict::Valid);
    insta::assert_snapshot!(
        protocol.summary,
        @"No protocol violations. Warning (seen 2 times): A request received more than one \
          response."
    );
}

#[test]
fn reports_node_unresponsive_in_final_phase() {
    let mut history = echo_history();
    history.start_final_phase();
    history.ok("n0", "echo", "b", "b");
    history.fail("n1", "echo", "c");

    let report = check_events(&events(history));
    let progress = find_check(&report, "progress");
    assert_eq!(progress.anomalies.len(), 1);
    assert_eq!(progress.anomalies[0].nodes, ["n1"]);
    assert_eq!(progress.anomalies[0].ops, [4]);
}

#[test]
fn recovered_node_is_not_unresponsive() {
    let mut history = echo_history();
    history.start_final_phase();
    history.fail("n0", "echo", "b");
    history.ok("n0", "echo", "b", "b");
    let report = check_events(&events(history));
    assert_eq!(find_check(&report, "progress").verdict(), Verdict::Valid);
}

#[test]
fn untested_run_is_unknown_when_progress_is_skipped() {
    let options = RunOptions {
        without: vec!["progress".to_owned(), "availability".to_owned()],
        ..RunOptions::default()
    };
    let report = check_with(
        &options,
        &events_with_failure(TestHistory::new(), "timeout"),
    );

    assert_eq!(find_check(&report, "progress").verdict(), Verdict::Unknown);
    let report = check_with(&options, &events_with_failure(echo_history(), "timeout"));
    let names: Vec<&str> = report
        .checks
        .iter()
        .map(|check| check.name.as_str())
        .collect();
    assert_eq!(names, ["protocol", "crash", "echo", "coverage"]);
}

#[test]
fn problems_are_grouped_by_kind_and_node() {
    let mut run = events(echo_history());
    run.extend((0..42).map(|id| problem("n1", Problem::PartialLine, id)));
    run.push(problem("n2", Problem::PartialLine, 50));
    run.push(problem("n2", Problem::Exited, 51));
    run.push(problem("n2", Problem::LateReply, 52));

    let report = check_events(&run);
    let protocol = find_check(&report, "protocol");
    assert_eq!(protocol.anomalies.len(), 2);
    insta::assert_snapshot!(
        protocol.anomalies[0].summary,
        @"n1 exited in the middle of a line: `x`. Write each message and its newline in a single \
          call, and flush before exiting. (41 more like this)"
    );
    assert_eq!(protocol.anomalies[0].messages, [0, 1, 2, 3, 4]);
    assert_eq!(protocol.stats["late-reply"], 1);

    let crash = find_check(&report, "crash");
    assert_eq!(crash.anomalies[0].kind, AnomalyKind::Exited);
    assert_eq!(find_check(&report, "echo").verdict(), Verdict::Valid);
}

#[test]
fn malformed_response_does_not_hide_a_later_problem() {
    let mut run = events(echo_history());
    run.push(problem("n0", Problem::UnsolicitedReply, 0));
    run.push(problem("n1", Problem::PartialLine, 1));

    let report = check_events(&run);
    let first = &find_check(&report, "protocol").anomalies[0];
    assert_eq!(first.kind, AnomalyKind::PartialLine);
}

#[test]
fn unavailability_under_faults_is_unknown() {
    for (error, has_fault, expected) in [
        ("temporarily-unavailable", true, Verdict::Unknown),
        ("temporarily-unavailable", false, Verdict::Invalid),
        ("not-supported", true, Verdict::Invalid),
    ] {
        let mut run = events_with_failure(TestHistory::new(), error);
        if has_fault {
            run.push(partition(true));
        }

        let report = check_events(&run);
        assert_eq!(
            find_check(&report, "progress").verdict(),
            expected,
            "{error}"
        );
    }
}

/// Returns the events of `history`, followed by an echo that fails with `error`.
fn events_with_failure(mut history: TestHistory, error: &str) -> Vec<Event> {
    history.fail("n0", "echo", "b");
    let mut run = events(history);
    if let Some(Event::Complete(last)) = run.last_mut() {
        last.completion.error = Some(checker::history::OpError {
            code: None,
            name: error.into(),
            text: String::new(),
            cause: None,
        });
    }
    run
}

#[test]
fn availability_is_checked_when_requested() {
    let mut history = echo_history();
    history.info("n0", "echo", "b");
    let run = events(history);
    let demand = |share: f64| RunOptions {
        availability: Some(Availability(share)),
        ..RunOptions::default()
    };

    let half = check_with(&demand(0.5), &run);
    assert_eq!(find_check(&half, "availability").verdict(), Verdict::Valid);
    let total = check_with(&demand(1.0), &run);
    let availability = find_check(&total, "availability");
    assert_eq!(availability.verdict(), Verdict::Invalid);
    assert_eq!(availability.stats["ok_share"], 0.5);
    assert_eq!(availability.anomalies[0].ops, [2]);
}

#[test]
fn interrupted_operation_does_not_count_as_unavailable() {
    let run = events_with_failure(echo_history(), "interrupted");
    let options = RunOptions {
        availability: Some(Availability(1.0)),
        ..RunOptions::default()
    };
    let report = check_with(&options, &run);
    assert_eq!(
        find_check(&report, "availability").verdict(),
        Verdict::Unknown
    );
}

#[test]
fn limits_are_checked_when_set() {
    let mut run = events(echo_history());
    run.extend((0..3).map(|_| message(MessageEventKind::Send, true, "gossip")));
    run.push(message(MessageEventKind::Send, false, "echo"));
    run.push(message(MessageEventKind::Drop, true, "gossip"));

    let options = RunOptions {
        max_msgs_per_op: Some(2.5),
        max_latency_max: Some(5.0),
        ..RunOptions::default()
    };
    let report = check_with(&options, &run);
    let limits = find_check(&report, "limits");
    assert_eq!(limits.anomalies.len(), 1);
    assert_eq!(
        limits.summary,
        "Inter-node messages per operation: 3.0 (limit: 2.5)."
    );

    let messages = &report.stats.messages;
    assert_eq!(messages.all, 4);
    assert_eq!(messages.servers, 3);
    assert_eq!(messages.clients, 1);
    assert_eq!(messages.dropped, 1);
    assert!((0.999..1.01).contains(&report.stats.latency_ms.max));
}

#[test]
fn unmeasured_limit_is_unknown() {
    let mut history = TestHistory::new();
    history.fail("n0", "echo", "b");
    let options = RunOptions {
        max_latency_median: Some(5.0),
        ..RunOptions::default()
    };

    let report = check_with(&options, &events(history));
    assert_eq!(find_check(&report, "limits").verdict(), Verdict::Unknown);
}

/// A monitor that panics on the first completion, and when it is asked whether it has converged.
struct PanickingMonitor;

impl Monitor for PanickingMonitor {
    fn name(&self) -> &'static str {
        "faulty"
    }

    fn on_complete(&mut self, _: &Operation) {
        panic!("divided by zero");
    }

    fn has_converged(&self) -> bool {
        panic!("no final reads");
    }

    fn finish(&mut self) -> CheckResult {
        checker::testing::passed_check("faulty", "")
    }
}

#[test]
fn panicking_check_is_unknown() {
    let mut guarded = PanicGuard::new(Box::new(PanickingMonitor));
    for event in events(echo_history()) {
        guarded.on_event(&event, &FaultTimeline::default());
    }

    let result = guarded.finish().expect_err("it panicked");
    assert_eq!(result.verdict(), Verdict::Unknown);
    assert!(
        result.summary.contains("divided by zero"),
        "{}",
        result.summary
    );
}

#[test]
fn panic_in_a_query_is_reported() {
    let guarded = PanicGuard::new(Box::new(PanickingMonitor));
    assert!(guarded.has_converged());
    let result = guarded.finish().expect_err("it panicked");
    assert!(result.summary.contains("no final reads"), "{result:?}");
}

#[test]
fn counts_operations_that_overlap_faults() {
    let [invoke, complete] = &events(echo_history())[..] else {
        panic!("two events");
    };

    // Four operations: before the fault, across its start, across its end, and after it.
    let run = [
        invoke,
        complete,
        invoke,
        &partition(true),
        complete,
        invoke,
        &partition(false),
        complete,
        invoke,
        complete,
    ];

    let mut collector = stats::StatsCollector::default();
    let mut faults = FaultTimeline::default();
    for event in run {
        faults.on_event(event);
        collector.on_event(event, &faults);
    }

    let stats = collector.finish();
    assert_eq!(stats.ops.invoked, 4);
    assert_eq!(stats.during_faults, 2);
}

#[test]
fn stale_read_does_not_blame_a_rejected_cas() {
    let failure = |name| CheckResult::invalid(name, "Failed.", Vec::new());
    let mut checks = vec![failure(CAS_CHECK_NAME)];
    remove_unfounded_cas_failure(&mut checks);
    assert_eq!(checks.len(), 1);

    checks.push(failure("linearizable").with_category(CheckCategory::Workload));
    remove_unfounded_cas_failure(&mut checks);
    assert_eq!(checks, [failure("linearizable")]);
}

/// Returns the checks of a linearizable counter, which stop at a violation, after `history`.
fn watch_counter(history: TestHistory) -> RunChecks<'static> {
    let options = RunOptions {
        node_count: 2,
        level: Some("linearizable".parse().expect("a level")),
        stop_on_violation: true,
        ..RunOptions::default()
    };
    let mut checks = new_checks("g-counter", &options);
    for event in events(history) {
        checks.on_event(&event);
    }
    checks
}

#[test]
fn wrong_read_is_noticed_before_the_final_reads() {
    for (total, is_violated) in [(1, false), (7, true)] {
        let mut history = TestHistory::new();
        history.ok("n0", "add", 1, 1);
        for _ in 0..20 {
            history.ok("n0", "read", (), total);
        }
        assert_eq!(watch_counter(history).is_violated(), is_violated, "{total}");
    }
}

#[test]
fn round_fails_only_if_its_final_reads_are_wrong() {
    for (total, has_failed) in [(1, false), (7, true)] {
        let mut history = TestHistory::new();
        history.ok("n0", "add", 1, 1);
        history.start_final_phase();
        for node in ["n0", "n1"] {
            history.ok(node, "read", (), total);
        }
        let checks = watch_counter(history);
        assert_eq!(checks.has_round_failed(), has_failed, "{total}");
    }
}
