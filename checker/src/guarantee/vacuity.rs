//! Recognizes histories that every implementation would pass.

use crate::history::{EventKind, History, Op, Val};
use crate::level::Level;
use crate::models::{FailedCas, ModelKind, Settings};

/// The functions that never change the state.
const READS: [&str; 4] = ["read", "get", "contains", "peek"];

/// The functions that succeed in every state, and reveal it only if they return a value.
const BLIND_UPDATES: [&str; 6] = ["write", "put", "add", "append", "enqueue", "push"];

/// Returns the reason why `history` tests nothing, if that is so. Stops at the first update and the
/// first read, so it takes constant time for a typical history.
pub(super) fn find_reason(
    model: ModelKind,
    level: Level,
    settings: &Settings,
    history: &History,
) -> Option<&'static str> {
    let ops = &history.ops;
    if !ops.iter().any(|op| op.outcome == EventKind::Ok) {
        return Some("no operation succeeded");
    }
    if model == ModelKind::UniqueIds {
        return None;
    }

    // Final reads must agree even if nothing was written, as when nodes report a digest.
    let tests_agreement = || {
        level == Level::Eventual
            && model.is_plain_register()
            && history.origins.iter().any(|origin| origin.is_final)
    };
    if !has_possible_update(model, history) && !tests_agreement() {
        return Some("no update succeeded");
    }

    let has_value = |op: &Op| op.argument != Val::NULL || op.response != Val::NULL;
    if model.is_plain_register() && !ops.iter().any(has_value) {
        return Some("no operation has a `value`");
    }

    let has_read = ops
        .iter()
        .any(|op| reveals_state(op, model, settings, history));
    if !has_read {
        return Some("no read succeeded");
    }
    None
}

/// Returns whether some operation may have changed the state.
fn has_possible_update(model: ModelKind, history: &History) -> bool {
    let mut micro_ops = Vec::new();
    for op in &history.ops {
        if op.outcome == EventKind::Fail {
            continue;
        }

        let is_update = if model.is_transactional() {
            history.values.read_micro_ops(op.argument, &mut micro_ops);
            micro_ops.iter().any(|micro_op| !micro_op.is_read())
        } else {
            !READS.contains(&history.function_name(op))
        };
        if is_update {
            return true;
        }
    }
    false
}

/// Returns whether the result of an operation depends on the state.
fn reveals_state(op: &Op, model: ModelKind, settings: &Settings, history: &History) -> bool {
    let function = history.function_name(op);
    match op.outcome {
        EventKind::Ok if BLIND_UPDATES.contains(&function) => {
            let returns_value = op.response != Val::NULL && op.response != op.argument;
            returns_value && !model.is_plain_register()
        }
        EventKind::Ok => true,
        EventKind::Fail => function == "cas" && settings.failed_cas == FailedCas::Mismatch,
        _ => false,
    }
}
