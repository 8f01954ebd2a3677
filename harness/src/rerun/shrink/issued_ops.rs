//! Records which operations a run issued, by client and number.

use engine::plan::Plan;
use workloads::Event;

use super::OperationId;

/// Collects the operations of the main phase during a run.
#[derive(Debug)]
pub struct OperationCollector<'a> {
    plan: &'a Plan,
    /// Number of operations issued so far, by client.
    counts: Vec<u64>,
    operations: Vec<OperationId>,
}

impl<'a> OperationCollector<'a> {
    /// Creates a collector for a run of `plan`.
    #[must_use]
    pub fn new(plan: &'a Plan) -> Self {
        Self {
            plan,
            counts: vec![0; plan.options.client_count()],
            operations: Vec::new(),
        }
    }

    /// Records `event` if it is an invocation in the main phase.
    pub fn on_event(&mut self, event: &Event) {
        let Event::Invoke(op) = event else { return };
        if op.is_final {
            return;
        }

        // A client's process id only ever increases by the number of clients, so the remainder
        // identifies the client.
        let client = (op.process % self.counts.len() as u64) as usize;
        let number = self
            .plan
            .omitted_ops
            .nth_issued(client, self.counts[client]);
        self.counts[client] += 1;
        self.operations.push((client, number));
    }

    /// Returns the collected operations in invocation order.
    #[must_use]
    pub fn into_operations(self) -> Vec<OperationId> {
        self.operations
    }
}
