//! `splitbrain log`, packet captures, and the traffic of a stuck node.

use serde_json::Value;
use support::test_env::TestEnv;
use support::{host, require};

use super::debug::{ECHO, with_program};

/// Returns the kinds of the events that `splitbrain log` prints with `flags`. Asserts that the
/// events are in chronological order.
fn event_kinds(env: &TestEnv, flags: &str) -> String {
    let text = env.stdout(&format!("splitbrain log run --format json {flags}"));
    let lines: Vec<Value> = text
        .lines()
        .map(|line| line.parse().expect("JSON"))
        .collect();

    let time_us = |line: &Value| line["time"].as_u64().expect("a time") / 1000;
    assert!(lines.is_sorted_by_key(time_us));

    let kinds: Vec<&str> = lines
        .iter()
        .filter_map(|line| line["event"].as_str())
        .collect();
    kinds.join(" ")
}

#[test]
fn log_reads_no_further_than_it_prints() {
    let env = require!(TestEnv::with_exact_replay());
    env.assert_succeeds(
        "splitbrain test -w unique-ids --seed 1 --rate 500 --time-limit 5 --out run \
         --bin splitbrain -- node unique-ids",
    );
    let path = env.file_path("run/journal.jsonl.zst");
    let mut journal = std::fs::read(&path).expect("a journal");
    let end = journal.len();
    journal[end - 2000..end - 1000].fill(0);
    std::fs::write(path, journal).expect("the journal is writable");

    env.assert_exits("splitbrain log run > all.txt", 65);
    env.assert_succeeds("splitbrain log run --to 0.1s");
}

#[test]
fn log_merges_and_filters_events() {
    let env = require!(with_program("faulty.py", &[]));
    env.assert_prints(
        &format!("{ECHO} --bin faulty.py -- wrong"),
        1,
        "splitbrain log run --op 5",
    );

    let kinds = |flags| event_kinds(&env, flags);
    assert_eq!(kinds("--op 5"), "op send deliver stderr send deliver op");
    assert_eq!(kinds("--type init,init_ok --node n0"), "deliver send");
    assert_eq!(kinds("--type init,echo --to 0"), "send deliver");

    for (flags, exit_code, expected) in [
        ("--op 5 --type stderr", 0, "n0 stderr: handling 3"),
        ("--type ehco", 4, "no line matches\necho_ok"),
        ("--node n1", 2, "It has n0, c1"),
        ("--from 99", 2, "after the end"),
    ] {
        env.assert_prints(&format!("splitbrain log run {flags}"), exit_code, expected);
    }
}

#[test]
fn server_run_has_named_processes_logs_and_packets() {
    require!(host::exact_replay());
    let env = require!(TestEnv::with_tools(&["redis-server", "tshark"]));

    for (line, expected) in [
        (
            "splitbrain test redis-sentinel --seed 1 --out run; \
             test $? = 1 && grep -o '[0-9] nodes' run/report.html",
            "3 nodes",
        ),
        (
            "splitbrain log run --node n1.sentinel",
            "n1.sentinel sends\nn1.sentinel stdout:\n+switch-master",
        ),
        ("splitbrain replay run --pcap run.pcapng", ""),
        (
            "tshark -r run.pcapng -N n -Y 'resp && ip.dst_host == n0'",
            "n0 RESP\nSADD",
        ),
    ] {
        env.assert_prints(line, 0, expected);
    }
}

#[test]
fn stuck_node_gets_a_traffic_summary_and_shrinks() {
    let env = require!(with_program("stuck.py", &[]));

    env.assert_prints(
        "splitbrain test -w echo --bin stuck.py --node-count 2 --time-limit 4 --timeout 100 \
         --nemesis partition --nemesis-interval 1 --seed 2 --out run",
        1,
        "Messages of n1 since its last success\nthe healthy n0\nping\npong",
    );

    env.assert_prints(
        "splitbrain shrink run --max-runs 20",
        0,
        "to (...1 fault\nUnavailable",
    );
}
