//! Schedules snapshots, membership changes and leadership transfers, in place of an operator.
//!
//! Each node switches each feature on or off at random for a period, so that one feature does not
//! hide the bugs of another (Groce et al., *Swarm Testing*, 2012).

use rand::RngExt;

use super::election::MIN_ELECTION_TIMEOUT_NS;
use super::{MAINTENANCE_TIMER, Raft, Role};
use crate::runtime::context::Context;

/// The mean number of maintenance intervals for which a choice of features lasts.
const MEAN_PERIOD_INTERVALS: u32 = 6;

/// The features that a node currently uses. By default, all are off.
#[derive(Default)]
pub(super) struct Features {
    /// The number of applied entries between two snapshots.
    pub(super) snapshot_interval: Option<usize>,
    pub(super) changes_membership: bool,
    transfers_leadership: bool,
}

impl Features {
    fn sample(ctx: &mut Context) -> Self {
        let rng = ctx.rng();
        let takes_snapshots = rng.random_bool(0.5);
        let snapshot_interval = if takes_snapshots {
            Some(rng.random_range(2..=16))
        } else {
            None
        };

        Self {
            snapshot_interval,
            changes_membership: rng.random_bool(0.5),
            transfers_leadership: rng.random_bool(0.5),
        }
    }
}

impl Raft {
    pub(super) fn start_maintenance(&mut self, ctx: &mut Context) {
        self.features = Features::sample(ctx);
        self.set_maintenance_timer(ctx);
    }

    fn set_maintenance_timer(&self, ctx: &mut Context) {
        let timeout_ns = self.variant.scale(MIN_ELECTION_TIMEOUT_NS);
        let delay_ns = ctx.rng().random_range(timeout_ns..5 * timeout_ns);
        ctx.set_timer(MAINTENANCE_TIMER, delay_ns);
    }

    pub(super) fn on_maintenance_timer(&mut self, ctx: &mut Context) {
        self.set_maintenance_timer(ctx);
        if ctx.rng().random_ratio(1, MEAN_PERIOD_INTERVALS) {
            self.features = Features::sample(ctx);
        }

        if self.features.transfers_leadership && ctx.rng().random_bool(0.5) {
            self.start_transfer(ctx);
        } else {
            self.queue_changes(ctx);
            self.advance(ctx);
        }
    }

    /// Queues one or two membership changes, as if an operator were replacing a node. A new leader
    /// does this too, as if the operator had been waiting for it.
    pub(super) fn queue_changes(&mut self, ctx: &mut Context) {
        if let Role::Leader(leader) = &mut self.role
            && self.variant.is_full
        {
            leader.queued_changes = ctx.rng().random_range(1..=2);
        }
    }
}
