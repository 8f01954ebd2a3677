//! Tests that checking a growing history finds every violation, and never reports one prematurely.

use crate::budget::Budget;
use crate::history::{History, read_edn};
use crate::models::{ModelKind, Settings};
use crate::report::{AnomalyKind, UnsupportedOp, Verdict};
use crate::testing::oracle::for_every_nth_case;
use crate::testing::random_history::{ObjectKind, build_history, generate_events};

fn check_prefix(model: ModelKind, history: &History) -> Result<Option<AnomalyKind>, UnsupportedOp> {
    let violation = model.check_prefix(&Settings::default(), history, &Budget::DEFAULT)?;
    Ok(violation.map(|violation| violation.kind))
}

fn check_edn(model: ModelKind, text: &str) -> Result<Option<AnomalyKind>, UnsupportedOp> {
    let (history, error) = read_edn(text.as_bytes());
    assert_eq!(error, None);
    check_prefix(model, &history)
}

#[test]
fn a_prefix_fails_exactly_if_the_whole_history_does() {
    for (kind, model) in [
        (ObjectKind::Cas, ModelKind::CasRegister),
        (ObjectKind::Counter, ModelKind::Counter),
        (ObjectKind::Stack, ModelKind::Stack),
        (ObjectKind::Bag, ModelKind::Queue),
        (ObjectKind::WholeSet, ModelKind::Set),
    ] {
        let mut verdicts = Vec::new();
        for_every_nth_case(375, |seed, random| {
            let events = generate_events(kind, random);
            let report = model.check(
                &Settings::default(),
                &build_history(&events),
                &Budget::DEFAULT,
            );
            let verdict = report.unwrap().verdict();

            let has_failing_prefix = (0..=events.len()).any(|length| {
                let prefix = build_history(&events[..length]);
                check_prefix(model, &prefix).unwrap().is_some()
            });

            assert_eq!(
                has_failing_prefix,
                verdict == Verdict::Invalid,
                "{model:?}, seed {seed}"
            );
            verdicts.push(verdict);
        });
        assert!(verdicts.contains(&Verdict::Valid), "{model:?}");
        assert!(verdicts.contains(&Verdict::Invalid), "{model:?}");
    }
}

#[test]
fn pending_drain_postpones_the_check() {
    let pending = "{:process 0 :type :invoke :f :drain}\n";
    assert_eq!(check_edn(ModelKind::Queue, pending), Ok(None));

    let completed = format!("{pending}{{:process 0 :type :ok :f :drain :value [7]}}");
    assert_eq!(
        check_edn(ModelKind::Queue, &completed),
        Ok(Some(AnomalyKind::UnexpectedValue))
    );

    let timed_out = format!("{pending}{{:process 0 :type :info :f :drain}}");
    assert!(check_edn(ModelKind::Queue, &timed_out).is_err());
}

#[test]
fn echoes_in_a_prefix_are_not_taken_for_offsets() {
    let text = "{:process 0 :type :invoke :f :append :value 1}
                {:process 0 :type :ok :f :append :value 1}
                {:process 0 :type :invoke :f :append :value 0}
                {:process 0 :type :ok :f :append :value 0}";
    assert_eq!(check_edn(ModelKind::Log, text), Ok(None));
}
