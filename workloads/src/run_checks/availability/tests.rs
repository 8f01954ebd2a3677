//! The availability rule on synthetic runs: three nodes, 100 requests per second.

use checker::run::{Completion, Invocation, OpError};
use checker::{EventKind, Verdict};
use serde_json::Value;

use super::*;
use crate::event::FaultEvent;
use crate::options::Fault;
use crate::registry::{load_workload, workload_by_name};

const STEP_NS: u64 = 10_000_000;
/// Stands for a timeout where an error code is expected.
const TIMEOUT: i64 = -1;

struct Run {
    workload: &'static Workload,
    options: RunOptions,
    /// A fault on n0, with the numbers of the requests at which it begins and ends.
    fault: Option<(Fault, u64, u64)>,
}

impl Run {
    fn of(workload: &str) -> Self {
        Self::with(workload_by_name(workload).expect("a workload"))
    }

    fn with(workload: &'static Workload) -> Self {
        Self {
            workload,
            options: RunOptions::default(),
            fault: None,
        }
    }

    fn during(self, fault: Fault, from: u64, to: u64) -> Self {
        let fault = Some((fault, from, to));
        Self { fault, ..self }
    }

    /// Checks 2,000 requests of one kind. Request `n` goes to node `n % 3` and gets `error(n)`.
    fn check(&self, kind: &str, error: impl Fn(u64) -> Option<i64>) -> CheckResult {
        let mut check = monitor(self.workload, &self.options).expect("a check");
        for n in 0..2000 {
            if let Some((fault, from, _)) = self.fault.filter(|f| n == f.1 || n == f.2) {
                check.on_event(&Event::Fault(FaultEvent {
                    time_ns: n * STEP_NS,
                    fault,
                    begins: n == from,
                    what: String::new(),
                    nodes: vec!["n0".to_owned()],
                }));
            }
            let op = operation(n, kind, error(n));
            check.on_event(&Event::Invoke(Box::new(op.invocation.clone())));
            check.on_event(&Event::Complete(Box::new(op)));
        }
        check.finish()
    }

    fn passes(&self, kind: &str, error: impl Fn(u64) -> Option<i64>) -> bool {
        self.check(kind, error).verdict == Verdict::Valid
    }
}

fn operation(n: u64, kind: &str, code: Option<i64>) -> Operation {
    let error = code.map(|code| OpError {
        code: (code != TIMEOUT).then_some(code),
        name: protocol::error_by_code(code)
            .map_or("timeout", |def| def.name)
            .to_owned(),
        text: String::new(),
    });
    Operation {
        invocation: Invocation {
            index: 2 * n,
            time_ns: n * STEP_NS,
            process: n % 3,
            f: kind.to_owned(),
            key: None,
            value: Value::Null,
            node: format!("n{}", n % 3),
            message: None,
            is_final: false,
        },
        completion: Completion {
            index: 2 * n + 1,
            time_ns: n * STEP_NS + 1,
            kind: code.map_or(EventKind::Ok, |_| EventKind::Fail),
            value: Value::Null,
            message: None,
            error,
        },
    }
}

#[test]
fn a_few_failures_pass_and_many_fail() {
    for (workload, kind) in [("lin-kv", "write"), ("g-counter", "add")] {
        let run = Run::of(workload);
        assert!(run.passes(kind, |n| (700..705).contains(&n).then_some(TIMEOUT)));
        assert!(!run.passes(kind, |n| (n % 5 == 4).then_some(11)));
    }
}

#[test]
fn one_bad_node_is_not_hidden_by_the_others() {
    let result = Run::of("lin-kv").check("write", |n| (n % 15 == 14).then_some(11));
    assert_eq!(result.anomalies.len(), 1);
    assert_eq!(result.anomalies[0].nodes, ["n2"]);
    assert_eq!(result.anomalies[0].ops, [28], "the first failed request");
}

#[test]
fn a_node_that_hangs_fails_although_it_gets_few_requests() {
    let workload = workload_by_name("unique-ids").expect("a workload");
    for (timeouts, is_valid) in [(&[2][..], false), (&[5, 8], false), (&[5], true)] {
        let mut check = monitor(workload, &RunOptions::default()).expect("a check");
        let last = timeouts[timeouts.len() - 1];
        for n in (0..300).filter(|n| n % 3 != 2 || *n <= last) {
            let op = operation(n, "generate", timeouts.contains(&n).then_some(TIMEOUT));
            check.on_event(&Event::Complete(Box::new(op)));
        }
        assert_eq!(check.finish().verdict == Verdict::Valid, is_valid);
    }
}

#[test]
fn a_refusal_counts_only_for_a_request_that_can_be_refused() {
    for (workload, kind, code, is_legitimate) in [
        ("lin-kv", "cas", 22, true),
        ("lin-kv", "cas", 20, true),
        ("lin-kv", "write", 22, false),
        ("g-counter", "add", 30, false),
        ("g-counter", "read", 20, false),
        ("lww-kv", "kv_read", 20, true),
        ("lww-kv", "write", 20, false),
        ("unique-ids", "generate", 21, false),
        ("txn-list-append", "txn", 30, true),
    ] {
        let passes = Run::of(workload).passes(kind, |n| (n % 2 == 1).then_some(code));
        assert_eq!(passes, is_legitimate, "{workload} {kind} {code}");
    }
}

#[test]
fn the_first_election_may_take_ten_seconds() {
    let run = Run::of("lin-kv");
    assert!(run.passes("write", |n| (n < 900).then_some(11)));
    assert!(!run.passes("write", |n| (n < 1500).then_some(11)));
    assert!(!run.passes("write", |n| (n < 900 && n % 3 > 0).then_some(11)));
    assert!(!Run::of("g-counter").passes("add", |n| (n < 900).then_some(11)));
}

#[test]
fn a_fault_excuses_failures_until_ten_seconds_after_it() {
    let run = Run::of("lin-kv").during(Fault::Partition, 100, 200);
    assert!(run.passes("write", |n| (100..1200).contains(&n).then_some(11)));
    assert!(!run.passes("write", |n| (n >= 100).then_some(11)));
}

#[test]
fn a_promise_of_availability_holds_during_faults_except_at_a_stopped_node() {
    let hangs = |at: u64| move |n| (n == at).then_some(TIMEOUT);
    let partition = Run::of("g-counter").during(Fault::Partition, 100, 200);
    assert!(!partition.passes("add", hangs(150)));
    assert!(partition.passes("add", hangs(250)));
    let pause = Run::of("g-counter").during(Fault::Pause, 100, 200);
    assert!(pause.passes("add", hangs(150)));
    assert!(!pause.passes("add", hangs(151)));
}

#[test]
fn only_a_program_that_does_real_work_can_pass_leniently() {
    let is_warning = |every: u64| {
        let result = Run::of("g-counter").check("add", |n| (n % 4 < every).then_some(11));
        assert_eq!(result.verdict, Verdict::Invalid);
        result.figures.contains_key(maelstrom::PASSES)
    };
    assert!(is_warning(1));
    assert!(!is_warning(3));
}

#[test]
fn a_file_sets_or_disables_the_threshold() {
    let load = |threshold: &str| {
        let text =
            format!("[workload]\nextends = 'lin-kv'\n[availability]\nthreshold = {threshold}");
        load_workload("own.toml", &text).expect("a workload")
    };
    assert!(Run::with(load("0.5")).passes("write", |n| (n % 5 == 4).then_some(11)));
    assert!(!Run::with(load("1")).passes("write", |n| (n == 77).then_some(11)));
    assert!(monitor(load("0"), &RunOptions::default()).is_none());
}

#[test]
fn total_availability_allows_a_failed_cas_but_no_aborted_transaction() {
    let total = |workload| {
        let mut run = Run::of(workload);
        run.options.availability = Some(Availability(1.0));
        run
    };
    assert!(total("lin-kv").passes("cas", |n| (n == 5).then_some(22)));
    assert!(!total("txn-rw-register").passes("txn", |n| (n == 5).then_some(30)));
}
