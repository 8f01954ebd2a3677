//! A broadcast node on Tokio with four worker threads. Uses a task per message, an interval and the
//! blocking thread pool.

mod chance;
mod node;

use std::io;
use std::sync::Arc;

use node::{GOSSIP_INTERVAL, Node};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::sync::Mutex;
use tokio::time::MissedTickBehavior;

#[tokio::main(flavor = "multi_thread", worker_threads = 4)]
async fn main() -> io::Result<()> {
    let node = Arc::new(Mutex::new(Node::open()?));
    let gossip_task = tokio::spawn(gossip(Arc::clone(&node)));
    let mut lines = BufReader::new(tokio::io::stdin()).lines();
    while let Some(line) = lines.next_line().await? {
        let node = Arc::clone(&node);
        tokio::spawn(async move { node.lock().await.handle(&line) });
    }
    gossip_task.abort();
    std::process::exit(0)
}

async fn gossip(node: Arc<Mutex<Node>>) -> io::Result<()> {
    let mut interval = tokio::time::interval(GOSSIP_INTERVAL);
    interval.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let quiet = node.lock().await.quiet;
    loop {
        interval.tick().await;
        let mut samples = None;
        if !quiet {
            let jobs = [(); 3].map(|()| tokio::task::spawn_blocking(chance::sample));
            let mut all = Vec::new();
            for job in jobs {
                all.push(job.await??);
            }
            samples = Some(serde_json::Value::from(all));
        }
        node.lock().await.gossip(samples.as_ref())?;
    }
}
