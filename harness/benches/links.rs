//! Benchmarks the overhead of a `Link` (the fault-injecting TCP proxy) by comparing direct and
//! proxied HTTP requests in one process.
//!
//! Run with `cargo bench -p splitbrain --bench links`.

#![expect(
    clippy::disallowed_methods,
    clippy::print_stdout,
    reason = "benchmarks read the clock and print their results"
)]

use std::net::Ipv4Addr;
use std::time::{Duration, Instant};

use harness::driver::real_time::tcp_links::{Link, LinkConfig, LinkState};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use workloads::random::Seed;

const REQUEST: &[u8] = b"PUT /kv/k1 HTTP/1.1\r\nhost: x\r\ncontent-length: 5\r\n\r\nalpha";
const RESPONSE: &[u8] = b"HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nok";
const REQUESTS: usize = 20_000;

fn main() {
    // As in the harness, the clients and the link share one thread. The server has its own.
    let target = spawn_server();
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .expect("a runtime");
    runtime.block_on(async {
        let (events, mut event_rx) = mpsc::unbounded_channel();
        let link = Link::open(LinkConfig {
            number: 0,
            target,
            condition: LinkState::default(),
            stream: Seed(1).stream("link"),
            start_time: tokio::time::Instant::now(),
            events,
        });
        let link = link.await.expect("a link");
        let counter_task = tokio::spawn(async move {
            let mut count = 0u64;
            while event_rx.recv().await.is_some() {
                count += 1;
            }
            count
        });
        println!("| way | clients | requests/s | half below | 99 % below |");
        println!("|---|--:|--:|--:|--:|");
        for clients in [1, 16] {
            for (route, port) in [("direct", target), ("through a link", link.port())] {
                let measured = measure(port, clients).await;
                println!("| {route} | {clients} | {measured}");
            }
        }
        drop(link);
        println!(
            "\n{} events were told",
            counter_task.await.expect("a count")
        );
    });
}

/// Starts an HTTP server on its own thread and returns its port.
fn spawn_server() -> u16 {
    let (sender, port) = std::sync::mpsc::channel();
    std::thread::spawn(move || {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()
            .expect("a runtime");
        runtime.block_on(async move {
            let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))
                .await
                .expect("a port");
            let port = listener.local_addr().expect("an address").port();
            sender.send(port).expect("the receiver is alive");
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(serve_connection(stream));
            }
        });
    });
    port.recv().expect("a port")
}

async fn serve_connection(mut stream: TcpStream) {
    stream.set_nodelay(true).expect("set TCP_NODELAY");
    let mut request = vec![0; REQUEST.len()];
    while stream.read_exact(&mut request).await.is_ok() {
        if stream.write_all(RESPONSE).await.is_err() {
            return;
        }
    }
}

/// Returns the throughput and the p50 and p99 latencies, formatted as Markdown table cells.
async fn measure(port: u16, clients: usize) -> String {
    let start = Instant::now();
    let tasks: Vec<_> = (0..clients)
        .map(|_| tokio::spawn(run_client(port, REQUESTS / clients)))
        .collect();
    let mut latencies = Vec::new();
    for client in tasks {
        latencies.extend(client.await.expect("the client does not panic"));
    }
    let per_s = latencies.len() as f64 / start.elapsed().as_secs_f64();
    latencies.sort_unstable();
    let quantile_ms = |quantile: f64| {
        let at = (latencies.len() as f64 * quantile) as usize;
        latencies[at.min(latencies.len() - 1)].as_secs_f64() * 1e3
    };
    format!(
        "{per_s:.0} | {:.3} ms | {:.3} ms |",
        quantile_ms(0.5),
        quantile_ms(0.99)
    )
}

async fn run_client(port: u16, count: usize) -> Vec<Duration> {
    let mut stream = TcpStream::connect((Ipv4Addr::LOCALHOST, port))
        .await
        .expect("a connection");
    stream.set_nodelay(true).expect("set TCP_NODELAY");
    let mut response = vec![0; RESPONSE.len()];
    let mut latencies = Vec::with_capacity(count);
    for _ in 0..count {
        let start = Instant::now();
        stream.write_all(REQUEST).await.expect("send the request");
        stream
            .read_exact(&mut response)
            .await
            .expect("read the response");
        latencies.push(start.elapsed());
    }
    latencies
}
