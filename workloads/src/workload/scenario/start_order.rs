//! Resolves the `after` keys, which order the first starts of processes.

use std::collections::BTreeSet;

use super::{Layout, Role, Scenario, ScenarioError, TaskPhase};
use crate::options::unknown_name_message;

impl Scenario {
    /// Fills in [`super::ProcessSpec::after`]. Fails if some process could never start.
    pub(super) fn apply_start_order(&self, layout: &mut Layout) -> Result<(), ScenarioError> {
        for index in 0..layout.processes.len() {
            let Some((table, _)) = layout.processes[index].table else {
                continue;
            };
            let to_error =
                |message| ScenarioError::new(format!("process.{table}"), "after", message);

            let mut is_listed = false;
            for name in &self.processes[table].after {
                // With `after = ["n0", "n1"]` on all nodes, they start in that order.
                if *name == layout.ids[index] {
                    is_listed = true;
                }
                let mut predecessors = find_predecessors(layout, name).map_err(to_error)?;
                predecessors.retain(|&other| {
                    let is_copy = layout.processes[other].table == layout.processes[index].table;
                    other != index && !(is_listed && is_copy)
                });
                layout.processes[index].after.extend(predecessors);
            }
            if waits_for_itself(layout, index) {
                let id = &layout.ids[index];
                return Err(to_error(format!(
                    "{id} would never start, because the order has a cycle"
                )));
            }
        }
        Ok(())
    }
}

/// Returns the processes with this name or ID.
fn find_predecessors(layout: &Layout, name: &str) -> Result<Vec<usize>, String> {
    let mut known = BTreeSet::new();
    let mut found = Vec::new();
    for (index, process) in layout.processes.iter().enumerate() {
        if process.role != Role::Server && !process.runs_in(TaskPhase::Setup) {
            continue;
        }
        let names = [
            layout.ids[index].as_str(),
            process.name().unwrap_or_default(),
        ];
        known.extend(names);
        if names.contains(&name) {
            found.push(index);
        }
    }

    if found.is_empty() {
        return Err(unknown_name_message(
            "server or setup task",
            name,
            known.into_iter(),
        ));
    }
    Ok(found)
}

fn waits_for_itself(layout: &Layout, process: usize) -> bool {
    let mut visited = BTreeSet::new();
    let mut pending = layout.processes[process].after.clone();
    while let Some(other) = pending.pop() {
        let is_new = visited.insert(other);
        if is_new {
            pending.extend(&layout.processes[other].after);
        }
    }
    visited.contains(&process)
}
