//! Connects a replica to its peers, its clients and its storage.

use std::collections::BTreeMap;
use std::fs::{File, TryLockError};
use std::future::Future;
use std::io::{self, Write};
use std::net::Ipv4Addr;
use std::path::Path;
use std::pin::{Pin, pin};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use axum::Router;
use axum::body::{Body, Bytes};
use axum::extract::{Path as UrlPath, State as Shared};
use axum::http::uri::Authority;
use axum::http::{Response, StatusCode};
use axum::routing::get;
use axum::serve::ListenerExt;
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::{mpsc, oneshot};

use super::environment::Environment;
use super::http_client::HttpClient;
use super::{HttpError, api};
use crate::quorum::{Effect, OutboundRequest, Replica, Reply, Request};
use crate::runtime::storage;

/// The name of the replica's storage file, relative to its working directory.
pub const STORAGE_FILE: &str = "quorum-kv.jsonl";
/// Timeout of a request to a peer.
const PEER_TIMEOUT: Duration = Duration::from_millis(500);
/// Time that in-flight requests get to finish after SIGTERM or SIGINT. A PUT takes two rounds of
/// peer requests, so this is twice the peer timeout.
const SHUTDOWN_GRACE_PERIOD: Duration = Duration::from_millis(1000);

/// The state shared by all requests.
struct Server {
    state: Mutex<State>,
    peers: BTreeMap<String, Authority>,
    peer_client: HttpClient,
    /// Reports a storage error, which shuts the server down.
    fatal_errors: mpsc::UnboundedSender<io::Error>,
}

/// The mutable state, behind a lock.
struct State {
    replica: Replica,
    /// `None` after a failed write. From then on, no request is acknowledged.
    storage: Option<File>,
    last_operation_id: u64,
    /// The channel to the waiting client of each operation, by operation ID.
    pending_replies: BTreeMap<u64, oneshot::Sender<Reply>>,
}

impl State {
    /// Returns whether a write to the storage file has failed.
    fn has_storage_failed(&self) -> bool {
        self.storage.is_none()
    }
}

/// Runs a replica until SIGTERM or SIGINT.
pub(super) async fn run(
    environment: &Environment,
    directory: &Path,
    bug: Option<&str>,
) -> Result<(), HttpError> {
    let port = environment.port()?;
    let peers = environment.peer_names()?;
    let name = environment.replica_name(directory)?;
    let mut replica = Replica::new(&name, peers, bug)?;
    let file = recover(directory, &mut replica)?;

    let (fatal_errors, mut fatal_errors_rx) = mpsc::unbounded_channel();
    let server = Arc::new(Server {
        state: Mutex::new(State {
            replica,
            storage: Some(file),
            last_operation_id: 0,
            pending_replies: BTreeMap::new(),
        }),
        peers: environment.peers.clone(),
        peer_client: HttpClient::new(PEER_TIMEOUT),
        fatal_errors,
    });

    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port))
        .await
        .map_err(|error| HttpError::Listen { port, error })?;
    // Disable Nagle's algorithm: responses are small, and clients wait for them.
    let listener = listener.tap_io(|connection| {
        let _ = connection.set_nodelay(true);
    });

    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;

    let (stop, stopped) = oneshot::channel::<()>();
    let shutdown = async {
        let _ = stopped.await;
    };
    let serving = axum::serve(listener, router(server)).with_graceful_shutdown(shutdown);
    let mut serving = pin!(serving.into_future());
    tokio::select! {
        result = &mut serving => return Ok(result?),
        Some(error) = fatal_errors_rx.recv() => return Err(error.into()),
        _ = terminate.recv() => {}
        _ = interrupt.recv() => {}
    }

    // Closing the channel starts the graceful shutdown.
    drop(stop);
    let _ = tokio::time::timeout(SHUTDOWN_GRACE_PERIOD, serving).await;
    Ok(())
}

/// Locks the storage file and replays its records into `replica`.
fn recover(directory: &Path, replica: &mut Replica) -> Result<File, HttpError> {
    let path = directory.join(STORAGE_FILE);
    let file = storage::open_or_create(&path)?;
    match file.try_lock() {
        Err(TryLockError::WouldBlock) => return Err(HttpError::StorageInUse),
        Err(TryLockError::Error(error)) => return Err(error.into()),
        Ok(()) => {}
    }

    let (lines, _) = storage::open(&path)?;
    storage::sync_with_directory(&file, &path)?;
    for line in String::from_utf8_lossy(&lines).lines() {
        replica.recover(line);
    }
    Ok(file)
}

fn router(server: Arc<Server>) -> Router {
    Router::new()
        .route("/kv/{key}", get(get_value).put(put_value))
        .route("/internal/{key}", get(peer_read).put(peer_store))
        .with_state(server)
}

async fn get_value(
    Shared(server): Shared<Arc<Server>>,
    UrlPath(key): UrlPath<String>,
) -> Response<Body> {
    server
        .coordinate(|replica, operation| replica.get(operation, &key))
        .await
}

async fn put_value(
    Shared(server): Shared<Arc<Server>>,
    UrlPath(key): UrlPath<String>,
    value: Bytes,
) -> Response<Body> {
    let Ok(value) = std::str::from_utf8(&value) else {
        return api::error_response(StatusCode::BAD_REQUEST, "the value is not UTF-8");
    };
    server
        .coordinate(|replica, operation| replica.put(operation, &key, value))
        .await
}

async fn peer_read(
    Shared(server): Shared<Arc<Server>>,
    UrlPath(key): UrlPath<String>,
) -> Response<Body> {
    server.handle_peer_request(&key, Request::Read)
}

async fn peer_store(
    Shared(server): Shared<Arc<Server>>,
    UrlPath(key): UrlPath<String>,
    entry: Bytes,
) -> Response<Body> {
    match serde_json::from_slice(&entry) {
        Ok(entry) => server.handle_peer_request(&key, Request::Store(entry)),
        Err(error) => api::error_response(StatusCode::BAD_REQUEST, &error.to_string()),
    }
}

impl Server {
    fn lock_state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Starts a client's operation and waits for its completion.
    async fn coordinate(
        self: &Arc<Self>,
        start: impl FnOnce(&mut Replica, u64) -> Vec<Effect>,
    ) -> Response<Body> {
        let (sender, receiver) = oneshot::channel();
        {
            let mut state = self.lock_state();
            state.last_operation_id += 1;
            let operation = state.last_operation_id;
            state.pending_replies.insert(operation, sender);
            let effects = start(&mut state.replica, operation);
            self.apply_effects(&mut state, effects);
        }

        match receiver.await {
            Ok(reply) => api::client_response(&reply),
            Err(_) => storage_error_response(),
        }
    }

    /// Handles a peer's request.
    fn handle_peer_request(&self, key: &str, request: Request) -> Response<Body> {
        let mut state = self.lock_state();
        let (line, response) = state.replica.on_request(key, request);
        if let Some(line) = line {
            self.append(&mut state, &line);
        }

        if state.has_storage_failed() {
            storage_error_response()
        } else {
            api::peer_response(&response)
        }
    }

    /// Executes effects in order. After a failed storage write, fails all pending operations
    /// instead.
    fn apply_effects(self: &Arc<Self>, state: &mut State, effects: Vec<Effect>) {
        for effect in effects {
            match effect {
                Effect::Append(line) => self.append(state, &line),
                _ if state.has_storage_failed() => {
                    state.pending_replies.clear();
                    return;
                }
                Effect::Send(request) => {
                    tokio::spawn(Arc::clone(self).call_peer(request));
                }
                Effect::Reply { operation, reply } => {
                    if let Some(client) = state.pending_replies.remove(&operation) {
                        // The client may have disconnected.
                        let _ = client.send(reply);
                    }
                }
            }
        }
    }

    /// Sends a request to a peer and handles the response. The future is boxed because this
    /// function is mutually recursive with `apply_effects`.
    fn call_peer(
        self: Arc<Self>,
        outbound: OutboundRequest,
    ) -> Pin<Box<dyn Future<Output = ()> + Send>> {
        Box::pin(async move {
            if outbound.delay_ms > 0 {
                sleep(Duration::from_millis(outbound.delay_ms)).await;
            }
            let response = match self.peers.get(&outbound.call.peer) {
                Some(peer) => {
                    self.peer_client
                        .send_to_peer(peer, &outbound.key, &outbound.request)
                        .await
                }
                None => None,
            };

            let mut state = self.lock_state();
            let effects = state.replica.on_response(&outbound.call, response);
            self.apply_effects(&mut state, effects);
        })
    }

    /// Appends `line` to the storage file and syncs it. If that fails, closes the file and shuts
    /// the server down.
    fn append(&self, state: &mut State, line: &str) {
        let Some(file) = &mut state.storage else {
            return;
        };

        let result = file
            .write_all(format!("{line}\n").as_bytes())
            .and_then(|()| file.sync_data());
        if let Err(error) = result {
            state.storage = None;
            let _ = self.fatal_errors.send(error);
        }
    }
}

fn storage_error_response() -> Response<Body> {
    let text = "this replica cannot write to its storage";
    api::error_response(StatusCode::INTERNAL_SERVER_ERROR, text)
}

#[expect(
    clippy::disallowed_methods,
    reason = "an injected bug delays replication in real time"
)]
async fn sleep(duration: Duration) {
    tokio::time::sleep(duration).await;
}
