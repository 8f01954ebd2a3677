//! Tests for item scoring, and for grading a small suite with a real program.

use checker::Verdict;
use checker::report::{CheckCategory, CheckResult, Score};
use results::VerdictDocument;
use results::document::{DeterminismLevel, Evidence, Stats, TimeMode};
use tokio::sync::mpsc;
use workloads::Event;

use super::*;
use crate::prepare::{PrepareError, PrepareErrorKind};
use crate::program::Settings;
use crate::supervisor::ClockMode;
use crate::supervisor::cancellation::RunLimits;

fn document(check: &str, verdict: Verdict) -> VerdictDocument {
    VerdictDocument {
        schema: VerdictDocument::SCHEMA.to_owned(),
        verdict,
        summary: format!("{check} is {verdict}"),
        workload: "echo".to_owned(),
        bin: Vec::new(),
        seed: "0x1".to_owned(),
        time_mode: TimeMode::Real,
        determinism: DeterminismLevel::Real,
        confinement: Default::default(),
        determinism_reasons: vec!["real time was asked for".to_owned()],
        warnings: Vec::new(),
        replayable: false,
        journal_hash: String::new(),
        replay: String::new(),
        options: serde_json::Value::Null,
        checks: vec![check_result(check, verdict)],
        stats: Stats::default(),
        nodes: Vec::new(),
        evidence: Evidence::default(),
        reduction: None,
        circumstances: Default::default(),
        run_dir: String::new(),
    }
}

/// Scores the runs of an item with 7 points and these further `keys`.
fn score(keys: &str, runs: Vec<Result<VerdictDocument, String>>, planned: usize) -> ItemResult {
    let text = format!(
        "[suite]\nname='s'\ntitle='t'\n[[item]]\nid='i'\npoints=7\nkind='run'\n\
         workload='echo'\n{keys}"
    );
    let suite = Suite::parse(&text, &workloads::resolve_built_in).unwrap();
    let item = &suite.items[0];
    let ItemKind::Run(run_item) = &item.kind else {
        panic!("a run item");
    };
    points::score_runs(item, run_item, runs, planned)
}

fn check_result(name: &str, verdict: Verdict) -> CheckResult {
    let result = match verdict {
        Verdict::Valid => checker::testing::passed_check(name, ""),
        Verdict::Unknown => CheckResult::unknown(name, ""),
        Verdict::Invalid => CheckResult::invalid(name, "", Vec::new()),
    };
    match name {
        "crash" => result.with_category(CheckCategory::Crash),
        _ => result,
    }
}

#[test]
fn all_runs_must_have_expected_verdict() {
    use Verdict::{Invalid, Unknown, Valid};
    // The verdict that the item expects, the check, the verdicts of the runs, and the item's
    // resulting verdict and points.
    let table = [
        (Valid, "counter", vec![Valid, Valid], Valid, 7),
        (Valid, "counter", vec![Valid, Invalid], Invalid, 0),
        (Valid, "counter", vec![Valid, Unknown], Unknown, 0),
        (Invalid, "counter", vec![Invalid], Valid, 7),
        (Invalid, "counter", vec![Valid], Invalid, 0),
        (Invalid, "counter", vec![Unknown], Unknown, 0),
        // A crash alone does not count as the expected failure.
        (Invalid, "crash", vec![Invalid], Invalid, 0),
        (Valid, "counter", vec![], Unknown, 0),
    ];
    for (expect, check, run_verdicts, item_verdict, item_points) in table {
        let runs = run_verdicts
            .iter()
            .map(|verdict| Ok(document(check, *verdict)))
            .collect();
        let row = score(
            &format!("expect='{}'", expect.as_str()),
            runs,
            run_verdicts.len(),
        );

        assert_eq!(row.verdict, item_verdict, "{row:?}");
        assert_eq!(row.points, item_points, "{row:?}");
        assert_eq!(row.max_points, 7);
        assert_eq!(row.runs.len(), run_verdicts.len());
    }
}

#[test]
fn program_that_is_not_built_gets_the_reason_in_every_item() {
    let suite = Suite::parse(SUITE, &workloads::resolve_built_in).unwrap();
    let cases = [
        (PrepareErrorKind::BuildFailed, Verdict::Invalid),
        (PrepareErrorKind::MachineOrProgram, Verdict::Unknown),
    ];
    for (kind, verdict) in cases {
        let error = PrepareError {
            kind,
            message: "main.c:3: expected `;`".to_owned(),
            output: vec!["1 error".to_owned()],
        };
        let grade = points::unprepared_grade(&suite, &error);

        assert_eq!(grade.items.len(), suite.items.len());
        for item in grade.items {
            assert_eq!(item.verdict, verdict);
            assert_eq!(item.points, 0);
            assert_eq!(item.cause, kind.cause());
            assert_eq!(item.note, error.message);
            assert_eq!(item.stderr_tail, error.output);
        }
    }
}

#[test]
fn untriggered_fault_scores_no_points() {
    use Verdict::{Unknown, Valid};
    let points = |faults: &[CheckResult]| {
        let mut run = document("result", Valid);
        run.checks[0].score = Some(Score {
            max_points: 2,
            is_required: false,
        });
        run.verdict = if faults.is_empty() { Valid } else { Unknown };
        run.checks.extend_from_slice(faults);
        score("", vec![Ok(run)], 1).points
    };

    assert_eq!(points(&[]), 7);
    let never = CheckResult::unknown("faults", "1 of 1 faults never began");
    assert_eq!(points(&[never]), 0);
}

#[test]
fn search_is_undecided_only_if_no_run_has_examined_the_workload() {
    let run = |examined: &[&str]| {
        let mut run = document("idle", Verdict::Unknown);
        run.checks = vec![CheckResult::untested("idle", "Not tested.")];
        let passed = examined
            .iter()
            .map(|name| check_result(name, Verdict::Valid));
        run.checks.extend(passed);
        Ok(run)
    };
    let verdict = |keys, first| score(keys, vec![run(first), run(&["crash"])], 2).verdict;

    assert_eq!(verdict("rounds=3", &["counter"]), Verdict::Valid);
    assert_eq!(verdict("rounds=3", &["crash"]), Verdict::Unknown);
    assert_eq!(verdict("", &["counter"]), Verdict::Unknown);
}

#[test]
fn item_with_outstanding_seeds_does_not_pass() {
    let runs = vec![Ok(document("counter", Verdict::Invalid))];
    let row = score("expect='invalid'", runs, 2);
    assert_eq!(row.verdict, Verdict::Unknown);
}

#[test]
fn undecided_item_names_an_excused_failure() {
    let mut excused = checker::testing::passed_check("progress", "Warning: n0 is unresponsive.");
    excused.maelstrom_passes = Some("it requires only one response".to_owned());
    let mut run = document("counter", Verdict::Unknown);
    run.checks.push(excused);

    let row = score("", vec![Ok(run)], 1);
    assert_eq!(row.note, "counter is unknown Warning: n0 is unresponsive.");
}

#[test]
fn run_error_gives_unknown_verdict() {
    let runs = vec![Err("no such workload".to_owned())];
    let row = score("", runs, 1);
    assert_eq!(row.verdict, Verdict::Unknown);
    insta::assert_snapshot!(row.note, @"could not be run: no such workload");
}

const SUITE: &str = r#"
[suite]
name = "small"
title = "A small one"

[[item]]
id = "run"
kind = "run"
points = 3
workload = "echo"
node_count = 1
rate = 50
time_limit = 0.2

[[item]]
id = "right"
kind = "transcript"
input = """{"src":"c0","dest":"n1",\
    "body":{"type":"init","msg_id":1,"node_id":"n1","node_ids":["n1"]}}"""
output = '{"src":"n1","dest":"c0","body":{"type":"init_ok","in_reply_to":1}}'

[[item]]
id = "wrong"
kind = "transcript"
points = 2
input = '{"type":"echo","msg_id":1,"echo":"hi"}'
output = '{"type":"echo_ok","echo":"ho"}'
"#;

/// A node that responds to `init` and `echo`, with or without an envelope.
const ECHO: &str = r#"#!/usr/bin/env python3
import json, sys
for line in sys.stdin:
    message = json.loads(line)
    body = message.get("body", message)
    kind = body["type"]
    answer = {**body, "type": kind + "_ok", "in_reply_to": body["msg_id"]}
    if "body" in message:
        answer = {"src": message["dest"], "dest": message["src"], "body": answer}
    print(json.dumps(answer), flush=True)
"#;

#[derive(Default)]
struct RecordingObserver {
    started: Vec<String>,
    finished: Vec<String>,
    events: usize,
}

impl GradeObserver for RecordingObserver {
    fn on_item_start(&mut self, item: &Item) {
        self.started.push(item.id.clone());
    }

    fn on_event(&mut self, _: &Event) {
        self.events += 1;
    }

    fn on_item_finish(&mut self, result: &ItemResult) {
        self.finished.push(result.id.clone());
    }
}

/// Grades `SUITE` with the `ECHO` program. If `stopped`, requests a stop before grading starts.
fn grade_small_suite(stopped: bool) -> (GradeDocument, RecordingObserver) {
    let dir = tempfile::tempdir().unwrap();
    let bin = crate::supervisor::tests::write_script(dir.path(), "node.py", ECHO);
    let request = GradeRequest {
        build: Default::default(),
        clock: ClockMode::Auto,
        sub_suites: BTreeMap::new(),
        item_programs: BTreeMap::new(),
        has_unbuilt_candidate: false,
        suite: Suite::parse(SUITE, &workloads::resolve_built_in).unwrap(),
        program: Some(Program {
            bin,
            args: Vec::new(),
            ..Default::default()
        }),
        replaces_cluster_programs: false,
        programs_dir: None,
        seed: Seed(1),
        dir: dir.path().join("grade"),
        replay: "again".to_owned(),
        jobs: 1,
        verify: false,
        deadline: None,
    };

    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap();
    let mut observer = RecordingObserver::default();
    let (stop, requests) = mpsc::channel(1);
    let mut cancellation = Cancellation::new(requests, RunLimits::default());
    if stopped {
        stop.try_send("SIGINT".into()).unwrap();
    }

    let document = runtime.block_on(grade(
        &request,
        &mut observer,
        &mut cancellation,
        &Settings::unsandboxed(),
    ));
    (document, observer)
}

#[test]
fn grades_suite_with_points_per_item() {
    let (document, observer) = grade_small_suite(false);
    let rows: Vec<(&str, Verdict, u64, u32)> = document
        .items
        .iter()
        .map(|item| {
            (
                item.id.as_str(),
                item.verdict,
                item.points.floor(),
                item.max_points,
            )
        })
        .collect();
    assert_eq!(
        rows,
        [
            ("run", Verdict::Valid, 3, 3),
            ("right", Verdict::Valid, 1, 1),
            ("wrong", Verdict::Invalid, 0, 2),
        ],
        "{document:#?}"
    );
    assert_eq!(document.points, 4);
    assert_eq!(document.max_points, 6);
    assert_eq!(exit_code(&document), Exit::Invalid);
    assert!(document.items[1].weak);

    let wrong = &document.items[2];
    insta::assert_snapshot!(wrong.note, @r#"Wrong output: `echo` is "hi", expected "ho""#);
    assert_eq!(
        wrong.mismatches[0].difference,
        "`echo` is \"hi\", expected \"ho\""
    );
    assert!(wrong.details[0].contains("expected"));

    assert_eq!(observer.started, ["right", "wrong", "run"]);
    assert_eq!(observer.finished, observer.started);
    assert!(observer.events > 10);
}

#[test]
fn stopped_grading_is_marked_interrupted() {
    let (document, _) = grade_small_suite(true);
    assert!(document.interrupted);
    let is_unknown = |item: &ItemResult| item.verdict == Verdict::Unknown;
    assert!(document.items.iter().all(is_unknown), "{document:#?}");
    assert_eq!(document.points, 0);
    assert_eq!(document.max_points, 6);
    assert_eq!(exit_code(&document), Exit::Unknown);
}
