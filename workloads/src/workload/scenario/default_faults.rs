//! The random faults of rounds and campaigns, unless the user lists others.

use super::{Scenario, TaskPhase, Transport};
use crate::fault::Fault;
use crate::options::RunOptions;

impl Scenario {
    /// Returns the faults that the workload requires the programs to survive, as far as they can
    /// affect a run with `node_count` nodes.
    #[must_use]
    pub fn default_faults(&self, node_count: usize) -> Vec<Fault> {
        let mut faults = self.required_faults();
        faults.retain(|&fault| self.is_affected_by(fault, node_count));
        faults
    }

    /// Returns the usual faults that could affect such a run, but that the workload rules out.
    #[must_use]
    pub fn excluded_faults(&self, node_count: usize) -> Vec<Fault> {
        let required = self.required_faults();
        let mut faults = Fault::defaults();
        faults.retain(|fault| self.is_affected_by(*fault, node_count) && !required.contains(fault));
        faults
    }

    /// Returns the kinds of random fault in a run with `options`.
    #[must_use]
    pub fn random_faults(&self, options: &RunOptions) -> Vec<Fault> {
        if options.nemesis.is_empty() && self.has_rounds(options) {
            self.default_faults(options.node_count)
        } else {
            options.nemesis.clone()
        }
    }

    /// A server behind an adapter only borrows the requests of a built-in workload. It is not a
    /// solution of that exercise, so it gets none of its allowances.
    fn required_faults(&self) -> Vec<Fault> {
        if let Some(faults) = &self.stated_faults {
            faults.clone()
        } else if self.adapter.is_some() && self.workload.options.workload_text.is_none() {
            Fault::defaults()
        } else {
            self.workload.faults.clone()
        }
    }

    pub(crate) fn is_affected_by(&self, fault: Fault, node_count: usize) -> bool {
        match fault {
            Fault::Duplicate if self.transport != Some(Transport::Stdio) => false,
            Fault::Command => self.has_phase(TaskPhase::Fault),
            // Maelstrom's protocol gives SIGTERM no meaning.
            _ if fault.is_graceful() => self.has_network(),
            _ => self.has_faulty_links(node_count) || fault.targets_nodes(),
        }
    }
}
