//! The availability rule on synthetic runs: three nodes, 100 requests per second.

use std::sync::Arc;

use checker::history::{Completion, Invocation, OpError};
use checker::{EventKind, Verdict};
use protocol::error_code::{
    KEY_ALREADY_EXISTS, KEY_DOES_NOT_EXIST, PRECONDITION_FAILED, TXN_CONFLICT,
};
use serde_json::Value;

use super::*;
use crate::event::FaultEvent;
use crate::fault::{Fault, FaultSpec};
use crate::loader::registry::{load_workload, workload_by_name};

const STEP_NS: u64 = 10_000_000;
/// A sentinel error code that represents a timeout.
const TIMEOUT: i64 = -1;
/// The code of `temporarily-unavailable`.
const UNAVAILABLE: i64 = 11;

struct TestRun {
    workload: Arc<Workload>,
    options: RunOptions,
    /// A fault on n0, with the indices of the requests at which it starts and ends.
    fault: Option<(Fault, u64, u64)>,
}

impl TestRun {
    fn from_name(workload: &str) -> Self {
        Self::new(Arc::clone(workload_by_name(workload).expect("a workload")))
    }

    fn new(workload: Arc<Workload>) -> Self {
        Self {
            workload,
            options: RunOptions::default(),
            fault: None,
        }
    }

    fn with_fault(self, fault: Fault, from: u64, to: u64) -> Self {
        let fault = Some((fault, from, to));
        Self { fault, ..self }
    }

    /// Checks 2,000 requests of one kind. Request `n` goes to node `n % 3` and gets `error(n)`.
    fn check(&self, kind: &str, error: impl Fn(u64) -> Option<i64>) -> CheckResult {
        let mut check = new_monitor(&self.workload, &self.options).expect("a check");
        let scenario = crate::scenario_of(&self.workload);
        let layout = scenario
            .layout(&self.options)
            .expect("the options are valid");
        let mut faults = FaultTimeline::new(&self.options, layout.disk_users());
        let mut emit = |event: &Event| {
            faults.on_event(event);
            check.on_event(event, &faults);
        };

        for n in 0..2000 {
            if let Some((fault, from, to)) = self.fault
                && (n == from || n == to)
            {
                emit(&Event::Fault(FaultEvent {
                    time_ns: n * STEP_NS,
                    id: 0,
                    is_start: n == from,
                    spec: Box::new(FaultSpec::new(fault, vec!["n0".to_owned()])),
                }));
            }
            let op = operation(n, kind, error(n));
            emit(&Event::Invoke(Box::new(op.invocation.clone())));
            emit(&Event::Complete(Box::new(op)));
        }
        check.finish()
    }

    fn passes(&self, kind: &str, error: impl Fn(u64) -> Option<i64>) -> bool {
        self.check(kind, error).verdict() == Verdict::Valid
    }
}

fn operation(n: u64, kind: &str, code: Option<i64>) -> Operation {
    let error = code.map(|code| OpError {
        code: (code != TIMEOUT).then_some(code),
        name: protocol::error_by_code(code)
            .map_or("timeout", |def| def.name)
            .into(),
        text: String::new(),
        cause: None,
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
            commit_ts: None,
            index: 2 * n + 1,
            time_ns: n * STEP_NS + 1,
            kind: if error.is_some() {
                EventKind::Fail
            } else {
                EventKind::Ok
            },
            value: Value::Null,
            message: None,
            error,
        },
    }
}

#[test]
fn tolerates_few_failures_but_not_many() {
    for (workload, kind) in [("lin-kv", "write"), ("g-counter", "add")] {
        let run = TestRun::from_name(workload);
        assert!(run.passes(kind, |n| (700..705).contains(&n).then_some(TIMEOUT)));
        assert!(!run.passes(kind, |n| (n % 5 == 4).then_some(UNAVAILABLE)));
    }
}

#[test]
fn single_unavailable_node_is_detected() {
    let result =
        TestRun::from_name("lin-kv").check("write", |n| (n % 15 == 14).then_some(UNAVAILABLE));
    assert_eq!(result.anomalies.len(), 1);
    assert_eq!(result.anomalies[0].nodes, ["n2"]);
    assert_eq!(result.anomalies[0].ops, [28, 58, 88], "the first failures");
}

#[test]
fn hung_node_fails_despite_few_requests() {
    let workload = workload_by_name("unique-ids").expect("a workload");
    for (timeouts, is_valid) in [(&[2][..], false), (&[5, 8], false), (&[5], true)] {
        let mut check = new_monitor(workload, &RunOptions::default()).expect("a check");
        let last_timeout = timeouts[timeouts.len() - 1];
        for n in 0..300 {
            let is_to_hung_node = n % 3 == 2 && n > last_timeout;
            if is_to_hung_node {
                continue;
            }
            let op = operation(n, "generate", timeouts.contains(&n).then_some(TIMEOUT));
            check.on_event(&Event::Complete(Box::new(op)), &FaultTimeline::default());
        }
        assert_eq!(check.finish().verdict() == Verdict::Valid, is_valid);
    }
}

#[test]
fn only_legitimate_refusals_count_as_completed() {
    for (workload, kind, code, is_legitimate) in [
        ("lin-kv", "cas", PRECONDITION_FAILED, true),
        ("lin-kv", "cas", KEY_DOES_NOT_EXIST, true),
        ("lin-kv", "write", PRECONDITION_FAILED, false),
        ("g-counter", "add", TXN_CONFLICT, false),
        ("g-counter", "read", KEY_DOES_NOT_EXIST, false),
        ("lww-kv", "kv_read", KEY_DOES_NOT_EXIST, true),
        ("lww-kv", "write", KEY_DOES_NOT_EXIST, false),
        ("unique-ids", "generate", KEY_ALREADY_EXISTS, false),
        ("txn-list-append", "txn", TXN_CONFLICT, true),
    ] {
        let passes = TestRun::from_name(workload).passes(kind, |n| (n % 2 == 1).then_some(code));
        assert_eq!(passes, is_legitimate, "{workload} {kind} {code}");
    }
}

#[test]
fn startup_grace_period_is_ten_seconds() {
    let run = TestRun::from_name("lin-kv");
    assert!(run.passes("write", |n| (n < 900).then_some(UNAVAILABLE)));
    assert!(!run.passes("write", |n| (n < 1500).then_some(UNAVAILABLE)));
    assert!(!run.passes("write", |n| (n < 900 && n % 3 > 0).then_some(UNAVAILABLE)));
    assert!(!TestRun::from_name("g-counter").passes("add", |n| (n < 900).then_some(UNAVAILABLE)));
}

#[test]
fn fault_grace_period_is_ten_seconds() {
    let run = TestRun::from_name("lin-kv").with_fault(Fault::Partition, 100, 200);
    assert!(run.passes("write", |n| (100..1200).contains(&n).then_some(UNAVAILABLE)));
    assert!(!run.passes("write", |n| (n >= 100).then_some(UNAVAILABLE)));
}

#[test]
fn availability_under_faults_exempts_only_stopped_nodes() {
    let hangs = |request: u64| move |n| (n == request).then_some(TIMEOUT);
    let partition = TestRun::from_name("g-counter").with_fault(Fault::Partition, 100, 200);
    assert!(!partition.passes("add", hangs(150)));
    assert!(partition.passes("add", hangs(250)));

    let pause = TestRun::from_name("g-counter").with_fault(Fault::Pause, 100, 200);
    assert!(pause.passes("add", hangs(150)));
    assert!(!pause.passes("add", hangs(151)));
}

#[test]
fn lenient_mode_requires_half_of_requests_to_complete() {
    let is_warning = |failures_in_four: u64| {
        let result = TestRun::from_name("g-counter")
            .check("add", |n| (n % 4 < failures_in_four).then_some(UNAVAILABLE));
        assert_eq!(result.verdict(), Verdict::Invalid);
        result.maelstrom_passes.is_some()
    };

    assert!(is_warning(1));
    assert!(!is_warning(3));
}

#[test]
fn workload_file_sets_or_disables_threshold() {
    let load = |threshold: &str| {
        let text =
            format!("[workload]\nextends = 'lin-kv'\n[availability]\nthreshold = {threshold}");
        load_workload("own.toml", &text).expect("a workload")
    };
    assert!(TestRun::new(load("0.5")).passes("write", |n| (n % 5 == 4).then_some(UNAVAILABLE)));
    assert!(!TestRun::new(load("1")).passes("write", |n| (n == 77).then_some(UNAVAILABLE)));
    assert!(new_monitor(&load("0"), &RunOptions::default()).is_none());
}

#[test]
fn total_availability_allows_failed_cas_but_not_aborted_txn() {
    let total = |workload| {
        let mut run = TestRun::from_name(workload);
        run.options.availability = Some(Availability(1.0));
        run
    };
    assert!(total("lin-kv").passes("cas", |n| (n == 5).then_some(PRECONDITION_FAILED)));
    assert!(!total("txn-rw-register").passes("txn", |n| (n == 5).then_some(TXN_CONFLICT)));
}
