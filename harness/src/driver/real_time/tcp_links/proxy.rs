//! The TCP proxy that implements a link. It listens on one port and forwards to another.

use std::io;
use std::net::Ipv4Addr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{mpsc, watch};
use tokio::task::{JoinHandle, JoinSet};
use tokio::time::Instant;
use workloads::random::RandomStream;
use workloads::scenario::FailureMode;

use super::condition::LinkState;
use super::loss::LossPolicy;
use super::relay::relay;
use super::report::Reporter;
use super::{AbortReason, LinkEvent, LinkEventKind};

/// The delay before a failed `accept` is retried.
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(10);

/// A link between two programs. Dropping it closes its port and all its connections.
#[derive(Debug)]
pub struct Link {
    port: u16,
    condition: watch::Sender<LinkState>,
    delivered_bytes: Arc<AtomicU64>,
    accept_task: JoinHandle<()>,
}

/// The target and settings of a link.
#[derive(Debug)]
pub struct LinkConfig {
    /// The number that identifies the link in its events.
    pub number: usize,
    /// The loopback port to forward connections to.
    pub target: u16,
    /// The faults that are active when the link opens.
    pub condition: LinkState,
    /// The random stream that decides which connections are dropped.
    pub stream: RandomStream,
    /// The instant from which event times are measured.
    pub start_time: Instant,
    /// The channel to which the link sends its events.
    pub events: mpsc::UnboundedSender<LinkEvent>,
}

impl Link {
    /// Opens a link on a free loopback port. Must be called within a Tokio runtime.
    ///
    /// # Errors
    ///
    /// Fails if no port can be bound.
    pub async fn open(config: LinkConfig) -> io::Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let port = listener.local_addr()?.port();
        let condition = watch::channel(config.condition.clone()).0;
        let delivered_bytes = Arc::default();
        let changes = condition.subscribe();
        let accept_task = tokio::spawn(accept_loop(
            listener,
            config,
            changes,
            Arc::clone(&delivered_bytes),
        ));
        Ok(Self {
            port,
            condition,
            delivered_bytes,
            accept_task,
        })
    }

    /// Returns the port that the link listens on.
    #[must_use]
    pub fn port(&self) -> u16 {
        self.port
    }

    /// Returns the total number of bytes delivered in both directions.
    #[must_use]
    pub fn delivered_bytes(&self) -> u64 {
        self.delivered_bytes.load(Ordering::Relaxed)
    }

    /// Modifies the link's active faults. The change affects open connections immediately.
    pub fn update(&self, change: impl FnOnce(&mut LinkState)) {
        self.condition.send_modify(change);
    }
}

impl Drop for Link {
    fn drop(&mut self) {
        self.accept_task.abort();
    }
}

async fn accept_loop(
    listener: TcpListener,
    config: LinkConfig,
    condition: watch::Receiver<LinkState>,
    delivered_bytes: Arc<AtomicU64>,
) {
    let mut stream = config.stream;
    let loss_policy = LossPolicy::default();
    // Aborting this task drops the set, which aborts all connection tasks.
    let mut connections = JoinSet::new();
    for number in 0.. {
        let (client, _) = loop {
            tokio::select! {
                accepted = accept_with_retry(|| listener.accept()) => break accepted,
                Some(_) = connections.join_next() => {}
            }
        };
        let reporter = Reporter {
            link: config.number,
            connection: number,
            start_time: config.start_time,
            events: config.events.clone(),
            delivered_bytes: Arc::clone(&delivered_bytes),
        };
        let loss_policy = loss_policy.with_sample(stream.next_f64());
        connections.spawn(handle_connection(
            client,
            config.target,
            condition.clone(),
            reporter,
            loss_policy,
        ));
    }
}

/// Calls `accept` until it succeeds. Its errors, such as `EMFILE` and `ECONNABORTED`, are
/// transient.
pub(super) async fn accept_with_retry<T, F>(mut accept: impl FnMut() -> F) -> T
where
    F: Future<Output = io::Result<T>>,
{
    loop {
        if let Ok(accepted) = accept().await {
            return accepted;
        }
        #[expect(
            clippy::disallowed_methods,
            reason = "no event signals a free file descriptor"
        )]
        tokio::time::sleep(ACCEPT_RETRY_DELAY).await;
    }
}

async fn handle_connection(
    mut client: TcpStream,
    target: u16,
    condition: watch::Receiver<LinkState>,
    reporter: Reporter,
    loss_policy: LossPolicy,
) {
    reporter.report(reporter.now(), LinkEventKind::Opened);
    let (reason, bytes) = forward(&mut client, target, condition, &reporter, &loss_policy).await;
    match reason {
        None => {}
        Some(AbortReason::Fault(FailureMode::Close)) => {
            let _ = client.shutdown().await;
        }
        // Zero linger sends RST, so that the client sees an error instead of EOF.
        Some(_) => {
            let _ = client.set_zero_linger();
        }
    }
    drop(client);
    reporter.report(reporter.now(), LinkEventKind::Closed { reason, bytes });
}

async fn forward(
    client: &mut TcpStream,
    target: u16,
    mut condition: watch::Receiver<LinkState>,
    reporter: &Reporter,
    loss_policy: &LossPolicy,
) -> (Option<AbortReason>, [u64; 2]) {
    let no_bytes = [0, 0];
    let lost = loss_policy.try_drop(&condition.borrow(), 0);
    if let Some(how) = lost {
        if how == FailureMode::BlackHole {
            discard_input(client).await;
        }
        return (Some(AbortReason::Fault(how)), no_bytes);
    }
    let may_connect = |condition: &LinkState| condition.cut_mode() != Some(FailureMode::BlackHole);
    let abort_mode = match condition.wait_for(may_connect).await {
        Ok(now) => now.abort_mode(),
        // The sender was dropped: the link is being closed.
        Err(_) => Some(FailureMode::Reset),
    };
    if let Some(how) = abort_mode {
        return (Some(AbortReason::Fault(how)), no_bytes);
    }
    let Ok(mut server) = TcpStream::connect((Ipv4Addr::LOCALHOST, target)).await else {
        return (Some(AbortReason::Refused), no_bytes);
    };
    // Disable Nagle's algorithm, so that the proxy adds no delay of its own.
    let _ = (client.set_nodelay(true), server.set_nodelay(true));
    let (reason, bytes) = relay(client, &mut server, &condition, loss_policy, reporter).await;
    if reason == Some(AbortReason::Fault(FailureMode::BlackHole)) {
        discard_input(client).await;
    }
    if reason.is_some() {
        let _ = server.set_zero_linger();
    }
    (reason, bytes)
}

/// Reads and discards all input until the client closes the connection.
async fn discard_input(stream: &mut TcpStream) {
    let mut buffer = [0; 4096];
    while stream.read(&mut buffer).await.is_ok_and(|count| count > 0) {}
}
