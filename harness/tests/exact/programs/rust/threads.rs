//! A broadcast node built on standard library threads and channels with timeouts.
#![expect(
    clippy::disallowed_methods,
    clippy::print_stderr,
    reason = "models an ordinary program that uses clocks and sleeps"
)]

mod chance;
mod node;

use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::time::Duration;
use std::{io, thread};

use node::{GOSSIP_INTERVAL, Node};

enum Event {
    Line(String),
    Tick,
    Eof,
}

fn main() -> io::Result<()> {
    let (sender, events) = mpsc::channel();
    let ticks = sender.clone();
    thread::spawn(move || read_stdin(&sender));
    thread::spawn(move || tick(&ticks));

    let mut node = Node::open()?;
    let mut idle = 0;
    let timeout = Duration::from_millis(if node.quiet { 1000 } else { 40 });
    loop {
        match events.recv_timeout(timeout) {
            Ok(Event::Line(line)) => node.handle(&line)?,
            Ok(Event::Tick) => node.gossip(collect_samples(&node)?.as_ref())?,
            Ok(Event::Eof) | Err(RecvTimeoutError::Disconnected) => return Ok(()),
            Err(RecvTimeoutError::Timeout) => idle += 1,
        }
        if idle == 100 {
            eprintln!("idle a hundred times");
            idle = 0;
        }
    }
}

fn read_stdin(events: &Sender<Event>) {
    let lines = io::stdin().lines().map_while(Result::ok).map(Event::Line);
    for event in lines.chain([Event::Eof]) {
        if events.send(event).is_err() {
            return;
        }
    }
}

fn tick(events: &Sender<Event>) {
    while events.send(Event::Tick).is_ok() {
        thread::sleep(GOSSIP_INTERVAL);
    }
}

/// Samples nondeterministic values on two new threads. Returns `None` in quiet mode.
fn collect_samples(node: &Node) -> io::Result<Option<serde_json::Value>> {
    if node.quiet {
        return Ok(None);
    }
    let threads = [thread::spawn(chance::sample), thread::spawn(chance::sample)];
    let results = threads.map(|thread| thread.join().unwrap_or(Err(io::ErrorKind::Other.into())));
    let samples: io::Result<Vec<_>> = results.into_iter().collect();
    Ok(Some(samples?.into()))
}
