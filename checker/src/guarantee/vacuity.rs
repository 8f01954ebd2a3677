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
    let mut micro_ops = Vec::new();
    let may_update = |op: &Op| match op.outcome {
        EventKind::Fail => false,
        _ if model.is_transactional() => {
            history.values.read_micro_ops(op.argument, &mut micro_ops);
            micro_ops.iter().any(|it| !it.is_read())
        }
        _ => !READS.contains(&history.function_name(op)),
    };
    let reveals_state = |op: &Op| match (op.outcome, history.function_name(op)) {
        (EventKind::Ok, name) if BLIND_UPDATES.contains(&name) => {
            ![Val::NULL, op.argument].contains(&op.response) && !model.is_plain_register()
        }
        (EventKind::Fail, "cas") => settings.failed_cas == FailedCas::Mismatch,
        (outcome, _) => outcome == EventKind::Ok,
    };
    // Final reads must agree even if nothing was written, as when nodes report a digest.
    let tests_agreement = || {
        level == Level::Eventual
            && model.is_plain_register()
            && history.origins.iter().any(|origin| origin.is_final)
    };
    if !history.ops.iter().any(|op| op.outcome == EventKind::Ok) {
        Some("no operation succeeded")
    } else if model == ModelKind::UniqueIds {
        None
    } else if !history.ops.iter().any(may_update) && !tests_agreement() {
        Some("no update succeeded")
    } else if model.is_plain_register()
        && history
            .ops
            .iter()
            .all(|op| [op.argument, op.response] == [Val::NULL; 2])
    {
        Some("no operation has a `value`")
    } else {
        (!history.ops.iter().any(reveals_state)).then_some("no read succeeded")
    }
}
