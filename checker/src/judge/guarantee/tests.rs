//! Guarantees by name, and the definition of eventual consistency against the rules.

use proptest::prelude::*;

use super::*;
use crate::Verdict;
use crate::run::test_history::TestHistory;

#[test]
fn every_model_is_judged_at_its_levels_only() {
    for model in ModelKind::ALL {
        for level in Level::ALL {
            let is_known = Guarantee { model, level }.check().is_ok();
            assert_eq!(is_known, Guarantee::levels(model).contains(&level));
            assert!(is_known || level != Level::Linearizable, "{model:?}");
        }
    }
    let unknown = Guarantee {
        model: ModelKind::Counter,
        level: Level::Causal,
    };
    insta::assert_snapshot!(
        unknown.check().expect_err("counters have two levels"),
        @"the counter model does not support causal (supported: linearizable, eventual)"
    );
}

#[test]
fn a_register_is_judged_by_the_level_asked_for() {
    let judge = |level| {
        let mut history = TestHistory::new();
        history.ok("n0", "write", 1, 1);
        history.ok("n0", "write", 2, 2);
        history.ok("n1", "read", (), 1);
        history.judge(ModelKind::Register, level)
    };
    assert_eq!(judge(Level::Linearizable).verdict, Verdict::Invalid);
    assert_eq!(judge(Level::Regular).verdict, Verdict::Invalid);
    let sequential = judge(Level::Sequential);
    assert_eq!(sequential.verdict, Verdict::Valid);
    assert_eq!(
        sequential.summary,
        "The history is sequentially consistent."
    );
}

proptest! {
    /// A history that a single copy explains is eventually consistent too.
    #[test]
    fn eventual_is_implied_by_linearizable(values in prop::collection::vec(0..4i64, 1..6)) {
        for model in [ModelKind::GSet, ModelKind::Set] {
            let mut history = TestHistory::new();
            let mut all: Vec<i64> = Vec::new();
            for (n, value) in values.iter().enumerate() {
                let node = ["n0", "n1"][n % 2];
                history.ok(node, "add", *value, ());
                if !all.contains(value) {
                    all.push(*value);
                }
                history.ok(node, "read", (), all.clone());
            }
            history.finally();
            history.ok("n0", "read", (), all.clone());
            history.ok("n1", "read", (), all);
            let result = history.judge(model, Level::Eventual);
            prop_assert_eq!(result.verdict, Verdict::Valid, "{:?}", result);
        }
    }
}
