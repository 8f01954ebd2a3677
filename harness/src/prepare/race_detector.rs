//! Builds a Go, C or C++ program again, with the race detector of its toolchain.

use super::{BuildOptions, PrepareError, Upload, build};
use crate::program::sandbox_policy::{has_dynamic_symbol, has_shadow_memory};
use crate::program::{Program, Settings};

/// ThreadSanitizer's other findings, such as a leaked thread, also occur in correct programs.
const TSAN_OPTIONS: &str = "detect_deadlocks=0 report_thread_leaks=0 report_signal_unsafe=0 \
                            report_destroy_locked=0 allocator_may_return_null=1";

/// The threading libraries that ThreadSanitizer does not intercept, as (symbol prefix, name).
const UNSUPPORTED_THREADS: [(&str, &str); 2] = [("thrd_create", "threads.h"), ("GOMP_", "OpenMP")];

/// The reason why a program runs without the race detector.
#[derive(Debug, thiserror::Error)]
pub(crate) enum NoRaceDetector {
    #[error("with it, {0}")]
    Build(#[from] PrepareError),
    #[error("the project's build ignores CC and CXX")]
    Ignored,
    #[error("it does not support {0}")]
    Unsupported(&'static str),
    #[error("it needs address space randomization to be disabled")]
    RandomAddresses,
}

/// Returns a form of `program` that detects data races. Returns the program itself if Splitbrain
/// has not built it, or if its language has no detector.
pub(crate) async fn with_race_detector(
    program: &Program,
    settings: &Settings,
) -> Result<Program, NoRaceDetector> {
    let Some(origin) = &program.race_build else {
        return Ok(program.clone());
    };
    if !vtime::probe().is_ok_and(|machine| machine.can_disable_aslr) {
        return Err(NoRaceDetector::RandomAddresses);
    }

    for (symbol, feature) in UNSUPPORTED_THREADS {
        if has_dynamic_symbol(&program.bin, symbol.as_bytes()) {
            return Err(NoRaceDetector::Unsupported(feature));
        }
    }

    let options = BuildOptions {
        build_limit: origin.build_limit_s,
        detects_races: true,
        ..BuildOptions::default()
    };
    let built = build(
        &[Upload::new(&origin.copy)],
        "",
        &options.with_entry(&origin.entry),
        settings,
    )
    .await?;
    if !has_shadow_memory(&built.bin) {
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
