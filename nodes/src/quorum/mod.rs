//! A quorum-replicated key-value store: replicas over HTTP, and the state machine inside them.
//!
//! [`Replica`] is the state machine, without clock, network or disk: requests of clients and
//! answers of peers go in, [`Effect`]s come out. A quorum is a majority of all replicas, for reads
//! and for writes, so any two quorums intersect.
//!
//! - A PUT reads the newest version of the key from a quorum, chooses a greater one, and writes the
//!   value here and then to a quorum.
//! - A GET reads from a quorum and returns the newest value. Unless a quorum is known to have it,
//!   it is written back to one first (read repair): no later GET can then return an older one.
//!
//! Each key is an atomic (linearizable) register, whatever is lost, delayed or killed, as long as
//! the storage of the replicas is durable.

mod http;
mod message;
mod replica;
mod round;
mod version;
mod zoo;

pub use http::{
    ClientError, EnvironmentError, HttpError, RESULT, STORAGE, run_client, run_replica,
};
pub use message::{Answer, Entry, Reply, Request};
pub use replica::{Ask, Call, Effect, Replica};
pub use version::{BadVersion, Version};
pub use zoo::{QUORUM_BUGS, QuorumBug, UnknownBug};

/// The replica's name as a node.
pub const QUORUM_KV: &str = "quorum-kv";
/// The client's name as a node.
pub const QUORUM_CLIENT: &str = "quorum-client";

/// All programs of this kind: name and short description.
pub const PROGRAMS: [(&str, &str); 2] = [
    (
        QUORUM_KV,
        "Replica of a quorum-based key-value store over HTTP",
    ),
    (
        QUORUM_CLIENT,
        "Client for three quorum-kv replicas that writes result.txt",
    ),
];
