//! Single-server membership changes (sections 4.1 and 4.2 of the thesis). A removed node becomes a
//! learner: it receives the log and forwards requests, but counts toward no majority.

use rand::RngExt;

use super::log::Entry;
use super::transfer::send_timeout_now;
use super::{Raft, Role, log_bug};
use crate::bugs::Bug;
use crate::runtime::context::Context;

/// The minimum size of a configuration.
///
/// In general, a node whose removal is uncommitted may be needed as a candidate (section 4.2.2).
/// With this minimum, the nodes that remain are a majority of the old configuration as well, and
/// can elect one of themselves. A node outside its latest configuration therefore never campaigns.
const MIN_VOTERS: usize = 2;

impl Raft {
    /// Appends a queued membership change if that is safe. The change adds or removes one random
    /// node. While membership changes are switched off, it only adds nodes.
    pub(super) fn change_membership(&mut self, ctx: &mut Context) {
        let is_previous_committed = self.log.config_index() <= self.commit_index;
        // Otherwise the change could compete with an uncommitted one from an earlier term. See
        // Ongaro, "bug in single-server membership changes", raft-dev, July 2015.
        let has_committed = self.has_committed_in_term();
        let Role::Leader(leader) = &mut self.role else {
            return;
        };

        let is_safe = (is_previous_committed || self.bugs.has(Bug::TwoChangesInFlight))
            && (has_committed || self.bugs.has(Bug::ChangeBeforeNoop));
        if leader.queued_changes == 0 || !is_safe || leader.is_handing_over() {
            return;
        }
        // A message monitor must see a configuration before the leader acts on it.
        if !leader.can_send_next_entry(&self.log) {
            return;
        }

        leader.queued_changes -= 1;
        let mut voters = self.log.voters().clone();
        let can_remove = self.features.changes_membership && voters.len() > MIN_VOTERS;
        let mut eligible = ctx.node_ids.clone();
        if !can_remove {
            eligible.retain(|node| !voters.contains(node));
        }
        if eligible.is_empty() {
            return;
        }

        let choice = ctx.rng().random_range(0..eligible.len());
        let node = eligible.swap_remove(choice);
        let was_voter = voters.remove(&node);
        if was_voter {
            leader.is_leaving = node == ctx.node_id();
        } else {
            voters.insert(node);
        }
        if !is_previous_committed || !has_committed {
            log_bug(ctx, self.bugs);
        }

        let entry = Entry {
            term: self.log.term(),
            op: None,
            voters: Some(voters),
        };
        self.log.put(ctx, self.log.last_index() + 1, entry);
    }

    /// Steps down once the leader's own removal is committed, and asks a voter to take over. The
    /// removal is the last entry, because a leaving leader holds back updates.
    pub(super) fn step_down_if_removed(&mut self, ctx: &mut Context) {
        if let Role::Leader(leader) = &self.role
            && leader.is_leaving
            && self.log.config_index() <= self.commit_index
        {
            let successor = self
                .log
                .voters()
                .iter()
                .find(|voter| leader.is_caught_up(&self.log, voter));
            if let Some(successor) = successor {
                send_timeout_now(ctx, successor, self.log.term());
            }
            self.set_role(ctx, Role::Follower(None));
        }
    }
}
