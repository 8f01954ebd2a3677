//! Checks that each fault has its documented effect on real processes, and no other effect.

use std::collections::BTreeSet;

use support::proc::{find_pids_by_arg, poll_until, process_state};
use support::program::{Program, python_node, python_script};
use support::run::{RunBuilder, RunOutput};
use support::{host, require};
use workloads::Event;
use workloads::event::{FaultEvent, MessageEvent, MessageEventKind, NodeEventKind};
use workloads::fault::{Fault, FaultEffect};

use crate::replay::journal::{faults, messages, read_events};
use crate::replay::read_json;

/// Returns a three-second run on five nodes, with frequent faults of the given kinds.
fn run_with_faults<'a>(workload: &str, program: &'a Program, nemesis: &str) -> RunBuilder<'a> {
    let run = RunBuilder::new(workload, program)
        .flag("--node-count", "5")
        .flag("--nemesis", nemesis)
        .flag("--time-limit", "3")
        .flag("--recovery", "20");
    match nemesis {
        "isolate" => run,
        _ => run.flag("--nemesis-interval", "0.5"),
    }
}

/// The (source, destination) links that a planned fault cuts.
type Links = BTreeSet<(String, String)>;

/// Returns the links that each planned fault affects.
fn planned_fault_links(outcome: &RunOutput) -> Vec<Links> {
    let plan = read_json(&outcome.dir.join("plan.json"));

    let mut links_by_fault = Vec::new();
    for fault in plan["faults"].as_array().expect("faults") {
        let mut links = Links::new();
        if let Some(pairs) = fault["action"]["links"]["links"].as_array() {
            for pair in pairs {
                let src = format!("n{}", pair[0]);
                let dest = format!("n{}", pair[1]);
                links.insert((src, dest));
            }
        }
        links_by_fault.push(links);
    }
    links_by_fault
}

fn involves_client(message: &MessageEvent) -> bool {
    message.src.starts_with('c') || message.dest.starts_with('c')
}

/// Asserts that no message to or from a client was dropped, delayed or duplicated.
fn assert_clients_unaffected(outcome: &RunOutput, journal: &[Event]) {
    let mut in_flight = None;
    let mut count = 0;
    for message in messages(journal).filter(|message| involves_client(message)) {
        match message.kind {
            MessageEventKind::Send => in_flight = Some(message),
            MessageEventKind::Deliver => {
                let Some(send) = in_flight.take() else {
                    panic!("delivered late or twice: {message:?}");
                };
                assert_eq!(message.id, send.id, "delivered late or twice: {message:?}");
                assert_eq!(message.time_ns, send.time_ns, "delivered late: {message:?}");
                count += 1;
            }
            MessageEventKind::Drop => panic!("a client's message was lost: {message:?}\n{outcome}"),
        }
    }

    assert!(count > 20, "only {count} client messages");
}

/// A node that sends a message to every peer for each request.
const FAN_OUT_NODE: &str = "
def on(m):
    if m['body']['type'] != 'echo':
        return
    for peer in peers:
        if peer != me:
            send(peer, {'type': 'rumour'})
    echo(m)";

#[test]
fn partition_drops_only_crossing_messages() {
    let node = require!(python_node(FAN_OUT_NODE));

    let outcome = run_with_faults("echo", &node, "partition").output();

    outcome.assert_valid();
    let journal = read_events(&outcome.dir);
    assert_clients_unaffected(&outcome, &journal);

    let planned = planned_fault_links(&outcome);
    let mut active_fault: Option<&FaultEvent> = None;
    let mut dropped = 0;
    let mut delivered = 0;
    for event in &journal {
        if let Event::Fault(fault) = event {
            active_fault = fault.is_start.then_some(fault);
        }
        let Event::Message(message) = event else {
            continue;
        };

        let link = (message.src.to_string(), message.dest.to_string());
        let is_cut = active_fault.is_some_and(|fault| planned[fault.id].contains(&link));
        match message.kind {
            MessageEventKind::Drop => {
                assert!(is_cut, "dropped on a link that is not cut: {message:?}");
                assert!(
                    active_fault.is_some_and(|fault| crosses_partition(fault, message)),
                    "not on opposite sides: {message:?}"
                );
                dropped += 1;
            }
            MessageEventKind::Deliver => {
                assert!(!is_cut, "delivered over a link that is cut: {message:?}");
                if !involves_client(message) {
                    delivered += 1;
                }
            }
            MessageEventKind::Send => {}
        }
    }

    assert!(
        dropped > 5 && delivered > 20,
        "{dropped} dropped, {delivered} delivered"
    );
}

/// Returns whether the sender and receiver are on opposite sides of a partition. A ring has no
/// sides, so any message qualifies.
fn crosses_partition(fault: &FaultEvent, message: &MessageEvent) -> bool {
    let Some(FaultEffect::Partition(partition)) = &fault.spec.effect else {
        return false;
    };

    let src = message.src.to_string();
    let dest = message.dest.to_string();
    let separates = |side: &Vec<String>| side.contains(&src) != side.contains(&dest);
    partition.groups.len() == 1 || partition.groups.iter().all(separates)
}

#[test]
fn killed_node_restarts_in_same_directory() {
    let functions = "
with open('lives', 'a') as lives:
    lives.write(f'{os.getpid()}\\n')
def on(m):
    echo(m)";
    let node = require!(python_node(functions));

    let outcome = run_with_faults("echo", &node, "kill").output();

    outcome.assert_valid();
    let mut killed = 0;
    for report in outcome.document["nodes"].as_array().expect("nodes") {
        let id = report["id"].as_str().expect("an id");
        let starts = report["starts"].as_u64().expect("a number");
        let pid_log = outcome
            .read_node_file(id, "lives")
            .expect("the file survives");
        let pid_log = String::from_utf8(pid_log).expect("text");
        let pids: BTreeSet<&str> = pid_log.lines().collect();

        // A process may be killed before it writes its PID. Only the first and the last always
        // write it.
        assert!(
            pids.len() as u64 >= starts.min(2),
            "{id}: {starts} starts, {pids:?}"
        );
        assert!(
            pids.len() as u64 <= starts,
            "{id}: {starts} starts, {pids:?}"
        );
        if starts > 1 {
            killed += 1;
        }
    }
    assert!(killed > 0, "{outcome}");
}

#[test]
fn paused_node_is_stopped_and_resumed() {
    let mut node = require!(python_node("def on(m): echo(m)"));
    require!(host::procfs());
    let marker = format!("--mark={}", node.dir().file_name().unwrap().display());
    node.args.push(marker.clone());

    // Use real time to observe the stopped process. In virtual time, a paused node is simply not
    // scheduled.
    let running = run_with_faults("echo", &node, "pause")
        .flag("--time", "real")
        .spawn();
    poll_until("a stopped node", || {
        find_pids_by_arg(&marker)
            .into_iter()
            .find(|pid| process_state(*pid) == Some('T'))
    });
    let outcome = running.wait();

    outcome.assert_valid();
    let mut paused = BTreeSet::new();
    for event in read_events(&outcome.dir) {
        match event {
            Event::Node(change) if matches!(change.kind, NodeEventKind::Paused) => {
                paused.insert(change.node);
            }
            Event::Node(change) if matches!(change.kind, NodeEventKind::Resumed) => {
                paused.remove(&change.node);
            }
            Event::Message(message) if message.kind == MessageEventKind::Deliver => {
                assert!(!paused.contains(&message.dest), "{message:?}");
            }
            _ => {}
        }
    }
    assert!(paused.is_empty(), "never continued: {paused:?}");
}

#[test]
fn reference_node_passes_under_every_fault() {
    let programs: Vec<_> = Fault::ALL
        .iter()
        .filter(|fault| !fault.needs_virtual_time() && **fault != Fault::Command)
        .map(|fault| (fault, Program::reference("broadcast")))
        .collect();
    assert!(programs.len() >= 9);

    let mut runs = Vec::new();
    for (fault, program) in &programs {
        let run = run_with_faults("broadcast", program, fault.as_str())
            .flag("--rate", "10")
            .spawn();
        runs.push((fault, run));
    }

    for (fault, run) in runs {
        let outcome = run.wait();
        assert_eq!(outcome.exit_code, Some(0), "{fault}: {outcome}");

        let journal = read_events(&outcome.dir);
        let starts = faults(&journal).filter(|event| event.is_start).count();
        let ends = faults(&journal).count() - starts;
        assert!(starts > 0, "{fault} never started");
        assert_eq!(starts, ends, "{fault} must end as often as it starts");
        if !fault.targets_nodes() {
            assert_clients_unaffected(&outcome, &journal);
        }
    }
}

/// A typical student's broadcast node. Persists each value before acknowledging it, and gossips all
/// values five times per second.
const BROADCAST_NODE: &str = r#"
import json, os, sys, threading, time
me, peers, known, lock = None, [], set(), threading.Lock()
if os.path.exists("known"):
    known = set(json.loads(line) for line in open("known"))

def send(dest, body):
    with lock:
        print(json.dumps({"src": me, "dest": dest, "body": body}), flush=True)

def learn(values):
    new = set(values) - known
    if new:
        with open("known", "a") as file:
            file.writelines(json.dumps(value) + "\n" for value in new)
        known.update(new)

def gossip():
    while True:
        time.sleep(0.2)
        for peer in peers:
            send(peer, {"type": "gossip", "known": list(known)})

threading.Thread(target=gossip, daemon=True).start()
for line in sys.stdin:
    m = json.loads(line)
    body = m["body"]
    answer = {"type": body["type"] + "_ok", "in_reply_to": body.get("msg_id")}
    if body["type"] == "init":
        me, everybody = body["node_id"], body["node_ids"]
    elif body["type"] == "broadcast":
        learn([body["message"]])
    elif body["type"] == "read":
        answer["messages"] = list(known)
    elif body["type"] == "gossip":
        learn(body["known"])
        continue
    send(m["src"], answer)
    if body["type"] == "init":
        peers = [peer for peer in everybody if peer != me]
"#;

#[test]
fn any_executable_can_be_tested_under_partition_loss_and_kill() {
    let node = require!(python_script("node.py", BROADCAST_NODE));

    let outcome = run_with_faults("broadcast", &node, "partition,loss,kill").output();

    outcome.assert_valid();
    assert!(outcome.ok_count() > 20, "{outcome}");
}
