//! A throughput test with many nodes.

use super::*;

#[tokio::test]
async fn twenty_five_nodes_echo_sixty_thousand_lines() {
    const NODES: usize = 25;
    const LINES: usize = 60_000;
    let mut fixture = Fixture::with_limits("exec cat", NODES, NodeLimits::default());
    for node in 0..NODES {
        assert!(fixture.supervisor.start(node));
    }

    for number in 0..LINES {
        let line = format!("{{\"src\":\"n1\",\"dest\":\"c1\",\"body\":{{\"msg_id\":{number}}}}}");
        fixture
            .supervisor
            .send(number % NODES, line.as_bytes())
            .unwrap();
    }

    let mut lines = 0;
    let mut batches = 0;
    while lines < LINES {
        match fixture.next_event().await.kind {
            NodeEventKind::Lines(batch) => {
                lines += batch.iter().count();
                batches += 1;
            }
            NodeEventKind::Started { .. } => {}
            other => panic!("{other:?}"),
        }
    }

    assert_eq!(lines, LINES);
    assert!(
        batches < LINES / 10,
        "{batches}: a wake-up per line would be too many"
    );
    fixture.supervisor.shutdown().await;
}
