//! Records the steps that led to each configuration, so that a linearization can be rebuilt.

use super::problem::OpId;

/// An arena of search steps, each linked to its predecessor. A disabled trail records nothing.
pub(crate) struct Trail {
    is_enabled: bool,
    steps: Vec<Step>,
}

/// A search step that linearized one operation.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Step {
    previous: u32,
    pub(crate) id: OpId,
    /// Number of events passed before this step.
    pub(crate) position: u32,
    /// The ID of the state after this step.
    pub(crate) state: u32,
}

impl Trail {
    /// The index that represents the empty path.
    pub(crate) const ROOT: u32 = u32::MAX;

    pub(crate) fn new(is_enabled: bool) -> Self {
        Self {
            is_enabled,
            steps: Vec::new(),
        }
    }

    /// Records a step that follows `previous` and returns its index, or `ROOT` if the trail is
    /// disabled.
    pub(crate) fn push(&mut self, previous: u32, id: OpId, position: usize, state: u32) -> u32 {
        if !self.is_enabled {
            return Self::ROOT;
        }
        self.steps.push(Step {
            previous,
            id,
            position: position as u32,
            state,
        });
        self.steps.len() as u32 - 1
    }

    /// Returns the steps from the root to `index`, or `None` if the trail is disabled.
    pub(crate) fn path(&self, mut index: u32) -> Option<Vec<Step>> {
        let mut steps = Vec::new();
        while index != Self::ROOT {
            let step = self.steps[index as usize];
            index = step.previous;
            steps.push(step);
        }
        steps.reverse();
        self.is_enabled.then_some(steps)
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.steps.capacity() * size_of::<Step>()
    }
}
