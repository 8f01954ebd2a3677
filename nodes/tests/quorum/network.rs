//! A discrete-event simulation of replicas, with message delay, loss, reordering and crashes.

use std::collections::{BTreeMap, BTreeSet};

use nodes::quorum::{CallId, Effect, OutboundRequest, PeerResponse, Replica, Reply};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

use crate::history::{OpKind, Operation};

/// The timeout of a request to a peer.
pub(crate) const TIMEOUT_MS: u64 = 500;

struct Machine {
    /// `None` while the machine is down.
    replica: Option<Replica>,
    disk: Vec<String>,
    /// The number of times the machine has started. Responses to earlier incarnations are dropped.
    incarnation: u32,
}

/// A scheduled simulation event.
enum Event {
    /// A request arrives at a peer.
    Request(Rpc),
    /// A replica sends a request that it had delayed. The fields are the sender's index, its
    /// incarnation and the request.
    DelayedSend(usize, u32, OutboundRequest),
    /// A response arrives. `None` means that the request failed or timed out.
    Response(Rpc, Option<PeerResponse>),
    /// A crashed machine restarts.
    Restart(usize),
    /// A client invokes its next operation.
    Client(usize),
}

#[derive(Clone)]
struct Rpc {
    id: u64,
    from: usize,
    incarnation: u32,
    to: usize,
    outbound: OutboundRequest,
    /// The delay of the response after the request arrives, or `None` if the response is lost.
    response_delay_ms: Option<u64>,
}

/// The parameters of random fault injection. `loss` and `crash` are probabilities in percent.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct FaultConfig {
    pub(crate) loss: u32,
    pub(crate) crash: u32,
    /// The maximum one-way latency. Each message samples its own latency.
    pub(crate) max_delay_ms: u64,
}

pub(crate) struct Network {
    bug: Option<&'static str>,
    machines: Vec<Machine>,
    /// The scheduled events, keyed by `(time in milliseconds, sequence number)`.
    events: BTreeMap<(u64, u64), Event>,
    last_id: u64,
    pending_rpcs: BTreeSet<u64>,
    pub(crate) now_ms: u64,
    pub(crate) faults: FaultConfig,
    /// Fixed latencies in milliseconds by (caller, callee), which apply to both request and
    /// response. `None` cuts the link.
    pub(crate) links: BTreeMap<(usize, usize), Option<u64>>,
    pub(crate) rng: ChaCha8Rng,
    pub(crate) history: Vec<Operation>,
    /// The number of operations that each client has yet to invoke.
    remaining_ops: BTreeMap<usize, usize>,
    keys: usize,
}

pub(crate) fn replica_name(machine: usize) -> String {
    format!("peer{machine}")
}

impl Network {
    pub(crate) fn new(replicas: usize, bug: Option<&'static str>, seed: u64) -> Self {
        let machine = |_| Machine {
            replica: None,
            disk: Vec::new(),
            incarnation: 0,
        };
        let mut network = Self {
            bug,
            machines: (0..replicas).map(machine).collect(),
            events: BTreeMap::new(),
            last_id: 0,
            pending_rpcs: BTreeSet::new(),
            now_ms: 0,
            faults: FaultConfig::default(),
            links: BTreeMap::new(),
            rng: ChaCha8Rng::seed_from_u64(seed),
            history: Vec::new(),
            remaining_ops: BTreeMap::new(),
            keys: 1,
        };
        (0..replicas).for_each(|machine| network.start(machine));
        network
    }

    fn start(&mut self, index: usize) {
        let peers = (0..self.machines.len())
            .filter(|i| *i != index)
            .map(replica_name);
        let mut replica =
            Replica::new(&replica_name(index), peers, self.bug).expect("the bug name is valid");
        let machine = &mut self.machines[index];
        machine.disk.iter().for_each(|line| replica.recover(line));
        machine.replica = Some(replica);
        machine.incarnation += 1;
    }

    pub(crate) fn crash(&mut self, index: usize) {
        self.machines[index].replica = None;
    }

    fn schedule(&mut self, ms: u64, event: Event) {
        self.last_id += 1;
        self.events.insert((self.now_ms + ms, self.last_id), event);
    }

    fn sample_percent(&mut self, percent: u32) -> bool {
        self.rng.random_range(0..100) < percent
    }

    /// Samples the latency of a message on a link. Returns `None` if the message is lost.
    fn sample_latency(&mut self, from: usize, to: usize) -> Option<u64> {
        if let Some(link) = self.links.get(&(from, to)) {
            return *link;
        }
        let max_ms = self.faults.max_delay_ms.max(1);
        let lost = self.sample_percent(self.faults.loss);
        let ms = self.rng.random_range(1..=max_ms);
        (!lost).then_some(ms)
    }

    /// Executes a replica's effects. The replica may crash before any of them.
    fn apply_effects(&mut self, index: usize, effects: Vec<Effect>) {
        for effect in effects {
            if self.sample_percent(self.faults.crash) {
                self.crash(index);
                let ms = self.rng.random_range(1..3 * TIMEOUT_MS);
                return self.schedule(ms, Event::Restart(index));
            }
            let incarnation = self.machines[index].incarnation;
            match effect {
                Effect::Append(line) => self.machines[index].disk.push(line),
                Effect::Send(request) if request.delay_ms == 0 => {
                    self.send_request(index, incarnation, request);
                }
                Effect::Send(request) => self.schedule(
                    request.delay_ms,
                    Event::DelayedSend(index, incarnation, request),
                ),
                Effect::Reply { operation, reply } => {
                    let operation = &mut self.history[operation as usize];
                    assert!(
                        operation.returned.is_none(),
                        "each operation gets one reply"
                    );
                    operation.returned = Some((self.now_ms, reply));
                    let client = operation.client;
                    self.schedule(0, Event::Client(client));
                }
            }
        }
    }

    fn send_request(&mut self, from: usize, incarnation: u32, request: OutboundRequest) {
        let peers = 0..self.machines.len();
        let to = peers
            .into_iter()
            .find(|i| replica_name(*i) == request.call.peer)
            .expect("the peer exists");
        self.last_id += 1;
        let rpc = Rpc {
            id: self.last_id,
            from,
            incarnation,
            to,
            outbound: request,
            response_delay_ms: self.sample_latency(from, to),
        };
        self.pending_rpcs.insert(rpc.id);
        self.schedule(TIMEOUT_MS, Event::Response(rpc.clone(), None));
        if let Some(ms) = self.sample_latency(from, to) {
            self.schedule(ms, Event::Request(rpc));
        }
    }

    /// Processes the next event. Returns `false` if there is none.
    pub(crate) fn step(&mut self) -> bool {
        let Some(((now_ms, _), event)) = self.events.pop_first() else {
            return false;
        };
        self.now_ms = now_ms;
        match event {
            Event::Request(rpc) => self.on_request(rpc),
            Event::Response(rpc, response) => self.on_response(&rpc, response),
            Event::DelayedSend(at, incarnation, request) => {
                let machine = &self.machines[at];
                if machine.incarnation == incarnation && machine.replica.is_some() {
                    self.send_request(at, incarnation, request);
                }
            }
            Event::Restart(at) => self.start(at),
            Event::Client(client) => self.invoke_next(client),
        }
        true
    }

    fn on_request(&mut self, rpc: Rpc) {
        let machine = &mut self.machines[rpc.to];
        let response = machine.replica.as_mut().map(|replica| {
            let OutboundRequest { key, request, .. } = rpc.outbound.clone();
            let (line, response) = replica.on_request(&key, request);
            machine.disk.extend(line);
            response
        });
        if let Some(ms) = rpc.response_delay_ms {
            self.schedule(ms, Event::Response(rpc, response));
        }
    }

    fn on_response(&mut self, rpc: &Rpc, response: Option<PeerResponse>) {
        let call: &CallId = &rpc.outbound.call;
        let machine = &mut self.machines[rpc.from];
        if !self.pending_rpcs.remove(&rpc.id) || machine.incarnation != rpc.incarnation {
            return;
        }
        if let Some(replica) = &mut machine.replica {
            let effects = replica.on_response(call, response);
            self.apply_effects(rpc.from, effects);
        }
    }

    /// Advances the clock by `ms`, processing all events scheduled before the new time.
    pub(crate) fn advance(&mut self, ms: u64) {
        let end_ms = self.now_ms + ms;
        while self
            .events
            .first_key_value()
            .is_some_and(|((at_ms, _), _)| *at_ms < end_ms)
        {
            self.step();
        }
        self.now_ms = end_ms;
    }

    /// Invokes an operation at a replica. Returns its index in the history, or `None` if the
    /// replica is down.
    pub(crate) fn invoke(
        &mut self,
        client: usize,
        replica_index: usize,
        key: &str,
        kind: OpKind,
    ) -> Option<usize> {
        let number = self.history.len();
        let replica = self.machines[replica_index].replica.as_mut()?;
        let effects = match &kind {
            OpKind::Put(value) => replica.put(number as u64, key, value),
            OpKind::Get => replica.get(number as u64, key),
        };
        self.history.push(Operation {
            client,
            key: key.to_owned(),
            kind,
            invoked_at: self.now_ms,
            returned: None,
        });
        self.apply_effects(replica_index, effects);
        Some(number)
    }

    /// Invokes an operation on key `k` and runs the simulation until it completes.
    pub(crate) fn execute(&mut self, replica_index: usize, kind: OpKind) -> Reply {
        let number = self
            .invoke(0, replica_index, "k", kind)
            .expect("a replica that is up");
        while self.history[number].returned.is_none() {
            assert!(self.step(), "the operation never completed");
        }
        // Advance the clock so that the next operation starts strictly after this one.
        self.advance(1);
        let (_, reply) = self.history[number]
            .returned
            .clone()
            .expect("the operation completed");
        reply
    }

    /// Runs `clients` concurrent clients to completion. Each invokes `operations` random operations
    /// on `keys` keys.
    pub(crate) fn run(&mut self, clients: usize, operations: usize, keys: usize) {
        self.keys = keys;
        for client in 0..clients {
            self.remaining_ops.insert(client, operations);
            self.schedule(0, Event::Client(client));
        }
        while self.step() {}
    }

    /// Invokes a client's next operation, unless it has none left.
    fn invoke_next(&mut self, client: usize) {
        let Some(left) = self
            .remaining_ops
            .get_mut(&client)
            .filter(|left| **left > 0)
        else {
            return;
        };
        *left -= 1;
        let at = self.rng.random_range(0..self.machines.len());
        let key = format!("k{}", self.rng.random_range(0..self.keys));
        let kind = match self.sample_percent(50) {
            true => OpKind::Put(format!("v{}", self.history.len())),
            false => OpKind::Get,
        };
        let invoked = self.invoke(client, at, &key, kind);
        let replied = invoked.is_some_and(|number| self.history[number].returned.is_some());
        if !replied {
            // Schedule a timeout, so that the client continues even without a reply.
            self.schedule(4 * TIMEOUT_MS, Event::Client(client));
        }
    }
}
