//! Tests for node input and output.

use super::*;

#[tokio::test]
async fn echoes_line() {
    let mut fixture = Fixture::start_nodes("exec cat", 2).await;
    fixture.supervisor.send(1, b"{\"hello\":1}").unwrap();
    let event = fixture.next_event().await;
    assert_eq!(event.node, 1);
    assert_eq!(event.incarnation, 1);
    let NodeEventKind::Lines(batch) = event.kind else {
        panic!("{event:?}")
    };
    assert_eq!(batch.iter().collect::<Vec<_>>(), [b"{\"hello\":1}"]);
    fixture.supervisor.shutdown().await;
}

#[tokio::test]
async fn queues_lines_sent_before_spawn() {
    let mut fixture = Fixture::with_limits("exec cat", 1, NodeLimits::default());
    assert_eq!(
        fixture.supervisor.send(0, b"too early"),
        Err(SendError::NotRunning)
    );
    assert!(fixture.supervisor.start(0));
    assert!(!fixture.supervisor.start(0), "the node is already started");
    fixture.supervisor.send(0, b"in time").unwrap();
    assert!(matches!(
        fixture.next_event().await.kind,
        NodeEventKind::Started { .. }
    ));
    assert_eq!(fixture.next_lines().await, ["in time"]);
}

#[tokio::test]
async fn five_megabyte_line_round_trips() {
    let mut fixture = Fixture::start_nodes("exec cat", 1).await;
    let line: Vec<u8> = (b'a'..=b'z').cycle().take(5_000_000).collect();
    fixture.supervisor.send(0, &line).unwrap();
    let event = fixture.next_event().await;
    let NodeEventKind::Lines(batch) = event.kind else {
        panic!("{event:?}")
    };
    assert!(batch.iter().eq([line.as_slice()]));
}

#[tokio::test]
async fn overlong_line_is_reported_and_skipped() {
    let limits = NodeLimits {
        max_line_bytes: 100_000,
        ..NodeLimits::default()
    };
    let mut fixture = Fixture::with_limits(
        "head -c 300000 /dev/zero | tr '\\0' x; echo; echo ok",
        1,
        limits,
    );
    fixture.start(0).await;
    let event = fixture.next_event().await;
    let NodeEventKind::LineTooLong {
        prefix,
        limit_bytes,
    } = event.kind
    else {
        panic!("{event:?}")
    };
    assert_eq!(prefix, Bytes::from(vec![b'x'; 1024]));
    assert_eq!(limit_bytes, 100_000);
    assert_eq!(fixture.next_lines().await, ["ok"]);
}

#[tokio::test]
async fn partial_line_is_reported_before_exit() {
    let mut fixture = Fixture::start_nodes("printf 'one\\ntwo'; exit 3", 1).await;
    assert_eq!(fixture.next_lines().await, ["one"]);
    let event = fixture.next_event().await;
    let NodeEventKind::PartialLine(rest) = event.kind else {
        panic!("{event:?}")
    };
    assert_eq!(rest, "two");

    let exit = fixture.wait_for_exit().await;
    assert_eq!(
        exit,
        ProcessExit {
            status: ExitStatus::Code(3),
            killed_by_harness: false
        }
    );
    assert_eq!(fixture.supervisor.send(0, b"x"), Err(SendError::NotRunning));
}

#[tokio::test]
async fn close_stdin_flushes_queued_lines() {
    let mut fixture = Fixture::start_nodes("exec wc -l", 1).await;
    for _ in 0..1000 {
        fixture.supervisor.send(0, b"line").unwrap();
    }

    fixture.supervisor.close_stdin(0);
    assert_eq!(
        fixture.supervisor.send(0, b"late"),
        Err(SendError::StdinClosed)
    );
    assert_eq!(fixture.next_lines().await, ["1000"]);
    assert_eq!(fixture.wait_for_exit().await.status, ExitStatus::Code(0));
}

#[tokio::test]
async fn stdin_queue_fills_when_node_does_not_read() {
    let limits = NodeLimits {
        stdin_backlog_bytes: 1_000_000,
        ..NodeLimits::default()
    };
    let mut fixture = Fixture::with_limits("echo ready; sleep 1000", 1, limits);
    fixture.start(0).await;
    assert_eq!(fixture.next_lines().await, ["ready"]);

    let line = [b'x'; 9_999];
    let mut sent = 0;
    let full = loop {
        match fixture.supervisor.send(0, &line) {
            Ok(()) => sent += 1,
            Err(full) => break full,
        }
        tokio::task::yield_now().await;
    };

    // The pipe buffer also holds some lines.
    assert!((100..200).contains(&sent), "{sent}");
    assert!(
        matches!(
            full,
            SendError::Full {
                queued_bytes: 990_001..=1_000_000
            }
        ),
        "{full:?}"
    );
    fixture.supervisor.shutdown().await;
}

#[tokio::test]
async fn node_keeps_running_after_closing_its_stdin() {
    let mut fixture = Fixture::start_nodes("exec 0<&-; echo closed; sleep 1000", 1).await;
    assert_eq!(fixture.next_lines().await, ["closed"]);
    while fixture.supervisor.send(0, b"hello").is_ok() {
        tokio::task::yield_now().await;
    }

    assert_eq!(
        fixture.supervisor.send(0, b"hello"),
        Err(SendError::StdinClosed)
    );
    assert_eq!(
        fixture.supervisor.process_state(0),
        Some(ProcessState::Running)
    );
}

#[tokio::test]
async fn flooding_node_does_not_starve_others() {
    let shell = r#"[ "$(basename "$PWD")" = n1 ] && exec yes "a line of some forty bytes or so"
        exec cat"#;
    let mut fixture = Fixture::start_nodes(shell, 2).await;

    let mut noise_bytes = 0;
    let mut responses = 0;
    fixture.supervisor.send(0, b"ping").unwrap();
    while noise_bytes < 100_000_000 || responses < 20 {
        let event = fixture.next_event().await;
        let NodeEventKind::Lines(batch) = event.kind else {
            panic!("{event:?}")
        };
        if event.node == 1 {
            noise_bytes += batch.byte_len();
        } else {
            responses += batch.iter().count();
            fixture.supervisor.send(0, b"ping").unwrap();
        }
    }
    fixture.supervisor.shutdown().await;
}

#[tokio::test]
async fn unread_output_is_bounded_by_credit() {
    let mut fixture = Fixture::start_nodes("exec yes", 1).await;
    // `credit` counts the bytes of output that the node may still queue. No events are consumed
    // here, so it runs out and no more batches enter the channel.
    let credit = Arc::clone(&fixture.supervisor.nodes[0].credit);
    poll_until(|| credit.available_permits() < 64 * 1024).await;
    let mut queued_bytes = 0;
    while let Ok(event) = fixture.events.try_recv() {
        let NodeEventKind::Lines(batch) = event.kind else {
            panic!("{event:?}")
        };
        queued_bytes += batch.byte_len();
    }

    assert!(
        (1..=NodeLimits::default().max_unread_bytes).contains(&queued_bytes),
        "{queued_bytes}"
    );
    fixture.supervisor.shutdown().await;
}

#[tokio::test]
async fn stderr_log_is_bounded_and_keeps_tail() {
    let limits = NodeLimits {
        max_stderr_bytes: 1000,
        ..NodeLimits::default()
    };
    let mut fixture = Fixture::with_limits("seq 1 1000 >&2", 1, limits);
    fixture.start(0).await;
    fixture.wait_for_exit().await;
    let tail = fixture.supervisor.stderr_tail(0);
    assert_eq!(tail.len(), 32);
    assert_eq!(tail[0], "969");
    assert_eq!(tail[31], "1000");

    assert!(fixture.supervisor.is_stderr_truncated(0));
    let log = fs::read_to_string(fixture.dir.path().join("nodes/n0.stderr.log")).unwrap();
    assert!((1000..1200).contains(&log.len()), "{}", log.len());
}

#[tokio::test]
async fn node_directory_survives_restart() {
    let shell =
        "cat memory 2>/dev/null || echo nothing; basename $PWD > memory; echo done; exec cat";
    let mut fixture = Fixture::with_limits(shell, 1, NodeLimits::default());
    for remembered in ["nothing", "n0"] {
        fixture.start(0).await;
        let mut lines = Vec::new();
        while lines.last().is_none_or(|line| line != "done") {
            lines.extend(fixture.next_lines().await);
        }
        assert_eq!(lines, [remembered, "done"]);
        assert!(fixture.supervisor.kill(0));
        assert!(fixture.wait_for_exit().await.killed_by_harness);
    }
}
