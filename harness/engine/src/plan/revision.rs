//! Moves a plan to another version of its scenario.

use std::sync::Arc;

use workloads::Scenario;
use workloads::scenario::Layout;

use super::{Plan, PlanError};

impl Plan {
    /// Returns a copy that runs `scenario`, with the same faults and clients.
    ///
    /// # Errors
    ///
    /// Fails if the faults would hit other processes, or the options no longer fit.
    pub fn with_scenario(&self, scenario: &Arc<Scenario>) -> Result<Self, PlanError> {
        let mut plan = self.clone();
        plan.options.workload_text = scenario.run_options().workload_text;
        plan.layout = scenario.layout(&plan.options)?;

        if !process_names(&plan.layout).eq(process_names(&self.layout)) {
            let message = "a process was added, removed or renamed";
            return Err(PlanError::Invalid(message.to_owned()));
        }
        plan.validate()?;
        Ok(plan)
    }
}

fn process_names(layout: &Layout) -> impl Iterator<Item = (&String, Option<&str>)> {
    let names = layout.processes.iter().map(|process| process.name());
    layout.ids.iter().zip(names)
}
