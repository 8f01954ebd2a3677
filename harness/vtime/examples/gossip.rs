//! Runs gossiping nodes in virtual time and prints a hash of everything they wrote to stdout.
//!
//! Usage: `cargo run --release -p splitbrain-vtime --example gossip -- SEED NODES SECONDS PROGRAM
//! [ARGS]`. Each node receives an `init` message. Lines between nodes are delivered after 1 to 10
//! ms.
#![expect(
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "an example that prints to the terminal"
)]

use std::collections::BTreeMap;
use std::ffi::CString;
use std::hash::{DefaultHasher, Hash, Hasher};

use vtime::{Command, EventKind, Progress, Settings, World};

const NS_PER_MS: u64 = 1_000_000;

fn main() {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let [seed, nodes, seconds, _, ..] = &args[..] else {
        eprintln!("usage: gossip SEED NODES SECONDS PROGRAM [ARGS]");
        std::process::exit(2);
    };
    let program = &args[3..];
    let parse_number = |text: &String| text.parse::<u64>().expect("the argument must be a number");
    let (seed, nodes, end_ns) = (
        parse_number(seed),
        parse_number(nodes) as usize,
        parse_number(seconds) * 1000 * NS_PER_MS,
    );
    let settings = Settings {
        seed,
        force_injected_polls: std::env::var_os("INSIDE").is_some(),
        ..Settings::default()
    };
    let mut world = World::new(settings, nodes).expect("virtual time is unavailable");
    for node in 0..nodes {
        world
            .start(node, &build_command(program))
            .expect("failed to start the program");
    }
    let mut network = Network::new(seed, nodes);
    let mut events = Vec::new();
    while world.now_ns() < end_ns {
        if world.run(&mut events) == Progress::Unfinished {
            continue;
        }
        for event in events.drain(..) {
            network.on_event(event.time_ns, event.node, &event.kind);
        }
        let next = world
            .next_deadline_ns()
            .into_iter()
            .chain(network.next_delivery_ns())
            .min();
        let Some(next) = next else {
            eprintln!("no events are pending at {} ms", world.now_ns() / NS_PER_MS);
            break;
        };
        world.advance_to(next);
        while let Some((node, line)) = network.pop_due(world.now_ns()) {
            world.send(node, &line);
        }
    }
    println!("{:016x} {:?}", network.hash.finish(), world.stats());
    println!(
        "{} {:?}",
        world.determinism(),
        world.diagnostics().iter().collect::<Vec<_>>()
    );
}

fn build_command(argv: &[String]) -> Command {
    let text = |text: &str| CString::new(text).expect("arguments contain no NUL bytes");
    Command {
        program: text(&argv[0]),
        args: argv.iter().map(|w| text(w)).collect(),
        env: [
            "PATH=/usr/local/bin:/usr/bin:/bin",
            "HOME=/",
            "LANG=C.UTF-8",
            "PYTHONDONTWRITEBYTECODE=1",
        ]
        .map(text)
        .to_vec(),
        directory: "/tmp".into(),
        stderr: None,
        sandbox: None,
        shm_parent: None,
    }
}

/// A simulated network that delays lines and keeps a running hash of all node output.
struct Network {
    rng_state: u64,
    sent: u64,
    /// Lines in flight: `(delivery time in ns, sequence number)` to `(destination node, line)`.
    queue: BTreeMap<(u64, u64), (usize, Vec<u8>)>,
    partial_lines: Vec<Vec<u8>>,
    hash: DefaultHasher,
}

impl Network {
    fn new(seed: u64, nodes: usize) -> Self {
        let mut network = Self {
            rng_state: seed,
            sent: 0,
            queue: BTreeMap::new(),
            partial_lines: vec![Vec::new(); nodes],
            hash: DefaultHasher::new(),
        };
        let ids: Vec<String> = (1..=nodes).map(|n| format!("\"n{n}\"")).collect();
        for node in 0..nodes {
            let line = format!(
                "{{\"src\":\"c0\",\"dest\":\"n{0}\",\"body\":{{\"type\":\"init\",\"msg_id\":1,\
                 \"node_id\":\"n{0}\",\"node_ids\":[{1}]}}}}\n",
                node + 1,
                ids.join(",")
            );
            network.enqueue(1_000 * NS_PER_MS, node, line.into_bytes());
        }
        network
    }

    fn enqueue(&mut self, at_ns: u64, node: usize, line: Vec<u8>) {
        self.sent += 1;
        self.queue.insert((at_ns, self.sent), (node, line));
    }

    fn on_event(&mut self, time_ns: u64, node: usize, kind: &EventKind) {
        match kind {
            EventKind::Stdout(bytes) => {
                (time_ns, node, &bytes[..]).hash(&mut self.hash);
                self.partial_lines[node].extend_from_slice(bytes);
                while let Some(end) = self.partial_lines[node].iter().position(|b| *b == b'\n') {
                    let line: Vec<u8> = self.partial_lines[node].drain(..=end).collect();
                    self.route(time_ns, line);
                }
            }
            EventKind::Stderr(bytes) => {
                eprintln!("n{}: {}", node + 1, String::from_utf8_lossy(bytes));
            }
            EventKind::Exited(exit) => eprintln!("n{}: {exit}", node + 1),
            EventKind::Socket(_) | EventKind::Sync(_) | EventKind::DiskFault(_) => {}
        }
    }

    fn route(&mut self, time_ns: u64, line: Vec<u8>) {
        if std::env::var_os("SHOW").is_some() {
            print!("{time_ns} {}", String::from_utf8_lossy(&line));
        }
        let text = String::from_utf8_lossy(&line);
        let dest = text
            .split("\"dest\"")
            .nth(1)
            .and_then(|rest| rest.split('"').nth(1));
        let node = dest
            .and_then(|d| d.strip_prefix('n'))
            .and_then(|n| n.parse::<usize>().ok());
        self.rng_state = self
            .rng_state
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1);
        let delay_ns = NS_PER_MS + (self.rng_state >> 33) % (9 * NS_PER_MS);
        if let Some(node) = node
            && (1..=self.partial_lines.len()).contains(&node)
        {
            self.enqueue(time_ns + delay_ns, node - 1, line);
        }
    }

    fn next_delivery_ns(&self) -> Option<u64> {
        self.queue.keys().next().map(|(at_ns, _)| *at_ns)
    }

    fn pop_due(&mut self, now_ns: u64) -> Option<(usize, Vec<u8>)> {
        let entry = self.queue.first_entry().filter(|e| e.key().0 <= now_ns)?;
        Some(entry.remove())
    }
}
