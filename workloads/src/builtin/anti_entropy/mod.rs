//! The `anti-entropy` workload, in which replicas compare digests of their sets before they
//! transfer any elements.

mod bandwidth;
mod convergence;
mod digest_check;
mod digests;
mod elements;
mod generator;
mod requests;
mod sync_check;
mod tracker;

use crate::client::generator::GeneratorFactory;
use crate::monitor::MonitorFactory;

/// The monitors of this workload, keyed by the names that workload files use.
pub(crate) const MONITORS: &[(&str, MonitorFactory)] = &[
    ("anti-entropy/digest", |_| {
        Box::<digest_check::DigestCheck>::default()
    }),
    ("anti-entropy/sync", |_| {
        Box::<sync_check::SyncCheck>::default()
    }),
    ("anti-entropy/transferred", |_| {
        Box::new(sync_check::SyncCheck::for_counts())
    }),
    ("anti-entropy/bandwidth", |setup| {
        Box::new(bandwidth::BandwidthCheck::new(setup.node_ids.len()))
    }),
    ("anti-entropy/convergence", |setup| {
        Box::new(convergence::ConvergenceCheck::new(setup))
    }),
];

/// Creates the operation generator of this workload.
pub(crate) const GENERATOR: GeneratorFactory = GeneratorFactory {
    create: |setup| Box::new(generator::AntiEntropyGenerator::new(setup)),
    options: &[],
};
