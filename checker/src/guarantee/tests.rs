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

    let error =
        Guarantee::new(ModelKind::Counter, Level::Causal).expect_err("counters have three levels");
    insta::assert_snapshot!(
        error,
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
        for level in Level::ALL {
            if Guarantee::new(model, level).is_ok() {
                continue;
            }

            let guarantee = Guarantee { model, level };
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
    assert_eq!(check(Level::Linearizable).verdict(), Verdict::Invalid);
    assert_eq!(check(Level::Regular).verdict(), Verdict::Invalid);
    let sequential = check(Level::Sequential);
    assert_eq!(sequential.verdict(), Verdict::Valid);
    insta::assert_snapshot!(sequential.summary, @"The history is sequentially consistent.");
}

proptest! {
    /// A linearizable history is also eventually consistent.
    #[test]
    fn linearizable_implies_eventual(values in prop::collection::vec(0..4i64, 1..6)) {
        for model in [ModelKind::GSet, ModelKind::Set] {
            let mut history = TestHistory::new();
            let mut elements: Vec<i64> = Vec::new();
            for (index, value) in values.iter().enumerate() {
                let node = ["n0", "n1"][index % 2];
                history.ok(node, "add", *value, ());
                if !elements.contains(value) {
                    elements.push(*value);
                }
                history.ok(node, "read", (), elements.clone());
            }

            history.start_final_phase();
            history.ok("n0", "read", (), elements.clone());
            history.ok("n1", "read", (), elements);

            let result = history.check(model, Level::Eventual);
            prop_assert_eq!(result.verdict(), Verdict::Valid, "{:?}", result);
        }
    }
}

/// The search cannot finish the first key.
#[test]
fn hard_key_does_not_delay_a_violation() {
    let event = |process: u32, kind: &str, key: u32, rest: &str| {
        format!("{{:process {process} :type :{kind} :key {key} {rest}}}\n")
    };
    let mut text = String::new();
    for value in 2..40 {
        text += &event(value, "invoke", 0, &format!(":f :push_back :value {value}"));
    }
    for key in [0, 0, 1] {
        text += &event(0, "invoke", key, ":f :pop_back :value 2");
        text += &event(0, "ok", key, ":f :pop_back :value 2");
    }

    let (history, _) = crate::history::read_edn(text.as_bytes());
    let report = ModelKind::Deque
        .check(&Settings::default(), &history, &Budget::DEFAULT)
        .expect("supported");
    assert_eq!(report.violations.len(), 1, "{report}");
    assert_eq!(report.undecided.len(), 0, "{report}");
    assert_eq!(report.notes.len(), 1, "{report}");
}
