//! The `lww-kv` workload: a last-write-wins key-value store, in which the greatest timestamp wins.

mod conflicts;
mod convergence;
mod entry;
mod generator;
mod keys;
mod overwrites;
mod pool;
mod register;
mod requests;
mod ties;
mod updated;
mod write_tracker;

use crate::client::generator::GeneratorFactory;
use crate::monitor::MonitorFactory;

/// The monitors of this workload, keyed by the names that workload files use.
pub(crate) const MONITORS: &[(&str, MonitorFactory)] = &[
    ("lww-kv/register", |_| {
        Box::<register::RegisterCheck>::default()
    }),
    ("lww-kv/updated", |setup| {
        let checks_ties = setup.options.is_check_enabled(ties::NAME);
        Box::new(updated::UpdatedCheck::new(checks_ties))
    }),
    ("lww-kv/ties", |setup| {
        Box::new(ties::TiesCheck::new(setup.node_ids.len()))
    }),
    ("lww-kv/convergence", |setup| {
        let checks_ties = setup.options.is_check_enabled(ties::NAME);
        Box::new(convergence::ConvergenceCheck::new(
            setup.final_read_nodes(),
            checks_ties,
        ))
    }),
];

/// Creates the operation generator of this workload.
pub(crate) const GENERATOR: GeneratorFactory = GeneratorFactory {
    create: |setup| Box::new(generator::LwwKvGenerator::new(setup)),
    options: &["key_count"],
};
