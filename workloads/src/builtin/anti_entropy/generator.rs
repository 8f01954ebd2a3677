//! Generates `anti-entropy` operations. Clients broadcast elements, request digests, and act as the
//! remote side of syncs.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use protocol::{Expected, Reply, Request, number};
use serde_json::{Map, Value, json};

use crate::client::generator::{ClientContext, GeneratedOp, Generator, RunSetup, ScriptError};
use crate::client::rounds::{ClientQueues, RoundScheduler};
use crate::client::values::ValueGenerator;
use crate::random::RandomStream;

/// Base value for fake numeric digests. It is unlikely to collide with a real digest, and is exact
/// as an `f64`.
const FAKE_DIGEST_BASE: u64 = 9_007_199_254_000_000;
/// Number of scripted operations per client at the start of a run. All clients request digests, and
/// one client per node also broadcasts. This yields digests of the empty set, of {0}, and of small
/// sets with equal sums or sizes.
const WARMUP_OPS: u64 = 6;
/// Maximum number of recent digests stored per node.
const MAX_RECENT_DIGESTS: usize = 8;
/// Two pairs of two-element sets on which weak digests collide. Adding either set of a pair to the
/// same base set gives the same count, minimum and concatenation (first pair), or the same count,
/// extremes, sum and xor (second pair). Order-dependent checksums such as Adler-32 and polynomial
/// hashes distinguish them.
const COLLISIONS: [[[u64; 2]; 2]; 2] = [
    [[999_990, 99_999_990], [9_999_909, 9_999_990]],
    [[134_196, 135_460], [133_172, 136_484]],
];

/// The operation generator for the `anti-entropy` workload.
pub(super) struct AntiEntropyGenerator {
    node_count: usize,
    client_count: usize,
    /// Number of operations generated for each client.
    op_counts: Vec<u64>,
    values: ValueGenerator,
    /// The elements that each node is known to have.
    known: Vec<BTreeSet<u64>>,
    /// The most recent digests of each node.
    digests: Vec<Vec<Value>>,
    fake_digest_count: u64,
    rounds: RoundScheduler<FinalOp>,
    /// Whether nodes had exchanged any messages when the current pass of final operations started.
    nodes_communicate: bool,
    in_final_phase: bool,
    /// Whether the operations from `collision_probes` were sent. They follow the first pass in
    /// which all nodes list equal sets.
    has_probed: bool,
    /// Whether the clients follow a script. The final phase then does not test the digests.
    is_scripted: bool,
    /// The latest responses of each node in the current pass of final operations, by node index.
    final_states: BTreeMap<usize, FinalState>,
}

/// The digest and the elements that a node returned in the final phase.
#[derive(Debug, Default)]
struct FinalState {
    digest: Option<Value>,
    list: Option<BTreeSet<u64>>,
}

#[derive(Debug, Clone)]
enum FinalOp {
    /// Requests all elements of the node.
    List,
    /// Sends these elements to the node in a sync.
    Push(BTreeSet<u64>),
    Digest,
    /// Sends a digest-only sync with the digest of the node at this index.
    Compare(usize),
}

impl AntiEntropyGenerator {
    pub(super) fn new(setup: &RunSetup<'_>) -> Self {
        let (node_count, client_count) = (setup.node_ids.len(), setup.options.client_count());
        Self {
            node_count,
            client_count,
            op_counts: vec![0; client_count],
            values: ValueGenerator::new(client_count),
            known: vec![BTreeSet::new(); node_count],
            digests: vec![Vec::new(); node_count],
            fake_digest_count: 0,
            rounds: RoundScheduler::default(),
            nodes_communicate: false,
            in_final_phase: false,
            has_probed: false,
            is_scripted: false,
            final_states: BTreeMap::new(),
        }
    }

    /// Returns the number of nodes that receive final operations, one client each.
    fn reader_count(&self) -> usize {
        self.node_count.min(self.client_count)
    }

    /// Returns a new digest that no node has returned, with the same JSON type as the real ones. It
    /// represents a replica that the client simulates.
    fn next_fake_digest(&mut self) -> Value {
        self.fake_digest_count += 1;
        let mut seen = self.digests.iter().flatten();
        match seen.next() {
            Some(Value::Number(_)) => json!(FAKE_DIGEST_BASE + self.fake_digest_count),
            _ => json!(format!("replica-of-a-client-{}", self.fake_digest_count)),
        }
    }

    fn generate_sync(&mut self, process: ClientContext, random: &mut RandomStream) -> GeneratedOp {
        let other = random.below(self.node_count as u64) as usize;
        let other_digest = random.choose(&self.digests[other]).cloned();
        match random.below(10) {
            // A digest without a list of elements, as in the first step of a sync.
            0..4 => {
                let digest = other_digest.unwrap_or_else(|| self.next_fake_digest());
                sync_op(&digest, None)
            }
            // Another node's digest and elements. If the nodes replicate on their own, clients must
            // not carry elements between them.
            4..7 if !process.nodes_communicate || other == process.node => {
                let digest = self.digests[other].last().cloned();
                let digest = digest.unwrap_or_else(|| self.next_fake_digest());
                let list = self.known[other].clone();
                sync_op(&digest, Some(&list))
            }
            // A simulated replica that has some of the node's elements and some new ones.
            4..9 => {
                let mut list = self.known[process.node].clone();
                list.retain(|_| random.random_ratio(1, 2));
                for _ in 0..random.below(3) {
                    list.insert(self.values.next_number(process.slot));
                }
                sync_op(&self.next_fake_digest(), Some(&list))
            }
            _ => sync_op(&self.next_fake_digest(), Some(&BTreeSet::new())),
        }
    }

    /// Returns each client's operations for one phase of a final pass, or `None` after the last
    /// phase.
    ///
    /// The first client of each node lists all elements. If the nodes do not communicate, it then
    /// pushes the elements that only other nodes have. Finally the clients request digests, compare
    /// them, and list all elements again.
    fn next_phase(&mut self, phase: u32) -> Option<ClientQueues<FinalOp>> {
        let everyone = |op: FinalOp| {
            (0..self.reader_count())
                .map(|_| [op.clone()].into())
                .collect()
        };
        match phase {
            0 => Some(everyone(FinalOp::List)),
            1 if self.nodes_communicate => Some(ClientQueues::new()),
            1 => Some(
                (0..self.reader_count())
                    .map(|n| self.missing_elements_op(n).collect())
                    .collect(),
            ),
            2 => Some(everyone(FinalOp::Digest)),
            3 | 5 if self.is_scripted => Some(ClientQueues::new()),
            3 => {
                let next = |n: usize| (n + 1) % self.reader_count().max(1);
                let compare = |n| [FinalOp::Compare(next(n))].into();
                Some((0..self.reader_count()).map(compare).collect())
            }
            4 => Some(everyone(FinalOp::List)),
            5 if !self.has_probed && self.has_equal_sets() => {
                self.has_probed = true;
                Some((0..self.reader_count()).map(collision_probes).collect())
            }
            _ => None,
        }
    }

    /// Returns whether there are several nodes, and all listed the same elements in this pass.
    fn has_equal_sets(&self) -> bool {
        let list = |node| {
            self.final_states
                .get(&node)
                .and_then(|state| state.list.as_ref())
        };
        let is_equal = |node| list(node).is_some() && list(node) == list(0);
        self.reader_count() > 1 && (1..self.reader_count()).all(is_equal)
    }

    /// Returns an operation that pushes the known elements that `node` did not list, if there are
    /// any.
    fn missing_elements_op(&self, node: usize) -> impl Iterator<Item = FinalOp> {
        let mut missing: BTreeSet<u64> = self.known.iter().flatten().copied().collect();
        let listed = self
            .final_states
            .get(&node)
            .and_then(|state| state.list.as_ref());
        let present = listed.cloned().unwrap_or_default();
        missing.retain(|element| !present.contains(element));
        if !missing.is_empty() {
            // Include some elements that the node already has, so that the list is not just the
            // difference.
            missing.extend(present.iter().copied().step_by(2));
        }
        (!missing.is_empty())
            .then_some(FinalOp::Push(missing))
            .into_iter()
    }

    fn on_sync_response(
        &mut self,
        node: usize,
        op: &GeneratedOp,
        reply: &Reply,
    ) -> Result<Value, Expected> {
        let matched = reply.get_bool("match")?;
        let mut response = Map::new();
        response.insert("match".to_owned(), matched.into());
        // The other fields are optional in a response to a digest-only sync.
        let has_list = !op.value["remote_messages"].is_null();
        let is_present = |field: &str| reply.get(field).is_some_and(|value| !value.is_null());
        if has_list || is_present("transferred") {
            let transferred = reply.get_integer("transferred", number::to_u64)?;
            response.insert("transferred".to_owned(), transferred.into());
        }
        if has_list && !matched || is_present("local_messages") {
            let list = reply.get_list("local_messages")?;
            response.insert("local_messages".to_owned(), list.into());
        }
        let list = response.get("local_messages");
        if !matched {
            self.add_known(node, op.value.get("remote_messages"));
            self.add_known(node, list);
        }
        if let Some(list) = list.filter(|_| self.in_final_phase) {
            let list = parse_integers(list).collect();
            self.final_states.entry(node).or_default().list = Some(list);
        }
        Ok(response.into())
    }

    fn add_known(&mut self, node: usize, list: Option<&Value>) {
        self.known[node].extend(list.into_iter().flat_map(parse_integers));
    }
}

impl Generator for AntiEntropyGenerator {
    fn next(&mut self, process: ClientContext, random: &mut RandomStream) -> Option<GeneratedOp> {
        let slot = process.slot;
        self.op_counts[slot] += 1;
        match self.op_counts[slot] {
            turn if turn > WARMUP_OPS => {}
            turn if turn % 2 == 0 && slot < self.node_count => {
                return Some(broadcast_op(self.values.next_number(slot)));
            }
            _ => return Some(digest_op()),
        }
        Some(match random.below(100) {
            0..38 => broadcast_op(self.values.next_number(slot)),
            38..46 => broadcast_op(self.values.sample_used_number(slot, random)),
            46..66 => digest_op(),
            _ => self.generate_sync(process, random),
        })
    }

    fn scripted_op(
        &mut self,
        _: ClientContext,
        request: &Request,
    ) -> Result<GeneratedOp, ScriptError> {
        self.is_scripted = true;
        let field = |name| request.body.get(name).unwrap_or(&Value::Null);
        let list =
            serde_json::from_value::<Option<BTreeSet<u64>>>(field("remote_messages").clone());
        match (field("type").as_str(), field("message").as_u64(), list) {
            (Some("broadcast"), Some(element), _) => Ok(broadcast_op(element)),
            (Some("digest"), ..) => Ok(digest_op()),
            (Some("digest_sync"), _, Ok(list)) => {
                Ok(sync_op(field("remote_digest"), list.as_ref()))
            }
            _ => Err(ScriptError::UnknownRequest),
        }
    }

    fn next_final_op(
        &mut self,
        pass: u32,
        round: u32,
        process: ClientContext,
    ) -> Option<GeneratedOp> {
        if round == 0 && process.slot == 0 {
            self.in_final_phase = true;
            self.nodes_communicate = process.nodes_communicate;
            self.final_states.clear();
        }
        let mut rounds = std::mem::take(&mut self.rounds);
        let next_op = rounds.next_op((pass, round), process.slot, |phase| self.next_phase(phase));
        self.rounds = rounds;
        Some(match next_op? {
            FinalOp::List => sync_op(&self.next_fake_digest(), Some(&BTreeSet::new())),
            FinalOp::Push(list) => sync_op(&self.next_fake_digest(), Some(&list)),
            FinalOp::Digest => digest_op(),
            FinalOp::Compare(node) => {
                let state = self.final_states.get(&node);
                let digest = state.and_then(|state| state.digest.clone());
                sync_op(&digest.unwrap_or_else(|| self.next_fake_digest()), None)
            }
        })
    }

    fn extract_result(
        &mut self,
        process: ClientContext,
        op: &GeneratedOp,
        reply: &Reply,
    ) -> Result<Value, Expected> {
        let node = process.node;
        match op.f.as_str() {
            "broadcast" => {
                self.known[node].extend(number::to_u64(&op.value));
                Ok(op.value.clone())
            }
            "digest" => {
                let returned = reply.get("digest").filter(|digest| !digest.is_null());
                let returned = returned
                    .ok_or_else(|| Expected::Field("digest".to_owned()))?
                    .clone();
                let count = reply.get_integer("count", number::to_u64)?;
                if self.in_final_phase {
                    self.final_states.entry(node).or_default().digest = Some(returned.clone());
                }
                let digests = &mut self.digests[node];
                if digests.len() == MAX_RECENT_DIGESTS {
                    digests.remove(0);
                }
                digests.push(returned.clone());
                Ok(json!({"digest": returned, "count": count}))
            }
            _ => self.on_sync_response(node, op, reply),
        }
    }
}

/// Returns the operations that, for each pair in [`COLLISIONS`], push one of its sets to a node,
/// request the node's digest, and push the other set. Even and odd nodes start with different sets.
/// Nodes receive the operations in lockstep, faster than they can gossip.
fn collision_probes(node: usize) -> VecDeque<FinalOp> {
    let probe = |pair: &[[u64; 2]; 2]| {
        let [own, other] = [node % 2, 1 - node % 2].map(|side| FinalOp::Push(pair[side].into()));
        [own, FinalOp::Digest, other]
    };
    let ops = COLLISIONS.iter().flat_map(probe);
    ops.chain([FinalOp::Digest, FinalOp::List]).collect()
}

fn parse_integers(list: &Value) -> impl Iterator<Item = u64> {
    list.as_array()
        .into_iter()
        .flatten()
        .filter_map(number::to_u64)
}

fn broadcast_op(number: u64) -> GeneratedOp {
    GeneratedOp {
        f: "broadcast".into(),
        key: None,
        value: number.into(),
        request: Request::new("broadcast").with("message", number),
        reply_kind: "broadcast_ok".into(),
        is_read_only: false,
    }
}

fn digest_op() -> GeneratedOp {
    GeneratedOp {
        f: "digest".into(),
        key: None,
        value: Value::Null,
        request: Request::new("digest"),
        reply_kind: "digest_ok".into(),
        is_read_only: true,
    }
}

fn sync_op(remote_digest: &Value, remote_messages: Option<&BTreeSet<u64>>) -> GeneratedOp {
    let list = json!(remote_messages);
    let request = Request::new("digest_sync").with("remote_digest", remote_digest.clone());
    GeneratedOp {
        f: "digest_sync".into(),
        key: None,
        value: json!({"remote_digest": remote_digest, "remote_messages": list}),
        request: request.with("remote_messages", list),
        reply_kind: "digest_sync_ok".into(),
        // The node may merge the list into its set, so only a missing or empty list is read-only.
        is_read_only: remote_messages.is_none_or(BTreeSet::is_empty),
    }
}
