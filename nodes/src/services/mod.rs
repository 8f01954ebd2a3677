//! The built-in services that nodes can call. Each is a state machine with a consistency model.
//!
//! | service | state machine | consistency |
//! |---|---|---|
//! | `lin-kv` | registers | linearizable: a single replica |
//! | `seq-kv` | registers | `sequential`: each session sees a prefix of one total order of writes |
//! | `lww-kv` | registers | `eventual`: two replicas that merge at random |
//! | `lin-tso` | a counter | linearizable: a single replica |

mod eventual;
mod sequential;
#[cfg(test)]
mod tests;

use protocol::{RawValue, Service};
use rand::SeedableRng;
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};

use crate::runtime::error_reply::ErrorReply;
use crate::state_machine::{Kv, Response, StateMachine, TimestampOracle, command_type};
use eventual::EventualKv;
use sequential::SequentialKv;

/// All four services of a run. The same seed and requests give the same replies.
#[derive(Debug)]
pub struct Services {
    lin_kv: Kv,
    seq_kv: SequentialKv,
    lww_kv: EventualKv,
    lin_tso: TimestampOracle,
}

/// The reply of a service.
#[derive(Debug)]
pub struct ServiceReply {
    /// The JSON body of the reply message.
    pub body: Box<RawValue>,
    /// The latest value of the key, if the reply was based on a stale one.
    pub newest: Option<Value>,
}

/// The outcome of a command that a service has executed.
struct CommandOutcome {
    /// The fields of the reply, or the error.
    result: Result<Value, ErrorReply>,
    /// The latest value of the key, if the command saw a stale one.
    newest: Option<Value>,
}

impl CommandOutcome {
    /// Creates an outcome that is not reported as stale.
    fn up_to_date(result: Result<Value, ErrorReply>) -> Self {
        Self {
            result,
            newest: None,
        }
    }
}

impl Services {
    /// Creates empty services whose random choices are determined by `seed`.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self {
            lin_kv: Kv::default(),
            seq_kv: SequentialKv::new(ChaCha8Rng::seed_from_u64(seed)),
            lww_kv: EventualKv::new(ChaCha8Rng::seed_from_u64(!seed)),
            lin_tso: TimestampOracle::default(),
        }
    }

    /// Executes the request `body`. `session` is the `src` of the request. Takes amortized
    /// `O(log n)` time for n keys and versions.
    pub fn execute(&mut self, service: Service, session: &str, body: &RawValue) -> ServiceReply {
        let command = parse_command(body);
        let outcome = match service {
            Service::LinKv => CommandOutcome::up_to_date(self.lin_kv.apply(&command)),
            Service::SeqKv => self.seq_kv.apply(session, &command),
            Service::LwwKv => self.lww_kv.apply(&command),
            Service::LinTso => CommandOutcome::up_to_date(self.lin_tso.apply(&command)),
        };
        build_reply(&command, outcome)
    }

    /// Builds an error reply to the request `body` without executing it.
    #[must_use]
    pub fn error_reply(body: &RawValue, error: ErrorReply) -> ServiceReply {
        build_reply(&parse_command(body), CommandOutcome::up_to_date(Err(error)))
    }
}

/// Parses a request body. A body that is nested too deeply becomes `null`, which is a command
/// without a type.
fn parse_command(body: &RawValue) -> Value {
    serde_json::from_str(body.get()).unwrap_or_default()
}

fn build_reply(command: &Value, outcome: CommandOutcome) -> ServiceReply {
    let Response { kind, mut fields } = Response::new(command_type(command), outcome.result);
    fields["type"] = json!(kind);
    fields["in_reply_to"] = command["msg_id"].clone();

    ServiceReply {
        body: serde_json::value::to_raw_value(&fields).expect("JSON values are serializable"),
        newest: outcome.newest,
    }
}
