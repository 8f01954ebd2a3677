//! Checks that correct programs pass on one node and in a cluster under faults, and that they earn
//! full points.

use support::is_nightly;

use super::case::{TestCase, passing_case};
use super::run::{assert_all_parallel, check_case, grade};

const FAULT_FLAGS: [(&str, &str); 4] = [
    ("--nemesis", "partition,loss,duplicate,reorder,delay,pause"),
    ("--nemesis-interval", "0.5"),
    ("--time-limit", "3"),
    ("--recovery", "10"),
];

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
    let mut cases: Vec<TestCase> = correct_cases()
        .into_iter()
        .map(TestCase::single_node)
        .collect();
    let naive = [
        "counter/wrong_naive.py",
        "general/right_naive_alone.py",
        "general/right_answers_twice.py",
    ];
    cases.extend(naive.map(|program| passing_case("g-counter", program).single_node()));
    let spellings = "general/right_other_spellings.py";
    cases.push(passing_case("broadcast", spellings).single_node());
    cases.push(
        passing_case("g-counter", spellings)
            .single_node()
            .flag("--", "counter"),
    );
    assert_all_parallel(&cases, check_case);
}

#[test]
fn correct_programs_pass_under_faults() {
    let with_faults = |case: TestCase| {
        FAULT_FLAGS
            .iter()
            .fold(case, |case, (f, v)| case.flag(f, v))
    };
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

#[test]
fn only_correct_programs_earn_full_points() {
    // Each row is (suite, correct program, buggy program, first item that the buggy program fails).
    let rows = [
        (
            "lww-kv",
            "right_node_id_ties",
            "wrong_tie_keeps_mine",
            "ties",
        ),
        (
            "vector-kv",
            "right_minimal",
            "wrong_lexicographic",
            "concurrent",
        ),
        ("counter", "right_gossip", "wrong_naive", "cluster"),
        (
            "anti-entropy",
            "right_minimal",
            "wrong_unsorted_hash",
            "equal-digests",
        ),
    ];
    let correct_rows = rows.map(|(suite, program, _, _)| (suite, program, None));
    let buggy_rows = rows.map(|(suite, _, program, item)| (suite, program, Some(item)));
    let all = [correct_rows, buggy_rows].concat();
    assert_all_parallel(&all, |(suite, program, failing)| {
        // The gate runs only the item that a buggy program must fail.
        let only = failing
            .filter(|_| !is_nightly())
            .map_or(Vec::new(), |item| vec!["--item", item]);
        let (exit, document) = grade(suite, &format!("{suite}/{program}.py"), &only);
        let items = document["items"].as_array().into_iter().flatten();
        let first = items
            .filter(|item| item["verdict"] != "valid")
            .find_map(|item| item["id"].as_str());
        let full = document["points"] == document["max_points"];
        let expected_exit = i32::from(failing.is_some());
        let as_expected = first == *failing
            && full == failing.is_none()
            && exit == Some(expected_exit)
            && document["points"].is_number();
        as_expected.then_some(()).ok_or_else(|| {
            format!("{suite} {program}: exit {exit:?}, first failing item {first:?}\n{document:#}")
        })
    });
}
