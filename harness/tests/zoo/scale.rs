//! Large clusters.

use checker::Verdict;
use workloads::RunOptions;
use workloads::options::{Concurrency, Fault};

use super::trial::{options, run, verdict};

#[test]
fn a_thousand_nodes_converge_after_a_partition() {
    let options = RunOptions {
        concurrency: Concurrency::PerNode(1),
        rate: 10.0,
        time_limit: 1.0,
        ..options("g-set", 1_000, &[Fault::Partition])
    };
    let judgement = run("g-set", None, 1, options);
    assert_eq!(verdict(&judgement), Verdict::Valid, "{judgement:?}");
    let messages = judgement.stats.messages;
    assert!(
        messages.servers > 2_000 && messages.dropped > 0,
        "{messages:?}"
    );
}
