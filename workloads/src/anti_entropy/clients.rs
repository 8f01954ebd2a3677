//! What clients of `anti-entropy` do: broadcast, ask for digests, and play the other side of syncs.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use protocol::{Reply, Request, number};
use serde_json::{Map, Value, json};

use crate::generator::{ClientView, Generator, Op, Setup};
use crate::random::Stream;
use crate::rounds::{ClientQueues, Rounds};
use crate::values::Values;

/// Numbers that no digest is likely to be, for nodes whose digests are numbers. They fit a float.
const NO_DIGEST: u64 = 9_007_199_254_000_000;
/// First all clients ask for digests, and one of each node also broadcasts: so there are digests of
/// the empty set, of {0}, and of small sets with the same sum or the same number of elements.
const EARLY_TURNS: u64 = 6;
/// Maximum number of digests that are remembered for each node.
const REMEMBERED: usize = 8;
/// Pairs of sets that weak digests confuse. Added to equal sets, the two sides give the same count,
/// minimum and concatenation (first pair), or the same count, extremes, sum and xor (second pair).
/// Order-dependent checksums such as Adler-32 and polynomial hashes distinguish them.
const COLLISIONS: [[[u64; 2]; 2]; 2] = [
    [[999_990, 99_999_990], [9_999_909, 9_999_990]],
    [[134_196, 135_460], [133_172, 136_484]],
];

/// See the module.
pub(super) struct Clients {
    nodes: usize,
    clients: usize,
    /// By client: how many operations it has drawn.
    turns: Vec<u64>,
    values: Values,
    /// What each node certainly has.
    known: Vec<BTreeSet<u64>>,
    /// The last digests of each node.
    digests: Vec<Vec<Value>>,
    made_up: u64,
    rounds: Rounds<FinalOp>,
    /// Whether nodes talked when the current final pass began.
    nodes_talk: bool,
    in_final: bool,
    /// Whether the probes for weak digests were sent. They follow the first pass with equal sets.
    has_probed: bool,
    /// By node: what the current final pass has shown last.
    shown: BTreeMap<usize, Shown>,
}

/// What a node showed in the final phase.
#[derive(Debug, Default)]
struct Shown {
    digest: Option<Value>,
    list: Option<BTreeSet<u64>>,
}

#[derive(Debug, Clone)]
enum FinalOp {
    /// Ask for everything.
    List,
    /// Give this.
    Give(BTreeSet<u64>),
    Digest,
    /// Compare with the digest of this node, without a list.
    Compare(usize),
}

impl Clients {
    pub(super) fn new(setup: &Setup<'_>) -> Self {
        let (nodes, clients) = (setup.node_ids.len(), setup.options.client_count());
        Self {
            nodes,
            clients,
            turns: vec![0; clients],
            values: Values::new(clients),
            known: vec![BTreeSet::new(); nodes],
            digests: vec![Vec::new(); nodes],
            made_up: 0,
            rounds: Rounds::default(),
            nodes_talk: false,
            in_final: false,
            has_probed: false,
            shown: BTreeMap::new(),
        }
    }

    fn readers(&self) -> usize {
        self.nodes.min(self.clients)
    }

    /// A digest that no node has answered, of the type that nodes use. Its owner is a replica
    /// played by the client.
    fn made_up_digest(&mut self) -> Value {
        self.made_up += 1;
        let mut told = self.digests.iter().flatten();
        match told.next() {
            Some(Value::Number(_)) => json!(NO_DIGEST + self.made_up),
            _ => json!(format!("replica-of-a-client-{}", self.made_up)),
        }
    }

    fn draw_sync(&mut self, process: ClientView, random: &mut Stream) -> Op {
        let other = random.below(self.nodes as u64) as usize;
        let told = random.pick(&self.digests[other]).cloned();
        match random.below(10) {
            // First only the digest, as the exercise has it.
            0..4 => {
                let digest = told.unwrap_or_else(|| self.made_up_digest());
                sync(&digest, None)
            }
            // Another node's digest with its list. While nodes replicate, clients carry nothing.
            4..7 if !process.nodes_talk || other == process.node => {
                let digest = self.digests[other].last().cloned();
                let digest = digest.unwrap_or_else(|| self.made_up_digest());
                let list = self.known[other].clone();
                sync(&digest, Some(&list))
            }
            // A replica of the client's own: it has some of the node's elements and some new.
            4..9 => {
                let mut list = self.known[process.node].clone();
                list.retain(|_| random.chance(1, 2));
                for _ in 0..random.below(3) {
                    list.insert(self.values.number(process.slot));
                }
                sync(&self.made_up_digest(), Some(&list))
            }
            _ => sync(&self.made_up_digest(), Some(&BTreeSet::new())),
        }
    }

    /// What clients do in a phase of a final pass. The first client of each node asks for
    /// everything; if nodes do not talk, it gives the node what the others have. Then all ask for
    /// digests, compare them, and ask for everything once more.
    fn next_phase(&mut self, phase: u32) -> Option<ClientQueues<FinalOp>> {
        let everyone = |op: FinalOp| (0..self.readers()).map(|_| [op.clone()].into()).collect();
        match phase {
            0 => Some(everyone(FinalOp::List)),
            1 if self.nodes_talk => Some(ClientQueues::new()),
            1 => Some(
                (0..self.readers())
                    .map(|n| self.give(n).collect())
                    .collect(),
            ),
            2 => Some(everyone(FinalOp::Digest)),
            3 => {
                let next = |n: usize| (n + 1) % self.readers().max(1);
                let compare = |n| [FinalOp::Compare(next(n))].into();
                Some((0..self.readers()).map(compare).collect())
            }
            4 => Some(everyone(FinalOp::List)),
            5 if !self.has_probed && self.have_equal_sets() => {
                self.has_probed = true;
                Some((0..self.readers()).map(probes).collect())
            }
            _ => None,
        }
    }

    /// Returns whether there are several nodes, and all listed the same elements in this pass.
    fn have_equal_sets(&self) -> bool {
        let list = |node| self.shown.get(&node).and_then(|shown| shown.list.as_ref());
        let is_equal = |node| list(node).is_some() && list(node) == list(0);
        self.readers() > 1 && (1..self.readers()).all(is_equal)
    }

    /// What others have shown and this node has not.
    fn give(&self, node: usize) -> impl Iterator<Item = FinalOp> {
        let mut lacking: BTreeSet<u64> = self.known.iter().flatten().copied().collect();
        let shown = self.shown.get(&node).and_then(|shown| shown.list.as_ref());
        let has = shown.cloned().unwrap_or_default();
        lacking.retain(|element| !has.contains(element));
        if !lacking.is_empty() {
            // Also some that it has, so that this is not always just the difference.
            lacking.extend(has.iter().copied().step_by(2));
        }
        (!lacking.is_empty())
            .then_some(FinalOp::Give(lacking))
            .into_iter()
    }

    fn take_sync(&mut self, node: usize, op: &Op, reply: &Reply) -> Result<Value, String> {
        let matched = reply.truth("match")?;
        let mut answer = Map::new();
        answer.insert("match".to_owned(), matched.into());
        // Whether there is more to tell when only digests were compared is left open.
        let has_list = !op.value["remote_messages"].is_null();
        let is_told = |field: &str| reply.get(field).is_some_and(|told| !told.is_null());
        if has_list || is_told("transferred") {
            let transferred = reply.whole("transferred", number::whole)?;
            answer.insert("transferred".to_owned(), transferred.into());
        }
        if has_list && !matched || is_told("local_messages") {
            let list = reply.list("local_messages")?;
            answer.insert("local_messages".to_owned(), list.into());
        }
        let list = answer.get("local_messages");
        if !matched {
            self.learn(node, op.value.get("remote_messages"));
            self.learn(node, list);
        }
        if let Some(list) = list.filter(|_| self.in_final) {
            let list = numbers(list).collect();
            self.shown.entry(node).or_default().list = Some(list);
        }
        Ok(answer.into())
    }

    fn learn(&mut self, node: usize, list: Option<&Value>) {
        self.known[node].extend(list.into_iter().flat_map(numbers));
    }
}

impl Generator for Clients {
    fn next(&mut self, process: ClientView, random: &mut Stream) -> Option<Op> {
        let slot = process.slot;
        self.turns[slot] += 1;
        match self.turns[slot] {
            turn if turn > EARLY_TURNS => {}
            turn if turn % 2 == 0 && slot < self.nodes => {
                return Some(broadcast(self.values.number(slot)));
            }
            _ => return Some(digest()),
        }
        Some(match random.below(100) {
            0..38 => broadcast(self.values.number(slot)),
            38..46 => broadcast(self.values.old_number(slot, random)),
            46..66 => digest(),
            _ => self.draw_sync(process, random),
        })
    }

    fn final_read(&mut self, pass: u32, round: u32, process: ClientView) -> Option<Op> {
        if round == 0 && process.slot == 0 {
            self.in_final = true;
            self.nodes_talk = process.nodes_talk;
            self.shown.clear();
        }
        let mut rounds = std::mem::take(&mut self.rounds);
        let taken = rounds.next((pass, round), process.slot, |phase| self.next_phase(phase));
        self.rounds = rounds;
        Some(match taken? {
            FinalOp::List => sync(&self.made_up_digest(), Some(&BTreeSet::new())),
            FinalOp::Give(list) => sync(&self.made_up_digest(), Some(&list)),
            FinalOp::Digest => digest(),
            FinalOp::Compare(node) => {
                let shown = self.shown.get(&node);
                let digest = shown.and_then(|shown| shown.digest.clone());
                sync(&digest.unwrap_or_else(|| self.made_up_digest()), None)
            }
        })
    }

    fn value(&mut self, process: ClientView, op: &Op, reply: &Reply) -> Result<Value, String> {
        let node = process.node;
        match op.f {
            "broadcast" => {
                self.known[node].extend(number::whole(&op.value));
                Ok(op.value.clone())
            }
            "digest" => {
                let told = reply.get("digest").filter(|digest| !digest.is_null());
                let told = told.ok_or("a field `digest`")?.clone();
                let count = reply.whole("count", number::whole)?;
                if self.in_final {
                    self.shown.entry(node).or_default().digest = Some(told.clone());
                }
                let digests = &mut self.digests[node];
                if digests.len() == REMEMBERED {
                    digests.remove(0);
                }
                digests.push(told.clone());
                Ok(json!({"digest": told, "count": count}))
            }
            _ => self.take_sync(node, op, reply),
        }
    }
}

/// Returns the requests that give a node one side of each pair in [`COLLISIONS`], ask for its
/// digest, and make the sets equal again. Nodes get them in lockstep, faster than they can gossip.
fn probes(node: usize) -> VecDeque<FinalOp> {
    let probe = |pair: &[[u64; 2]; 2]| {
        let [own, other] = [node % 2, 1 - node % 2].map(|side| FinalOp::Give(pair[side].into()));
        [own, FinalOp::Digest, other]
    };
    let ops = COLLISIONS.iter().flat_map(probe);
    ops.chain([FinalOp::Digest, FinalOp::List]).collect()
}

fn numbers(list: &Value) -> impl Iterator<Item = u64> {
    list.as_array()
        .into_iter()
        .flatten()
        .filter_map(number::whole)
}

fn broadcast(number: u64) -> Op {
    Op {
        f: "broadcast",
        key: None,
        value: number.into(),
        request: Request::new("broadcast").with("message", number),
        reply_kind: "broadcast_ok",
        is_read_only: false,
    }
}

fn digest() -> Op {
    Op {
        f: "digest",
        key: None,
        value: Value::Null,
        request: Request::new("digest"),
        reply_kind: "digest_ok",
        is_read_only: true,
    }
}

fn sync(remote_digest: &Value, remote_messages: Option<&BTreeSet<u64>>) -> Op {
    let list = json!(remote_messages);
    let request = Request::new("digest_sync").with("remote_digest", remote_digest.clone());
    Op {
        f: "digest_sync",
        key: None,
        value: json!({"remote_digest": remote_digest, "remote_messages": list}),
        request: request.with("remote_messages", list),
        reply_kind: "digest_sync_ok",
        // Also an answer to an empty list changes nothing, but a list may be taken over.
        is_read_only: remote_messages.is_none_or(BTreeSet::is_empty),
    }
}
