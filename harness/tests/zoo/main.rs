//! Every broken node is caught, and every correct one passes, over many seeds.
//!
//! Most of them run in this process under a simulated clock: hundreds of runs take seconds. The
//! same nodes also run as `processes`, in virtual time.

mod logs;
mod maelstrom;
mod processes;
mod raft_model;
mod raft_rules;
mod scale;
#[path = "../exact/skip.rs"]
mod skip;
mod transactions;
mod trial;

use checker::Verdict;
use harness::run::simulate;
use nodes::NODES;
use workloads::options::Fault;
use workloads::random::Seed;
use workloads::run_checks::Judgement;

use trial::{SEEDS, catches, options, run};

/// The number of random cases of a test, unless `PROPTEST_CASES` asks for more.
fn cases(usual: usize) -> usize {
    let asked = std::env::var("PROPTEST_CASES").ok();
    usual.max(asked.and_then(|text| text.parse().ok()).unwrap_or(0))
}

/// What a check says of a correct node. Cycles among transactions are not looked for.
fn right_verdict(check: &str) -> Verdict {
    match check {
        "isolation" => Verdict::Unknown,
        _ => Verdict::Valid,
    }
}

fn complaints(judgement: &Judgement) -> Vec<String> {
    let bad = judgement
        .checks
        .iter()
        .filter(|c| c.verdict != right_verdict(&c.name));
    bad.map(|c| format!("{} is {}: {}", c.name, c.verdict, c.summary))
        .collect()
}

/// Every single fault, none, and all together.
fn fault_sets(node_count: usize) -> Vec<Vec<Fault>> {
    let possible = |f: &Fault| match f {
        Fault::Kill | Fault::Pause | Fault::Skew => true,
        _ => node_count > 1,
    };
    let all: Vec<Fault> = Fault::ALL.iter().copied().filter(possible).collect();
    let mut sets: Vec<Vec<Fault>> = all.iter().map(|f| vec![*f]).collect();
    sets.push(Vec::new());
    sets.push(all);
    sets
}

fn passes(node: &str) {
    // The rules of Raft need messages, so one node is tested as lin-kv. Of two nodes under all
    // faults no majority is left.
    let node_counts: &[usize] = match node {
        "raft" => &[3, 5],
        "lin-kv" => &[1, 4],
        _ => &[1, 2, 3, 5],
    };
    for &node_count in node_counts {
        for faults in fault_sets(node_count) {
            for seed in 0..4 {
                let judgement = run(node, None, seed, options(node, node_count, &faults));
                let complaints = complaints(&judgement);
                assert!(
                    complaints.is_empty(),
                    "{node}, {node_count} nodes, {faults:?}, seed {seed}: {complaints:#?}"
                );
            }
        }
    }
}

fn is_caught(node: &str) {
    let bugs = trial::bugs_of(node);
    assert!(bugs.len() >= 3, "{node} has only {} bugs", bugs.len());
    let escaped: Vec<&str> = bugs
        .iter()
        .filter(|b| !(0..SEEDS).any(|seed| catches(b, seed)))
        .map(|b| b.name)
        .collect();
    assert!(
        escaped.is_empty(),
        "{node}: not caught by {SEEDS} seeds: {escaped:?}"
    );
}

macro_rules! zoo {
    ($($test:ident = $node:literal,)+) => {
        $(mod $test {
            #[test]
            fn the_reference_passes_under_every_fault() {
                super::passes($node);
            }

            #[test]
            fn every_bug_is_caught() {
                super::is_caught($node);
            }
        })+

        #[test]
        fn every_node_is_in_this_zoo() {
            let here = [$($node,)+];
            assert!(NODES.iter().all(|n| here.contains(&n.name)));
        }
    };
}

zoo! {
    echo = "echo",
    unique_ids = "unique-ids",
    broadcast = "broadcast",
    g_set = "g-set",
    g_counter = "g-counter",
    pn_counter = "pn-counter",
    lin_kv = "lin-kv",
    raft = "raft",
    kafka = "kafka",
    txn_list_append = "txn-list-append",
    txn_rw_register = "txn-rw-register",
    lww_kv = "lww-kv",
    vector_kv = "vector-kv",
    anti_entropy = "anti-entropy",
    seq_kv = "seq-kv",
    lww_kv_service = "lww-kv-service",
    lin_tso = "lin-tso",
}

/// The figures of a check in a run of the reference node.
fn figures(node: &str, check: &str) -> impl Fn(&str) -> f64 {
    let judgement = run(node, None, 1, options(node, 3, &[]));
    let mut checks = judgement.checks.into_iter();
    let found = checks.find(|result| result.name == check).expect(check);
    move |name| found.figures[name].as_f64().expect("a number")
}

#[test]
fn vector_clocks_that_clients_send_are_in_every_relation() {
    let figure = figures("vector-kv", "siblings");
    let puts = ["puts_dominating", "puts_dominated", "puts_concurrent"].map(&figure);
    for share in puts.map(|count| count / puts.iter().sum::<f64>()) {
        assert!((0.15..0.5).contains(&share), "{puts:?}");
    }
    assert!(figure("siblings_max") >= 3.0);
}

#[test]
fn digests_that_match_save_bytes() {
    let figure = figures("anti-entropy", "sync");
    assert!(figure("syncs_with_match") > 0.0 && figure("bytes_sent") > 0.0);
    let saved = figure("bytes_full_state") - figure("bytes_sent");
    assert_eq!(figure("bytes_saved"), saved);
}

#[test]
fn the_same_seed_gives_the_same_run_and_another_seed_another() {
    let trace = |seed: u64| {
        let mut lines = Vec::new();
        let faults = [Fault::Partition, Fault::Kill, Fault::Loss];
        let mut watcher = |event: &workloads::Event| lines.push(format!("{event:?}"));
        simulate(
            "echo",
            None,
            Seed(seed),
            options("echo", 3, &faults),
            &mut watcher,
        )
        .expect("the run can be made");
        lines
    };
    let one = trace(1);
    assert!(one.len() > 1000, "only {} events", one.len());
    assert_eq!(one, trace(1));
    assert_ne!(one, trace(2));
}
