//! Metamorphic tests for every model and level: names never matter, and observations always do.

mod histories;

use rand::RngExt;
use serde_json::{Value, json};

use super::Guarantee;
use crate::budget::Budget;
use crate::consistency::build_level_report;
use crate::history::{History, read_diagram, read_json_lines};
use crate::models::{ModelKind, Settings};
use crate::report::{Evidence, Report, Verdict};
use crate::testing::oracle::{SeededRng, for_every_nth_case, one_in};
use histories::{Step, correct_steps, random_steps, to_events};

/// Runs `test` on random histories of each model, at random levels.
fn for_each_history(test: impl Fn(Guarantee, Vec<Step>, &mut SeededRng)) {
    for_every_nth_case(1000, |_, random| {
        for &model in ModelKind::ALL {
            let levels = Guarantee::supported_levels(model);
            let level = levels[random.random_range(0..levels.len())];
            test(
                Guarantee { model, level },
                random_steps(model, random),
                random,
            );
        }
    });
}

fn to_text(events: &[Value]) -> String {
    let lines: Vec<String> = events.iter().map(Value::to_string).collect();
    lines.join("\n")
}

fn parse(text: &str) -> History {
    let (history, error) = read_json_lines(text.as_bytes());
    assert_eq!(error, None, "{text}");
    history
}

/// Returns the report, or `None` if an operation is not supported.
fn check(guarantee: Guarantee, history: &History) -> Option<Report> {
    let settings = Settings {
        is_complete: true,
        ..Settings::default()
    };
    guarantee.check(&settings, history, &Budget::DEFAULT).ok()
}

/// Asserts that two histories have the same verdict and evidence.
#[track_caller]
fn assert_equivalent(guarantee: Guarantee, original: &str, changed: &str) {
    let outcome = |text: &str| -> Option<(Verdict, Option<Evidence>)> {
        let report = check(guarantee, &parse(text))?;
        Some((report.verdict(), report.evidence()))
    };
    assert_eq!(
        outcome(original),
        outcome(changed),
        "{guarantee:?}\n{original}\n\n{changed}"
    );
}

/// Asserts that no entry point passes the history, or says that any level holds.
#[track_caller]
fn assert_never_passes(guarantee: Guarantee, history: &History, text: &str) {
    let settings = Settings::default();
    let by_model = guarantee.model.check(&settings, history, &Budget::DEFAULT);
    for report in check(guarantee, history).into_iter().chain(by_model) {
        assert_ne!(report.verdict(), Verdict::Valid, "{guarantee:?}\n{text}");
        let levels = report.levels.unwrap_or_default();
        assert_eq!(levels.strongest, [], "{guarantee:?}\n{text}");
    }

    if guarantee.model.is_plain_register() {
        let levels = build_level_report(history, &settings, None, &Budget::DEFAULT);
        assert_eq!(levels.unwrap_or_default().strongest, [], "{text}");
    }
}

fn all_guarantees(model: ModelKind) -> impl Iterator<Item = Guarantee> {
    let levels = Guarantee::supported_levels(model);
    levels.iter().map(move |&level| Guarantee { model, level })
}

/// Gives each step a random one of its function's names.
fn use_aliases(model: ModelKind, steps: &mut [Step], random: &mut SeededRng) {
    for step in steps {
        let mut rows = model.interface().rows().iter();
        let row = rows.find(|row| row.names.contains(&step.function));
        let names = row.expect("scripts use declared functions").names;
        step.function = names[random.random_range(0..names.len())];
    }
}

#[test]
fn correct_histories_pass_with_evidence() {
    for &model in ModelKind::ALL {
        let history = parse(&to_text(&to_events(&correct_steps(model))));
        for guarantee in all_guarantees(model) {
            let report = check(guarantee, &history).expect("the script is supported");
            assert_eq!(report.verdict(), Verdict::Valid, "{guarantee:?}: {report}");
        }
    }
}

#[test]
fn evidence_counts_only_observations() {
    // A drain has a result for each value, and one for the empty container.
    let weight = |step: &Step| u64::from(step.is_observation) + u64::from(step.function == "drain");
    for &model in ModelKind::ALL {
        let steps = correct_steps(model);
        let history = parse(&to_text(&to_events(&steps)));
        let level = model.default_level();

        let report = check(Guarantee { model, level }, &history).expect("the script is supported");

        let count = report.evidence().map(|evidence| evidence.count());
        assert_eq!(count, Some(steps.iter().map(weight).sum()), "{model:?}");
    }
}

#[test]
fn aliases_change_nothing() {
    for_each_history(|guarantee, mut steps, random| {
        let original = to_text(&to_events(&steps));
        use_aliases(guarantee.model, &mut steps, random);
        let renamed = to_text(&to_events(&steps));

        assert_equivalent(guarantee, &original, &renamed);
        if let Some(detected) = Guarantee::detect(&parse(&original)) {
            assert_eq!(
                Guarantee::detect(&parse(&renamed)),
                Some(detected),
                "{renamed}"
            );
        }
    });
}

#[test]
fn names_of_processes_keys_and_nodes_change_nothing() {
    // Messages abbreviate long names, which then look alike.
    let long_name = |infix: &str| format!("{0}{infix}{0}", "x".repeat(70));
    for_each_history(|guarantee, steps, random| {
        let original = to_text(&to_events(&steps));
        let [first, second] = if one_in(random, 2) {
            ["write", "read"].map(str::to_owned)
        } else {
            ["2", "1"].map(long_name)
        };

        let renamed = original
            .replace(r#""process":0"#, &format!(r#""process":"{first}""#))
            .replace(r#""process":1"#, &format!(r#""process":"{second}""#))
            .replace("key-a", &first)
            .replace("key-b", &second)
            .replace("node-0", &first)
            .replace("node-1", &second);
        assert_equivalent(guarantee, &original, &renamed);
    });
}

#[test]
fn extra_fields_change_nothing() {
    for_each_history(|guarantee, steps, random| {
        let mut events = to_events(&steps);
        let original = to_text(&events);
        for event in &mut events {
            match random.random_range(0..8) {
                0 => event["filler"] = "empty ".repeat(1_000).into(),
                1 | 2 => event["debug"] = json!({"type": "fail", "f": "read", "value": [1]}),
                3 | 4 => event["values"] = json!([1, null]),
                _ => {}
            }
        }
        assert_equivalent(guarantee, &original, &to_text(&events));
    });
}

#[test]
fn history_without_its_observations_never_passes() {
    for_each_history(|guarantee, mut steps, random| {
        use_aliases(guarantee.model, &mut steps, random);
        steps.retain(|step| !step.is_observation || one_in(random, 2));
        for step in steps.iter_mut().filter(|step| step.is_observation) {
            step.outcome = if one_in(random, 2) { "fail" } else { "info" };
            step.result = step.argument.clone();
        }

        let text = to_text(&to_events(&steps));
        assert_never_passes(guarantee, &parse(&text), &text);
    });
}

#[test]
fn results_that_show_nothing_never_pass() {
    let transfer = r#"transfer {"from":0,"to":1,"amount":5}"#;
    for (model, ops) in [
        (ModelKind::Register, "write null; read null"),
        (ModelKind::CasRegister, "write 1; cas [2,3] = false"),
        (ModelKind::Counter, "add 0; read 0"),
        (ModelKind::Counter, "r 0"),
        (ModelKind::GSet, "read []"),
        (ModelKind::Set, "remove 1; read []"),
        (ModelKind::Queue, "dequeue; drain = []"),
        (ModelKind::Stack, "top"),
        (ModelKind::Deque, "pop_back"),
        (ModelKind::Log, "poll 0 = null"),
        (ModelKind::Text, "put null; get null"),
        (ModelKind::CountingSemaphore, "release; acquire = false"),
        (ModelKind::UniqueIds, "generate = 1; generate = null"),
        (ModelKind::RwRegister, r#"txn [["w",1,null],["r",1,null]]"#),
        (
            ModelKind::Kafka,
            r#"send [["send",1,7]]; poll [["poll",{}]]"#,
        ),
        (
            ModelKind::Bank,
            &format!("{transfer}; read null; read {{}}"),
        ),
        (ModelKind::Bank, &format!("{transfer}; read [3,4]")),
        (
            ModelKind::Bank,
            &format!(r#"{transfer}; read {{"x":1}}; read {{"x":1}}"#),
        ),
    ] {
        let diagram = format!("0: |- {} -|", ops.replace(';', " -| |-"));
        let (history, error) = read_diagram(&diagram);
        assert_eq!(error, None, "{diagram}");

        for guarantee in all_guarantees(model) {
            assert!(check(guarantee, &history).is_some(), "{diagram}");
            assert_never_passes(guarantee, &history, &diagram);
        }
    }
}
