//! Every format of a report marks each operation of the witness, for each bug of the zoo.

use checker::Verdict;
use nodes::NODES;
use results::document::{GradeDocument, ItemResult};
use results::outcome::CommandOutcome;
use results::render::{self, LinkBase, Style, TestReport};
use results::run_dir::{EventWriter, EvidenceQuery};
use results::trace::Trace;
use results::{RunDir, VerdictDocument};
use workloads::Bug;
use workloads::random::Seed;

use crate::simulator::simulate;
use crate::zoo::trial::{bug_options, workload_bugs};

/// Simulates a run with `bug`, and returns its verdict with the evidence.
fn record(bug: &Bug, seed: Seed) -> VerdictDocument {
    let temp = tempfile::tempdir().expect("a directory");
    let dir = RunDir::create_at(temp.path()).expect("a run directory");
    let mut writer = EventWriter::create(&dir).expect("a journal");
    let mut options = bug_options(bug);
    options.time_limit = 4.0;
    options.rate = 15.0;
    let mut on_event = |event: &_| writer.on_event(event);
    let report = simulate(&bug.node, Some(&bug.name), seed, options, &mut on_event).expect("a run");
    assert!(writer.finish().first_error.is_none());

    let query = EvidenceQuery::from_checks(&report.checks);
    let mut run = VerdictDocument {
        evidence: dir.collect_evidence(&query).expect("evidence"),
        checks: report.checks,
        ..VerdictDocument::default()
    };
    run.stats.ops = report.stats.ops;
    run.conclude();
    dir.add_account(&mut run).expect("an account");
    run
}

/// Returns the name of each format, with the rows that it marks.
fn marked_rows(run: &VerdictDocument) -> Vec<(&'static str, Vec<String>)> {
    let item = ItemResult {
        runs: vec![run.clone()],
        ..ItemResult::new("item", "", run.verdict, 1)
    };
    let grade = GradeDocument::new("suite", "", &[], vec![item]);
    let links = LinkBase::default();
    let gradescope: serde_json::Value = render::grade_to_gradescope(&grade).parse().expect("JSON");
    let markdown = TestReport::from_outcome(&CommandOutcome::from_run(run)).to_markdown(usize::MAX);

    let lines = |text: &str| {
        let marked = text.lines().filter(|line| line.trim().starts_with('>'));
        Vec::from_iter(marked.map(str::to_owned))
    };
    let items = |page: render::HtmlPage| {
        let text = page.render();
        let marked = text.split("<li class=\"evidence\">").skip(1);
        Vec::from_iter(marked.filter_map(|rest| Some(rest.split_once("</li>")?.0.to_owned())))
    };
    vec![
        ("run", lines(&render::run_report(run, Style::default()))),
        (
            "grade",
            lines(&render::grade_report(&grade, Style::default())),
        ),
        ("Markdown", lines(&markdown)),
        (
            "Gradescope",
            lines(gradescope["tests"][0]["output"].as_str().expect("text")),
        ),
        (
            "run page",
            items(render::run_page(run, &Trace::default(), None, &links)),
        ),
        (
            "grade page",
            items(render::student_grade_page(&grade, &links)),
        ),
    ]
}

#[test]
fn every_format_marks_each_operation_of_the_witness() {
    let mut checked_ops = 0;
    for bug in NODES.iter().flat_map(|node| workload_bugs(node.name)) {
        let run = record(bug, Seed(1));
        let Some(anomaly) = run
            .primary_anomaly()
            .filter(|_| run.verdict == Verdict::Invalid)
        else {
            continue;
        };

        for (format, rows) in marked_rows(&run) {
            for index in &anomaly.ops {
                let labels = [":", " (final):"].map(|end| format!("op {}{end}", index + 1));
                let has_op = |row: &String| labels.iter().any(|label| row.contains(label));
                let name = format!("{} {}, {format}", bug.node, bug.name);
                assert!(
                    rows.iter().any(has_op),
                    "{name}: {} in {rows:#?}",
                    labels[0]
                );
            }
        }
        checked_ops += anomaly.ops.len();
    }
    assert!(checked_ops > 50, "{checked_ops}");
}
