//! The parts of a run that its plan does not list.

use std::collections::{BTreeMap, BTreeSet};

use checker::history::Invocation;
use checker::report::CheckResult;
use engine::plan::{Plan, PlannedRequest, Trigger};
use results::VerdictDocument;
use workloads::Event;
use workloads::event::{FaultEvent, MessageEvent};

/// Identifies an operation of the main phase by (client index, operation number).
pub type OperationId = (usize, u64);

/// An operation of the main phase.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct IssuedOp {
    /// The identity by which a plan omits the operation.
    pub id: OperationId,
    /// The function, such as `read`.
    pub f: String,
    /// Whether the worst anomaly refers to the operation.
    pub is_witness: bool,
    /// Whether the operation has a key, and one of that anomaly's operations has the same.
    pub has_witness_key: bool,
    /// The request, if the operation has a key and was sent as a message.
    pub request: Option<PlannedRequest>,
}

/// The operations, thread switches and faults of a failed run.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RunTrace {
    /// The operations that were issued in the main phase, in order of invocation.
    pub operations: Vec<IssuedOp>,
    /// The forced thread switches, as (ID, length in nanoseconds).
    pub switches: Vec<(u64, u64)>,
    /// The indices of the planned faults that never started.
    pub idle_faults: BTreeSet<usize>,
    /// The indices of the faults before the failure of a server, the most likely cause first.
    pub suspects: Vec<usize>,
    /// The number of drawn rounds up to the one that has failed.
    pub rounds: usize,
}

impl RunTrace {
    /// Returns the identities of the operations for which `is_kept` returns true.
    pub(super) fn select(&self, is_kept: impl Fn(&IssuedOp) -> bool) -> Vec<OperationId> {
        let kept = self.operations.iter().filter(|op| is_kept(op));
        kept.map(|op| op.id).collect()
    }

    /// Returns the identities of the operations up to the last one of the anomaly. The
    /// anomaly's final reads are ignored, because they follow all operations.
    pub(super) fn up_to_witness(&self) -> Vec<OperationId> {
        let last = self.operations.iter().rposition(|op| op.is_witness);
        let prefix = &self.operations[..last.map_or(0, |index| index + 1)];
        prefix.iter().map(|op| op.id).collect()
    }

    /// Returns the requests on the keys of the anomaly, if there are also others.
    pub(super) fn script_of_witness_keys(&self) -> Option<Vec<PlannedRequest>> {
        let kept = self.operations.iter().filter(|op| op.has_witness_key);
        let script: Vec<_> = kept.map(|op| op.request.clone()).collect::<Option<_>>()?;
        (!script.is_empty() && script.len() < self.operations.len()).then_some(script)
    }
}

/// Builds a [`RunTrace`] from the events of a run.
#[derive(Debug)]
pub struct TraceCollector<'a> {
    plan: &'a Plan,
    /// Number of operations issued so far, by client.
    counts: Vec<u64>,
    /// The operations of the main phase, by history index.
    operations: BTreeMap<u64, IssuedOp>,
    /// The keys of all operations as JSON, by history index.
    keys: BTreeMap<u64, String>,
    /// The start of each fault that has started, by its index.
    fault_starts_ns: BTreeMap<usize, u64>,
    suspects: Vec<usize>,
    /// The history index of each operation whose request is yet to be sent, by message ID.
    unsent: BTreeMap<u64, u64>,
    /// The start of the main phase, if a fault has revealed it.
    main_phase_ns: Option<u64>,
}

impl<'a> TraceCollector<'a> {
    /// Creates a collector for a run of `plan`.
    #[must_use]
    pub fn new(plan: &'a Plan) -> Self {
        Self {
            plan,
            counts: vec![0; plan.options.client_count()],
            operations: BTreeMap::new(),
            keys: BTreeMap::new(),
            fault_starts_ns: BTreeMap::new(),
            suspects: Vec::new(),
            unsent: BTreeMap::new(),
            main_phase_ns: None,
        }
    }

    /// Records an invocation, its request, or a fault.
    pub fn on_event(&mut self, event: &Event) {
        match event {
            Event::Invoke(op) => self.on_invoke(op),
            Event::Message(message) => {
                self.on_message(message);
            }
            Event::Fault(fault) if fault.is_start => self.on_fault(fault),
            _ => {}
        }
    }

    fn on_fault(&mut self, fault: &FaultEvent) {
        self.fault_starts_ns.insert(fault.id, fault.time_ns);
        if let Some(planned) = self.plan.faults.get(fault.id)
            && planned.trigger == Trigger::MainPhase
            && self.main_phase_ns.is_none()
        {
            self.main_phase_ns = fault.time_ns.checked_sub(planned.begin_ns);
        }
    }

    /// Stores `message` with its operation. Returns `None` unless it is such a request.
    fn on_message(&mut self, message: &MessageEvent) -> Option<()> {
        let index = self.unsent.remove(&message.id)?;
        let op = self.operations.get_mut(&index)?;
        let ids = &self.plan.layout.ids;
        let mut request = PlannedRequest {
            client: op.id.0,
            node: ids.iter().position(|id| **id == *message.dest)?,
            at_ns: message.time_ns,
            body: serde_json::from_str(message.body.get()).ok()?,
        };
        request.body.remove("msg_id");
        op.request = Some(request);
        Some(())
    }

    fn on_invoke(&mut self, op: &Invocation) {
        if let Some(key) = &op.key {
            self.keys.insert(op.index, key.to_string());
        }
        if op.is_final {
            return;
        }

        // A client's process id only ever increases by the number of clients, so the remainder
        // identifies the client.
        let client = (op.process % self.counts.len() as u64) as usize;
        let omitted = &self.plan.omitted_ops;
        let issued = IssuedOp {
            id: (client, omitted.nth_issued(client, self.counts[client])),
            f: op.f.clone(),
            ..IssuedOp::default()
        };
        self.counts[client] += 1;
        if op.key.is_some() && !self.plan.layout.has_network {
            self.unsent.extend(op.message.map(|id| (id, op.index)));
        }
        self.operations.insert(op.index, issued);
    }

    /// Takes the suspects from the report of the finished `run`.
    pub(super) fn rank_faults(&mut self, run: &VerdictDocument) {
        let Some((history, anomaly)) = run.evidence.faults.as_ref().zip(run.primary_anomaly())
        else {
            return;
        };
        for past in history.by_suspicion(anomaly, &run.evidence) {
            let is_same = |index: &usize| {
                self.fault_starts_ns.get(index) == Some(&past.time)
                    && !self.suspects.contains(index)
            };
            let index = (0..self.plan.faults.len()).find(is_same);
            self.suspects.extend(index);
        }
    }

    /// Returns the trace of a run with these results, which has failed in the drawn round `rounds`.
    /// It has no thread switches.
    #[must_use]
    pub fn finish(mut self, checks: &[CheckResult], rounds: Option<usize>) -> RunTrace {
        let worst = VerdictDocument::primary_failure(checks);
        let anomaly = worst.and_then(|check| check.anomalies.first());
        let witness = BTreeSet::from_iter(anomaly.iter().flat_map(|anomaly| &anomaly.ops));
        let keys = BTreeSet::from_iter(witness.iter().filter_map(|index| self.keys.get(index)));

        for (index, op) in &mut self.operations {
            op.is_witness = witness.contains(index);
            op.has_witness_key = self.keys.get(index).is_some_and(|key| keys.contains(key));
            if let Some(request) = &mut op.request {
                request.at_ns = request
                    .at_ns
                    .saturating_sub(self.main_phase_ns.unwrap_or(0));
            }
        }
        RunTrace {
            operations: self.operations.into_values().collect(),
            switches: Vec::new(),
            idle_faults: (0..self.plan.faults.len())
                .filter(|index| !self.fault_starts_ns.contains_key(index))
                .collect(),
            suspects: self.suspects,
            rounds: rounds.unwrap_or(0),
        }
    }
}
