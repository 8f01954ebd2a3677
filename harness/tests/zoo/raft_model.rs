//! A Raft without time, in which anything that can happen does: threads read and write their
//! messages in any order, links lose and repeat them, nodes restart and use a `msg_id` again.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use workloads::Event;
use workloads::event::{MessageEvent, MessageStep, NodeEvent, NodeEventKind};
use workloads::random::{Seed, Stream};

/// Mistakes beside those of the zoo.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mistake {
    CountsVotesTwice,
    AlwaysTruncates,
    ChangesOps,
    IgnoresLogs,
}

/// The receiver or the sender, and the body.
type Letter = (usize, Value);

#[derive(Default)]
struct Node {
    term: u64,
    vote: Option<usize>,
    /// Terms and ops, after a placeholder.
    log: Vec<(u64, u64)>,
    commit: usize,
    voters: Vec<usize>,
    /// By follower, while it leads.
    matched: Option<BTreeMap<usize, usize>>,
    calls: u64,
    inbox: Vec<Letter>,
    outbox: Vec<Letter>,
}

struct Model {
    nodes: Vec<Node>,
    network: Vec<MessageEvent>,
    events: Vec<Event>,
    random: Stream,
    mistake: Option<Mistake>,
    /// The index of the placeholder in messages.
    origin: i64,
}

/// The events of a run.
pub(crate) fn events(seed: u64, node_count: usize, mistake: Option<Mistake>) -> Vec<Event> {
    let node = |_| Node {
        log: vec![(0, 0)],
        ..Node::default()
    };
    let mut model = Model {
        nodes: (0..node_count).map(node).collect(),
        network: Vec::new(),
        events: Vec::new(),
        random: Seed(seed).stream("raft"),
        mistake,
        origin: (seed / 4 % 3) as i64 - 1,
    };
    (0..6000).for_each(|_| model.step());
    model.events
}

fn draw(random: &mut Stream, count: usize) -> usize {
    random.between(0, count as u64 - 1) as usize
}

fn take<T>(random: &mut Stream, all: &mut Vec<T>) -> Option<T> {
    (!all.is_empty()).then(|| all.swap_remove(draw(random, all.len())))
}

impl Model {
    fn step(&mut self) {
        let (me, peer) = (
            draw(&mut self.random, self.nodes.len()),
            draw(&mut self.random, self.nodes.len()),
        );
        let (node, dice) = (&mut self.nodes[me], draw(&mut self.random, 400));
        match dice {
            0 => self.restart(me),
            1..4 if node.matched.is_none() => self.stand(me),
            4..20 if node.matched.is_some() => node.log.push((node.term, self.events.len() as u64)),
            20..100 if node.matched.is_some() && peer != me => self.replicate(me, peer),
            100..230 => self.write(me),
            230..360 => self.read(me),
            360.. => self.deliver(),
            _ => {}
        }
    }

    fn restart(&mut self, me: usize) {
        let old = std::mem::take(&mut self.nodes[me]);
        let node = &mut self.nodes[me];
        (node.term, node.vote, node.log) = (old.term, old.vote, old.log);
        self.events.push(Event::Node(NodeEvent {
            time_ns: 0,
            node: format!("n{me}").into(),
            kind: NodeEventKind::Killed,
        }));
    }

    fn call(&mut self, me: usize, peer: usize, mut body: Value) {
        let node = &mut self.nodes[me];
        node.calls += 1;
        (body["msg_id"], body["term"]) = (node.calls.into(), node.term.into());
        node.outbox.push((peer, body));
    }

    fn stand(&mut self, me: usize) {
        let node = &mut self.nodes[me];
        (node.term, node.vote, node.voters) = (node.term + 1, Some(me), vec![me]);
        let last = node.log.len() - 1;
        let body = json!({"type": "request_vote", "last_log_term": node.log[last].0,
            "last_log_index": last as i64 + self.origin});
        for peer in (0..self.nodes.len()).filter(|peer| *peer != me) {
            self.call(me, peer, body.clone());
        }
    }

    fn replicate(&mut self, me: usize, peer: usize) {
        let node = &self.nodes[me];
        let prev = (node.log.len() - 1).saturating_sub(draw(&mut self.random, 6).pow(2));
        let count = 2 * draw(&mut self.random, 5);
        let noise = u64::from(self.mistake == Some(Mistake::ChangesOps)) * node.calls;
        let entries = node.log[prev + 1..].iter().take(count);
        let entries = entries.map(|(term, op)| json!({"term": term, "op": op + noise}));
        let body = json!({"type": "append_entries", "entries": entries.collect::<Vec<_>>(),
            "prev_log_index": prev as i64 + self.origin, "prev_log_term": node.log[prev].0,
            "leader_commit": node.commit as i64 + self.origin});
        self.call(me, peer, body);
    }

    fn write(&mut self, me: usize) {
        if let Some((peer, body)) = take(&mut self.random, &mut self.nodes[me].outbox) {
            let message = MessageEvent {
                time_ns: 0,
                id: self.events.len() as u64,
                step: MessageStep::Send,
                src: format!("n{me}").into(),
                dest: format!("n{peer}").into(),
                between_nodes: true,
                body: serde_json::value::to_raw_value(&body).expect("JSON").into(),
                why: None,
            };
            let copies = [0, 1, 1, 1, 1, 2][draw(&mut self.random, 6)];
            self.network.extend(vec![message.clone(); copies]);
            self.events.push(Event::Message(message));
        }
    }

    fn deliver(&mut self) {
        if let Some(mut message) = take(&mut self.random, &mut self.network) {
            let [src, dest]: [usize; 2] =
                [&message.src, &message.dest].map(|id| id[1..].parse().expect("n0"));
            let body = serde_json::from_str(message.body.get()).expect("JSON");
            self.nodes[dest].inbox.push((src, body));
            message.step = MessageStep::Deliver;
            self.events.push(Event::Message(message));
        }
    }

    fn read(&mut self, me: usize) {
        let (majority, origin) = (self.nodes.len() / 2 + 1, self.origin);
        let (node, mistake) = (&mut self.nodes[me], self.mistake);
        let Some((peer, body)) = take(&mut self.random, &mut node.inbox) else {
            return;
        };
        let number = |name: &str| body[name].as_u64().expect(name);
        let index = |name: &str| (body[name].as_i64().expect(name) - origin) as usize;
        if number("term") > node.term {
            (node.term, node.vote, node.matched) = (number("term"), None, None);
            node.voters.clear();
        }
        let is_current = number("term") == node.term;
        let mut reply = match body["type"].as_str() {
            Some("request_vote") => {
                let last = node.log.len() - 1;
                let is_ahead =
                    (node.log[last].0, last) > (number("last_log_term"), index("last_log_index"));
                let is_granted = is_current
                    && node.vote.is_none_or(|vote| vote == peer)
                    && (!is_ahead || mistake == Some(Mistake::IgnoresLogs));
                node.vote = is_granted.then_some(peer).or(node.vote);
                json!({"type": "request_vote_res", "vote_granted": is_granted})
            }
            Some("append_entries") => {
                let (prev, term) = (index("prev_log_index"), number("prev_log_term"));
                let success = is_current && node.log.get(prev).is_some_and(|own| own.0 == term);
                let end = success.then(|| node.append(prev, &body["entries"], mistake));
                node.commit = node
                    .commit
                    .max(index("leader_commit").min(end.unwrap_or(0)));
                json!({"type": "append_entries_res", "success": success, "end": end})
            }
            _ if is_current => return node.count(peer, &body, majority, mistake),
            _ => return,
        };
        (reply["term"], reply["in_reply_to"]) = (node.term.into(), body["msg_id"].clone());
        node.outbox.push((peer, reply));
    }
}

impl Node {
    /// Returns the index of the last entry.
    fn append(&mut self, mut index: usize, entries: &Value, mistake: Option<Mistake>) -> usize {
        if mistake == Some(Mistake::AlwaysTruncates) {
            self.log.truncate(index + 1);
        }
        for entry in entries.as_array().expect("entries") {
            let [term, op] = ["term", "op"].map(|name| entry[name].as_u64().expect(name));
            index += 1;
            if self.log.get(index).is_none_or(|own| own.0 != term) {
                self.log.truncate(index);
                self.log.push((term, op));
            }
        }
        index
    }

    /// Takes a reply of the present term.
    fn count(&mut self, peer: usize, reply: &Value, majority: usize, mistake: Option<Mistake>) {
        if let (Some(matched), Some(end)) = (&mut self.matched, reply["end"].as_u64()) {
            let end = *matched
                .entry(peer)
                .and_modify(|old| *old = (end as usize).max(*old))
                .or_insert(end as usize);
            let copies = 1 + matched.values().filter(|other| **other >= end).count();
            if copies >= majority && self.log[end].0 == self.term {
                self.commit = self.commit.max(end);
            }
        } else if reply["vote_granted"] == true && !self.voters.is_empty() {
            self.voters.push(peer);
            let votes = match mistake {
                Some(Mistake::CountsVotesTwice) => self.voters.len(),
                _ => BTreeSet::from_iter(&self.voters).len(),
            };
            if votes >= majority {
                self.matched.get_or_insert_default();
            }
        }
    }
}
