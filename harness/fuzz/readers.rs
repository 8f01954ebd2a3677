//! Fuzzes the parsers. No input may cause a panic, a hang or memory exhaustion. The first line of
//! an input selects the parser. The `seed` script generates the initial corpus.

#![no_main]

use std::fs;
use std::path::Path;

use engine::plan::Plan;
use engine::{Engine, HostLimits, Input};
use harness::program::Settings;
use harness::program::diagnose::CrashInfo;
use harness::run::recorded_run::RecordedRun;
use results::outcome::CommandOutcome;
use results::render::TestReport;
use workloads::campaign::Campaign;
use workloads::random::Seed;
use workloads::suite::Suite;
use workloads::suite::transcript::Case;
use workloads::{load_workload, scenario_by_name};

/// The directory of sample runs recorded by the `seed` script.
const SAMPLES_DIR: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/target/samples");

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    fuzz_input(bytes);
});

fn fuzz_input(input: &[u8]) -> Option<()> {
    let newline = input.iter().position(|byte| *byte == b'\n')?;
    let (first_line, bytes) = input.split_at(newline + 1);
    let text = &*String::from_utf8_lossy(bytes);
    let selector: Vec<&str> = str::from_utf8(first_line)
        .ok()?
        .split_whitespace()
        .collect();

    // Errors are formatted, because that must not panic either.
    let find = &workloads::resolve_built_in;
    match selector[..] {
        ["workload"] => match load_workload("w", text) {
            Ok(workload) => drop(workload.rpcs()),
            Err(error) => drop(error.to_string()),
        },
        ["suite"] => drop(Suite::parse(text, find).err()?.to_string()),
        ["scenario"] => drop(workloads::load_scenario("s.toml", text).err()?.to_string()),
        ["campaign"] => drop(Campaign::parse(text, Seed(1), find).err()?.to_string()),
        ["history"] => drop(checker::read(bytes)),
        ["stderr"] => {
            let lines: Vec<String> = text.lines().map(String::from).collect();
            drop(CrashInfo::from_stderr(&lines));
        }
        ["transcript"] => fuzz_transcript(text)?,
        ["http"] => drop(workloads::http::decode_response(200, &[], bytes)),
        ["bundle"] => fuzz_bundle(bytes)?,
        ["stdout", workload] => fuzz_node_stdout(workload, bytes)?,
        ["result", sample, file] if !sample.contains(['/', '.']) => {
            fuzz_run_dir(sample, file, bytes)?;
        }
        _ => {}
    }
    Some(())
}

/// Parses a test case from the first two paragraphs of `text`, and checks the third against it.
fn fuzz_transcript(text: &str) -> Option<()> {
    let mut paragraphs = text.split("\n\n");
    let input = paragraphs.next()?;
    let expected = paragraphs.next()?;
    let case = Case::parse(input, expected).ok()?;

    let actual: Vec<&str> = paragraphs.next()?.lines().collect();
    drop(case.check(&actual));
    Some(())
}

/// Compresses `bytes`, and unpacks the result as a bundle.
fn fuzz_bundle(bytes: &[u8]) -> Option<()> {
    let dir = tempfile::tempdir().ok()?;
    let bundle = dir.path().join("packed");
    let compressed = zstd::encode_all(bytes, 1).ok()?;
    fs::write(&bundle, compressed).ok()?;

    results::store::unpack(&bundle, &dir.path().join("run")).ok()?;
    Some(())
}

/// Feeds `bytes` to the engine as the stdout of a single node, one line every 100 ms.
fn fuzz_node_stdout(name: &str, bytes: &[u8]) -> Option<()> {
    let scenario = scenario_by_name(name).ok()?;
    let plan_path = Path::new(SAMPLES_DIR).join(name).join("plan.json");
    let plan: Plan = results::run_dir::read_json(&plan_path).ok()?;
    let limits = HostLimits {
        max_concurrent_starts: 1,
        language: None,
        max_lines_per_second: None,
    };

    let mut engine = Engine::new(&plan, scenario, limits);
    let mut out = Vec::new();
    engine.start(&mut out);
    engine.step(0, Input::Started(0), &mut out);

    let mut now_ns = 0;
    for line in bytes.split(|byte| *byte == b'\n').take(100) {
        engine.step(now_ns, Input::Line(0, line), &mut out);
        now_ns += 100_000_000;
        engine.step(now_ns, Input::Tick, &mut out);
    }
    engine.step(now_ns, Input::Interrupt, &mut out);
    drop(engine.finish());
    Some(())
}

/// Replaces one file of a recorded run with `bytes`, then renders the HTML report and exports, and
/// rechecks the run.
fn fuzz_run_dir(sample: &str, file: &str, bytes: &[u8]) -> Option<()> {
    let dir = tempfile::tempdir().ok()?;
    let sample_dir = Path::new(SAMPLES_DIR).join(sample);
    for entry in sample_dir.read_dir().ok()?.flatten() {
        let content = if entry.file_name() != file {
            fs::read(entry.path())
        } else if file.ends_with(".zst") {
            zstd::encode_all(bytes, 1)
        } else {
            Ok(bytes.to_vec())
        };
        if let Ok(content) = content {
            let _ = fs::write(dir.path().join(entry.file_name()), content);
        }
    }

    let outcome = CommandOutcome::open(dir.path()).ok()?;
    let settings = Settings::unsandboxed();
    drop(harness::run::report::save_html(&outcome, &settings));
    let report = TestReport::from_outcome(&outcome);
    drop(report.to_markdown(1000));
    drop(report.to_annotations());
    drop(report.to_csv());

    let recorded = RecordedRun::open(dir.path()).ok()?;
    let verdict = recorded.verdict.as_ref()?;
    harness::run::recheck(&recorded, verdict, &settings).ok()?;
    Some(())
}
