//! The `leader-election` exercise: checks heartbeat rates, election timeouts and agreement on a
//! leader.

use std::collections::{BTreeMap, VecDeque};

use checker::history::Operation;
use checker::json_integer;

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
#[derive(Default)]
pub(super) struct HeartbeatCheck {
    /// Keyed by leader and term.
    leaderships: BTreeMap<(String, Term), Leadership>,
}

struct Leadership {
    start_ns: u64,
    /// The send times of the last [`MIN_HEARTBEATS`] heartbeats to each node.
    sent_ns: BTreeMap<String, VecDeque<u64>>,
}

impl HeartbeatCheck {
    fn leadership(&mut self, node: &str, term: Term, now_ns: u64) -> &mut Leadership {
        self.leaderships
            .entry((node.to_owned(), term))
            .or_insert(Leadership {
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

        for other in run.nodes.iter().filter(|node| *node != leader) {
            let count = self.count_recent_heartbeats(other, now_ns);
            if count < MIN_HEARTBEATS {
                return Some(format!(
                    "Too few heartbeats: leader {leader} sent {count} append_entries to {other} \
                     in the last {} s, expected at least {MIN_HEARTBEATS} per second.",
                    ns_to_secs(HEARTBEAT_WINDOW_NS)
                ));
            }
        }
        None
    }

    /// Counts the heartbeats to `node` in the window that ends at `now_ns`.
    fn count_recent_heartbeats(&self, node: &str, now_ns: u64) -> usize {
        let Some(times) = self.sent_ns.get(node) else {
            return 0;
        };

        times
            .iter()
            .filter(|&&sent_ns| sent_ns + HEARTBEAT_WINDOW_NS >= now_ns)
            .count()
    }

    fn record_heartbeat(&mut self, message: &MessageEvent) {
        let times = self.sent_ns.entry(message.dest.to_string()).or_default();
        times.push_back(message.time_ns);
        if times.len() > MIN_HEARTBEATS {
            times.pop_front();
        }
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
        if message.kind != MessageEventKind::Send {
            return;
        }

        let body = parse_body(&message.body);
        if body["type"] != "append_entries" {
            return;
        }

        let term = json_integer(&body["term"]);
        let leadership = self.leadership(&message.src, term, message.time_ns);
        leadership.record_heartbeat(message);
        if let Some(summary) = leadership.check(&message.src, message.time_ns, run) {
            run.anomalies
                .push_with(|| message_anomaly(message, None, summary));
        }
    }
}

/// Checks that a node starts an election if and only if it stops hearing from a leader.
#[derive(Default)]
pub(super) struct ElectionTimeoutCheck {
    timers: BTreeMap<String, ElectionTimer>,
}

#[derive(Default)]
struct ElectionTimer {
    /// The last time that the node sent or received a heartbeat or a vote-related message.
    reset_ns: u64,
    /// The heartbeats received within the minimum timeout.
    heartbeats: VecDeque<Heartbeat>,
    /// The last term in which the node was a candidate.
    candidate_term: Term,
}

/// A delivered `append_entries` message.
struct Heartbeat {
    time_ns: u64,
    message_id: u64,
    term: Term,
}

impl ElectionTimer {
    /// Handles the first `request_vote` of `term`, which must not closely follow a heartbeat of the
    /// previous term.
    fn on_election(&mut self, term: Term, message: &MessageEvent, run: &mut CheckContext) {
        self.candidate_term = term;
        run.tested += 1;

        let recent_heartbeat = self.heartbeats.iter().find(|heartbeat| {
            let next_term = heartbeat.term.map(|number| number.saturating_add(1));
            let age_ns = run.reliable_elapsed_ns(heartbeat.time_ns, message.time_ns);
            next_term == term && age_ns > TOLERANCE_NS
        });
        let Some(heartbeat) = recent_heartbeat else {
            return;
        };

        let summary = format!(
            "Unnecessary election: {} sent request_vote {} ms after a heartbeat from its leader, \
             expected a timeout of at least {} ms.",
            message.src,
            (message.time_ns - heartbeat.time_ns) / NANOS_PER_MILLI,
            MIN_TIMEOUT_NS / NANOS_PER_MILLI
        );
        run.anomalies
            .push_with(|| message_anomaly(message, Some(heartbeat.message_id), summary));
    }
}

impl ExerciseCheck for ElectionTimeoutCheck {
    const NAME: &str = "timeout";
    const PASS_SUMMARY: &str =
        "Nodes started an election if and only if they stopped hearing from a leader.";
    const UNTESTED_REASON: &str = "no node started an election";

    fn on_complete(&mut self, call: &CompletedOp<'_>, run: &mut CheckContext) {
        let timer = self.timers.entry(call.node().to_owned()).or_default();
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
        let body = parse_body(&message.body);
        let kind = to_plain_string(&body["type"]);
        let term = json_integer(&body["term"]);
        let now_ns = message.time_ns;
        let is_sent = message.kind == MessageEventKind::Send;
        let node = if is_sent { &message.src } else { &message.dest };
        let timer = self.timers.entry(node.to_string()).or_default();
        // Any vote-related message resets the timer, so that a pre-vote counts as starting an
        // election.
        if kind == "append_entries" || kind.to_ascii_lowercase().contains("vote") {
            timer.reset_ns = now_ns;
        }

        let expired_count = timer
            .heartbeats
            .partition_point(|heartbeat| heartbeat.time_ns + MIN_TIMEOUT_NS < now_ns);
        timer.heartbeats.drain(..expired_count);

        if kind == "append_entries" && !is_sent {
            timer.heartbeats.push_back(Heartbeat {
                time_ns: now_ns,
                message_id: message.id,
                term,
            });
        } else if kind == "request_vote" && is_sent && term > timer.candidate_term {
            timer.on_election(term, message, run);
        }
    }
}

/// Checks that, after all faults are healed, one node is the leader and all others follow it in the
/// same term.
#[derive(Default)]
pub(super) struct LeaderConvergenceCheck {
    reports: BTreeMap<String, FinalReport>,
}

/// The final state and term of a node, and the operation that reported them.
struct FinalReport {
    state: String,
    term: Term,
    op: Operation,
}

impl ExerciseCheck for LeaderConvergenceCheck {
    const NAME: &str = "settled";
    const PASS_SUMMARY: &str =
        "The nodes converged on one leader, and every other node followed it.";
    const UNTESTED_REASON: &str = "not every node reported its final state";

    fn on_complete(&mut self, call: &CompletedOp<'_>, _: &mut CheckContext) {
        if call.op.is_ok() && call.op.invocation.is_final {
            let report = FinalReport {
                state: to_plain_string(&call.response["state"]),
                term: json_integer(&call.response["term"]),
                op: call.op.clone(),
            };
            self.reports.insert(call.node().to_owned(), report);
        }
    }

    fn has_converged(&self, run: &CheckContext) -> bool {
        if run.reader_count < run.nodes.len() {
            return true;
        }

        let Some(leader) = self
            .reports
            .values()
            .find(|report| report.state == "leader")
        else {
            return false;
        };

        let follower_count = self
            .reports
            .values()
            .filter(|report| report.state == "follower" && report.term == leader.term)
            .count();
        follower_count + 1 == self.reports.len()
    }

    fn finish(&mut self, run: &mut CheckContext) {
        if self.reports.len() < run.nodes.len() {
            return;
        }

        run.tested += 1;
        if self.has_converged(run) {
            return;
        }

        let mut states = Vec::new();
        for (node, report) in &self.reports {
            let term = report.term.unwrap_or_default();
            states.push(format!("{node} ({}, term {term})", report.state));
        }

        let mut anomaly = rule_anomaly(format!(
            "No agreement on a leader: the final states are {}. Expected one leader, with all \
             other nodes following it in the same term.",
            states.join(", ")
        ));
        for report in self.reports.values() {
            anomaly = anomaly.with_op(&report.op);
        }
        run.anomalies.push_with(|| anomaly);
    }
}
