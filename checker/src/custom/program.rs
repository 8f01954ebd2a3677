//! A model that is a separate program. The checker sends one JSON object per line, and the program
//! responds to each with one line:
//!
//! ```text
//! {"type":"init"}                                                 {"state":0,"read_only":["read"]}
//! {"type":"step","state":0,"f":"add","value":2,"result":2}        {"states":[2]}
//! {"type":"step","state":2,"f":"add","value":1,"indeterminate":true}    {"states":[3]}
//! ```

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use rustc_hash::FxHashMap;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::budget::{Budget, Exhausted};
use crate::formatting::truncate;
use crate::history::{EventKind, History, Op, Val, ValueTable, canonical_json};
use crate::linearizability::states::format_states;
use crate::linearizability::{Model, Object, OpSink, Role, check_linearizability};
use crate::report::Report;

/// The budget that one request costs. It takes about as long as this many steps of a search.
const STEPS_PER_REQUEST: u64 = 1_000;
/// The number of requests that are sent without waiting for a response.
const MAX_BATCH: usize = 32;

/// The length at which a request or response is cut off in an error message.
const MAX_QUOTED_CHARS: usize = 200;

/// The connection to a model's program. This crate starts no processes, so the caller provides it.
pub trait ModelChannel: Send {
    /// Sends one line and returns the response line, both without a newline.
    ///
    /// # Errors
    ///
    /// Returns a description, phrased to follow "the model", if the program exits or does not
    /// respond.
    fn request(&mut self, line: &str) -> Result<String, String>;

    /// Announces the line of a future request. Announced lines are requested next, in the same
    /// order, so they can be sent at once.
    fn announce(&mut self, _line: &str) {}
}

/// A state, as canonical JSON.
type State = Arc<str>;

/// A sequential specification that a program implements. Each transition is requested only once.
pub struct ProgramModel {
    init: Init,
    connection: Mutex<Connection>,
    /// The first error. The model accepts no further steps after it.
    error: OnceLock<String>,
}

struct Connection {
    channel: Box<dyn ModelChannel>,
    transitions: FxHashMap<(State, Arc<str>), Vec<State>>,
    /// The approximate size of `transitions`.
    bytes: usize,
    /// The number of announced requests that have not been made yet.
    announced: usize,
}

/// The response to `init`.
#[derive(Deserialize)]
struct Init {
    // Without `deserialize_with`, a missing field would count as null.
    #[serde(deserialize_with = "Value::deserialize")]
    state: Value,
    /// The functions that never change the state.
    #[serde(default)]
    read_only: Vec<String>,
    /// Whether steps must name the process. This prevents most caching.
    #[serde(default)]
    uses_process: bool,
}

/// The response to `step`.
#[derive(Deserialize)]
struct Successors {
    states: Vec<Value>,
}

/// Sends a request and parses the response. `expected` is an example of a valid one.
fn exchange<T: DeserializeOwned>(
    channel: &mut dyn ModelChannel,
    request: &str,
    expected: &str,
) -> Result<T, String> {
    let quote = |text: &str| truncate(text.trim(), MAX_QUOTED_CHARS);
    let response = channel.request(request).and_then(|line| {
        // Serde would also accept an array for a struct.
        let parsed = serde_json::from_str(&line)
            .ok()
            .filter(|_| line.trim_start().starts_with('{'));
        parsed.ok_or_else(|| {
            format!(
                "responded with `{}`, expected a line such as {expected}",
                quote(&line)
            )
        })
    });
    response.map_err(|error| format!("The model {error}. The request was `{}`.", quote(request)))
}

impl ProgramModel {
    /// Asks the program for its initial state.
    ///
    /// # Errors
    ///
    /// Returns a sentence that describes the problem if the program does not respond correctly.
    pub fn new(mut channel: Box<dyn ModelChannel>) -> Result<Self, String> {
        Ok(Self {
            init: exchange(&mut *channel, r#"{"type":"init"}"#, r#"{"state": 0}"#)?,
            connection: Mutex::new(Connection {
                channel,
                transitions: FxHashMap::default(),
                bytes: 0,
                announced: 0,
            }),
            error: OnceLock::new(),
        })
    }

    /// Checks whether each key of a history is linearizable. Failed operations are left out. The
    /// verdict is unknown if the program fails at any point.
    #[must_use]
    pub fn check(
        &self,
        history: &History,
        budget: &Budget<'_>,
        with_linearizations: bool,
    ) -> Report {
        let session = Session::new(self, budget);
        let is_stopped = || session.is_stopped.load(Relaxed) || (budget.is_timed_out)();
        let budget = Budget {
            is_timed_out: &is_stopped,
            ..*budget
        };
        let mut report = check_linearizability(&session, history, &budget, with_linearizations)
            .expect("a session supports every operation");
        let exhausted = session
            .exhausted
            .get()
            .map(|it| format!("The check did not finish: {}.", it.reason()));
        if let Some(reason) = self.error.get().cloned().or(exhausted) {
            (report.violations, report.undecided) = (Vec::new(), Vec::new());
            (report.violation_count, report.unknown_reason) = (0, Some(reason));
        } else if !history.ops.iter().any(|op| op.outcome == EventKind::Ok) {
            report.checked_ops = 0;
        }
        report
    }

    /// Returns the state after each operation of `order`, a linearization of a single key.
    #[must_use]
    pub fn format_states(&self, history: &History, order: &[u32]) -> Vec<String> {
        format_states(&Session::new(self, &Budget::DEFAULT), history, order)
    }

    fn lock(&self) -> MutexGuard<'_, Connection> {
        self.connection
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }
}

/// An operation for a program.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct ProgramOp {
    /// The fields of the `step` request that describe the operation.
    fields: Arc<str>,
    function: Box<str>,
    argument: Val,
    result: Option<Val>,
    role: Role,
}

impl ProgramOp {
    fn request(&self, state: &State) -> String {
        format!(r#"{{"type":"step","state":{state},{}}}"#, self.fields)
    }
}

/// The use of a model by one check.
pub(crate) struct Session<'a> {
    model: &'a ProgramModel,
    budget: &'a Budget<'a>,
    exhausted: OnceLock<Exhausted>,
    /// Whether a step could not be computed. The result of the search is then meaningless.
    is_stopped: AtomicBool,
}

impl<'a> Session<'a> {
    fn new(model: &'a ProgramModel, budget: &'a Budget<'a>) -> Self {
        Self {
            model,
            budget,
            exhausted: OnceLock::new(),
            is_stopped: AtomicBool::new(false),
        }
    }

    fn try_step(
        &self,
        connection: &mut Connection,
        state: &State,
        op: &ProgramOp,
    ) -> Option<Vec<State>> {
        let key = (state.clone(), op.fields.clone());
        if let Some(known) = connection.transitions.get(&key) {
            return Some(known.clone());
        }
        if self.model.error.get().is_some() {
            return None;
        }
        if let Some(resource) = self.budget.spend(STEPS_PER_REQUEST, connection.bytes) {
            self.exhausted.get_or_init(|| resource);
            // The response to an announced request must still be read.
            (connection.announced > 0).then_some(())?;
        }
        connection.announced = connection.announced.saturating_sub(1);
        let request = op.request(state);
        let response = exchange(&mut *connection.channel, &request, r#"{"states": [1]}"#);
        let next = response.and_then(|Successors { states }| {
            let next: Vec<State> = states.iter().map(|it| canonical_json(it).into()).collect();
            if op.role == Role::Observer && next.iter().any(|it| it != state) {
                let (f, request) = (&op.function, truncate(&request, MAX_QUOTED_CHARS));
                return Err(format!(
                    "The model lists `{f}` as read-only, but changed the state for `{request}`."
                ));
            }
            Ok(next)
        });
        let next = next.map_err(|error| self.model.error.set(error)).ok()?;
        connection.bytes += 96 + next.iter().map(|it| 48 + it.len()).sum::<usize>();
        connection.transitions.insert(key, next.clone());
        Some(next)
    }
}

impl Model for Session<'_> {
    type Op = ProgramOp;
    type State = State;
    type Next = Vec<State>;

    fn initial(&self) -> State {
        canonical_json(&self.model.init.state).into()
    }

    fn step(&self, state: &State, op: &ProgramOp) -> Vec<State> {
        let next = self.try_step(&mut self.model.lock(), state, op);
        self.is_stopped.fetch_or(next.is_none(), Relaxed);
        next.unwrap_or_default()
    }

    fn prefetch(&self, state: &State, ops: &mut dyn Iterator<Item = &ProgramOp>) {
        let (mut connection, mut batch) = (self.model.lock(), Vec::new());
        for op in ops
            .take(MAX_BATCH)
            .filter(|_| self.exhausted.get().is_none() && self.model.error.get().is_none())
        {
            if !connection
                .transitions
                .contains_key(&(state.clone(), op.fields.clone()))
                && batch.iter().all(|it: &&ProgramOp| it.fields != op.fields)
            {
                connection.channel.announce(&op.request(state));
                batch.push(op);
            }
        }
        connection.announced = batch.len();
        batch
            .into_iter()
            .for_each(|op| _ = self.try_step(&mut connection, state, op));
    }

    fn role(&self, op: &ProgramOp) -> Role {
        op.role
    }
}

impl Object for Session<'_> {
    type Model = Self;

    fn type_name(&self) -> &'static str {
        "object"
    }

    fn model(&self) -> &Self {
        self
    }

    fn is_custom(&self) -> bool {
        true
    }

    fn parse(
        &self,
        history: &History,
        recorded: &Op,
        sink: &mut OpSink<'_, ProgramOp>,
    ) -> Result<(), String> {
        let (function, json) = (history.function_name(recorded), |value| {
            history.values.to_json(value)
        });
        let is_read_only = self
            .model
            .init
            .read_only
            .iter()
            .any(|name| name == function);
        let result = match recorded.outcome {
            EventKind::Ok => Some(recorded.response),
            EventKind::Info if !is_read_only => None,
            _ => return Ok(()),
        };
        let mut fields = format!(
            r#""f":{},"value":{},"#,
            Value::from(function),
            json(recorded.argument)
        );
        fields += &result.map_or(r#""indeterminate":true"#.to_owned(), |it| {
            format!(r#""result":{}"#, json(it))
        });
        if self.model.init.uses_process {
            fields += &format!(
                r#","process":{}"#,
                json(history.processes[recorded.process as usize])
            );
        }
        sink.push(ProgramOp {
            fields: fields.into(),
            function: function.into(),
            argument: recorded.argument,
            result,
            role: if is_read_only {
                Role::Observer
            } else {
                Role::Update
            },
        });
        Ok(())
    }

    fn describe_op(&self, op: &ProgramOp, values: &ValueTable) -> String {
        let argument = (op.argument != Val::NULL).then(|| values.display(op.argument));
        let result = op
            .result
            .map(|result| format!(" and got {}", values.display(result)));
        format!(
            "called {}({}){}",
            op.function,
            argument.unwrap_or_default(),
            result.unwrap_or_default()
        )
    }

    fn describe_state(&self, state: &State, _: &ValueTable) -> Option<String> {
        Some(format!(
            "was in the state {}",
            truncate(state, MAX_QUOTED_CHARS)
        ))
    }

    fn format_state(&self, state: &State, _: &History) -> Option<String> {
        Some(state.to_string())
    }
}
