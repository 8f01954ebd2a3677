//! Tests for models that have no fast path and always use the search.

use super::*;

/// Returns whether the history in a timeline diagram is linearizable with respect to `model`.
fn is_valid(model: ModelKind, diagram: &str) -> bool {
    let (history, error) = read_diagram(diagram);
    assert_eq!(error, None);
    let settings = Settings {
        permits: 2,
        ..Settings::default()
    };
    let report = model.check(&settings, &history, &Budget::DEFAULT);
    report.expect("the model supports all operations").verdict() == Verdict::Valid
}

#[test]
fn string_preserves_append_order() {
    let is_valid_read = |value: &str| {
        is_valid(
            ModelKind::Text,
            &format!(
                "
                0: |- append \"a\" -|                   |- get null = {value} -|
                1:                  |- append \"b\" -|
                2:                  |- append \"c\" -|
                "
            ),
        )
    };

    assert!(is_valid_read("\"abc\""));
    assert!(is_valid_read("\"acb\""));
    assert!(!is_valid_read("\"bac\""));
    assert!(!is_valid_read("\"ab\""));
    assert!(!is_valid_read("null"));
}

#[test]
fn deque_pops_from_both_ends() {
    let pushed = "0: |- push_back 1 -| |- push_back 2 -| |- push_front 3 -|";
    let deque = |rest: &str| is_valid(ModelKind::Deque, &format!("{pushed} {rest}"));
    assert!(deque(
        "|- pop_front null = 3 -| |- pop_back null = 2 -| |- pop_back null = 1 -|"
    ));
    assert!(deque("|- pop_back null = 2 -|"));
    assert!(!deque("|- pop_back null = 1 -|"));
    assert!(!deque("|- pop_front null = null -|"));
}

#[test]
fn reentrant_mutex_needs_one_release_per_acquire() {
    let nested = "0: |- acquire -| |- acquire -| |- release -|";
    assert!(is_valid(ModelKind::ReentrantMutex, nested));
    assert!(!is_valid(ModelKind::Mutex, nested));
    let other = format!("{nested}\n1:                                              |- acquire -|");
    assert!(!is_valid(ModelKind::ReentrantMutex, &other));
}

#[test]
fn any_process_can_release_counting_semaphore() {
    let diagram = "
        0: |- acquire -| |- acquire -|
        1:                              |- release -| |- acquire -|
        ";
    assert!(is_valid(ModelKind::CountingSemaphore, diagram));
    assert!(!is_valid(ModelKind::Semaphore, diagram));
    let three = "0: |- acquire -| |- acquire -| |- acquire -|";
    assert!(!is_valid(ModelKind::CountingSemaphore, three));
}
