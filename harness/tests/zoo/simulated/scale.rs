//! Tests runs with large clusters.

use checker::Verdict;
use workloads::RunOptions;
use workloads::fault::Fault;
use workloads::options::Concurrency;

use crate::zoo::trial::{overall_verdict, run_trial, trial_options};

#[test]
fn thousand_nodes_converge_after_partition() {
    let options = RunOptions {
        concurrency: Concurrency::PerNode(1),
        rate: 10.0,
        time_limit: 1.0,
        ..trial_options("g-set", 1_000, &[Fault::Partition])
    };

    let report = run_trial("g-set", None, 1, options);

    assert_eq!(overall_verdict(&report), Verdict::Valid, "{report:?}");
    let messages = report.stats.messages;
    assert!(messages.servers > 2_000, "{messages:?}");
    assert!(messages.dropped > 0, "{messages:?}");
}
