//! The item of a workload's default suite that finds races between the handlers of one node.

use std::sync::Arc;

use super::{Item, ItemKind, RunItem, Seeds};
use crate::loader::scenarios::scenario_of;
use crate::options::Concurrency;
use crate::random::Seed;
use crate::workload::{CheckKind, Workload};

const ID: &str = "races";

/// Returns the item, if requests overlap on a node, and a model describes the state that they
/// share.
pub(super) fn item_for(workload: &Arc<Workload>) -> Option<Item> {
    let (models, others): (Vec<_>, Vec<_>) = workload
        .checks
        .iter()
        .partition(|check| matches!(check.kind, CheckKind::Guarantee(_)));
    if models.is_empty() || workload.checks.iter().any(|check| check.name == ID) {
        return None;
    }

    let mut options = scenario_of(workload).run_options();
    options.without = others.iter().map(|check| check.name.clone()).collect();
    options.nemesis.clear();
    options.rounds = None;
    options.explore = Some(4);
    // Any other task may depend on its load, such as on one client for each node.
    if workload.is_from_maelstrom() {
        options.concurrency = Concurrency::PerNode(4);
        options.time_limit /= 2.0;
    }
    if options.client_count() <= options.node_count {
        return None;
    }

    let seeds = Seeds::List(vec![Seed(1), Seed(2)]);
    Some(Item {
        id: ID.to_owned(),
        title: "Requests overlap, and threads switch at any lock".to_owned(),
        points: 5,
        program: None,
        visibility: None,
        kind: ItemKind::Run(Box::new(RunItem::new(options, seeds))),
    })
}
