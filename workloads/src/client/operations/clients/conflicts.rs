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

/// Returns the variables that name the object of `op`, given those of each rule's groups.
fn object_variables<'a>(op: &OpDef, groups: &[&'a [VarName]]) -> BTreeSet<&'a str> {
    let is_drawn = |name: &str| op.variables.sources.iter().any(|(drawn, _)| drawn == name);
    let mut names = BTreeSet::from_iter(op.has_key().then_some("key"));
    for group in groups {
        // A counter in a group with the client or the sender is a sequence number.
        if group.iter().all(|name| is_drawn(name)) {
            names.extend(group.iter().map(VarName::as_str));
        }
    }
    names
}

impl Operations {
    /// Returns whether each conflict can have an object of its own.
    pub(crate) fn has_fresh_objects(&self, groups: &[&[VarName]], options: &RunOptions) -> bool {
        self.ops.iter().any(|op| {
            let objects = object_variables(op, groups);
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
        let objects = object_variables(op, &self.rule_groups);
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

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;
    use crate::RunSetup;
    use crate::loader::parse;
    use crate::random::Seed;

    /// Returns the requests of the three competitors in each of 100 conflicts. The request has a
    /// `slot` and a `value`, and `tables` complete the workload.
    fn list_conflicts(tables: &str) -> Vec<[Value; 3]> {
        let op = "[op.put]\ninvoke = { type = 'put', slot = '{slot}', value = '{value}' }";
        let workload = parse("test", &format!("{op}\n{tables}")).expect("a workload");
        let options = &workload.options;
        let node_ids = &options.node_ids();
        let mut generator = workload.generator(&RunSetup { options, node_ids });

        let random = &mut Seed(1).stream("ops");
        let mut request = |number: u64, position: usize| {
            let conflict = Conflict {
                number,
                seed: Seed(number),
                competitor: Some(position),
            };
            let slot = (number as usize * 3 + position) % options.client_count();
            let client = ClientContext {
                slot,
                node: slot % node_ids.len(),
                nodes_communicate: false,
            };
            let op = generator.conflict_op(&conflict, client, random);
            Value::from(op.expect("an operation").request.body)
        };
        (0..100)
            .map(|number| [0, 1, 2].map(|position| request(number, position)))
            .collect()
    }

    fn rule(per: &str) -> String {
        format!(
            "draw.slot = 'count'
            [rule.agreement]
            when = {{ type = 'put_ok', slot = '{{slot}}', value = '{{value}}' }}
            one = '{{value}}'
            per = {per}"
        )
    }

    #[test]
    fn counter_names_an_object_only_if_a_rule_groups_by_it_alone() {
        for (number, conflict) in (1..).zip(list_conflicts(&rule("['{slot}']"))) {
            assert!(conflict.iter().all(|request| request["slot"] == number));
        }

        // Each of the ten clients counts for itself.
        let requests = list_conflicts(&rule("['{src}', '{slot}']")).concat();
        for (position, request) in requests.iter().enumerate() {
            assert_eq!(request["slot"], position / 10 + 1);
        }
    }

    #[test]
    fn unique_integers_stay_unique_and_leave_their_range_only_for_a_domain() {
        let domain = "[domain]\nvalue = '-9999999999..9999999999'";
        for (tables, is_wide) in [("", false), (domain, true)] {
            let requests = list_conflicts(&format!("{}\n{tables}", rule("['{slot}']"))).concat();
            let values = requests.iter().map(|request| request["value"].as_i64());
            let values = BTreeSet::from_iter(values.flatten());

            assert_eq!(values.len(), requests.len());
            assert_eq!(values.first() < Some(&0), is_wide);
            assert_eq!(values.last() > Some(&(1 << 31)), is_wide);
        }
    }

    #[test]
    fn domain_must_be_a_range_of_a_drawn_integer() {
        for (domain, cause) in [
            ("value = '1-9'", "expected a range"),
            ("n = '1..9'", "no request"),
        ] {
            let text =
                format!("workload = {{ model = 'counter', level = 'eventual' }}\ndomain.{domain}");
            let errors = parse("test", &text).expect_err("an invalid domain");
            assert!(errors.to_string().contains(cause), "{errors}");
        }
    }
}
