//! Conflicts between declarative operations.
//!
//! The requests of a conflict agree on the variables that name an object: `key`, and those by which
//! a rule groups its messages. They never leave the values that the workload file allows.

use std::collections::BTreeSet;

use super::{BoundOp, TemplateGenerator, choose};
use crate::client::conflict::Conflict;
use crate::client::generator::{ClientContext, GeneratedOp};
use crate::client::operations::definition::{OpDef, Operations};
use crate::client::operations::sources::ValueSource;
use crate::options::RunOptions;
use crate::random::RandomStream;
use crate::syntax::pattern::{OwnedBindings, VarName};
use crate::workload::{CheckKind, Workload};

/// Returns the variables that name the object of `op`.
fn object_variables<'a>(op: &OpDef, workload: &'a Workload) -> BTreeSet<&'a str> {
    let is_drawn = |name: &str| op.variables.sources.iter().any(|(drawn, _)| drawn == name);
    let mut names = BTreeSet::from_iter(op.has_key().then_some("key"));
    for check in &workload.checks {
        // A counter in a group with the client or the sender is a sequence number.
        if let CheckKind::Rule(rule) = &check.kind
            && rule.per.iter().all(|name| is_drawn(name))
        {
            names.extend(rule.per.iter().map(VarName::as_str));
        }
    }
    names
}

impl Operations {
    /// Returns whether each conflict can have an object of its own.
    pub(crate) fn has_fresh_objects(&self, workload: &Workload, options: &RunOptions) -> bool {
        self.ops.iter().any(|op| {
            let objects = object_variables(op, workload);
            let is_fresh = |(name, source): &(VarName, ValueSource)| match source {
                _ if !objects.contains(name.as_str()) => false,
                ValueSource::Count => true,
                ValueSource::Key => options.key_count.is_none(),
                ValueSource::Index => self.domains.contains_key(name.as_str()),
                _ => false,
            };
            op.variables.sources.iter().any(is_fresh)
        })
    }
}

impl TemplateGenerator<'_> {
    pub(super) fn start_conflict_op(
        &mut self,
        conflict: &Conflict,
        process: ClientContext,
        random: &mut RandomStream,
    ) -> Option<GeneratedOp> {
        let index = match conflict.competitor {
            Some(_) => self.choose_update(conflict, process.slot, random),
            None => None,
        };
        let index = index.or_else(|| self.choose_independent_op(process.slot, random))?;
        let bindings = self.bind_conflict(&self.operations.ops[index], conflict);
        let inherited = OwnedBindings::default();
        self.start_op(BoundOp { index, bindings }, inherited, process, random)
    }

    /// Chooses an update. In half of the conflicts, all competitors choose the same one.
    fn choose_update(
        &self,
        conflict: &Conflict,
        slot: usize,
        random: &mut RandomStream,
    ) -> Option<usize> {
        if self.slots[slot].read_share.is_some() {
            return None;
        }

        let shared = &mut conflict.shared("function");
        let is_same = shared.random_ratio(1, 2);
        let fraction = if is_same { shared } else { random }.next_f64();
        let updates = || {
            self.candidates(None, slot)
                .filter(|(_, op)| !op.is_read_only)
        };
        let total_share: f64 = updates().map(|(_, op)| op.share).sum();
        choose(updates(), fraction * total_share)
    }

    /// Returns the values that the conflict decides. The others are drawn as usual.
    fn bind_conflict(&mut self, op: &OpDef, conflict: &Conflict) -> OwnedBindings {
        let objects = object_variables(op, self.workload);
        let sources = &op.variables.sources;
        // A compare-and-set needs an object with a value.
        let is_fresh = !sources.iter().any(|(_, source)| source.reuses_values());

        let mut bindings = OwnedBindings::default();
        for (name, source) in sources {
            let domain = self.domains.and_then(|domains| domains.get(name.as_str()));
            let value = if objects.contains(name.as_str()) {
                self.sampler
                    .sample_object(source, name, conflict, domain, is_fresh)
            } else if conflict.competitor.is_some() {
                self.sampler.sample_twin(source, name, conflict, domain)
            } else {
                None
            };
            if let Some(value) = value {
                bindings.set(name, value);
            }
        }
        bindings
    }
}
