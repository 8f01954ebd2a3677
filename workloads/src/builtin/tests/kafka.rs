//! Tests the `committed-offsets` monitor of the `kafka` workload.

use checker::report::AnomalyKind::UncommittedOffset;

use super::script::Outcome::{Fail, Unknown};
use super::script::assert_outcomes;

#[test]
fn listed_offset_may_skip_only_committed_messages_and_gaps() {
    let cases = [
        ("n0 send@x 9 -> [1, 9]", Fail(UncommittedOffset)),
        ("n0 poll {x=0} -> {x=[[1, 9]]}", Fail(UncommittedOffset)),
        ("n0 send@x 9 -> [0, 9]", Unknown),
        ("n0 send@x 9 -> [2, 9]", Unknown),
        ("n0 send@y 9 -> [1, 9]", Unknown),
    ];
    let prefix = "n0 commit_offsets {x=0} -> {x=0}; n0 list_committed_offsets ['x'] -> {x=2}";
    assert_outcomes("kafka/committed-offsets", prefix, &cases);
}
