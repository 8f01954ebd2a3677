//! Tests links with real sockets, checking the delivered bytes and the reported events.

use std::net::Ipv4Addr;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tokio::time::Instant;
use workloads::random::Seed;
use workloads::scenario::LinkFault;

use super::*;

/// An echo server, a link to it, and the events of the link.
struct Fixture {
    link: Link,
    events: mpsc::UnboundedReceiver<LinkEvent>,
    _server: tokio::task::JoinHandle<()>,
}

impl Fixture {
    async fn open(condition: LinkState) -> Self {
        let server = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))
            .await
            .expect("a port");
        let target = server.local_addr().expect("an address").port();
        let echo = tokio::spawn(async move {
            while let Ok((mut stream, _)) = server.accept().await {
                tokio::spawn(async move {
                    let (mut from, mut to) = stream.split();
                    let _ = tokio::io::copy(&mut from, &mut to).await;
                });
            }
        });
        Self::with_target(target, condition, echo).await
    }

    async fn with_target(
        target: u16,
        condition: LinkState,
        server: tokio::task::JoinHandle<()>,
    ) -> Self {
        let (sender, events) = mpsc::unbounded_channel();
        #[expect(clippy::disallowed_methods, reason = "links run in real time")]
        let start_time = Instant::now();
        let link = Link::open(LinkConfig {
            number: 3,
            target,
            condition,
            stream: Seed(1).stream("link"),
            start_time,
            events: sender,
        });
        Self {
            link: link.await.expect("a link"),
            events,
            _server: server,
        }
    }

    async fn connect(&self) -> TcpStream {
        let stream = TcpStream::connect((Ipv4Addr::LOCALHOST, self.link.port())).await;
        stream.expect("a connection")
    }

    async fn next_event(&mut self) -> LinkEventKind {
        let event = self.events.recv().await.expect("an event");
        assert_eq!(event.link, 3);
        event.kind
    }
}

fn state_with_fault(fault: LinkFault) -> LinkState {
    let mut condition = LinkState::default();
    condition.add_fault(0, fault);
    condition
}

/// Writes `sent` and reads back the same number of bytes.
async fn round_trip(stream: &mut TcpStream, sent: &[u8]) -> std::io::Result<Vec<u8>> {
    stream.write_all(sent).await?;
    let mut back = vec![0; sent.len()];
    stream.read_exact(&mut back).await?;
    Ok(back)
}

#[tokio::test]
async fn forwards_and_counts_bytes_in_both_directions() {
    let mut fixture = Fixture::open(LinkState::default()).await;
    let mut stream = fixture.connect().await;
    assert_eq!(
        round_trip(&mut stream, b"hello").await.expect("an echo"),
        b"hello"
    );
    stream.shutdown().await.expect("a shutdown");
    let mut rest = Vec::new();
    stream.read_to_end(&mut rest).await.expect("EOF");
    assert_eq!(rest, b"");
    assert_eq!(fixture.next_event().await, LinkEventKind::Opened);
    let closed = LinkEventKind::Closed {
        reason: None,
        bytes: [5, 5],
    };
    assert_eq!(fixture.next_event().await, closed);
    assert_eq!(fixture.link.delivered_bytes(), 10);
}

#[tokio::test]
async fn large_transfer_arrives_intact() {
    let fixture = Fixture::open(LinkState::default()).await;
    let stream = fixture.connect().await;
    let sent: Vec<u8> = (0..3_000_000u32).map(|n| (n % 251) as u8).collect();
    let (mut from, mut to) = stream.into_split();
    let writing = {
        let sent = sent.clone();
        tokio::spawn(async move {
            to.write_all(&sent).await.expect("written");
            to.shutdown().await.expect("a shutdown");
        })
    };
    let mut back = Vec::new();
    from.read_to_end(&mut back).await.expect("the full echo");
    writing.await.expect("done");
    assert!(back == sent, "{} of {} bytes", back.len(), sent.len());
}

#[tokio::test]
async fn reports_http_messages_in_transit() {
    let mut fixture = Fixture::open(LinkState::default()).await;
    let mut stream = fixture.connect().await;
    let request = b"PUT /kv/a HTTP/1.1\r\ncontent-length: 2\r\n\r\nhi";
    // The echoed request does not parse as a response, so only the request is reported.
    round_trip(&mut stream, request).await.expect("an echo");
    assert_eq!(fixture.next_event().await, LinkEventKind::Opened);
    let LinkEventKind::Sent(Side::Client, 0, message) = fixture.next_event().await else {
        panic!("no request");
    };
    let head = StartLine::Request {
        method: "PUT".to_owned(),
        path: "/kv/a".to_owned(),
    };
    assert_eq!((message.start_line, &message.body[..]), (head, &b"hi"[..]));
    assert_eq!(
        fixture.next_event().await,
        LinkEventKind::Delivered(Side::Client, 0)
    );
}

#[tokio::test]
async fn cut_resets_open_and_new_connections() {
    let mut fixture = Fixture::open(LinkState::default()).await;
    let mut open = fixture.connect().await;
    round_trip(&mut open, b"before").await.expect("an echo");
    fixture.link.update(|link| {
        link.add_fault(
            7,
            LinkFault::Cut {
                how: FailureMode::Reset,
            },
        );
    });
    let error = open.read(&mut [0; 8]).await.expect_err("a reset");
    assert_eq!(error.kind(), std::io::ErrorKind::ConnectionReset);
    let mut fresh = fixture.connect().await;
    assert!(round_trip(&mut fresh, b"cut").await.is_err());
    fixture.link.update(|link| link.remove_fault(7));
    let mut healed = fixture.connect().await;
    assert_eq!(
        round_trip(&mut healed, b"after").await.expect("an echo"),
        b"after"
    );
    let events = [
        fixture.next_event().await,
        fixture.next_event().await,
        fixture.next_event().await,
        fixture.next_event().await,
    ];
    let reset = |bytes| LinkEventKind::Closed {
        reason: Some(AbortReason::Fault(FailureMode::Reset)),
        bytes,
    };
    let expected = [
        LinkEventKind::Opened,
        reset([6, 6]),
        LinkEventKind::Opened,
        reset([0, 0]),
    ];
    assert_eq!(events, expected);
}

#[tokio::test]
async fn black_hole_blocks_traffic_until_healed() {
    let (server, target) = bind_listener().await;
    let cut = state_with_fault(LinkFault::Cut {
        how: FailureMode::BlackHole,
    });
    let hole = Fixture::with_target(target, cut, tokio::spawn(async {})).await;
    let open = Fixture::with_target(target, LinkState::default(), tokio::spawn(async {})).await;
    let mut waiting = hole.connect().await;
    waiting.write_all(b"lost?").await.expect("a write");
    // Bytes over the other link are the first to reach the server.
    let mut other = open.connect().await;
    other.write_all(b"other").await.expect("a write");
    assert_eq!(accept_and_read(&server).await, b"other");
    hole.link.update(|link| link.remove_fault(0));
    assert_eq!(accept_and_read(&server).await, b"lost?");
}

/// Accepts the next connection and returns its first five bytes.
async fn accept_and_read(server: &TcpListener) -> Vec<u8> {
    let (mut stream, _) = server.accept().await.expect("a connection");
    let mut bytes = vec![0; 5];
    stream.read_exact(&mut bytes).await.expect("five bytes");
    bytes
}

async fn bind_listener() -> (TcpListener, u16) {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))
        .await
        .expect("a port");
    let port = listener.local_addr().expect("an address").port();
    (listener, port)
}

#[tokio::test]
async fn refused_target_resets_client() {
    let free = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))
        .await
        .expect("a port");
    let target = free.local_addr().expect("an address").port();
    drop(free);
    let mut fixture =
        Fixture::with_target(target, LinkState::default(), tokio::spawn(async {})).await;
    let mut stream = fixture.connect().await;
    assert!(round_trip(&mut stream, b"hello").await.is_err());
    assert_eq!(fixture.next_event().await, LinkEventKind::Opened);
    let closed = LinkEventKind::Closed {
        reason: Some(AbortReason::Refused),
        bytes: [0, 0],
    };
    assert_eq!(fixture.next_event().await, closed);
}

/// Measures how long a 100-byte request takes to cross the link.
async fn transit_time(condition: LinkState) -> Duration {
    let mut fixture = Fixture::open(condition).await;
    let mut stream = fixture.connect().await;
    let request = format!("PUT /{} HTTP/1.1\r\n\r\n", "x".repeat(82));
    assert_eq!(request.len(), 100);
    round_trip(&mut stream, request.as_bytes())
        .await
        .expect("an echo");
    let mut times = Vec::new();
    while times.len() < 2 {
        let event = fixture.events.recv().await.expect("an event");
        match event.kind {
            LinkEventKind::Sent(Side::Client, ..) | LinkEventKind::Delivered(Side::Client, _) => {
                times.push(event.time);
            }
            _ => {}
        }
    }
    times[1] - times[0]
}

#[tokio::test]
async fn delay_fault_adds_latency() {
    let delay = LinkFault::Delay { latency_ms: 40.0 };
    assert!(transit_time(state_with_fault(delay)).await >= Duration::from_millis(40));
}

#[tokio::test]
async fn slow_fault_limits_rate() {
    let slow = LinkFault::Slow {
        bytes_per_s: 1000.0,
    };
    assert!(transit_time(state_with_fault(slow)).await >= Duration::from_millis(100));
}

#[tokio::test]
async fn connection_loss_is_deterministic() {
    let mut before = None;
    for _ in 0..2 {
        let how = FailureMode::Reset;
        let lossy = state_with_fault(LinkFault::Loss {
            probability: 0.5,
            how,
            after_bytes: 0,
            count: None,
        });
        let fixture = Fixture::open(lossy).await;
        let mut lost = Vec::new();
        for number in 0..20 {
            let mut stream = fixture.connect().await;
            if round_trip(&mut stream, b"x").await.is_err() {
                lost.push(number);
            }
        }
        assert!((4..=16).contains(&lost.len()), "{lost:?}");
        let same = before.replace(lost.clone());
        assert!(same.is_none_or(|same| same == lost));
    }
}

/// Sends 10,000 bytes over each of three connections, of which at most two are dropped after 1,000
/// bytes. Returns for each the number of bytes echoed, and whether it closed cleanly.
async fn send_with_midstream_loss(how: FailureMode) -> Vec<(usize, bool)> {
    let fixture = Fixture::open(state_with_fault(LinkFault::Loss {
        probability: 1.0,
        how,
        after_bytes: 1000,
        count: Some(2),
    }))
    .await;
    let mut found = Vec::new();
    for _ in 0..3 {
        let mut stream = fixture.connect().await;
        stream.write_all(&[b'x'; 900]).await.expect("written");
        let mut back = vec![0; 900];
        stream.read_exact(&mut back).await.expect("not lost yet");
        // The connection may already have been dropped.
        let _ = stream.write_all(&[b'x'; 9100]).await;
        let _ = stream.shutdown().await;
        let mut rest = Vec::new();
        let end = stream.read_to_end(&mut rest).await;
        assert!(rest.iter().all(|byte| *byte == b'x'));
        found.push((900 + rest.len(), end.is_ok()));
    }
    found
}

#[tokio::test]
async fn drops_connections_midstream() {
    let lost = send_with_midstream_loss(FailureMode::Reset).await;
    assert!(lost[..2].iter().all(|(bytes, ok)| *bytes <= 1000 && !ok));
    assert_eq!(lost[2], (10_000, true));
}

#[tokio::test]
async fn early_close_appears_as_clean_eof() {
    let fixture = Fixture::open(LinkState::default()).await;
    fixture.link.update(|link| {
        link.add_fault(
            0,
            LinkFault::Loss {
                probability: 1.0,
                how: FailureMode::Close,
                after_bytes: 1000,
                count: Some(1),
            },
        );
    });
    let mut stream = fixture.connect().await;
    stream.write_all(&[b'x'; 1000]).await.expect("written");
    let mut back = Vec::new();
    // The echo may be cut short, because the connection closes after 1,000 bytes.
    stream.read_to_end(&mut back).await.expect("a clean EOF");
    assert!(back.len() <= 1000);
    let mut next = fixture.connect().await;
    let whole = round_trip(&mut next, &[b'y'; 5000]).await;
    assert_eq!(whole.expect("an echo"), [b'y'; 5000]);
}

#[tokio::test]
async fn black_holed_connection_stays_open() {
    let mut fixture = Fixture::open(state_with_fault(LinkFault::Loss {
        probability: 1.0,
        how: FailureMode::BlackHole,
        after_bytes: 5,
        count: None,
    }))
    .await;
    let mut stream = fixture.connect().await;
    stream
        .write_all(b"hello, is anybody there?")
        .await
        .expect("a write");
    assert_eq!(fixture.next_event().await, LinkEventKind::Opened);
    // The connection only ends when the client closes it.
    drop(stream);
    let LinkEventKind::Closed { reason: why, bytes } = fixture.next_event().await else {
        panic!("not closed");
    };
    assert_eq!(why, Some(AbortReason::Fault(FailureMode::BlackHole)));
    assert_eq!(bytes[0], 5, "exactly `after_bytes` bytes are delivered");
}

#[tokio::test]
async fn drop_closes_port_and_connections() {
    let fixture = Fixture::open(LinkState::default()).await;
    let mut stream = fixture.connect().await;
    round_trip(&mut stream, b"x").await.expect("an echo");
    let port = fixture.link.port();
    drop(fixture.link);
    assert!(matches!(stream.read(&mut [0; 1]).await, Ok(0) | Err(_)));
    let reconnect = TcpStream::connect((Ipv4Addr::LOCALHOST, port)).await;
    assert_eq!(
        reconnect.map_err(|e| e.kind()).err(),
        Some(std::io::ErrorKind::ConnectionRefused)
    );
}

#[tokio::test]
async fn response_without_length_is_delivered_at_close() {
    let mut fixture = Fixture::open(LinkState::default()).await;
    let mut stream = fixture.connect().await;
    // The server echoes this response, and closes after the client does.
    let response = b"HTTP/1.0 200 OK\r\n\r\nall of it";
    round_trip(&mut stream, response).await.expect("an echo");
    stream.shutdown().await.expect("a shutdown");
    assert_eq!(fixture.next_event().await, LinkEventKind::Opened);
    let LinkEventKind::Sent(Side::Server, 0, message) = fixture.next_event().await else {
        panic!("expected a response");
    };
    assert_eq!(message.body, b"all of it");
    assert_eq!(
        fixture.next_event().await,
        LinkEventKind::Delivered(Side::Server, 0)
    );
}

#[tokio::test]
async fn kill_drops_bytes_in_flight() {
    let mut fixture = Fixture::open(state_with_fault(LinkFault::Delay { latency_ms: 1e6 })).await;
    let mut stream = fixture.connect().await;
    let request = b"PUT / HTTP/1.1\r\n\r\n";
    stream.write_all(request).await.expect("a write");
    assert_eq!(fixture.next_event().await, LinkEventKind::Opened);
    assert!(matches!(
        fixture.next_event().await,
        LinkEventKind::Sent(Side::Client, ..)
    ));
    fixture.link.update(LinkState::record_kill);
    let closed = LinkEventKind::Closed {
        reason: Some(AbortReason::PeerReset),
        bytes: [0, 0],
    };
    assert_eq!(fixture.next_event().await, closed);
    // A restarted program is reachable again.
    fixture.link.update(|link| link.remove_fault(0));
    let mut next = fixture.connect().await;
    assert_eq!(round_trip(&mut next, b"x").await.expect("an echo"), b"x");
}

#[tokio::test]
async fn failed_accept_is_retried() {
    use nix::errno::Errno::{ECONNABORTED, EMFILE};
    let mut results = [Err(EMFILE.into()), Err(ECONNABORTED.into()), Ok(7)].into_iter();
    let accept = || std::future::ready(results.next().expect("no call after a success"));
    assert_eq!(proxy::accept_with_retry(accept).await, 7);
}
