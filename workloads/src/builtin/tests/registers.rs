//! Tests the monitors of compare-and-set registers and of the timestamp oracle.

use checker::report::AnomalyKind::*;

use super::script::Outcome::{Fail, Pass, Unknown};
use super::script::assert_outcomes;

#[test]
fn cas_must_succeed_while_the_key_holds_its_value() {
    let refused = Fail(RefusedCas);
    let cases = [
        ("n1 cas@x [1, 2] -> fail {code=20}", refused),
        ("n1 cas@x [1, 2] -> fail {code=22}; n0 read@x -> 1", refused),
        ("n1 cas@x [1, 2] -> fail {code=22}; n0 read@x -> 3", Pass),
        ("n1 cas@x [1, 2] -> fail {code=11}; n0 read@x -> 1", Pass),
        ("n1 cas@y [1, 2] -> fail {code=20}", Pass),
    ];
    let prefix = "n0 cas@z [1, 2] -> [1, 2]; n0 write@x 1 -> 1";
    assert_outcomes("cas/linearizable", prefix, &cases);
    // Sequential consistency does not order the operations of different clients.
    let allowed = cases.map(|(script, _)| (script, Pass));
    assert_outcomes("cas/sequential", prefix, &allowed);
}

#[test]
fn timestamps_increase_across_nodes() {
    let cases = [
        ("n1 ts -> 9", Pass),
        ("n1 ts -> 5", Fail(TimestampRegress)),
        ("n1 ts -> 9; n0 ts -> 7", Fail(TimestampRegress)),
        ("n1 ts -> timeout", Unknown),
    ];
    assert_outcomes("lin-tso", "n0 ts -> 5", &cases);
}
