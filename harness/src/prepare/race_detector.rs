//! Builds a Go, C or C++ program again, with the race detector of its toolchain.

use super::{BuildOptions, PrepareError, Upload, build};
use crate::program::{Program, split_entry};
use crate::sandbox_policy::has_shadow_memory;

/// ThreadSanitizer's other findings, such as a lock order, also occur in correct programs.
const TSAN_OPTIONS: &str = "detect_deadlocks=0 report_thread_leaks=0 report_signal_unsafe=0 \
                            report_destroy_locked=0";

/// The reason why a program runs without the race detector.
#[derive(Debug, thiserror::Error)]
pub(crate) enum NoRaceDetector {
    #[error("with it, {0}")]
    Build(#[from] PrepareError),
    #[error("the project's build ignores CC and CXX")]
    Ignored,
    #[error("it needs address space randomization to be disabled")]
    RandomAddresses,
}

/// Returns a form of `program` that detects data races. Returns the program itself if Splitbrain
/// has not built it, or if its language has no detector.
pub(crate) async fn with_race_detector(program: &Program) -> Result<Program, NoRaceDetector> {
    let Some((copy, Some(entry))) = program.instrumentable_source.as_deref().map(split_entry)
    else {
        return Ok(program.clone());
    };
    if !vtime::probe().is_ok_and(|machine| machine.can_disable_aslr) {
        return Err(NoRaceDetector::RandomAddresses);
    }

    let options = BuildOptions {
        detects_races: true,
        ..BuildOptions::default()
    };
    let built = build(&[Upload::new(copy)], "", &options.with_entry(entry)).await?;
    let is_go = entry.extension().is_some_and(|extension| extension == "go");
    if !is_go && !has_shadow_memory(&built.bin) {
        return Err(NoRaceDetector::Ignored);
    }

    let mut instrumented = Program {
        bin: built.bin,
        folder: built.folder,
        ..program.clone()
    };
    instrumented
        .env
        .push(("TSAN_OPTIONS".to_owned(), TSAN_OPTIONS.to_owned()));
    Ok(instrumented)
}
