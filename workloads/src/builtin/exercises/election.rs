//! The `leader-election` exercise: checks heartbeat rates, election timeouts and agreement on a
//! leader.

use std::collections::{BTreeMap, VecDeque};

use checker::history::Operation;
use checker::json_integer;
use checker::report::Anomaly;

use super::{
    CheckContext, CompletedOp, ExerciseCheck, NANOS_PER_MILLI, NANOS_PER_SEC, TOLERANCE_NS,
    message_anomaly, ns_to_secs, parse_body, rule_anomaly,
};
use crate::event::{MessageEvent, MessageEventKind};
use crate::syntax::pattern::to_plain_string;

/// Minimum number of heartbeats per second that a leader must send to each node.
const MIN_HEARTBEATS: usize = 10;
/// The window in which heartbeats are counted: one second, plus slack for timers that restart only
/// after their handler finishes.
const HEARTBEAT_WINDOW_NS: u64 = 1250 * NANOS_PER_MILLI;
const MIN_TIMEOUT_NS: u64 = 100 * NANOS_PER_MILLI;
const MAX_TIMEOUT_NS: u64 = 5 * NANOS_PER_SEC;

/// An election term, or `None` if the message has no integer `term`.
type Term = Option<i128>;

/// Checks that a leader sends `append_entries` to every other node at least ten times per second.
///
/// The map is keyed by leader and term.
#[derive(Default)]
pub(super) struct HeartbeatCheck(BTreeMap<(String, Term), Leadership>);

struct Leadership {
    start_ns: u64,
    /// The send times of the last [`MIN_HEARTBEATS`] heartbeats to each node.
    sent_ns: BTreeMap<String, VecDeque<u64>>,
}

impl HeartbeatCheck {
    fn leadership(&mut self, node: &str, term: Term, now_ns: u64) -> &mut Leadership {
        self.0.entry((node.to_owned(), term)).or_insert(Leadership {
            start_ns: now_ns,
            sent_ns: BTreeMap::new(),
        })
    }
}

impl Leadership {
    /// Describes the violation if `leader`, which still leads at `now_ns`, has sent too few
    /// heartbeats to some node.
    fn check(&self, leader: &str, now_ns: u64, run: &mut CheckContext) -> Option<String> {
        if run.reliable_elapsed_ns(self.start_ns, now_ns) < HEARTBEAT_WINDOW_NS {
            return None;
        }
        run.tested += 1;
        let mut others = run.nodes.iter().filter(|node| *node != leader);
        others.find_map(|other| {
            let sent = self.sent_ns.get(other).into_iter().flatten();
            let count = sent
                .filter(|ns| **ns + HEARTBEAT_WINDOW_NS >= now_ns)
                .count();
            (count < MIN_HEARTBEATS).then(|| {
                format!(
                    "Too few heartbeats: leader {leader} sent {count} append_entries to {other} \
                     in the last {} s, expected at least {MIN_HEARTBEATS} per second.",
                    ns_to_secs(HEARTBEAT_WINDOW_NS)
                )
            })
        })
    }
}

impl ExerciseCheck for HeartbeatCheck {
    const NAME: &str = "heartbeat";
    const PASS_SUMMARY: &str = "Leaders sent at least ten heartbeats per second to every node.";
    const UNTESTED_REASON: &str = "no leader lasted long enough to count its heartbeats";

    fn on_complete(&mut self, call: &CompletedOp<'_>, run: &mut CheckContext) {
        if call.op.is_ok() && call.response["state"] == "leader" {
            let term = json_integer(&call.response["term"]);
            let leadership = self.leadership(call.node(), term, call.end_ns());
            if let Some(summary) = leadership.check(call.node(), call.start_ns(), run) {
                run.anomalies.push_with(|| call.anomaly(summary));
            }
        }
    }

    fn on_peer_message(&mut self, message: &MessageEvent, run: &mut CheckContext) {
        let body = (message.kind == MessageEventKind::Send).then(|| parse_body(&message.body));
        let Some(body) = body.filter(|body| body["type"] == "append_entries") else {
            return;
        };
        let leadership =
            self.leadership(&message.src, json_integer(&body["term"]), message.time_ns);
        let sent = leadership.sent_ns.entry(message.dest.to_string());
        let sent = sent.or_default();
        sent.push_back(message.time_ns);
        sent.drain(..sent.len().saturating_sub(MIN_HEARTBEATS));
        if let Some(summary) = leadership.check(&message.src, message.time_ns, run) {
            run.anomalies
                .push_with(|| message_anomaly(message, None, summary));
        }
    }
}

/// Checks that a node starts an election if and only if it stops hearing from a leader.
#[derive(Default)]
pub(super) struct ElectionTimeoutCheck(BTreeMap<String, ElectionTimer>);

#[derive(Default)]
struct ElectionTimer {
    /// The last time that the node sent or received a heartbeat or a vote-related message.
    reset_ns: u64,
    /// The heartbeats received within the minimum timeout, as `(time_ns, message ID, term)`.
    heartbeats: VecDeque<(u64, u64, Term)>,
    /// The last term in which the node was a candidate.
    candidate_term: Term,
}

impl ExerciseCheck for ElectionTimeoutCheck {
    const NAME: &str = "timeout";
    const PASS_SUMMARY: &str =
        "Nodes started an election if and only if they stopped hearing from a leader.";
    const UNTESTED_REASON: &str = "no node started an election";

    fn on_complete(&mut self, call: &CompletedOp<'_>, run: &mut CheckContext) {
        let timer = self.0.entry(call.node().to_owned()).or_default();
        let idle_ns = run.reliable_elapsed_ns(timer.reset_ns, call.start_ns());
        if call.op.is_ok() && idle_ns > MAX_TIMEOUT_NS + TOLERANCE_NS && run.nodes.len() > 1 {
            timer.reset_ns = call.end_ns();
            run.anomalies.push_with(|| {
                call.anomaly(format!(
                    "No election: {} neither heard from a leader nor sent request_vote for {:.1} \
                     s, expected an election within {} s.",
                    call.node(),
                    ns_to_secs(idle_ns),
                    ns_to_secs(MAX_TIMEOUT_NS)
                ))
            });
        }
    }

    fn on_peer_message(&mut self, message: &MessageEvent, run: &mut CheckContext) {
        let (body, now_ns) = (parse_body(&message.body), message.time_ns);
        let (kind, term) = (to_plain_string(&body["type"]), json_integer(&body["term"]));
        let is_sent = message.kind == MessageEventKind::Send;
        let node = if is_sent { &message.src } else { &message.dest };
        let timer = self.0.entry(node.to_string()).or_default();
        // Any vote-related message resets the timer, so that a pre-vote counts as starting an
        // election.
        if kind == "append_entries" || kind.to_ascii_lowercase().contains("vote") {
            timer.reset_ns = now_ns;
        }
        let heartbeats = &mut timer.heartbeats;
        heartbeats.drain(..heartbeats.partition_point(|old| old.0 + MIN_TIMEOUT_NS < now_ns));
        if kind == "append_entries" && !is_sent {
            heartbeats.push_back((now_ns, message.id, term));
        } else if kind == "request_vote" && is_sent && term > timer.candidate_term {
            timer.candidate_term = term;
            run.tested += 1;
            let recent_heartbeat = heartbeats.iter().find(|(time_ns, _, leader_term)| {
                leader_term.map(|term| term.saturating_add(1)) == term
                    && run.reliable_elapsed_ns(*time_ns, now_ns) > TOLERANCE_NS
            });
            if let Some((time_ns, id, _)) = recent_heartbeat {
                let summary = format!(
                    "Unnecessary election: {node} sent request_vote {} ms after a heartbeat from \
                     its leader, expected a timeout of at least {} ms.",
                    (now_ns - time_ns) / NANOS_PER_MILLI,
                    MIN_TIMEOUT_NS / NANOS_PER_MILLI
                );
                (run.anomalies).push_with(|| message_anomaly(message, Some(*id), summary));
            }
        }
    }
}

/// Checks that, after all faults are healed, one node is the leader and all others follow it in the
/// same term.
///
/// Maps each node to its final state, its term, and the operation that reported them.
#[derive(Default)]
pub(super) struct LeaderConvergenceCheck(BTreeMap<String, (String, Term, Operation)>);

impl ExerciseCheck for LeaderConvergenceCheck {
    const NAME: &str = "settled";
    const PASS_SUMMARY: &str =
        "The nodes converged on one leader, and every other node followed it.";
    const UNTESTED_REASON: &str = "not every node reported its final state";

    fn on_complete(&mut self, call: &CompletedOp<'_>, _: &mut CheckContext) {
        if call.op.is_ok() && call.op.invocation.is_final {
            let (state, term) = (&call.response["state"], &call.response["term"]);
            let report = (to_plain_string(state), json_integer(term), call.op.clone());
            self.0.insert(call.node().to_owned(), report);
        }
    }

    fn has_converged(&self, run: &CheckContext) -> bool {
        let leader = self.0.values().find(|(state, ..)| state == "leader");
        let is_follower = |(state, term, _): &&(String, Term, Operation)| {
            state == "follower" && Some(term) == leader.map(|leader| &leader.1)
        };
        run.reader_count < run.nodes.len()
            || leader.is_some() && self.0.values().filter(is_follower).count() + 1 == self.0.len()
    }

    fn finish(&mut self, run: &mut CheckContext) {
        if self.0.len() < run.nodes.len() {
            return;
        }
        run.tested += 1;
        if !self.has_converged(run) {
            let states = self.0.iter().map(|(node, (state, term, _))| {
                format!("{node} ({state}, term {})", term.unwrap_or_default())
            });
            let summary = format!(
                "No agreement on a leader: the final states are {}. Expected one leader, with all \
                 other nodes following it in the same term.",
                states.collect::<Vec<_>>().join(", ")
            );
            let ops = self.0.values().map(|(.., op)| op);
            (run.anomalies).push_with(|| ops.fold(rule_anomaly(summary), Anomaly::with_op));
        }
    }
}
