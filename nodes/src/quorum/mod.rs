//! A quorum-replicated key-value store over HTTP.
//!
//! [`Replica`] is a state machine that does not access the clock, the network or the disk. It takes
//! client requests and peer responses, and produces [`Effect`]s. Both read and write quorums are
//! majorities of all replicas, so any two quorums intersect.
//!
//! - A PUT reads the newest version of the key from a quorum and chooses a greater one. It writes
//!   the value locally and then to a quorum.
//! - A GET reads from a quorum and returns the newest value. Unless a quorum is known to have that
//!   value, it first writes the value back to a quorum (read repair). No later GET can then return
//!   an older value.
//!
//! Each key is a linearizable register despite message loss, delays and crashes, provided that the
//! replicas' storage is durable.

mod bugs;
mod http;
mod message;
mod replica;
mod round;
mod version;

pub use bugs::UnknownBugError;
pub use http::{
    ClientError, EnvironmentError, HttpError, RESULT_FILE, STORAGE_FILE, run_client, run_replica,
};
pub use message::{Entry, PeerResponse, Reply, Request};
pub use replica::{CallId, Effect, OutboundRequest, Replica};
pub use version::{ParseVersionError, Version};

/// The name of the built-in replica program.
pub const QUORUM_KV: &str = "quorum-kv";
/// The name of the built-in client program.
pub const QUORUM_CLIENT: &str = "quorum-client";

/// The name and a short description of each quorum program.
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
