//! A stress test: concurrent clients use three replica processes that are repeatedly killed and
//! restarted.

use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use nodes::quorum::Reply;
use serde_json::Value;

use crate::cluster::Cluster;
use crate::history::{OpKind, Operation, find_violations};

const CLIENTS: usize = 4;
const OPERATIONS: usize = 30;

/// The number of operations between two kills.
const OPERATIONS_PER_KILL: usize = 8;

/// The logical clock and counters shared by the clients and the thread that kills replicas.
#[derive(Default)]
struct Progress {
    clock: AtomicU64,
    completed: AtomicUsize,
    killed: AtomicUsize,
}

impl Progress {
    fn tick(&self) -> u64 {
        self.clock.fetch_add(1, Ordering::SeqCst)
    }

    /// Returns whether enough operations have completed for `count` more kills.
    fn has_kills_due(&self, count: usize) -> bool {
        let killed = self.killed.load(Ordering::SeqCst);
        self.completed.load(Ordering::SeqCst) >= OPERATIONS_PER_KILL * (killed + count)
    }
}

/// Runs one client against `ports` and returns its history. Every third operation is a GET of the
/// key that the client has just written.
fn run_client(number: usize, ports: &[u16], progress: &Progress) -> Vec<Operation> {
    let mut history = Vec::new();
    for i in 0..OPERATIONS {
        // Requests to a dead replica fail fast, so keep the clients from running too far ahead of
        // the kills.
        while progress.has_kills_due(3) {
            std::thread::yield_now();
        }
        let key = format!("k{}", (i / 3 + number) % 3);
        let kind = match i % 3 {
            2 => OpKind::Get,
            _ => OpKind::Put(format!("{number}-{i}")),
        };
        let (method, value) = match &kind {
            OpKind::Put(value) => ("PUT", value.as_str()),
            OpKind::Get => ("GET", ""),
        };
        let invoked = progress.tick();
        let port = ports[(number + i) % ports.len()];
        let response = Cluster::try_request(port, method, &format!("/kv/{key}"), value);
        let reply = match response {
            Ok((200, body)) => parse_reply(&kind, body),
            Ok((404, _)) => Some(Reply::NotFound),
            Ok(_) | Err(_) => None,
        };
        history.push(Operation {
            client: number,
            key,
            kind,
            invoked_at: invoked,
            returned: reply.map(|reply| (progress.tick(), reply)),
        });
        progress.completed.fetch_add(1, Ordering::SeqCst);
    }
    history
}

/// Parses the body of a 200 response. Returns `None` if it was truncated.
fn parse_reply(kind: &OpKind, body: Value) -> Option<Reply> {
    match kind {
        OpKind::Get => serde_json::from_value(body).ok().map(Reply::Found),
        OpKind::Put(_) => {
            let version = serde_json::from_value(body.get("version")?.clone());
            version.ok().map(Reply::Stored)
        }
    }
}

#[test]
fn store_is_linearizable_under_repeated_kills() {
    let mut cluster = Cluster::new("quorum-storm");
    (0..3).for_each(|at| cluster.start(at));
    let progress = Progress::default();
    let ports = cluster.ports.clone();
    let history: Vec<Operation> = std::thread::scope(|scope| {
        let spawn_client = |number| {
            let (ports, progress) = (&ports, &progress);
            scope.spawn(move || run_client(number, ports, progress))
        };
        let clients: Vec<_> = (0..CLIENTS).map(spawn_client).collect();
        while !clients
            .iter()
            .all(std::thread::ScopedJoinHandle::is_finished)
        {
            if progress.has_kills_due(1) {
                let victim = progress.killed.load(Ordering::SeqCst) % 3;
                cluster.kill(victim);
                cluster.start(victim);
                progress.killed.fetch_add(1, Ordering::SeqCst);
            }
            std::thread::yield_now();
        }
        let seen = clients
            .into_iter()
            .map(|client| client.join().expect("the client does not panic"));
        seen.flatten().collect()
    });
    let killed = progress.killed.into_inner();
    assert!(
        killed >= CLIENTS * OPERATIONS / OPERATIONS_PER_KILL - 3,
        "{killed}"
    );
    let answered = history.iter().filter(|o| o.returned.is_some()).count();
    assert!(answered > CLIENTS * OPERATIONS / 3, "{answered}");
    let seen = find_violations(&history);
    assert!(seen.is_empty(), "{seen:?}: {history:#?}");
}
