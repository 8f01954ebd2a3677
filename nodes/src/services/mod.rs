//! The services that nodes can ask: state machines inside consistency models.
//!
//! | service | state machine | consistency |
//! |---|---|---|
//! | `lin-kv` | registers | one copy |
//! | `seq-kv` | registers | `sequential`: each session sees some prefix of one order of writes |
//! | `lww-kv` | registers | `eventual`: two replicas that merge at random |
//! | `lin-tso` | a counter | one copy |

mod eventual;
mod sequential;
#[cfg(test)]
mod tests;

use protocol::{RawValue, Service};
use rand::SeedableRng;
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};

use crate::Failure;
use crate::state_machine::{Kv, Response, StateMachine, Tso, kind};
use eventual::Eventual;
use sequential::Sequential;

/// All four services of a run. The same seed and requests give the same replies.
#[derive(Debug)]
pub struct Services {
    lin_kv: Kv,
    seq_kv: Sequential,
    lww_kv: Eventual,
    lin_tso: Tso,
}

/// The reply of a service.
#[derive(Debug)]
pub struct ServiceReply {
    /// Its body.
    pub body: Box<RawValue>,
    /// If it was made from an outdated value: the newest one.
    pub newest: Option<Value>,
}

/// The result of a command, and the newest value of its key if it saw another.
type Outcome = (Result<Value, Failure>, Option<Value>);

impl Services {
    /// Services without any data.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self {
            lin_kv: Kv::default(),
            seq_kv: Sequential::new(ChaCha8Rng::seed_from_u64(seed)),
            lww_kv: Eventual::new(ChaCha8Rng::seed_from_u64(!seed)),
            lin_tso: Tso::default(),
        }
    }

    /// Executes the body of a request; `session` is its `src`. Takes `O(log n)` for n keys and
    /// versions, amortised.
    pub fn execute(&mut self, service: Service, session: &str, body: &RawValue) -> ServiceReply {
        let command = read(body);
        let outcome = match service {
            Service::LinKv => (self.lin_kv.apply(&command), None),
            Service::SeqKv => self.seq_kv.apply(session, &command),
            Service::LwwKv => self.lww_kv.apply(&command),
            Service::LinTso => (self.lin_tso.apply(&command), None),
        };
        reply(&command, outcome)
    }

    /// The error reply to the body of a request.
    #[must_use]
    pub fn refuse(body: &RawValue, failure: Failure) -> ServiceReply {
        reply(&read(body), (Err(failure), None))
    }
}

/// A body that is nested too deeply to be read is a command without a type.
fn read(body: &RawValue) -> Value {
    serde_json::from_str(body.get()).unwrap_or_default()
}

fn reply(command: &Value, (result, newest): Outcome) -> ServiceReply {
    let Response { kind, mut fields } = Response::new(kind(command), result);
    fields["type"] = json!(kind);
    fields["in_reply_to"] = command["msg_id"].clone();
    ServiceReply {
        body: serde_json::value::to_raw_value(&fields).unwrap_or_default(),
        newest,
    }
}
