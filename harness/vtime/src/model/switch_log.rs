//! Records the switches of exploration, and the points that other threads pass during each.

use std::collections::BTreeMap;

use crate::switch::{Actor, Switch, SwitchPoint};

/// The number of switches after which the oldest are forgotten.
const MAX_SWITCHES: usize = 20_000;

const MAX_OVERTAKERS: usize = 2;
const MAX_POINTS_PER_OVERTAKER: usize = 10;

/// The position of a switch among all switches of a run.
pub(crate) type SwitchIndex = u64;

/// The latest switches of a run.
#[derive(Debug, Default)]
pub(crate) struct SwitchLog(BTreeMap<SwitchIndex, Switch>);

impl SwitchLog {
    pub(crate) fn push(&mut self, switch: Switch) -> SwitchIndex {
        let index = self.0.last_key_value().map_or(0, |(last, _)| last + 1);
        self.0.insert(index, switch);
        if self.0.len() > MAX_SWITCHES {
            self.0.pop_first();
        }
        index
    }

    /// Records that `actor` passed `point` during a switch.
    pub(crate) fn add_overtaker(&mut self, index: SwitchIndex, actor: Actor, point: &SwitchPoint) {
        let Some(Switch { overtakers, .. }) = self.0.get_mut(&index) else {
            return;
        };

        if let Some((_, points)) = overtakers.iter_mut().find(|(known, _)| *known == actor) {
            if points.len() < MAX_POINTS_PER_OVERTAKER && !points.contains(point) {
                points.push(point.clone());
            }
        } else if overtakers.len() < MAX_OVERTAKERS {
            overtakers.push((actor, vec![point.clone()]));
        }
    }

    /// Returns the switches, oldest first.
    pub(crate) fn to_vec(&self) -> Vec<Switch> {
        self.0.values().cloned().collect()
    }
}
