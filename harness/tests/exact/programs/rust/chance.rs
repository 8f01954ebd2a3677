//! Samples values that normally differ between runs, such as clocks, addresses and random bytes.
#![expect(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "this program deliberately reads clocks and system entropy"
)]

use std::collections::HashSet;
use std::fs::File;
use std::hash::{BuildHasher, RandomState};
use std::io::{self, Read};
use std::time::{Duration, Instant, SystemTime};

use serde_json::{Value, json};

/// Samples every source of nondeterminism and returns the values as a JSON object.
pub(crate) fn sample() -> io::Result<Value> {
    let start = Instant::now();
    std::thread::sleep(Duration::from_micros(300));
    let mut os_random = [0; 8];
    File::open("/dev/urandom")?.read_exact(&mut os_random)?;
    let wall = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH);
    let colors = HashSet::from(["red", "green", "blue", "black", "white"]);
    let temp_path = std::env::temp_dir().join(format!("gossip-{:016x}", random_u64()));
    File::create_new(&temp_path)?;
    std::fs::remove_file(&temp_path)?;
    Ok(json!({
        "nap_ns": start.elapsed().as_nanos().to_string(),
        "wall_ns": wall.unwrap_or_default().as_nanos().to_string(),
        "started": format!("{start:?}"),
        "pid": std::process::id(),
        "thread": format!("{:?}", std::thread::current().id()),
        "os_random": u64::from_ne_bytes(os_random),
        "random": random_u64(),
        "order": colors.into_iter().collect::<Vec<_>>(),
        "stack": format!("{:p}", &start),
        "heap": format!("{:p}", Box::new(1)),
        "cpus": std::thread::available_parallelism()?.get(),
        "temporary": temp_path,
        "environment": std::env::vars_os().count(),
    }))
}

/// Returns a random number derived from the standard library's hash seed and the current time.
pub(crate) fn random_u64() -> u64 {
    RandomState::new().hash_one(Instant::now())
}
