//! Selects a part of many similar cases, so that successive commits cover all of them.

use std::process::Command;

use crate::{is_nightly, repo_root};

/// Returns all `cases` at night, and otherwise one in `stride`. The variable `SAMPLE` or the
/// current commit decides which.
///
/// Prints how to repeat the selection, which test runners show if the test fails.
#[expect(clippy::print_stderr, reason = "the test runner captures the output")]
pub fn select<T>(cases: impl IntoIterator<Item = T>, stride: usize) -> Vec<T> {
    let cases = cases.into_iter();
    if is_nightly() {
        return cases.collect();
    }

    let sample = match std::env::var("SAMPLE") {
        Ok(text) => text.parse().expect("SAMPLE is a number"),
        Err(_) => commit_hash_prefix().unwrap_or(0),
    };
    let offset = sample % stride;

    let thread = std::thread::current();
    let test = thread.name().unwrap_or_default();
    eprintln!("To repeat these cases: SAMPLE={offset} cargo test --workspace --test slow {test}");
    cases.skip(offset).step_by(stride).collect()
}

/// Returns the start of the current commit's hash, or `None` outside a Git checkout.
fn commit_hash_prefix() -> Option<usize> {
    // In a container, the checkout often belongs to another user.
    let output = Command::new("git")
        .args(["-c", "safe.directory=*", "rev-parse", "HEAD"])
        .current_dir(repo_root())
        .output()
        .ok()?;
    let hash = String::from_utf8_lossy(&output.stdout);
    let prefix = hash.get(..7)?;
    usize::from_str_radix(prefix, 16).ok()
}
