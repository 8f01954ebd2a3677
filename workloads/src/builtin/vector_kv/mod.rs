//! The `vector-kv` workload: a key-value store with vector clocks, which keeps concurrent values as
//! siblings.

mod anomalies;
mod clocks;
mod convergence;
mod generator;
mod key_history;
mod keys;
mod requests;
mod siblings;
mod wire;

use crate::client::generator::GeneratorFactory;
use crate::monitor::MonitorFactory;

/// The monitors of this workload, by the names that workload files use.
pub(crate) const MONITORS: &[(&str, MonitorFactory)] = &[
    ("vector-kv/siblings", |setup| {
        Box::new(siblings::SiblingsCheck::new(setup))
    }),
    ("vector-kv/convergence", |setup| {
        Box::new(convergence::ConvergenceCheck::new(setup.final_read_nodes()))
    }),
];

/// The constructor of this workload's generator.
pub(crate) const GENERATOR: GeneratorFactory = GeneratorFactory {
    create: |setup| Box::new(generator::VectorKvGenerator::new(setup)),
    options: &[],
};
