//! Tests of which levels each model supports, and of checking a history at a given level.

use proptest::prelude::*;

use super::*;
use crate::report::Verdict;
use crate::testing::TestHistory;

#[test]
fn validate_accepts_only_supported_levels() {
    for &model in ModelKind::ALL {
        for level in Level::CONSISTENCY {
            let is_supported = Guarantee::new(model, level).is_ok();
            assert_eq!(
                is_supported,
                Guarantee::supported_levels(model).contains(&level)
            );
        }
        assert!(Guarantee::new(model, model.default_level()).is_ok());
    }
    let unsupported = Guarantee {
        model: ModelKind::Counter,
        level: Level::Causal,
    };
    insta::assert_snapshot!(
        Guarantee::new(unsupported.model, unsupported.level).expect_err("counters have three levels"),
        @"the counter model does not support causal (supported: linearizable, bounded, eventual)"
    );
}

#[test]
fn unsupported_level_is_unknown() {
    let mut history = TestHistory::new();
    history.ok("n0", "add", 1, 1);
    history.start_final_phase();
    history.ok("n0", "read", (), 1);
    let history = history.into_history();
    for &model in ModelKind::ALL {
        let levels = Level::ALL.into_iter();
        let guarantees = levels.map(|level| Guarantee { model, level });
        for guarantee in
            guarantees.filter(|guarantee| Guarantee::new(guarantee.model, guarantee.level).is_err())
        {
            let report = guarantee.check(&Settings::default(), &history, &Budget::DEFAULT);
            let verdict = report.ok().map(|report| report.verdict());
            assert_eq!(verdict, Some(Verdict::Unknown), "{guarantee:?}");
        }
    }
}

#[test]
fn register_is_checked_at_requested_level() {
    let check = |level| {
        let mut history = TestHistory::new();
        history.ok("n0", "write", 1, 1);
        history.ok("n0", "write", 2, 2);
        history.ok("n1", "read", (), 1);
        history.check(ModelKind::Register, level)
    };
    assert_eq!(check(Level::Linearizable).verdict, Verdict::Invalid);
    assert_eq!(check(Level::Regular).verdict, Verdict::Invalid);
    let sequential = check(Level::Sequential);
    assert_eq!(sequential.verdict, Verdict::Valid);
    insta::assert_snapshot!(sequential.summary, @"The history is sequentially consistent.");
}

proptest! {
    /// A linearizable history is also eventually consistent.
    #[test]
    fn linearizable_implies_eventual(values in prop::collection::vec(0..4i64, 1..6)) {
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
            history.start_final_phase();
            history.ok("n0", "read", (), all.clone());
            history.ok("n1", "read", (), all);
            let result = history.check(model, Level::Eventual);
            prop_assert_eq!(result.verdict, Verdict::Valid, "{:?}", result);
        }
    }
}
