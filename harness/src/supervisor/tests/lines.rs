//! Tests for node input and output.

use super::*;

#[tokio::test]
async fn echoes_line() {
    let mut rig = Fixture::start_nodes("exec cat", 2).await;
    rig.supervisor.send(1, b"{\"hello\":1}").unwrap();
    let event = rig.next_event().await;
    assert_eq!((event.node, event.incarnation), (1, 1));
    let NodeEventKind::Lines(batch) = event.kind else {
        panic!("{event:?}")
    };
    assert_eq!(batch.iter().collect::<Vec<_>>(), [b"{\"hello\":1}"]);
    rig.supervisor.shutdown().await;
}

#[tokio::test]
async fn queues_lines_sent_before_spawn() {
    let mut rig = Fixture::with_limits("exec cat", 1, NodeLimits::default());
    assert_eq!(
        rig.supervisor.send(0, b"too early"),
        Err(SendError::NotRunning)
    );
    assert!(rig.supervisor.start(0));
    assert!(!rig.supervisor.start(0), "the node is already started");
    rig.supervisor.send(0, b"in time").unwrap();
    assert!(matches!(
        rig.next_event().await.kind,
        NodeEventKind::Started { .. }
    ));
    assert_eq!(rig.next_lines().await, ["in time"]);
}

#[tokio::test]
async fn five_megabyte_line_round_trips() {
    let mut rig = Fixture::start_nodes("exec cat", 1).await;
    let line: Vec<u8> = (0..5_000_000_u32)
        .map(|n| b'a' + u8::try_from(n % 26).unwrap())
        .collect();
    rig.supervisor.send(0, &line).unwrap();
    let event = rig.next_event().await;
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
    let mut rig = Fixture::with_limits(
        "head -c 300000 /dev/zero | tr '\\0' x; echo; echo ok",
        1,
        limits,
    );
    rig.start(0).await;
    let event = rig.next_event().await;
    let NodeEventKind::LineTooLong {
        prefix,
        limit_bytes,
    } = event.kind
    else {
        panic!("{event:?}")
    };
    assert_eq!(
        (prefix, limit_bytes),
        (Bytes::from(vec![b'x'; 1024]), 100_000)
    );
    assert_eq!(rig.next_lines().await, ["ok"]);
}

#[tokio::test]
async fn partial_line_is_reported_before_exit() {
    let mut rig = Fixture::start_nodes("printf 'one\\ntwo'; exit 3", 1).await;
    assert_eq!(rig.next_lines().await, ["one"]);
    let event = rig.next_event().await;
    let NodeEventKind::PartialLine(rest) = event.kind else {
        panic!("{event:?}")
    };
    assert_eq!(rest, "two");
    let exit = rig.wait_for_exit().await;
    assert_eq!(
        exit,
        ProcessExit {
            status: ExitStatus::Code(3),
            killed_by_harness: false
        }
    );
    assert_eq!(rig.supervisor.send(0, b"x"), Err(SendError::NotRunning));
}

#[tokio::test]
async fn close_stdin_flushes_queued_lines() {
    let mut rig = Fixture::start_nodes("exec wc -l", 1).await;
    for _ in 0..1000 {
        rig.supervisor.send(0, b"line").unwrap();
    }
    rig.supervisor.close_stdin(0);
    assert_eq!(rig.supervisor.send(0, b"late"), Err(SendError::StdinClosed));
    assert_eq!(rig.next_lines().await, ["1000"]);
    assert_eq!(rig.wait_for_exit().await.status, ExitStatus::Code(0));
}

#[tokio::test]
async fn stdin_queue_fills_when_node_does_not_read() {
    let limits = NodeLimits {
        stdin_backlog_bytes: 1_000_000,
        ..NodeLimits::default()
    };
    let mut rig = Fixture::with_limits("echo ready; sleep 1000", 1, limits);
    rig.start(0).await;
    assert_eq!(rig.next_lines().await, ["ready"]);
    let line = [b'x'; 9_999];
    let mut sent = 0;
    let full = loop {
        match rig.supervisor.send(0, &line) {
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
    rig.supervisor.shutdown().await;
}

#[tokio::test]
async fn node_keeps_running_after_closing_its_stdin() {
    let mut rig = Fixture::start_nodes("exec 0<&-; echo closed; sleep 1000", 1).await;
    assert_eq!(rig.next_lines().await, ["closed"]);
    while rig.supervisor.send(0, b"hello").is_ok() {
        tokio::task::yield_now().await;
    }
    assert_eq!(
        rig.supervisor.send(0, b"hello"),
        Err(SendError::StdinClosed)
    );
    assert_eq!(rig.supervisor.process_state(0), Some(ProcessState::Running));
}

#[tokio::test]
async fn flooding_node_does_not_starve_others() {
    let shell = r#"[ "$(basename "$PWD")" = n1 ] && exec yes "a line of some forty bytes or so"
        exec cat"#;
    let mut rig = Fixture::start_nodes(shell, 2).await;
    let (mut noise_bytes, mut responses) = (0, 0);
    rig.supervisor.send(0, b"ping").unwrap();
    while noise_bytes < 100_000_000 || responses < 20 {
        let event = rig.next_event().await;
        let NodeEventKind::Lines(batch) = event.kind else {
            panic!("{event:?}")
        };
        if event.node == 1 {
            noise_bytes += batch.byte_len();
        } else {
            responses += batch.iter().count();
            rig.supervisor.send(0, b"ping").unwrap();
        }
    }
    rig.supervisor.shutdown().await;
}

#[tokio::test]
async fn unread_output_is_bounded_by_credit() {
    let mut rig = Fixture::start_nodes("exec yes", 1).await;
    // `credit` counts the bytes of output that the node may still queue. No events are consumed
    // here, so it runs out and no more batches enter the channel.
    let credit = Arc::clone(&rig.supervisor.nodes[0].credit);
    poll_until(|| (credit.available_permits() < 64 * 1024).then_some(())).await;
    let mut queued_bytes = 0;
    while let Ok(event) = rig.events.try_recv() {
        let NodeEventKind::Lines(batch) = event.kind else {
            panic!("{event:?}")
        };
        queued_bytes += batch.byte_len();
    }
    assert!(
        (1..=NodeLimits::default().max_unread_bytes).contains(&queued_bytes),
        "{queued_bytes}"
    );
    rig.supervisor.shutdown().await;
}

#[tokio::test]
async fn stderr_log_is_bounded_and_keeps_tail() {
    let limits = NodeLimits {
        max_stderr_bytes: 1000,
        ..NodeLimits::default()
    };
    let mut rig = Fixture::with_limits("seq 1 1000 >&2", 1, limits);
    rig.start(0).await;
    rig.wait_for_exit().await;
    let tail = rig.supervisor.stderr_tail(0);
    assert_eq!(
        (tail.len(), tail.first(), tail.last()),
        (32, Some(&"969".into()), Some(&"1000".into()))
    );
    assert!(rig.supervisor.is_stderr_truncated(0));
    let log = fs::read_to_string(rig.dir.path().join("nodes/n0.stderr.log")).unwrap();
    assert!((1000..1200).contains(&log.len()), "{}", log.len());
}

#[tokio::test]
async fn node_directory_survives_restart() {
    let shell =
        "cat memory 2>/dev/null || echo nothing; basename $PWD > memory; echo done; exec cat";
    let mut rig = Fixture::with_limits(shell, 1, NodeLimits::default());
    for remembered in ["nothing", "n0"] {
        rig.start(0).await;
        let mut seen = Vec::new();
        while seen.last().is_none_or(|line| line != "done") {
            seen.extend(rig.next_lines().await);
        }
        assert_eq!(seen, [remembered, "done"]);
        assert!(rig.supervisor.kill(0));
        assert!(rig.wait_for_exit().await.killed_by_harness);
    }
}
