//! Decides the order of a campaign's runs.
//!
//! Controls run first. After that, all programs get an equal share of time, so a slow program does
//! not starve the others. Within a program, cells that are more likely to fail get more runs.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::plan::Campaign;

/// The index of the group that holds all controls.
const CONTROL_GROUP: usize = 0;

/// The queue of a campaign's remaining runs. A run is identified by its cell index and its index
/// within the cell.
#[derive(Debug)]
pub struct CampaignScheduler {
    /// The group of the controls, followed by one group per program.
    groups: Vec<FairShareGroup>,
    queues: Vec<CellQueue>,
}

/// The cells that share one fair-share time budget.
#[derive(Debug, Default)]
struct FairShareGroup {
    /// The indices of the cells that have runs left.
    cells: Vec<usize>,
    running: u32,
    spent_ms: u64,
}

#[derive(Debug, Default)]
struct CellQueue {
    group: usize,
    remaining: VecDeque<u32>,
    started: u32,
    failed: u32,
}

impl CellQueue {
    /// Returns the estimated failure probability (Laplace's rule of succession), divided by one
    /// more than the number of runs started.
    fn priority(&self) -> f64 {
        f64::from(self.failed + 1) / f64::from(self.started + 2) / f64::from(self.started + 1)
    }
}

impl CampaignScheduler {
    /// Schedules the runs for which `is_due(cell, run)` is true. The `retests`, which have failed
    /// before, come first and give their cells a higher priority. They may have any number.
    pub fn new(
        campaign: &Campaign,
        is_due: impl Fn(usize, u32) -> bool,
        retests: &BTreeSet<(usize, u32)>,
    ) -> Self {
        let mut groups = vec![FairShareGroup::default()];
        let mut group_of_program = BTreeMap::new();
        let mut queues = Vec::new();
        for (index, cell) in campaign.cells.iter().enumerate() {
            let group = if cell.control.is_some() {
                CONTROL_GROUP
            } else {
                *group_of_program
                    .entry(cell.program.name.as_str())
                    .or_insert(groups.len())
            };
            if group == groups.len() {
                groups.push(FairShareGroup::default());
            }

            let first = retests.range((index, 0)..(index + 1, 0));
            let is_suspect = first.clone().next().is_some();
            let others = (0..cell.planned_runs).filter(|run| !retests.contains(&(index, *run)));
            let remaining: VecDeque<u32> = first
                .map(|(_, number)| *number)
                .chain(others)
                .filter(|number| is_due(index, *number))
                .collect();
            if !remaining.is_empty() {
                groups[group].cells.push(index);
            }
            queues.push(CellQueue {
                group,
                remaining,
                started: 0,
                failed: is_suspect.into(),
            });
        }
        Self { groups, queues }
    }

    /// Drops the remaining runs of a cell.
    pub fn close(&mut self, cell: usize) {
        let queue = &mut self.queues[cell];
        queue.remaining.clear();
        self.groups[queue.group]
            .cells
            .retain(|other| *other != cell);
    }

    /// Returns the number of runs that have not been started.
    #[must_use]
    pub fn remaining(&self) -> usize {
        self.queues.iter().map(|queue| queue.remaining.len()).sum()
    }

    /// Marks the next run as started and returns its `(cell, run)` indices. If `is_time_over` is
    /// set, only controls are eligible.
    ///
    /// Takes time linear in the number of programs plus the number of cells of the chosen program.
    pub fn start_next(&mut self, is_time_over: bool) -> Option<(usize, u32)> {
        let group = if !self.groups[CONTROL_GROUP].cells.is_empty() {
            &mut self.groups[CONTROL_GROUP]
        } else if is_time_over {
            return None;
        } else {
            self.groups
                .iter_mut()
                .filter(|group| !group.cells.is_empty())
                .min_by_key(|group| (group.running, group.spent_ms))?
        };

        // Take the first cell with the highest priority. `max_by` would take the last.
        let priority = |cell: &usize| self.queues[*cell].priority();
        let cell = *group
            .cells
            .iter()
            .min_by(|left, right| priority(right).total_cmp(&priority(left)))?;

        let queue = &mut self.queues[cell];
        let number = queue.remaining.pop_front()?;
        if queue.remaining.is_empty() {
            group.cells.retain(|other| *other != cell);
        }
        group.running += 1;
        queue.started += 1;
        Some((cell, number))
    }

    /// Records the result and the wall-clock duration of a run that `start_next` returned.
    pub fn finish_run(&mut self, cell: usize, has_failed: bool, wall_ms: u64) {
        let queue = &mut self.queues[cell];
        if has_failed {
            queue.failed += 1;
        }

        let group = &mut self.groups[queue.group];
        group.running -= 1;
        group.spent_ms += wall_ms;
    }
}
