//! Generates `anti-entropy` operations. Clients broadcast elements, request digests, and act as the
//! remote side of syncs.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use protocol::{Expected, Reply, Request, number};
use serde_json::{Map, Value, json};

use super::bandwidth::MIN_ELEMENTS;
use super::requests::{broadcast_op, digest_op, sync_op};
use super::tracker::parse_elements;
use crate::client::conflict::{COLLIDING_INTEGERS, Conflict, SAFE_INTEGERS};
use crate::client::generator::{ClientContext, GeneratedOp, Generator, RunSetup, ScriptError};
use crate::client::steps::{ClientQueues, StepScheduler};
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
const COLLISIONS: [[[i64; 2]; 2]; 2] = [
    [[999_990, 99_999_990], [9_999_909, 9_999_990]],
    [[134_196, 135_460], [133_172, 136_484]],
];

/// An element that the first node gets just before its set is offered to the others. Between
/// the elements of [`COLLISIONS`], it would tell their concatenations apart.
const EXTRA_ELEMENT: i64 = 400_000_037;

/// The operation generator for the `anti-entropy` workload.
pub(super) struct AntiEntropyGenerator {
    node_count: usize,
    client_count: usize,
    /// Number of operations generated for each client.
    op_counts: Vec<u64>,
    values: ValueGenerator,
    /// The elements that each node is known to have.
    known: Vec<BTreeSet<i64>>,
    /// The most recent digests of each node.
    digests: Vec<Vec<Value>>,
    fake_digest_count: u64,
    steps: StepScheduler<FinalOp>,
    /// Whether nodes had exchanged any messages when the current pass of final operations started.
    nodes_communicate: bool,
    in_final_phase: bool,
    /// Whether the probes of the digests were sent. They follow the first pass in which all nodes
    /// list equal sets.
    has_probed: bool,
    /// Whether the clients follow a script. The final phase then does not test the digests.
    is_scripted: bool,
    /// Whether the run has rounds, which draw from all integers.
    has_rounds: bool,
    checks_bandwidth: bool,
    /// The latest responses of each node in the current pass of final operations, by node index.
    final_states: BTreeMap<usize, FinalState>,
}

/// The digest and the elements that a node returned in the final phase.
#[derive(Debug, Default)]
struct FinalState {
    digest: Option<Value>,
    list: Option<BTreeSet<i64>>,
}

#[derive(Debug, Clone)]
enum FinalOp {
    /// Requests all elements of the node.
    List,
    /// Sends these elements to the node in a sync.
    Push(BTreeSet<i64>),
    Digest,
    /// Sends a digest-only sync with the digest of the node at this index.
    Compare(usize),
    /// Sends the first node's digest and elements, including [`EXTRA_ELEMENT`].
    OfferSuperset,
}

impl AntiEntropyGenerator {
    pub(super) fn new(setup: &RunSetup<'_>) -> Self {
        let node_count = setup.node_ids.len();
        let client_count = setup.options.client_count();
        Self {
            node_count,
            client_count,
            op_counts: vec![0; client_count],
            values: ValueGenerator::new(client_count),
            known: vec![BTreeSet::new(); node_count],
            digests: vec![Vec::new(); node_count],
            fake_digest_count: 0,
            steps: StepScheduler::default(),
            nodes_communicate: false,
            in_final_phase: false,
            has_probed: false,
            is_scripted: false,
            has_rounds: setup.options.rounds.is_some(),
            checks_bandwidth: setup.options.is_check_enabled("bandwidth"),
            final_states: BTreeMap::new(),
        }
    }

    /// Returns the number of nodes that receive final operations, one client each.
    fn reader_count(&self) -> usize {
        self.node_count.min(self.client_count)
    }

    fn next_element(&mut self, slot: usize) -> i64 {
        self.values.next_number(slot).cast_signed()
    }

    /// Returns a new digest that no node has returned, with the same JSON type as the real ones. It
    /// represents a replica that the client simulates.
    fn next_fake_digest(&mut self) -> Value {
        self.fake_digest_count += 1;
        let real_digest = self.digests.iter().find_map(|digests| digests.first());
        match real_digest {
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
                let latest_digest = self.digests[other].last().cloned();
                let digest = latest_digest.unwrap_or_else(|| self.next_fake_digest());
                sync_op(&digest, Some(&self.known[other]))
            }
            // A simulated replica that has some of the node's elements and some new ones.
            4..9 => {
                let mut list = self.known[process.node].clone();
                list.retain(|_| random.random_ratio(1, 2));
                for _ in 0..random.below(3) {
                    list.insert(self.next_element(process.slot));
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
        let reader_count = self.reader_count();
        let nodes = 0..reader_count;
        let on_every_node = |op: FinalOp| vec![VecDeque::from([op]); reader_count];

        let queues = match phase {
            0 => on_every_node(FinalOp::List),
            1 if self.nodes_communicate => ClientQueues::new(),
            1 => nodes.map(|node| self.catch_up_ops(node)).collect(),
            2 => on_every_node(FinalOp::Digest),
            3 | 5 if self.is_scripted => ClientQueues::new(),
            3 => nodes
                .map(|node| VecDeque::from([FinalOp::Compare((node + 1) % reader_count)]))
                .collect(),
            4 => on_every_node(FinalOp::List),
            5 if !self.has_probed && self.has_equal_sets() => {
                self.has_probed = true;
                vec![[FinalOp::Push([EXTRA_ELEMENT].into()), FinalOp::Digest].into()]
            }
            6 if !self.is_scripted => {
                let mut queues = on_every_node(FinalOp::OfferSuperset);
                queues[0].clear();
                queues
            }
            7 => nodes
                .map(|node| collision_probes(node, self.has_rounds))
                .collect(),
            _ => return None,
        };
        Some(queues)
    }

    /// Returns the elements that `node` last listed in this pass.
    fn final_list(&self, node: usize) -> Option<&BTreeSet<i64>> {
        self.final_states.get(&node)?.list.as_ref()
    }

    /// Returns the digest that `node` last returned in this pass, or else a fake one.
    fn final_digest(&mut self, node: usize) -> Value {
        let state = self.final_states.get(&node);
        let digest = state.and_then(|state| state.digest.clone());
        digest.unwrap_or_else(|| self.next_fake_digest())
    }

    /// Returns whether there are several nodes, and all listed the same elements in this pass.
    fn has_equal_sets(&self) -> bool {
        let Some(first) = self.final_list(0) else {
            return false;
        };
        let reader_count = self.reader_count();
        reader_count > 1 && (1..reader_count).all(|node| self.final_list(node) == Some(first))
    }

    /// Returns an operation that pushes the known elements that `node` did not list, if there are
    /// any.
    fn catch_up_ops(&self, node: usize) -> VecDeque<FinalOp> {
        let present = self.final_list(node).cloned().unwrap_or_default();
        let mut elements = BTreeSet::new();
        for known in &self.known {
            elements.extend(known.difference(&present));
        }
        if elements.is_empty() {
            return VecDeque::new();
        }

        // Include some elements that the node already has, so that the list is not just the
        // difference.
        elements.extend(present.iter().step_by(2));
        VecDeque::from([FinalOp::Push(elements)])
    }

    fn on_digest_response(&mut self, node: usize, reply: &Reply) -> Result<Value, Expected> {
        let digest = match reply.get("digest") {
            None | Some(Value::Null) => return Err(Expected::Field("digest".to_owned())),
            Some(digest) => digest,
        };
        let count = reply.get_integer("count", number::to_u64)?;

        if self.in_final_phase {
            self.final_states.entry(node).or_default().digest = Some(digest.clone());
        }

        let recent_digests = &mut self.digests[node];
        if recent_digests.len() == MAX_RECENT_DIGESTS {
            recent_digests.remove(0);
        }
        recent_digests.push(digest.clone());
        Ok(json!({"digest": digest, "count": count}))
    }

    fn on_sync_response(
        &mut self,
        node: usize,
        op: &GeneratedOp,
        reply: &Reply,
    ) -> Result<Value, Expected> {
        let is_match = reply.get_bool("match")?;
        let mut response = Map::new();
        response.insert("match".to_owned(), is_match.into());
        // The other fields are optional in a response to a digest-only sync.
        let has_list = !op.value["remote_messages"].is_null();
        let is_present = |field: &str| reply.get(field).is_some_and(|value| !value.is_null());
        if has_list || is_present("transferred") {
            let transferred = reply.get_integer("transferred", number::to_u64)?;
            response.insert("transferred".to_owned(), transferred.into());
        }

        if (has_list && !is_match) || is_present("local_messages") {
            let list = reply.get_list("local_messages")?;
            response.insert("local_messages".to_owned(), list.into());
        }

        let list = response.get("local_messages");
        if !is_match {
            self.known[node].extend(parse_elements(&op.value["remote_messages"]));
            if let Some(list) = list {
                self.known[node].extend(parse_elements(list));
            }
        }

        if self.in_final_phase
            && let Some(list) = list
        {
            let state = self.final_states.entry(node).or_default();
            state.list = Some(parse_elements(list).collect());
        }
        Ok(response.into())
    }
}

impl Generator for AntiEntropyGenerator {
    fn on_round_start(&mut self, _: usize) {
        self.steps = StepScheduler::default();
        self.in_final_phase = false;
    }

    fn next(&mut self, process: ClientContext, random: &mut RandomStream) -> Option<GeneratedOp> {
        let slot = process.slot;
        self.op_counts[slot] += 1;
        let op_count = self.op_counts[slot];
        if op_count <= WARMUP_OPS {
            if op_count.is_multiple_of(2) && slot < self.node_count {
                return Some(broadcast_op(self.next_element(slot)));
            }
            return Some(digest_op());
        }

        Some(match random.below(100) {
            0..38 => broadcast_op(self.next_element(slot)),
            38..46 => broadcast_op(self.values.sample_used_number(slot, random).cast_signed()),
            46..66 => digest_op(),
            _ => self.generate_sync(process, random),
        })
    }

    fn conflict_op(
        &mut self,
        conflict: &Conflict,
        _: ClientContext,
        random: &mut RandomStream,
    ) -> Option<GeneratedOp> {
        let element = conflict.twin_integer(&SAFE_INTEGERS);
        Some(match conflict.competitor {
            None => digest_op(),
            Some(_) if random.random_ratio(2, 3) => broadcast_op(element),
            Some(_) => sync_op(&self.next_fake_digest(), Some(&[element].into())),
        })
    }

    fn scripted_op(
        &mut self,
        _: ClientContext,
        request: &Request,
    ) -> Result<GeneratedOp, ScriptError> {
        self.is_scripted = true;
        let field = |name| request.body.get(name).unwrap_or(&Value::Null);
        match field("type").as_str() {
            Some("broadcast") => {
                let element = field("message")
                    .as_i64()
                    .ok_or(ScriptError::UnknownRequest)?;
                Ok(broadcast_op(element))
            }
            Some("digest") => Ok(digest_op()),
            Some("digest_sync") => {
                let list: Option<BTreeSet<i64>> =
                    serde_json::from_value(field("remote_messages").clone())
                        .map_err(|_| ScriptError::UnknownRequest)?;
                Ok(sync_op(field("remote_digest"), list.as_ref()))
            }
            _ => Err(ScriptError::UnknownRequest),
        }
    }

    fn next_final_op(
        &mut self,
        pass: u32,
        step: u32,
        process: ClientContext,
    ) -> Option<GeneratedOp> {
        if step == 0 && process.slot == 0 {
            self.in_final_phase = true;
            self.nodes_communicate = process.nodes_communicate;
            self.final_states.clear();
        }

        let mut steps = std::mem::take(&mut self.steps);
        let next_op = steps.next_op((pass, step), process.slot, |phase| self.next_phase(phase));
        self.steps = steps;
        Some(match next_op? {
            FinalOp::List => sync_op(&self.next_fake_digest(), Some(&BTreeSet::new())),
            FinalOp::Push(list) => sync_op(&self.next_fake_digest(), Some(&list)),
            FinalOp::Digest => digest_op(),
            FinalOp::Compare(node) => sync_op(&self.final_digest(node), None),
            FinalOp::OfferSuperset => {
                let mut list = self.final_list(0).cloned().unwrap_or_default();
                list.insert(EXTRA_ELEMENT);
                sync_op(&self.final_digest(0), Some(&list))
            }
        })
    }

    /// Changes nothing, so that the closing round shows the traffic of nodes that are in sync.
    fn next_closing_op(&mut self, step: u32, process: ClientContext) -> Option<GeneratedOp> {
        let is_measurable = self.checks_bandwidth
            && process.nodes_communicate
            && self.known[0].len() as u64 >= MIN_ELEMENTS;
        (is_measurable && !self.is_scripted && step == 0 && process.slot == 0).then(digest_op)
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
                if let Some(element) = number::to_i64(&op.value) {
                    self.known[node].insert(element);
                }
                Ok(op.value.clone())
            }
            "digest" => self.on_digest_response(node, reply),
            _ => self.on_sync_response(node, op, reply),
        }
    }
}

/// Returns the operations that, for each pair of colliding sets, push one of them to a node,
/// request the node's digest, and push the other set. Even and odd nodes start with different sets.
/// Nodes receive the operations in lockstep, faster than they can gossip.
fn collision_probes(node: usize, has_all_integers: bool) -> VecDeque<FinalOp> {
    let mut pairs = Vec::from(COLLISIONS.map(|pair| pair.map(BTreeSet::from)));
    if has_all_integers {
        pairs.extend(COLLIDING_INTEGERS.map(|pair| pair.map(|element| [element].into())));
    }

    let side = node % 2;
    let mut ops = VecDeque::new();
    for pair in pairs {
        ops.push_back(FinalOp::Push(pair[side].clone()));
        ops.push_back(FinalOp::Digest);
        ops.push_back(FinalOp::Push(pair[1 - side].clone()));
    }
    ops.push_back(FinalOp::Digest);
    ops.push_back(FinalOp::List);
    ops
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::RunOptions;

    #[test]
    fn final_phase_of_a_script_compares_no_digests() {
        let mut generator = AntiEntropyGenerator::new(&RunSetup {
            options: &RunOptions::default(),
            node_ids: &["n0", "n1"].map(String::from),
        });
        let compares = |generator: &mut AntiEntropyGenerator| {
            let phases = (0..).map_while(|phase| generator.next_phase(phase));
            let mut ops = phases.flatten().flatten();
            ops.any(|op| matches!(op, FinalOp::Compare(_)))
        };
        assert!(compares(&mut generator));

        let client = ClientContext {
            slot: 0,
            node: 0,
            nodes_communicate: false,
        };
        assert!(
            generator
                .scripted_op(client, &Request::new("digest"))
                .is_ok()
        );
        assert!(!compares(&mut generator));
    }
}
