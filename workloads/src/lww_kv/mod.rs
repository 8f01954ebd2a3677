//! `lww-kv`: a key-value store in which the write with the greatest timestamp wins.

mod clients;
mod convergence;
mod entry;
mod keys;
mod ledger;
mod overwrites;
mod pool;
mod register;
mod ties;
mod updated;

use crate::generator::NewGenerator;
use crate::monitor::NewMonitor;
use crate::options::Fault;

/// Its monitors, by their names in workload files.
pub(crate) const MONITORS: &[(&str, NewMonitor)] = &[
    ("lww-kv/register", |setup| {
        let has_skew = setup.options.nemesis.contains(&Fault::Skew);
        Box::new(register::RegisterCheck::new(has_skew))
    }),
    ("lww-kv/updated", |setup| {
        let judges_ties = setup.options.has_check(ties::NAME);
        Box::new(updated::UpdatedCheck::new(judges_ties))
    }),
    ("lww-kv/ties", |setup| {
        Box::new(ties::TiesCheck::new(setup.node_ids.len()))
    }),
    ("lww-kv/convergence", |setup| {
        Box::new(convergence::ConvergenceCheck::new(setup.nodes_read()))
    }),
];

pub(crate) const CLIENTS: NewGenerator = |setup| Box::new(clients::Clients::new(setup));
