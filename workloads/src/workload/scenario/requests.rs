//! The `[[request]]` tables: a script that replaces the random operations of a workload.

use std::collections::{BTreeSet, VecDeque};

use protocol::Request;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

use super::faults::Names;
use super::layout::Layout;
use super::{Scenario, ScenarioError};
use crate::client::generator::{ClientContext, RunSetup, ScriptError};
use crate::client::operations::RequiredOp;
use crate::options::duration::Seconds;
use crate::options::{MAX_DURATION_S, RunOptions, unknown_name_message};
use crate::random::{RandomStream, Seed};
use crate::syntax::pattern::raw::parse_template;
use crate::syntax::pattern::{OwnedBindings, Pattern};
use crate::syntax::toml_file::TableCursor;

/// Maximum number of requests in a script, including repetitions.
const MAX_REQUESTS: usize = 100_000;

/// The variables of a request, which get a new value each time that it is sent.
const VARIABLES: [&str; 2] = ["int", "word"];

/// A request that a client sends at a given time.
#[derive(Deserialize, JsonSchema)]
pub(crate) struct RawRequest {
    /// The nodes that each receive the request. The default is all nodes.
    to: Option<Names>,
    /// One of the workload's requests, as a table or a JSON string. "{int}" and "{word}" stand for
    /// a new value that is drawn from the seed.
    body: Value,
    /// The time, in seconds after the nodes are ready.
    #[serde(default, rename = "at", with = "Seconds::<f64>")]
    #[schemars(range(min = 0, max = MAX_DURATION_S))]
    at_s: f64,
    /// The period in seconds with which the request repeats until `time_limit`.
    #[serde(default, rename = "every", with = "Seconds::<Option<f64>>")]
    #[schemars(range(min = 0.001, max = MAX_DURATION_S))]
    every_s: Option<f64>,
    /// The maximum number of times that a repeated request is sent to each node.
    #[schemars(range(min = 1, max = MAX_REQUESTS))]
    count: Option<usize>,
}

/// A validated `[[request]]` table.
#[derive(Debug, Clone)]
pub(super) struct RequestTable {
    to: Option<Vec<String>>,
    body: Pattern,
    at_s: f64,
    every_s: f64,
    count: usize,
}

/// One request of a client's script.
#[derive(Debug, Clone, PartialEq)]
pub struct ScriptedRequest {
    /// The time since the start of the main phase. A busy client sends the request later.
    pub at_ns: u64,
    /// The process index of the receiver.
    pub node: usize,
    /// The request, with its variables filled in.
    pub request: Request,
    /// The index of its `[[request]]` table.
    table: usize,
}

impl ScriptedRequest {
    /// Creates a request that does not come from a file. `body` must have a string `type`.
    #[must_use]
    pub fn new(at_ns: u64, node: usize, body: serde_json::Map<String, Value>) -> Self {
        Self {
            at_ns,
            node,
            request: Request { body },
            table: 0,
        }
    }
}

/// A node that receives a request, with the slot of the first client that uses it.
struct Receiver {
    node: usize,
    slot: usize,
}

impl RawRequest {
    /// Validates the table. Reports errors through `cursor`.
    pub(super) fn resolve(self, cursor: &mut TableCursor<'_, '_>) -> RequestTable {
        let body = parse_template(cursor, "body", &self.body);
        for name in body.variables() {
            if !VARIABLES.contains(&name) {
                let message = unknown_name_message("variable", name, VARIABLES.into_iter());
                cursor.error("body", message);
            }
        }

        let count = if self.every_s.is_some() {
            self.count.unwrap_or(usize::MAX)
        } else {
            cursor.reject_keys(&["count"], "a request without `every`");
            1
        };
        RequestTable {
            to: self.to.map(Vec::from),
            body,
            at_s: self.at_s,
            every_s: self.every_s.unwrap_or_default(),
            count,
        }
    }
}

impl RequestTable {
    /// Returns the nodes that receive the request.
    fn receivers(&self, layout: &Layout) -> Result<Vec<Receiver>, String> {
        let node_ids = layout.workload_node_ids();
        let mut receivers = Vec::new();
        for name in self.to.as_ref().unwrap_or(&node_ids) {
            let Some(position) = node_ids.iter().position(|id| id == name) else {
                let known = node_ids.iter().map(String::as_str);
                return Err(unknown_name_message("node", name, known));
            };

            let node = layout.workload_nodes[position];
            let slot = layout
                .clients
                .iter()
                .position(|client| client.nodes.contains(&node))
                .ok_or_else(|| format!("no client uses {name}: raise `concurrency`"))?;
            receivers.push(Receiver { node, slot });
        }
        Ok(receivers)
    }

    fn times_ns(&self, limit_s: f64) -> impl Iterator<Item = u64> {
        (0..self.count)
            .map(|repetition| self.at_s + repetition as f64 * self.every_s)
            .take_while(move |&time_s| time_s < limit_s)
            .map(|time_s| (time_s * 1e9).round() as u64)
    }

    fn fill(&self, number: u64) -> Request {
        let values = [number.into(), format!("v{number}").into()];
        let bindings: OwnedBindings = VARIABLES.into_iter().zip(values).collect();
        match self.body.fill(&bindings) {
            Value::Object(body) => Request { body },
            _ => unreachable!("a message is an object"),
        }
    }
}

impl Scenario {
    /// Returns whether the clients follow a script instead of drawing their operations.
    #[must_use]
    pub fn is_scripted(&self) -> bool {
        !self.requests.is_empty()
    }

    /// Returns the requests of each client, ordered by time and then by their place in the file.
    ///
    /// # Errors
    ///
    /// Fails if a receiver has no client, or if there are too many requests.
    pub fn script(
        &self,
        layout: &Layout,
        options: &RunOptions,
        seed: Seed,
    ) -> Result<Vec<VecDeque<ScriptedRequest>>, ScenarioError> {
        let mut scripts = vec![VecDeque::new(); layout.clients.len()];
        let mut random = seed.stream("script");
        let mut used_numbers = BTreeSet::new();

        for (table, scripted) in self.requests.iter().enumerate() {
            let receivers = scripted
                .receivers(layout)
                .map_err(|message| error(table, "to", message))?;
            for Receiver { node, slot } in receivers {
                for at_ns in scripted.times_ns(options.time_limit) {
                    if used_numbers.len() == MAX_REQUESTS {
                        let message = format!("the script has more than {MAX_REQUESTS} requests");
                        return Err(error(table, "every", message));
                    }

                    let request = scripted.fill(draw_unused(&mut random, &mut used_numbers));
                    scripts[slot].push_back(ScriptedRequest {
                        at_ns,
                        node,
                        request,
                        table,
                    });
                }
            }
        }

        for script in &mut scripts {
            script
                .make_contiguous()
                .sort_by_key(|request| request.at_ns);
        }
        Ok(scripts)
    }

    /// Checks that every request is sent, exactly as written, as an operation of the workload.
    pub(super) fn validate_script(
        &self,
        layout: &Layout,
        options: &RunOptions,
    ) -> Result<(), ScenarioError> {
        let limit_s = options.time_limit;
        for (table, request) in self.requests.iter().enumerate() {
            if request.at_s >= limit_s {
                let message = format!(
                    "the [[request]] at {} s would never be sent, because the time limit is \
                     {limit_s} s",
                    request.at_s
                );
                return Err(error(table, "at", message));
            }
        }

        let node_ids = &layout.workload_node_ids();
        let mut generator = self.workload.generator(&RunSetup { options, node_ids });
        let scripts = self.script(layout, options, Seed(0))?;
        for (slot, script) in scripts.into_iter().enumerate() {
            for scripted in script {
                let client = ClientContext {
                    slot,
                    node: layout.workload_position(scripted.node).unwrap_or_default(),
                    nodes_communicate: false,
                };
                let request = scripted.request;
                let cause = match generator.scripted_op(client, &request) {
                    Ok(op) if op.request == request => continue,
                    Ok(_) => ScriptError::UnknownRequest,
                    Err(cause) => cause,
                };
                let message = format!("cannot send {}: {cause}", Value::from(request.body));
                return Err(error(scripted.table, "body", message));
            }
        }
        Ok(())
    }

    /// Returns the functions for which at least one operation must be acknowledged. A script need
    /// not use all functions of its workload.
    pub(crate) fn required_functions(&self) -> Vec<RequiredOp> {
        let mut required = self.workload.required_functions();
        if self.is_scripted() {
            required.retain(|op| self.may_send(op));
        }
        required
    }

    /// Returns whether the script may send `op`. An HTTP request has no type, so it may be any
    /// function.
    fn may_send(&self, op: &RequiredOp) -> bool {
        self.requests
            .iter()
            .any(|request| match request.body.message_type() {
                Some(kind) => kind == op.kind,
                None => true,
            })
    }
}

/// Draws a number with six digits that is not in `used`, and adds it.
fn draw_unused(random: &mut RandomStream, used: &mut BTreeSet<u64>) -> u64 {
    loop {
        let number = random.between(100_000, 999_999);
        let is_new = used.insert(number);
        if is_new {
            return number;
        }
    }
}

fn error(table: usize, key: &'static str, message: String) -> ScenarioError {
    ScenarioError::new(format!("request.{table}"), key, message)
}
