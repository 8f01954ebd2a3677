//! The requests that a shrunk plan sends in place of generated operations.

use std::collections::VecDeque;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use workloads::scenario::ScriptedRequest;

use super::{OmittedOps, Plan, PlanError};

/// A request as a client has sent it in a larger run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlannedRequest {
    /// The index of the client.
    pub client: usize,
    /// The process index of the receiver.
    pub node: usize,
    /// The time since the start of the main phase.
    pub at_ns: u64,
    /// The body, without a `msg_id`.
    pub body: Map<String, Value>,
}

impl Plan {
    /// Returns a copy whose clients send exactly these requests, which are ordered by time. They
    /// are subject to the same checks as those of a scenario's script.
    #[must_use]
    pub fn with_script(&self, script: Vec<PlannedRequest>) -> Self {
        Self {
            script,
            omitted_ops: OmittedOps::default(),
            has_reduced_load: true,
            ..self.clone()
        }
    }

    /// Returns the requests of each client, or `None` if the plan has no script.
    pub(crate) fn script_by_client(&self) -> Option<Vec<VecDeque<ScriptedRequest>>> {
        if self.script.is_empty() {
            return None;
        }

        let mut scripts = vec![VecDeque::new(); self.layout.clients.len()];
        for request in &self.script {
            let body = request.body.clone();
            let scripted = ScriptedRequest::new(request.at_ns, request.node, body);
            scripts[request.client].push_back(scripted);
        }
        Some(scripts)
    }

    pub(super) fn validate_script(&self) -> Result<(), PlanError> {
        let limit_ns = workloads::options::MAX_DURATION_S * 1e9;
        for (number, request) in (1..).zip(&self.script) {
            let client = self.layout.clients.get(request.client);
            let is_valid = client.is_some_and(|client| client.nodes.contains(&request.node))
                && request.body.get("type").is_some_and(Value::is_string)
                && request.at_ns as f64 <= limit_ns;
            if !is_valid {
                return Err(PlanError::Invalid(format!(
                    "request {number} of the script needs a client, one of its nodes, a time \
                     within the run and a type"
                )));
            }
        }
        Ok(())
    }
}
