//! `leader-election`: the timing of heartbeats and elections, and agreement on a leader.

use std::collections::{BTreeMap, VecDeque};

use checker::integer;
use checker::run::{Anomaly, Operation};

use super::{
    Call, Check, MILLISECOND_NS, Run, SECOND_NS, TOLERANCE_NS, anomaly, message_anomaly, parse,
    seconds,
};
use crate::event::{MessageEvent, MessageStep};
use crate::pattern::text_of;

/// The heartbeats that a leader must send to each node in one second.
const HEARTBEATS: usize = 10;
/// That second, with a tolerance for timers that restart after their work is done.
const HEARTBEAT_WINDOW_NS: u64 = 1250 * MILLISECOND_NS;
const MIN_TIMEOUT_NS: u64 = 100 * MILLISECOND_NS;
const MAX_TIMEOUT_NS: u64 = 5 * SECOND_NS;

type Term = Option<i128>;

/// A leader sends `append_entries` to every other node at least ten times a second.
#[derive(Default)]
pub(super) struct Heartbeat(BTreeMap<(String, Term), Leadership>);

struct Leadership {
    start_ns: u64,
    /// The times of the last [`HEARTBEATS`] heartbeats, by receiver.
    sent_ns: BTreeMap<String, VecDeque<u64>>,
}

impl Heartbeat {
    fn leadership(&mut self, node: &str, term: Term, now_ns: u64) -> &mut Leadership {
        self.0.entry((node.to_owned(), term)).or_insert(Leadership {
            start_ns: now_ns,
            sent_ns: BTreeMap::new(),
        })
    }
}

impl Leadership {
    /// Returns the violation, if any, of a node that was still the leader at `now_ns`.
    fn check(&self, leader: &str, now_ns: u64, run: &mut Run) -> Option<String> {
        if run.timed_ns(self.start_ns, now_ns) < HEARTBEAT_WINDOW_NS {
            return None;
        }
        run.tested += 1;
        let mut others = run.nodes.iter().filter(|node| *node != leader);
        others.find_map(|other| {
            let sent = self.sent_ns.get(other).into_iter().flatten();
            let count = sent
                .filter(|ns| **ns + HEARTBEAT_WINDOW_NS >= now_ns)
                .count();
            (count < HEARTBEATS).then(|| {
                format!(
                    "Too few heartbeats: leader {leader} sent {count} append_entries to {other} \
                     in the last {} s, expected at least {HEARTBEATS} per second.",
                    seconds(HEARTBEAT_WINDOW_NS)
                )
            })
        })
    }
}

impl Check for Heartbeat {
    const NAME: &str = "heartbeat";
    const PASSED: &str = "Leaders sent at least ten heartbeats per second to every node.";
    const UNTESTED: &str = "no leader lasted long enough to count its heartbeats";

    fn on_call(&mut self, call: &Call<'_>, run: &mut Run) {
        if call.op.is_ok() && call.response["state"] == "leader" {
            let term = integer(&call.response["term"]);
            let leadership = self.leadership(call.node(), term, call.end_ns());
            if let Some(summary) = leadership.check(call.node(), call.start_ns(), run) {
                run.findings.add(|| call.anomaly(summary));
            }
        }
    }

    fn on_peer_message(&mut self, message: &MessageEvent, run: &mut Run) {
        let body = (message.step == MessageStep::Send).then(|| parse(&message.body));
        let Some(body) = body.filter(|body| body["type"] == "append_entries") else {
            return;
        };
        let leadership = self.leadership(&message.src, integer(&body["term"]), message.time_ns);
        let sent = leadership.sent_ns.entry(message.dest.to_string());
        let sent = sent.or_default();
        sent.push_back(message.time_ns);
        sent.drain(..sent.len().saturating_sub(HEARTBEATS));
        if let Some(summary) = leadership.check(&message.src, message.time_ns, run) {
            run.findings.add(|| message_anomaly(message, None, summary));
        }
    }
}

/// A node starts an election if it hears from no leader, and only then.
#[derive(Default)]
pub(super) struct Timeout(BTreeMap<String, Timer>);

#[derive(Default)]
struct Timer {
    /// The last time that the node sent or received a heartbeat or a message about votes.
    reset_ns: u64,
    /// The heartbeats that it received within the minimum timeout: time, message and term.
    heartbeats: VecDeque<(u64, u64, Term)>,
    /// The last term in which it was a candidate.
    candidacy: Term,
}

impl Check for Timeout {
    const NAME: &str = "timeout";
    const PASSED: &str =
        "Nodes started an election if and only if they stopped hearing from a leader.";
    const UNTESTED: &str = "no node started an election";

    fn on_call(&mut self, call: &Call<'_>, run: &mut Run) {
        let timer = self.0.entry(call.node().to_owned()).or_default();
        let idle_ns = run.timed_ns(timer.reset_ns, call.start_ns());
        if call.op.is_ok() && idle_ns > MAX_TIMEOUT_NS + TOLERANCE_NS && run.nodes.len() > 1 {
            timer.reset_ns = call.end_ns();
            run.findings.add(|| {
                call.anomaly(format!(
                    "No election: {} neither heard from a leader nor sent request_vote for {:.1} \
                     s, expected an election within {} s.",
                    call.node(),
                    seconds(idle_ns),
                    seconds(MAX_TIMEOUT_NS)
                ))
            });
        }
    }

    fn on_peer_message(&mut self, message: &MessageEvent, run: &mut Run) {
        let (body, now_ns) = (parse(&message.body), message.time_ns);
        let (kind, term) = (text_of(&body["type"]), integer(&body["term"]));
        let is_sent = message.step == MessageStep::Send;
        let node = if is_sent { &message.src } else { &message.dest };
        let timer = self.0.entry(node.to_string()).or_default();
        // Other messages about votes count, so that a pre-vote is the start of an election.
        if kind == "append_entries" || kind.to_ascii_lowercase().contains("vote") {
            timer.reset_ns = now_ns;
        }
        let heartbeats = &mut timer.heartbeats;
        heartbeats.drain(..heartbeats.partition_point(|old| old.0 + MIN_TIMEOUT_NS < now_ns));
        if kind == "append_entries" && !is_sent {
            heartbeats.push_back((now_ns, message.id, term));
        } else if kind == "request_vote" && is_sent && term > timer.candidacy {
            timer.candidacy = term;
            run.tested += 1;
            let heard = heartbeats.iter().find(|(time_ns, _, leader_term)| {
                leader_term.map(|term| term.saturating_add(1)) == term
                    && run.timed_ns(*time_ns, now_ns) > TOLERANCE_NS
            });
            if let Some((time_ns, id, _)) = heard {
                let summary = format!(
                    "Unnecessary election: {node} sent request_vote {} ms after a heartbeat from \
                     its leader, expected a timeout of at least {} ms.",
                    (now_ns - time_ns) / MILLISECOND_NS,
                    MIN_TIMEOUT_NS / MILLISECOND_NS
                );
                (run.findings).add(|| message_anomaly(message, Some(*id), summary));
            }
        }
    }
}

/// After the faults have ended, one node is the leader and all others follow it in its term.
#[derive(Default)]
pub(super) struct Settled(BTreeMap<String, (String, Term, Operation)>);

impl Check for Settled {
    const NAME: &str = "settled";
    const PASSED: &str = "The nodes converged on one leader, and every other node followed it.";
    const UNTESTED: &str = "not every node reported its final state";

    fn on_call(&mut self, call: &Call<'_>, _: &mut Run) {
        if call.op.is_ok() && call.op.invocation.is_final {
            let (state, term) = (&call.response["state"], &call.response["term"]);
            let report = (text_of(state), integer(term), call.op.clone());
            self.0.insert(call.node().to_owned(), report);
        }
    }

    fn has_converged(&self, run: &Run) -> bool {
        let leader = self.0.values().find(|(state, ..)| state == "leader");
        let follows = |(state, term, _): &&(String, Term, Operation)| {
            state == "follower" && Some(term) == leader.map(|leader| &leader.1)
        };
        run.readers < run.nodes.len()
            || leader.is_some() && self.0.values().filter(follows).count() + 1 == self.0.len()
    }

    fn finish(&mut self, run: &mut Run) {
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
            (run.findings).add(|| ops.fold(anomaly(summary), Anomaly::with_op));
        }
    }
}
