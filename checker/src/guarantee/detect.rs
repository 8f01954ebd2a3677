//! Infers the model of a history from its functions and values.

use std::collections::BTreeSet;

use super::Guarantee;
use crate::history::{EventKind, History, MicroFunction};
use crate::level::Level;
use crate::models::ModelKind;

impl Guarantee {
    /// Returns the guarantee that a history is evidently about, or `None` if several are plausible.
    /// For example, `enqueue` and `dequeue` do not reveal whether a queue promises FIFO order.
    ///
    /// The level is the model's default, except for Maelstrom's sets and counters. Their final
    /// reads show that they are eventually consistent.
    #[must_use]
    pub fn detect(history: &History) -> Option<Self> {
        let model = detect_transactions(history).or_else(|| detect_object(history))?;
        let has_final_reads = history.origins.iter().any(|origin| origin.is_final);
        let level = match model {
            ModelKind::GSet | ModelKind::Counter if has_final_reads => Level::Eventual,
            _ => model.default_level(),
        };
        Some(Self { model, level })
    }
}

fn detect_transactions(history: &History) -> Option<ModelKind> {
    let mut micro_ops = Vec::new();
    let mut has_list_reads = false;
    for op in &history.ops {
        history.values.read_micro_ops(op.argument, &mut micro_ops)?;
        if let Some(write) = micro_ops.iter().find(|micro_op| !micro_op.is_read()) {
            return match write.function {
                MicroFunction::Append => Some(ModelKind::ListAppend),
                _ => Some(ModelKind::RwRegister),
            };
        }

        // If nothing is written, the results of the reads decide.
        history.values.read_micro_ops(op.response, &mut micro_ops);
        has_list_reads |= micro_ops
            .iter()
            .any(|read| history.values.list_items(read.value).is_some());
    }

    if has_list_reads {
        Some(ModelKind::ListAppend)
    } else if history.functions.iter().any(|name| &**name == "txn") {
        Some(ModelKind::RwRegister)
    } else {
        None
    }
}

fn detect_object(history: &History) -> Option<ModelKind> {
    let functions: BTreeSet<&str> = history.functions.iter().map(|name| &**name).collect();
    if functions.contains("poll") && (functions.contains("send") || functions.contains("txn")) {
        return Some(ModelKind::Kafka);
    }

    let sorted_functions: Vec<&str> = functions.into_iter().collect();
    match sorted_functions[..] {
        ["read", "write"] | ["r", "w"] => Some(ModelKind::Register),
        ["cas", "read"] | ["cas", "read", "write"] => Some(ModelKind::CasRegister),
        ["broadcast", "read"] => Some(ModelKind::GSet),
        ["add", "read"] => detect_set_or_counter(history),
        ["read", "transfer"] => Some(ModelKind::Bank),
        ["acquire", "release"] => Some(ModelKind::Mutex),
        ["generate"] => Some(ModelKind::UniqueIds),
        _ => None,
    }
}

/// Distinguishes a set from a counter by the first read that returned a list or an integer.
fn detect_set_or_counter(history: &History) -> Option<ModelKind> {
    for op in &history.ops {
        if history.function_name(op) != "read" {
            continue;
        }
        if op.outcome == EventKind::Ok && op.response.as_integer().is_some() {
            return Some(ModelKind::Counter);
        }
        if history.values.list_items(op.response).is_some() {
            return Some(ModelKind::GSet);
        }
    }
    None
}
