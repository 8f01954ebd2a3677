//! An untimed Raft model that explores random interleavings.
//!
//! Nodes read and write their messages in any order, links drop and duplicate messages, and
//! restarted nodes reuse `msg_id` values.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use workloads::Event;
use workloads::event::{MessageEvent, MessageEventKind, NodeEvent, NodeEventKind};
use workloads::random::{RandomStream, Seed};

/// A bug to inject into the model. The zoo does not have these bugs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RaftBug {
    CountsVotesTwice,
    AlwaysTruncates,
    ChangesOps,
    IgnoresLogs,
}

/// A message, as (peer, body). The peer is the sender in an inbox and the recipient in an outbox.
type Envelope = (usize, Value);

#[derive(Default)]
struct Node {
    term: u64,
    voted_for: Option<usize>,
    /// The (term, op) entries. Index 0 holds a sentinel.
    log: Vec<(u64, u64)>,
    commit_index: usize,
    voters: Vec<usize>,
    /// The highest replicated index of each follower. `Some` only while this node is the leader.
    match_index: Option<BTreeMap<usize, usize>>,
    last_msg_id: u64,
    inbox: Vec<Envelope>,
    outbox: Vec<Envelope>,
}

struct RaftModel {
    nodes: Vec<Node>,
    network: Vec<MessageEvent>,
    events: Vec<Event>,
    random: RandomStream,
    bug: Option<RaftBug>,
    /// The index that messages use for the sentinel entry: -1, 0 or 1.
    index_base: i64,
}

/// Runs the model for 6000 random steps and returns its events.
pub(crate) fn generate_events(seed: u64, node_count: usize, bug: Option<RaftBug>) -> Vec<Event> {
    let node = |_| Node {
        log: vec![(0, 0)],
        ..Node::default()
    };
    let mut model = RaftModel {
        nodes: (0..node_count).map(node).collect(),
        network: Vec::new(),
        events: Vec::new(),
        random: Seed(seed).stream("raft"),
        bug,
        index_base: (seed / 4 % 3) as i64 - 1,
    };
    (0..6000).for_each(|_| model.step());
    model.events
}

fn random_index(random: &mut RandomStream, count: usize) -> usize {
    random.between(0, count as u64 - 1) as usize
}

fn remove_random<T>(random: &mut RandomStream, items: &mut Vec<T>) -> Option<T> {
    (!items.is_empty()).then(|| items.swap_remove(random_index(random, items.len())))
}

impl RaftModel {
    fn step(&mut self) {
        let (me, peer) = (
            random_index(&mut self.random, self.nodes.len()),
            random_index(&mut self.random, self.nodes.len()),
        );
        let (node, roll) = (&mut self.nodes[me], random_index(&mut self.random, 400));
        match roll {
            0 => self.restart(me),
            1..4 if node.match_index.is_none() => self.start_election(me),
            4..20 if node.match_index.is_some() => {
                node.log.push((node.term, self.events.len() as u64));
            }
            20..100 if node.match_index.is_some() && peer != me => self.replicate(me, peer),
            100..230 => self.send_one(me),
            230..360 => self.receive_one(me),
            360.. => self.deliver(),
            _ => {}
        }
    }

    fn restart(&mut self, me: usize) {
        let old = std::mem::take(&mut self.nodes[me]);
        let node = &mut self.nodes[me];
        (node.term, node.voted_for, node.log) = (old.term, old.voted_for, old.log);
        self.events.push(Event::Node(NodeEvent {
            time_ns: 0,
            node: format!("n{me}").into(),
            kind: NodeEventKind::Killed,
        }));
    }

    fn send_request(&mut self, me: usize, peer: usize, mut body: Value) {
        let node = &mut self.nodes[me];
        node.last_msg_id += 1;
        (body["msg_id"], body["term"]) = (node.last_msg_id.into(), node.term.into());
        node.outbox.push((peer, body));
    }

    fn start_election(&mut self, me: usize) {
        let node = &mut self.nodes[me];
        (node.term, node.voted_for, node.voters) = (node.term + 1, Some(me), vec![me]);
        let last = node.log.len() - 1;
        let body = json!({"type": "request_vote", "last_log_term": node.log[last].0,
            "last_log_index": last as i64 + self.index_base});
        for peer in (0..self.nodes.len()).filter(|peer| *peer != me) {
            self.send_request(me, peer, body.clone());
        }
    }

    fn replicate(&mut self, me: usize, peer: usize) {
        let node = &self.nodes[me];
        let prev = (node.log.len() - 1).saturating_sub(random_index(&mut self.random, 6).pow(2));
        let count = 2 * random_index(&mut self.random, 5);
        let noise = u64::from(self.bug == Some(RaftBug::ChangesOps)) * node.last_msg_id;
        let entries = node.log[prev + 1..].iter().take(count);
        let entries = entries.map(|(term, op)| json!({"term": term, "op": op + noise}));
        let body = json!({"type": "append_entries", "entries": entries.collect::<Vec<_>>(),
            "prev_log_index": prev as i64 + self.index_base, "prev_log_term": node.log[prev].0,
            "leader_commit": node.commit_index as i64 + self.index_base});
        self.send_request(me, peer, body);
    }

    fn send_one(&mut self, me: usize) {
        if let Some((peer, body)) = remove_random(&mut self.random, &mut self.nodes[me].outbox) {
            let message = MessageEvent {
                time_ns: 0,
                id: self.events.len() as u64,
                kind: MessageEventKind::Send,
                src: format!("n{me}").into(),
                dest: format!("n{peer}").into(),
                is_internal: true,
                body: serde_json::value::to_raw_value(&body).expect("JSON").into(),
                note: None,
            };
            let copies = [0, 1, 1, 1, 1, 2][random_index(&mut self.random, 6)];
            self.network.extend(vec![message.clone(); copies]);
            self.events.push(Event::Message(message));
        }
    }

    fn deliver(&mut self) {
        if let Some(mut message) = remove_random(&mut self.random, &mut self.network) {
            let [src, dest]: [usize; 2] =
                [&message.src, &message.dest].map(|id| id[1..].parse().expect("n0"));
            let body = serde_json::from_str(message.body.get()).expect("JSON");
            self.nodes[dest].inbox.push((src, body));
            message.kind = MessageEventKind::Deliver;
            self.events.push(Event::Message(message));
        }
    }

    fn receive_one(&mut self, me: usize) {
        let (majority, index_base) = (self.nodes.len() / 2 + 1, self.index_base);
        let (node, bug) = (&mut self.nodes[me], self.bug);
        let Some((peer, body)) = remove_random(&mut self.random, &mut node.inbox) else {
            return;
        };
        let number = |name: &str| body[name].as_u64().expect(name);
        let index = |name: &str| (body[name].as_i64().expect(name) - index_base) as usize;
        if number("term") > node.term {
            (node.term, node.voted_for, node.match_index) = (number("term"), None, None);
            node.voters.clear();
        }
        let is_current = number("term") == node.term;
        let mut reply = match body["type"].as_str() {
            Some("request_vote") => {
                let last = node.log.len() - 1;
                let is_ahead =
                    (node.log[last].0, last) > (number("last_log_term"), index("last_log_index"));
                let is_granted = is_current
                    && node.voted_for.is_none_or(|vote| vote == peer)
                    && (!is_ahead || bug == Some(RaftBug::IgnoresLogs));
                node.voted_for = is_granted.then_some(peer).or(node.voted_for);
                json!({"type": "request_vote_res", "vote_granted": is_granted})
            }
            Some("append_entries") => {
                let (prev, term) = (index("prev_log_index"), number("prev_log_term"));
                let success = is_current && node.log.get(prev).is_some_and(|entry| entry.0 == term);
                let end = success.then(|| node.append(prev, &body["entries"], bug));
                node.commit_index = node
                    .commit_index
                    .max(index("leader_commit").min(end.unwrap_or(0)));
                json!({"type": "append_entries_res", "success": success, "end": end})
            }
            _ if is_current => return node.on_response(peer, &body, majority, bug),
            _ => return,
        };
        (reply["term"], reply["in_reply_to"]) = (node.term.into(), body["msg_id"].clone());
        node.outbox.push((peer, reply));
    }
}

impl Node {
    /// Appends `entries` after `index`, truncating the log at a conflict. Returns the index of the
    /// last entry in the request.
    fn append(&mut self, mut index: usize, entries: &Value, bug: Option<RaftBug>) -> usize {
        if bug == Some(RaftBug::AlwaysTruncates) {
            self.log.truncate(index + 1);
        }
        for entry in entries.as_array().expect("entries") {
            let [term, op] = ["term", "op"].map(|name| entry[name].as_u64().expect(name));
            index += 1;
            if self
                .log
                .get(index)
                .is_none_or(|existing| existing.0 != term)
            {
                self.log.truncate(index);
                self.log.push((term, op));
            }
        }
        index
    }

    /// Handles a vote or append response from the current term.
    fn on_response(&mut self, peer: usize, reply: &Value, majority: usize, bug: Option<RaftBug>) {
        if let (Some(matched), Some(end)) = (&mut self.match_index, reply["end"].as_u64()) {
            let end = *matched
                .entry(peer)
                .and_modify(|old| *old = (end as usize).max(*old))
                .or_insert(end as usize);
            let replicas = 1 + matched.values().filter(|other| **other >= end).count();
            if replicas >= majority && self.log[end].0 == self.term {
                self.commit_index = self.commit_index.max(end);
            }
        } else if reply["vote_granted"] == true && !self.voters.is_empty() {
            self.voters.push(peer);
            let votes = match bug {
                Some(RaftBug::CountsVotesTwice) => self.voters.len(),
                _ => BTreeSet::from_iter(&self.voters).len(),
            };
            if votes >= majority {
                self.match_index.get_or_insert_default();
            }
        }
    }
}
