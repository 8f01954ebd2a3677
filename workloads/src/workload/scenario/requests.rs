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
use crate::options::{MAX_DURATION_S, RunOptions, unknown_name_message};
use crate::random::Seed;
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
    #[serde(default)]
    #[schemars(range(min = 0, max = MAX_DURATION_S))]
    at_s: f64,
    /// The period in seconds with which the request repeats until `time_limit`.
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

impl RawRequest {
    /// Validates the table. Reports errors through `at`.
    pub(super) fn resolve(self, at: &mut TableCursor<'_, '_>) -> RequestTable {
        let body = parse_template(at, "body", &self.body);
        for name in body
            .variables()
            .into_iter()
            .filter(|it| !VARIABLES.contains(it))
        {
            at.error(
                "body",
                unknown_name_message("variable", name, VARIABLES.into_iter()),
            );
        }
        if self.every_s.is_none() {
            at.reject_keys(&["count"], "a request without `every_s`");
        }
        RequestTable {
            to: self.to.map(Vec::from),
            body,
            at_s: self.at_s,
            every_s: self.every_s.unwrap_or_default(),
            count: self.every_s.map_or(1, |_| self.count.unwrap_or(usize::MAX)),
        }
    }
}

impl RequestTable {
    /// Returns each receiver, with the slot of the first client that uses it.
    fn receivers(&self, layout: &Layout) -> Result<Vec<(usize, usize)>, String> {
        let all = layout.workload_node_ids();
        let find = |name: &String| {
            let unknown = || unknown_name_message("node", name, all.iter().map(String::as_str));
            let position = all.iter().position(|it| it == name).ok_or_else(unknown)?;
            let node = layout.workload_nodes[position];
            let slot = layout
                .clients
                .iter()
                .position(|it| it.nodes.contains(&node));
            Ok((
                node,
                slot.ok_or(format!("no client uses {name}: raise `concurrency`"))?,
            ))
        };
        self.to.as_ref().unwrap_or(&all).iter().map(find).collect()
    }

    fn times_ns(&self, limit_s: f64) -> impl Iterator<Item = u64> {
        let times = (0..self.count).map(|n| self.at_s + n as f64 * self.every_s);
        times
            .take_while(move |it| *it < limit_s)
            .map(|it| (it * 1e9).round() as u64)
    }

    fn fill(&self, number: u64) -> Request {
        let values = [number.into(), format!("v{number}").into()];
        match self
            .body
            .fill(&OwnedBindings::from_iter(VARIABLES.into_iter().zip(values)))
        {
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
        let (mut random, mut used) = (seed.stream("script"), BTreeSet::new());
        let numbers = std::iter::repeat_with(|| random.between(100_000, 999_999));
        let mut numbers = numbers.filter(|it| used.insert(*it)).take(MAX_REQUESTS);
        for (table, scripted) in self.requests.iter().enumerate() {
            for (node, slot) in scripted
                .receivers(layout)
                .map_err(|it| error(table, "to", it))?
            {
                for at_ns in scripted.times_ns(options.time_limit) {
                    let Some(request) = numbers.next().map(|it| scripted.fill(it)) else {
                        let message = format!("the script has more than {MAX_REQUESTS} requests");
                        return Err(error(table, "every_s", message));
                    };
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
            script.make_contiguous().sort_by_key(|it| it.at_ns);
        }
        Ok(scripts)
    }

    /// Checks that every request is sent, exactly as written, as an operation of the workload.
    pub(super) fn validate_script(
        &self,
        layout: &Layout,
        options: &RunOptions,
    ) -> Result<(), ScenarioError> {
        let (limit_s, node_ids) = (options.time_limit, &layout.workload_node_ids());
        if let Some(table) = self.requests.iter().position(|it| it.at_s >= limit_s) {
            let message = format!(
                "the [[request]] at {} s would never be sent, because the time limit is {limit_s} s",
                self.requests[table].at_s
            );
            return Err(error(table, "at_s", message));
        }
        let mut generator = self.workload.generator(&RunSetup { options, node_ids });
        for (slot, script) in self
            .script(layout, options, Seed(0))?
            .into_iter()
            .enumerate()
        {
            for ScriptedRequest {
                node,
                request,
                table,
                ..
            } in script
            {
                let node = layout.workload_position(node).unwrap_or_default();
                let client = ClientContext {
                    slot,
                    node,
                    nodes_communicate: false,
                };
                let cause = match generator.scripted_op(client, &request) {
                    Ok(op) if op.request == request => continue,
                    Ok(_) => ScriptError::UnknownRequest,
                    Err(cause) => cause,
                };
                let message = format!("cannot send {}: {cause}", Value::from(request.body));
                return Err(error(table, "body", message));
            }
        }
        Ok(())
    }

    /// Returns the functions for which at least one operation must be acknowledged. A script need
    /// not use all functions of its workload.
    pub(crate) fn required_functions(&self) -> Vec<RequiredOp> {
        let mut required = self.workload.required_functions();
        let types = || self.requests.iter().map(|it| it.body.message_type());
        // An HTTP request has no type, so it may be any function.
        let is_used = |op: &RequiredOp| types().any(|it| it.is_none_or(|kind| kind == op.kind));
        required.retain(|op| !self.is_scripted() || is_used(op));
        required
    }
}

fn error(table: usize, key: &'static str, message: String) -> ScenarioError {
    ScenarioError::new(format!("request.{table}"), key, message)
}
