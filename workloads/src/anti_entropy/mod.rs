//! `anti-entropy`: sets that are compared by a digest before they are sent.

mod clients;
mod convergence;
mod digest_check;
mod digests;
mod elements;
mod knowledge;
mod sync_check;
mod traffic;

use crate::generator::NewGenerator;
use crate::monitor::NewMonitor;

/// Its monitors, by their names in workload files.
pub(crate) const MONITORS: &[(&str, NewMonitor)] = &[
    ("anti-entropy/digest", |_| {
        Box::<digest_check::DigestCheck>::default()
    }),
    ("anti-entropy/sync", |_| {
        Box::<sync_check::SyncCheck>::default()
    }),
    ("anti-entropy/convergence", |setup| {
        Box::new(convergence::ConvergenceCheck::new(setup.nodes_read()))
    }),
];

pub(crate) const CLIENTS: NewGenerator = |setup| Box::new(clients::Clients::new(setup));
