//! Benchmarks with many messages or many nodes. The benchmark binary also acts as the node that
//! generates the traffic.

use std::io::{BufRead, BufReader, BufWriter, Write};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;

use harness::run::simulate;
use serde_json::{Value, json};
use workloads::RunOptions;
use workloads::options::Fault;
use workloads::random::Seed;

use super::{peak_rss_kb, run_with_peak_rss};
use crate::support::splitbrain;

/// Measures routing throughput in real time, while about 2,500 messages circulate in a ring of five
/// nodes.
pub(super) fn bench_routing(scratch: &Path) {
    for (latency, flag) in [("no", "--latency 0"), ("the default", "")] {
        let flags = format!("--time real --time-limit 5 --rate 5 --recovery 0 {flag}");
        let (verdict, _) = run_relay_test(scratch, &flags, "100 1000000000");
        let messages = verdict["stats"]["messages"]["servers"].as_f64();
        let wall_s = verdict["stats"]["wall_s"].as_f64().expect("a number");
        let per_s = messages.expect("a number") / wall_s;
        println!("routing with {latency} latency: {per_s:.0} messages/s between 5 nodes");
    }
}

/// Measures the peak memory of the harness, including HTML report generation, under heavy message
/// loss.
pub(super) fn bench_journals(scratch: &Path) {
    for seconds in [50, 250] {
        let flags = format!(
            "--time-limit {seconds} --rate 10 --latency 5 --loss 0.3 --nemesis partition,duplicate"
        );
        let (verdict, peak_mb) = run_relay_test(scratch, &flags, "1000 4");
        let [sent, lost] = ["servers", "dropped"].map(|name| &verdict["stats"]["messages"][name]);
        println!("journal of {sent} messages between nodes, {lost} lost: {peak_mb:.0} MB at most");
    }
}

/// Runs a test of five relay nodes, where `relay` holds their `count` and `hops` arguments. Returns
/// the verdict and the peak RSS in MB.
fn run_relay_test(scratch: &Path, flags: &str, relay: &str) -> (Value, f64) {
    let mut command = splitbrain();
    command
        .current_dir(scratch)
        .args("test -w g-set --node-count 5 --seed 1 --format json --bin".split(' '))
        .arg(std::env::current_exe().expect("this program"))
        .args(format!("{flags} -- relay {relay}").split_whitespace());
    run_with_peak_rss(&mut command)
}

/// Runs a node in a ring. Each client request starts `count` messages, which are forwarded `hops`
/// times.
pub(super) fn run_relay_node(count: u64, hops: u64) {
    let mut input = BufReader::with_capacity(1 << 16, std::io::stdin());
    let mut output = BufWriter::with_capacity(1 << 16, std::io::stdout());
    let (mut line, mut message_prefix) = (String::new(), String::new());
    while input.read_line(&mut line).expect("read") > 0 {
        let (mut count, mut hops) = (count, hops);
        if let Some((_, rest)) = line.split_once("\"hops\":") {
            let left = rest.split('}').next().and_then(|left| left.parse().ok());
            (count, hops) = (1, left.expect("a number"));
        } else {
            let message: Value = serde_json::from_str(&line).expect("a message");
            let (id, request) = (&message["dest"], &message["body"]);
            if let Some(ids) = request["node_ids"].as_array() {
                let next = ids.iter().cycle().skip_while(|other| *other != id).nth(1);
                let next = next.expect("a node");
                message_prefix =
                    format!(r#"{{"src":{id},"dest":{next},"body":{{"type":"relay","hops":"#);
                count = 0;
            }
            let kind = format!("{}_ok", request["type"].as_str().expect("a type"));
            let body = json!({"type": kind, "in_reply_to": request["msg_id"], "value": []});
            let reply = json!({"src": id, "dest": message["src"], "body": body});
            writeln!(output, "{reply}").expect("write to stdout");
        }
        for _ in 0..count * u64::from(hops > 0) {
            writeln!(output, "{message_prefix}{}}}}}", hops - 1).expect("write to stdout");
        }
        if input.buffer().is_empty() {
            output.flush().expect("flush stdout");
        }
        line.clear();
    }
}

/// Benchmarks 1,000 in-process reference nodes. Each workload runs in its own process, so that peak
/// memory is measured separately.
pub(super) fn bench_many_nodes() {
    for workload in ["unique-ids", "broadcast", "g-set"] {
        let status = Command::new(std::env::current_exe().expect("this program"))
            .args(["thousand", workload])
            .stdin(Stdio::null())
            .status();
        assert!(status.is_ok_and(|status| status.success()));
    }
}

/// Simulates `workload` with 1,000 nodes, and prints the verdict, message count, time and peak
/// memory.
pub(super) fn run_thousand_nodes(workload: &str) {
    let options = RunOptions {
        workload: workload.to_owned(),
        node_count: 1_000,
        rate: 10.0,
        time_limit: 10.0,
        nemesis: vec![Fault::Partition],
        ..RunOptions::default()
    };
    let start = Instant::now();
    let report = simulate(workload, None, Seed(1), options, &mut |_| {}).expect("a run");
    let verdict = checker::Verdict::merge(report.checks.iter().map(|check| check.verdict));
    println!(
        "1,000 nodes of {workload}: {verdict}, {} messages, {:.1} s, {} MB at most",
        report.stats.messages.all,
        start.elapsed().as_secs_f64(),
        peak_rss_kb(std::process::id()).unwrap_or(0) / 1024
    );
}
