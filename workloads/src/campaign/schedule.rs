//! Decides the order of a campaign's runs.
//!
//! Controls run first. After that, all programs get an equal share of time, so a slow program does
//! not starve the others. Within a program, cells that are more likely to fail get more runs.

use std::collections::{BTreeMap, VecDeque};

use super::plan::Campaign;

/// The queue of a campaign's remaining runs. A run is identified by its cell index and its index
/// within the cell.
#[derive(Debug)]
pub struct CampaignScheduler {
    /// One group per program. The group at index 0 holds all controls.
    groups: Vec<FairShareGroup>,
    queues: Vec<CellQueue>,
}

/// The cells that share one fair-share time budget.
#[derive(Debug, Clone, Default)]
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
    /// Schedules the runs for which `is_due(cell, run)` is true. Cells for which `is_suspect` is
    /// true, typically because they failed last time, start with a higher priority.
    pub fn new(
        campaign: &Campaign,
        is_due: impl Fn(usize, u32) -> bool,
        is_suspect: impl Fn(usize) -> bool,
    ) -> Self {
        let (mut group_indices, mut cells) = (BTreeMap::from([(None, 0)]), Vec::new());
        let mut groups = vec![FairShareGroup::default()];
        for (index, cell) in campaign.cells.iter().enumerate() {
            let program = cell.control.is_none().then_some(&cell.program.name);
            let group = *group_indices.entry(program).or_insert(groups.len());
            groups.resize(group_indices.len(), FairShareGroup::default());
            let remaining: VecDeque<u32> = (0..cell.planned_runs)
                .filter(|number| is_due(index, *number))
                .collect();
            groups[group].cells.extend(remaining.front().map(|_| index));
            cells.push(CellQueue {
                group,
                remaining,
                started: 0,
                failed: is_suspect(index).into(),
            });
        }
        Self {
            groups,
            queues: cells,
        }
    }

    /// Returns the number of runs that have not been started.
    #[must_use]
    pub fn remaining(&self) -> usize {
        self.queues.iter().map(|cell| cell.remaining.len()).sum()
    }

    /// Marks the next run as started and returns its `(cell, run)` indices. If `is_time_over` is
    /// set, only controls are eligible.
    ///
    /// Takes time linear in the number of programs plus the number of cells of the chosen program.
    pub fn start_next(&mut self, is_time_over: bool) -> Option<(usize, u32)> {
        let eligible = self
            .groups
            .iter_mut()
            .enumerate()
            .filter(|(index, group)| !group.cells.is_empty() && (*index == 0 || !is_time_over));
        let (_, group) = eligible
            .min_by_key(|(index, candidate)| (*index > 0, candidate.running, candidate.spent_ms))?;
        let cells = group.cells.iter().copied();
        let index = cells.min_by(|a, b| {
            self.queues[*b]
                .priority()
                .total_cmp(&self.queues[*a].priority())
        })?;
        let cell = &mut self.queues[index];
        let number = cell.remaining.pop_front()?;
        group
            .cells
            .retain(|other| *other != index || !cell.remaining.is_empty());
        group.running += 1;
        cell.started += 1;
        Some((index, number))
    }

    /// Records the result and the wall-clock duration of a run that `start_next` returned.
    pub fn finish_run(&mut self, cell: usize, has_failed: bool, wall_ms: u64) {
        let cell = &mut self.queues[cell];
        cell.failed += u32::from(has_failed);
        self.groups[cell.group].running -= 1;
        self.groups[cell.group].spent_ms += wall_ms;
    }
}
