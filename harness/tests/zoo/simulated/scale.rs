//! Tests runs with large clusters.

use checker::Verdict;
use support::is_nightly;
use workloads::RunOptions;
use workloads::fault::Fault;
use workloads::options::Concurrency;

use crate::zoo::trial::{overall_verdict, run_trial, trial_options};

#[test]
fn large_cluster_converges_after_partition() {
    let node_count = if is_nightly() { 1_000 } else { 150 };
    let options = RunOptions {
        concurrency: Concurrency::PerNode(1),
        rate: 10.0,
        time_limit: 1.0,
        ..trial_options("g-set", node_count, &[Fault::Partition])
    };

    let report = run_trial("g-set", None, 1, options);

    assert_eq!(overall_verdict(&report), Verdict::Valid, "{report:?}");
    let messages = report.stats.messages;
    assert!(messages.servers > 2 * node_count as u64, "{messages:?}");
    assert!(messages.dropped > 0, "{messages:?}");
}
