//! End-to-end benchmarks of throughput, startup time and memory usage.
//!
//! Measures the `splitbrain` binary as a subprocess. The throughput baseline is the round-trip rate
//! of single lines through `cat`, without the harness.
//!
//! Run with `cargo bench -p splitbrain --bench end_to_end`.
//!
//! To run only one part, pass `echo`, `routing`, `journals` or `nodes` after `--`.

#![expect(
    clippy::disallowed_methods,
    clippy::print_stdout,
    reason = "benchmarks read the clock and print their results"
)]

mod scale;
#[path = "../../tests/support/mod.rs"]
mod support;

use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;

use serde_json::{Value, json};
use support::{BINARY, splitbrain};

fn main() {
    let args: Vec<String> = std::env::args()
        .skip(1)
        .filter(|arg| arg != "--bench")
        .collect();
    let number = |text: &String| text.parse().expect("a number");
    match &args[..] {
        [role, count, hops] if role == "relay" => {
            scale::run_relay_node(number(count), number(hops));
        }
        [role, workload] if role == "thousand" => scale::run_thousand_nodes(workload),
        selected => {
            let scratch = tempfile::tempdir().expect("a directory");
            let parts: [(_, fn(&Path)); 4] = [
                ("echo", bench_echo),
                ("routing", scale::bench_routing),
                ("journals", scale::bench_journals),
                ("nodes", |_| scale::bench_many_nodes()),
            ];
            for (name, part) in parts {
                if selected.is_empty() || selected.iter().any(|arg| arg == name) {
                    part(scratch.path());
                }
            }
        }
    }
}

fn bench_echo(scratch: &Path) {
    let baseline = baseline_round_trips_per_s(20_000);
    println!("baseline: {baseline:.0} lines/s to `cat` and back, one at a time\n");
    for (nodes, clients) in [(1, 25), (25, 25), (5, 100)] {
        let verdict = run_echo(scratch, nodes, clients, 5.0);
        let ops = verdict["stats"]["ops"]["ok"].as_f64().expect("a number");
        let per_s = ops / 5.0;
        println!(
            "echo, {nodes:2} nodes, {clients:3} clients: {per_s:6.0} operations/s, {:.2} of the \
             baseline",
            per_s / baseline
        );
    }
    println!(
        "\nstart to first message: median {:.0} ms of 11",
        median_first_message_ms(scratch, 11)
    );
    println!(
        "start to verdict on 100 operations: median {:.1} ms of 41",
        median_check_ms(scratch, 41)
    );
    let (messages, peak_mb) = measure_peak_memory(scratch);
    println!("memory: {peak_mb:.0} MB at most for a run of {messages} messages");
}

/// Returns the round trips per second of single lines through `cat`.
fn baseline_round_trips_per_s(rounds: u32) -> f64 {
    let mut cat = Command::new("cat")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .expect("cat");
    let mut stdin = cat.stdin.take().expect("piped");
    let mut stdout = BufReader::new(cat.stdout.take().expect("piped"));
    let mut line = String::new();
    let start = Instant::now();
    for _ in 0..rounds {
        stdin
            .write_all(&[b"x".repeat(80), b"\n".to_vec()].concat())
            .expect("write to cat");
        line.clear();
        stdout.read_line(&mut line).expect("read");
    }
    let per_s = f64::from(rounds) / start.elapsed().as_secs_f64();
    drop(stdin);
    cat.wait().expect("cat exits");
    per_s
}

fn echo_command(scratch: &Path, nodes: u32, clients: u32, time_limit_s: f64) -> Command {
    let mut command = splitbrain();
    command
        .current_dir(scratch)
        .args(["test", "-w", "echo", "--bin", BINARY, "--format", "json"])
        .args(["--time", "real"]);
    command.args([
        "--node-count",
        &nodes.to_string(),
        "--concurrency",
        &clients.to_string(),
    ]);
    command.args([
        "--rate",
        "1000000",
        "--time-limit",
        &time_limit_s.to_string(),
    ]);
    command.args(["--seed", "1", "--", "node", "echo"]);
    command
}

fn run_echo(scratch: &Path, nodes: u32, clients: u32, time_limit_s: f64) -> Value {
    let out = echo_command(scratch, nodes, clients, time_limit_s)
        .output()
        .expect("splitbrain");
    let verdict: Value = serde_json::from_slice(&out.stdout).expect("a verdict");
    assert_eq!(verdict["verdict"], "valid", "{}", verdict["summary"]);
    verdict
}

/// Returns the median run time of `splitbrain check` on a history of 100 operations.
fn median_check_ms(scratch: &Path, count: usize) -> f64 {
    let file = scratch.join("history.jsonl");
    // One process writes, and the other reads. Their operations always overlap.
    let event = |n: usize, kind: &str| {
        let process = n % 2;
        let (f, value) = (["write", "read"][process], n / 2);
        format!(
            "{}\n",
            json!({"process": process, "type": kind, "f": f, "value": value})
        )
    };
    let mut history = event(0, "invoke");
    for n in 1..100 {
        history += &(event(n, "invoke") + &event(n - 1, "ok"));
    }
    std::fs::write(&file, history + &event(99, "ok")).expect("write the history");
    let mut durations_ms: Vec<f64> = (0..count)
        .map(|_| {
            let start = Instant::now();
            let output = splitbrain()
                .arg("check")
                .arg(&file)
                .args(["--model", "register"])
                .output()
                .expect("run splitbrain");
            assert!(output.status.success(), "{output:?}");
            start.elapsed().as_secs_f64() * 1000.0
        })
        .collect();
    durations_ms.sort_by(f64::total_cmp);
    durations_ms[count / 2]
}

/// Returns the median time from spawning `splitbrain test` until it logs its first message.
fn median_first_message_ms(scratch: &Path, runs: usize) -> f64 {
    let mut times: Vec<f64> = (0..runs)
        .map(|_| {
            let start = Instant::now();
            let mut child = splitbrain()
                .current_dir(scratch)
                .args(["test", "-w", "echo", "--bin", BINARY, "--node-count", "1"])
                .args([
                    "--time-limit",
                    "0.2",
                    "--log-net-send",
                    "--",
                    "node",
                    "echo",
                ])
                .stdout(Stdio::null())
                .stderr(Stdio::piped())
                .spawn()
                .expect("splitbrain");
            let mut stderr = BufReader::new(child.stderr.take().expect("piped"));
            let mut line = String::new();
            stderr.read_line(&mut line).expect("a line");
            let elapsed = start.elapsed();
            assert!(line.contains("init"), "the first message is init: {line}");
            std::io::copy(&mut stderr, &mut std::io::sink()).expect("drain stderr");
            child.wait().expect("splitbrain exits");
            elapsed.as_secs_f64() * 1000.0
        })
        .collect();
    times.sort_by(f64::total_cmp);
    times[runs / 2]
}

/// Returns the message count and the harness's peak memory in MB for a run of at least a million
/// messages.
fn measure_peak_memory(scratch: &Path) -> (u64, f64) {
    let mut seconds = 20.0;
    loop {
        let (verdict, peak_mb) = run_with_peak_rss(&mut echo_command(scratch, 5, 100, seconds));
        let messages = verdict["stats"]["messages"]["all"]
            .as_u64()
            .expect("a number");
        if messages >= 1_000_000 {
            return (messages, peak_mb);
        }
        seconds *= 1.1 * 1_000_000.0 / messages as f64;
    }
}

/// Runs `splitbrain test` and polls its memory until it exits. Returns the verdict and the peak RSS
/// in MB.
fn run_with_peak_rss(command: &mut Command) -> (Value, f64) {
    let child = command
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .expect("splitbrain");
    let pid = child.id();
    let output = std::thread::spawn(|| child.wait_with_output().expect("splitbrain exits"));
    let mut max_kb = 0;
    while let Some(kb) = peak_rss_kb(pid) {
        max_kb = max_kb.max(kb);
        std::thread::sleep(std::time::Duration::from_millis(10));
    }
    let verdict = serde_json::from_slice(&output.join().expect("the thread does not panic").stdout);
    (verdict.expect("a verdict"), max_kb as f64 / 1024.0)
}

/// Returns the peak resident set size (`VmHWM`) of a process, or `None` if it has exited.
fn peak_rss_kb(pid: u32) -> Option<u64> {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).ok()?;
    let line = status.lines().find_map(|l| l.strip_prefix("VmHWM:"))?;
    line.trim().trim_end_matches(" kB").parse().ok()
}
