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

/// A message in an inbox or an outbox.
struct Envelope {
    /// The sender in an inbox, and the recipient in an outbox.
    peer: usize,
    body: Value,
}

/// An entry of the log.
struct Entry {
    term: u64,
    op: u64,
}

#[derive(Default)]
struct Node {
    term: u64,
    voted_for: Option<usize>,
    /// The entries. Index 0 holds a sentinel.
    log: Vec<Entry>,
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
    let new_node = |_| Node {
        log: vec![Entry { term: 0, op: 0 }],
        ..Node::default()
    };
    let mut model = RaftModel {
        nodes: (0..node_count).map(new_node).collect(),
        network: Vec::new(),
        events: Vec::new(),
        random: Seed(seed).stream("raft"),
        bug,
        index_base: (seed / 4 % 3) as i64 - 1,
    };

    for _ in 0..6000 {
        model.step();
    }
    model.events
}

fn random_index(random: &mut RandomStream, count: usize) -> usize {
    random.between(0, count as u64 - 1) as usize
}

fn remove_random<T>(random: &mut RandomStream, items: &mut Vec<T>) -> Option<T> {
    if items.is_empty() {
        return None;
    }
    let index = random_index(random, items.len());
    Some(items.swap_remove(index))
}

/// Returns the number in a node ID such as `n2`.
fn node_index(id: &str) -> usize {
    id[1..].parse().expect("a node ID")
}

/// Reads an unsigned field of a message.
fn number_field(body: &Value, name: &str) -> u64 {
    body[name].as_u64().expect(name)
}

/// Reads a log index from a message, and converts it to a position in [`Node::log`].
fn index_field(body: &Value, name: &str, index_base: i64) -> usize {
    (body[name].as_i64().expect(name) - index_base) as usize
}

impl RaftModel {
    fn step(&mut self) {
        let me = random_index(&mut self.random, self.nodes.len());
        let peer = random_index(&mut self.random, self.nodes.len());
        let roll = random_index(&mut self.random, 400);

        let node = &mut self.nodes[me];
        let is_leader = node.match_index.is_some();
        match roll {
            0 => self.restart(me),
            1..4 if !is_leader => self.start_election(me),
            4..20 if is_leader => node.log.push(Entry {
                term: node.term,
                op: self.events.len() as u64,
            }),
            20..100 if is_leader && peer != me => self.replicate(me, peer),
            100..230 => self.send_one(me),
            230..360 => self.receive_one(me),
            360.. => self.deliver(),
            _ => {}
        }
    }

    fn restart(&mut self, me: usize) {
        let old = std::mem::take(&mut self.nodes[me]);
        self.nodes[me] = Node {
            term: old.term,
            voted_for: old.voted_for,
            log: old.log,
            ..Node::default()
        };

        self.events.push(Event::Node(NodeEvent {
            time_ns: 0,
            node: format!("n{me}").into(),
            kind: NodeEventKind::Killed,
        }));
    }

    fn send_request(&mut self, me: usize, peer: usize, mut body: Value) {
        let node = &mut self.nodes[me];
        node.last_msg_id += 1;
        body["msg_id"] = node.last_msg_id.into();
        body["term"] = node.term.into();
        node.outbox.push(Envelope { peer, body });
    }

    fn start_election(&mut self, me: usize) {
        let node = &mut self.nodes[me];
        node.term += 1;
        node.voted_for = Some(me);
        node.voters = vec![me];

        let last = node.log.len() - 1;
        let body = json!({
            "type": "request_vote",
            "last_log_term": node.log[last].term,
            "last_log_index": last as i64 + self.index_base,
        });
        for peer in (0..self.nodes.len()).filter(|peer| *peer != me) {
            self.send_request(me, peer, body.clone());
        }
    }

    fn replicate(&mut self, me: usize, peer: usize) {
        let node = &self.nodes[me];
        let lag = random_index(&mut self.random, 6).pow(2);
        let prev = (node.log.len() - 1).saturating_sub(lag);
        let count = 2 * random_index(&mut self.random, 5);
        let noise = if self.bug == Some(RaftBug::ChangesOps) {
            node.last_msg_id
        } else {
            0
        };

        let entries: Vec<Value> = node.log[prev + 1..]
            .iter()
            .take(count)
            .map(|entry| json!({"term": entry.term, "op": entry.op + noise}))
            .collect();
        let body = json!({
            "type": "append_entries",
            "entries": entries,
            "prev_log_index": prev as i64 + self.index_base,
            "prev_log_term": node.log[prev].term,
            "leader_commit": node.commit_index as i64 + self.index_base,
        });
        self.send_request(me, peer, body);
    }

    fn send_one(&mut self, me: usize) {
        let outbox = &mut self.nodes[me].outbox;
        let Some(Envelope { peer, body }) = remove_random(&mut self.random, outbox) else {
            return;
        };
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

        // The network drops one message in six, and duplicates another.
        let copies = [0, 1, 1, 1, 1, 2][random_index(&mut self.random, 6)];
        self.network.extend(vec![message.clone(); copies]);
        self.events.push(Event::Message(message));
    }

    fn deliver(&mut self) {
        let Some(mut message) = remove_random(&mut self.random, &mut self.network) else {
            return;
        };

        let envelope = Envelope {
            peer: node_index(&message.src),
            body: serde_json::from_str(message.body.get()).expect("JSON"),
        };
        self.nodes[node_index(&message.dest)].inbox.push(envelope);

        message.kind = MessageEventKind::Deliver;
        self.events.push(Event::Message(message));
    }

    fn receive_one(&mut self, me: usize) {
        let majority = self.nodes.len() / 2 + 1;
        let node = &mut self.nodes[me];
        let Some(Envelope { peer, body }) = remove_random(&mut self.random, &mut node.inbox) else {
            return;
        };

        let term = number_field(&body, "term");
        if term > node.term {
            node.term = term;
            node.voted_for = None;
            node.match_index = None;
            node.voters.clear();
        }

        let mut reply = match body["type"].as_str() {
            Some("request_vote") => node.on_request_vote(peer, &body, self.index_base, self.bug),
            Some("append_entries") => node.on_append_entries(&body, self.index_base, self.bug),
            _ => {
                if term == node.term {
                    node.on_response(peer, &body, majority, self.bug);
                }
                return;
            }
        };
        reply["term"] = node.term.into();
        reply["in_reply_to"] = body["msg_id"].clone();
        node.outbox.push(Envelope { peer, body: reply });
    }
}

impl Node {
    /// Handles a request for a vote, and returns the response.
    fn on_request_vote(
        &mut self,
        candidate: usize,
        request: &Value,
        index_base: i64,
        bug: Option<RaftBug>,
    ) -> Value {
        let own_index = self.log.len() - 1;
        let own_term = self.log[own_index].term;
        let candidate_index = index_field(request, "last_log_index", index_base);
        let candidate_term = number_field(request, "last_log_term");
        let is_ahead = own_term > candidate_term
            || (own_term == candidate_term && own_index > candidate_index);

        let is_granted = number_field(request, "term") == self.term
            && self.voted_for.is_none_or(|vote| vote == candidate)
            && (!is_ahead || bug == Some(RaftBug::IgnoresLogs));
        if is_granted {
            self.voted_for = Some(candidate);
        }
        json!({"type": "request_vote_res", "vote_granted": is_granted})
    }

    /// Handles a request to append entries, and returns the response.
    fn on_append_entries(
        &mut self,
        request: &Value,
        index_base: i64,
        bug: Option<RaftBug>,
    ) -> Value {
        let prev_index = index_field(request, "prev_log_index", index_base);
        let prev_term = number_field(request, "prev_log_term");
        let is_current = number_field(request, "term") == self.term;
        if !is_current || !self.has_entry(prev_index, prev_term) {
            return json!({"type": "append_entries_res", "success": false, "end": null});
        }

        let end = self.append(prev_index, &request["entries"], bug);
        let leader_commit = index_field(request, "leader_commit", index_base);
        self.commit_index = self.commit_index.max(leader_commit.min(end));
        json!({"type": "append_entries_res", "success": true, "end": end})
    }

    /// Returns whether the log has an entry of `term` at `index`.
    fn has_entry(&self, index: usize, term: u64) -> bool {
        self.log.get(index).is_some_and(|entry| entry.term == term)
    }

    /// Appends `entries` after `index`, truncating the log at a conflict. Returns the index of the
    /// last entry in the request.
    fn append(&mut self, mut index: usize, entries: &Value, bug: Option<RaftBug>) -> usize {
        if bug == Some(RaftBug::AlwaysTruncates) {
            self.log.truncate(index + 1);
        }

        for entry in entries.as_array().expect("entries") {
            let term = number_field(entry, "term");
            let op = number_field(entry, "op");
            index += 1;
            if !self.has_entry(index, term) {
                self.log.truncate(index);
                self.log.push(Entry { term, op });
            }
        }
        index
    }

    /// Handles a vote or append response from the current term.
    fn on_response(&mut self, peer: usize, reply: &Value, majority: usize, bug: Option<RaftBug>) {
        if let Some(match_index) = &mut self.match_index
            && let Some(reported_end) = reply["end"].as_u64()
        {
            let known_end = match_index.get(&peer).copied().unwrap_or(0);
            let end = known_end.max(reported_end as usize);
            match_index.insert(peer, end);

            let replicas = 1 + match_index.values().filter(|index| **index >= end).count();
            if replicas >= majority && self.log[end].term == self.term {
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
