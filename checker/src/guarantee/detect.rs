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
    let (mut micro_ops, mut model) = (Vec::new(), None);
    for op in &history.ops {
        history.values.read_micro_ops(op.argument, &mut micro_ops)?;
        match micro_ops
            .iter()
            .find(|it| !it.is_read())
            .map(|it| it.function)
        {
            Some(MicroFunction::Append) => return Some(ModelKind::ListAppend),
            Some(_) => return Some(ModelKind::RwRegister),
            None => {}
        }
        // If nothing is written, the results of the reads decide.
        history.values.read_micro_ops(op.response, &mut micro_ops);
        let has_list = micro_ops
            .iter()
            .any(|it| history.values.list_items(it.value).is_some());
        model = model.or(has_list.then_some(ModelKind::ListAppend));
    }
    model.or(history
        .functions
        .iter()
        .any(|it| &**it == "txn")
        .then_some(ModelKind::RwRegister))
}

fn detect_object(history: &History) -> Option<ModelKind> {
    let functions: BTreeSet<&str> = history.functions.iter().map(|name| &**name).collect();
    let has_list_reads = || {
        let mut reads = history
            .ops
            .iter()
            .filter(|op| history.function_name(op) == "read");
        reads.find_map(|op| match (op.outcome, op.response.as_integer()) {
            (EventKind::Ok, Some(_)) => Some(false),
            _ => history.values.list_items(op.response).map(|_| true),
        })
    };
    Some(match functions.into_iter().collect::<Vec<_>>()[..] {
        ["read", "write"] | ["r", "w"] => ModelKind::Register,
        ["cas", "read"] | ["cas", "read", "write"] => ModelKind::CasRegister,
        ["broadcast", "read"] => ModelKind::GSet,
        ["add", "read"] if has_list_reads()? => ModelKind::GSet,
        ["add", "read"] => ModelKind::Counter,
        ["read", "transfer"] => ModelKind::Bank,
        ["acquire", "release"] => ModelKind::Mutex,
        ref all if all.contains(&"poll") && (all.contains(&"send") || all.contains(&"txn")) => {
            ModelKind::Kafka
        }
        ["generate"] => ModelKind::UniqueIds,
        _ => return None,
    })
}
