//! Passes each request and reply to the rules that apply to it.

use super::calls::{CallTracker, Channel, DeliveredRequest};
use super::commits::CommitChecker;
use super::elections::ElectionChecker;
use super::logs::LogChecker;
use super::membership::Membership;
use super::message::{Payload, Reply, Request};
use super::snapshots::SnapshotChecker;
use super::table::{Kind, RaftTable};
use super::writes::WriteChecker;
use super::{Action, Link, SafetyResult, Witness};

/// The state of all rules.
pub(super) struct Rules {
    calls: CallTracker,
    pub(super) elections: ElectionChecker,
    pub(super) membership: Membership,
    pub(super) logs: LogChecker,
    pub(super) commits: CommitChecker,
    snapshots: SnapshotChecker,
    pub(super) writes: WriteChecker,
    /// Whether snapshots have their own reply, instead of an `append_entries_res`.
    has_snapshot_reply: bool,
}

impl Rules {
    pub(super) fn new(table: &RaftTable, names: &[String]) -> Self {
        Self {
            calls: CallTracker::default(),
            elections: ElectionChecker::new(names.len(), !table.is_custom),
            membership: Membership::new(table, names),
            logs: LogChecker::new(names.len()),
            commits: CommitChecker::default(),
            snapshots: SnapshotChecker::new(names.len()),
            writes: WriteChecker::new(names.len()),
            has_snapshot_reply: table.pattern(Kind::SnapshotReply).is_some(),
        }
    }

    /// Records that `node` was killed.
    pub(super) fn on_kill(&mut self, node: usize) {
        self.elections.on_kill(node);
        self.logs.on_kill(node);
        self.snapshots.on_kill(node);
    }

    /// Checks a request as it is sent. `voters` is the JSON of the voters in a snapshot.
    pub(super) fn on_request(
        &mut self,
        action: &Action<'_>,
        request: &Request,
        payloads: &[Payload<'_>],
        voters: Option<&str>,
    ) -> SafetyResult {
        let Action { node, term, .. } = *action;
        self.writes.on_request(action.witness.request, request);
        self.snapshots.record_log(action, request);
        if request.is_vote() {
            self.elections.check_candidacy(action, request.base)?;
            return self.logs.check_vote(action, node, request.base);
        }

        let earlier = self.elections.term_before_kill(node);
        self.elections
            .check_term(action, earlier, "acted as leader in")?;
        if self.elections.leader(term) != Some(node) {
            self.check_elected(action, request)?;
            self.elections.check_sole_leader(action)?;
        }

        let elections = &self.elections;
        let has_config_entry = request
            .entries
            .iter()
            .zip(payloads)
            .any(|(entry, payload)| payload.voters.is_some() && elections.is_real_entry(*entry));
        if has_config_entry {
            self.membership.on_change();
        }

        // A thread from an earlier leadership may send its old term along with parts of a newer
        // log.
        let newest = elections.latest_term(node).map(|record| record.term);
        if newest > Some(term) || self.logs.has_newer_leader(node, term) {
            return Ok(());
        }

        self.logs.check_log_matching(action, request, payloads)?;
        if let Some(voters) = voters {
            self.membership
                .record_snapshot(action, request.base, voters, elections);
        }

        let new_configs = self
            .membership
            .record_entries(action, request, payloads, elections);
        for config in new_configs {
            self.check_change(action, &config)?;
        }
        self.commits
            .check_append(action, request, &self.elections, &mut self.membership)
    }

    /// Records the delivery of message `id`, which is a request.
    pub(super) fn on_delivery(&mut self, link: Link, id: u64, request: Request) {
        let Link { src, dest } = link;
        if !request.is_vote() {
            self.logs.on_delivery(dest, &request);
        }

        let kind = match request.kind {
            Kind::Vote => Kind::Vote,
            Kind::Snapshot if self.has_snapshot_reply => Kind::Snapshot,
            _ => Kind::Append,
        };

        let delivered = DeliveredRequest {
            id,
            request,
            receiver_term: self.elections.latest_term(dest),
        };

        let channel = Channel {
            caller: src,
            callee: dest,
            kind,
        };
        self.calls.on_delivery(channel, delivered);
    }

    /// Checks message `id`, which is a reply, as it is sent. Returns `None` if its `in_reply_to`
    /// matches no request.
    pub(super) fn on_reply(
        &mut self,
        link: Link,
        id: u64,
        reply: &Reply,
        names: &[String],
    ) -> Option<SafetyResult> {
        let node = link.src;
        let caller = link.dest;
        let channel = Channel {
            caller,
            callee: node,
            kind: reply.kind,
        };
        let earlier = self.elections.term_before_kill(node);
        let matched = self.calls.match_reply(channel, reply, earlier)?;

        for delivered in &matched.requests {
            let request = &delivered.request;
            let witness = Witness {
                request: delivered.id,
                reply: id,
            };
            let action = Action {
                node,
                term: request.term,
                witness,
                names,
            };
            if reply.is_success != Some(false) {
                self.record_possible_accept(&action, caller, request);
            }
            if !matched.is_certain {
                continue;
            }

            let result = match reply.is_success {
                Some(true) => self.check_accept(&action, caller, delivered),
                Some(false) => self.check_reject(&action, request, reply),
                None => Ok(()),
            };
            if let Err(violation) = result {
                return Some(Err(violation.with_witnesses([witness])));
            }
        }
        Some(Ok(()))
    }

    /// Records and checks the definite rejection of `request`.
    fn check_reject(
        &mut self,
        action: &Action<'_>,
        request: &Request,
        reply: &Reply,
    ) -> SafetyResult {
        self.logs.on_reject(action.node, request);
        if reply.term != Some(request.term) {
            return Ok(());
        }
        self.snapshots.check_reject(action, request)
    }

    fn record_possible_accept(&mut self, action: &Action<'_>, caller: usize, request: &Request) {
        if request.is_vote() {
            self.elections.record_vote(action, caller);
            return;
        }
        self.commits.record_match(action, request.last());
        self.snapshots.record_log(action, request);
        self.writes.on_accept(action.node, request.last());
    }

    /// Checks that the node of `action` was allowed to accept a request from `caller`.
    fn check_accept(
        &mut self,
        action: &Action<'_>,
        caller: usize,
        delivered: &DeliveredRequest,
    ) -> SafetyResult {
        let elections = &mut self.elections;
        let request = &delivered.request;
        if request.is_vote() {
            elections.check_term(action, delivered.receiver_term, "voted in")?;
            elections.check_vote(action, caller)?;
            return self.logs.check_vote(action, caller, request.base);
        }

        let verb = format!("followed {} in", action.names[caller]);
        elections.check_term(action, delivered.receiver_term, &verb)?;
        self.snapshots.on_accept(action, request);
        self.logs.check_accept(action, request, elections)
    }
}
