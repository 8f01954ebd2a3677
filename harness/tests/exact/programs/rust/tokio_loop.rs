//! A broadcast node on single-threaded Tokio, with one task that selects over stdin and timers.

#![expect(
    clippy::disallowed_methods,
    reason = "models an ordinary program that sleeps"
)]

mod chance;
mod node;

use std::io;
use std::time::Duration;

use node::{GOSSIP_INTERVAL, Node};
use tokio::io::{AsyncBufReadExt, BufReader};

#[tokio::main(flavor = "current_thread")]
async fn main() -> io::Result<()> {
    let mut node = Node::open()?;
    let mut lines = BufReader::new(tokio::io::stdin()).lines();
    let mut interval = tokio::time::interval(GOSSIP_INTERVAL);
    loop {
        tokio::select! {
            line = lines.next_line() => match line? {
                Some(line) => node.handle(&line)?,
                // Exit directly, because runtime shutdown would wait for the thread that reads
                // stdin.
                None => std::process::exit(0),
            },
            _ = interval.tick() => {
                let samples = if node.quiet { None } else { Some(chance::sample()?) };
                node.gossip(samples.as_ref())?;
            }
            () = tokio::time::sleep(Duration::from_millis(30)), if !node.quiet => {
                // Exercises timer cancellation: the timer is dropped whenever another branch wins.
            }
        }
    }
}
