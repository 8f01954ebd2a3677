//! Checks that correct programs pass on one node and in a cluster under faults, and that they earn
//! full points.

use serde_json::Value;
use support::{is_nightly, sample};

use super::case::{TestCase, passing_case};
use super::run::{assert_all_parallel, check_case, grade};

/// Adds network faults and pauses to a case.
fn with_faults(case: TestCase) -> TestCase {
    case.flag("--nemesis", "partition,loss,duplicate,reorder,delay,pause")
        .flag("--nemesis-interval", "0.5")
        .flag("--time-limit", "3")
        .flag("--recovery", "10")
}

fn correct_cases() -> Vec<TestCase> {
    vec![
        passing_case("lww-kv", "lww-kv/right_minimal.py"),
        passing_case("lww-kv", "lww-kv/right_minimal.py").flag("--", "seconds"),
        passing_case("lww-kv", "lww-kv/right_gossip.py"),
        passing_case("lww-kv", "lww-kv/right_node_id_ties.py"),
        passing_case("vector-kv", "vector-kv/right_minimal.py"),
        passing_case("vector-kv", "vector-kv/right_gossip.py"),
        passing_case("g-counter", "counter/right_gossip.py"),
        passing_case("g-counter", "counter/right_durable.py"),
        passing_case("anti-entropy", "anti-entropy/right_minimal.py"),
        passing_case("anti-entropy", "anti-entropy/right_gossip.py"),
    ]
}

#[test]
fn correct_programs_pass_on_single_node() {
    let mut cases = correct_cases();
    cases.extend([
        passing_case("g-counter", "counter/wrong_naive.py"),
        passing_case("g-counter", "general/right_naive_alone.py"),
        passing_case("g-counter", "general/right_answers_twice.py"),
        passing_case("broadcast", "general/right_other_spellings.py"),
        passing_case("g-counter", "general/right_other_spellings.py").flag("--", "counter"),
    ]);
    let cases: Vec<TestCase> = cases.into_iter().map(TestCase::single_node).collect();

    assert_all_parallel(&cases, check_case);
}

#[test]
fn correct_programs_pass_under_faults() {
    let mut cases: Vec<TestCase> = correct_cases().into_iter().map(with_faults).collect();
    cases.push(
        passing_case("g-counter", "counter/right_durable.py")
            .flag("--nemesis", "kill,partition")
            .flag("--nemesis-interval", "1")
            .flag("--time-limit", "4")
            .flag("--recovery", "10"),
    );

    assert_all_parallel(&cases, check_case);
}

/// A program to grade, and the expected result.
struct GradeCase {
    suite: &'static str,
    program: &'static str,
    /// The first item that the program fails, or `None` for a correct program.
    failing_item: Option<&'static str>,
}

impl GradeCase {
    fn correct(suite: &'static str, program: &'static str) -> Self {
        Self {
            suite,
            program,
            failing_item: None,
        }
    }

    fn buggy(suite: &'static str, program: &'static str, failing_item: &'static str) -> Self {
        Self {
            suite,
            program,
            failing_item: Some(failing_item),
        }
    }
}

/// Grades a program, and returns an error if the result is not the expected one.
fn check_grade(case: &GradeCase) -> Result<(), String> {
    let program = format!("{}/{}.py", case.suite, case.program);
    // The gate runs only the item that a buggy program must fail.
    let flags = match case.failing_item {
        Some(item) if !is_nightly() => vec!["--item", item],
        _ => Vec::new(),
    };

    let output = grade(case.suite, &program, &flags);

    let document = output.json_or_null();
    let failing_item = first_failing_item(&document);
    let has_full_points = document["points"] == document["max_points"];
    let is_correct = case.failing_item.is_none();
    let expected_exit_code = if is_correct { 0 } else { 1 };
    let is_as_expected = failing_item == case.failing_item
        && has_full_points == is_correct
        && output.exit_code == Some(expected_exit_code)
        && document["points"].is_number();
    if !is_as_expected {
        return Err(format!(
            "{program}: exit {:?}, first failing item {failing_item:?}\n{document:#}",
            output.exit_code
        ));
    }
    Ok(())
}

/// Returns the ID of the first item of a grade that did not pass.
fn first_failing_item(document: &Value) -> Option<&str> {
    let items = document["items"].as_array()?;
    items
        .iter()
        .filter(|item| item["verdict"] != "valid")
        .find_map(|item| item["id"].as_str())
}

#[test]
fn only_correct_programs_earn_full_points() {
    // A correct program needs the whole suite.
    let correct = [
        GradeCase::correct("vector-kv", "right_minimal"),
        GradeCase::correct("lww-kv", "right_node_id_ties"),
        GradeCase::correct("counter", "right_gossip"),
        GradeCase::correct("anti-entropy", "right_minimal"),
    ];
    let buggy = [
        GradeCase::buggy("lww-kv", "wrong_tie_keeps_mine", "ties"),
        GradeCase::buggy("vector-kv", "wrong_lexicographic", "concurrent"),
        GradeCase::buggy("counter", "wrong_naive", "cluster"),
        GradeCase::buggy("anti-entropy", "wrong_unsorted_hash", "equal-digests"),
    ];

    assert_all_parallel(&sample::select(correct, 4), check_grade);
    assert_all_parallel(&buggy, check_grade);
}
