//! Fuzzes the parsers. No input may cause a panic, a hang or memory exhaustion. The first line of
//! an input selects the parser. The `seed` script generates the initial corpus.

#![no_main]

use std::fs;
use std::path::Path;

use harness::diagnose::CrashInfo;
use harness::engine::{Engine, HostLimits, Input};
use harness::plan::Plan;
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
    let (head, bytes) = input.split_at(input.iter().position(|byte| *byte == b'\n')? + 1);
    let text = &*String::from_utf8_lossy(bytes);
    let find = &workloads::resolve_built_in;
    match str::from_utf8(head)
        .ok()?
        .split_whitespace()
        .collect::<Vec<_>>()[..]
    {
        ["workload"] => drop(
            load_workload("w", text)
                .map_err(|e| e.to_string())
                .ok()?
                .rpcs(),
        ),
        ["suite"] => drop(Suite::parse(text, find).err()?.to_string()),
        ["scenario"] => drop(workloads::load_scenario("s.toml", text).err()?.to_string()),
        ["campaign"] => drop(Campaign::parse(text, Seed(1), find).err()?.to_string()),
        ["history"] => drop(checker::read(bytes)),
        ["stderr"] => drop(CrashInfo::from_stderr(
            &text.lines().map(String::from).collect::<Vec<_>>(),
        )),
        ["transcript"] => {
            let mut parts = text.split("\n\n");
            let case = Case::parse(parts.next()?, parts.next()?).ok()?;
            drop(case.check(&parts.next()?.lines().collect::<Vec<_>>()));
        }
        ["http"] => drop(workloads::http::decode_response(200, &[], bytes)),
        ["bundle"] => {
            let dir = tempfile::tempdir().ok()?;
            fs::write(dir.path().join("packed"), zstd::encode_all(bytes, 1).ok()?).ok()?;
            results::store::unpack(&dir.path().join("packed"), &dir.path().join("run")).ok()?;
        }
        ["stdout", workload] => fuzz_node_stdout(workload, bytes)?,
        ["result", sample, file] if !sample.contains(['/', '.']) => {
            fuzz_run_dir(sample, file, bytes)?
        }
        _ => {}
    }
    Some(())
}

/// Feeds `bytes` to the engine as the stdout of a single node, one line every 100 ms.
fn fuzz_node_stdout(name: &str, bytes: &[u8]) -> Option<()> {
    let scenario = scenario_by_name(name).ok()?;
    let plan: Plan =
        results::run_dir::read_json(&Path::new(SAMPLES_DIR).join(name).join("plan.json")).ok()?;
    let limits = HostLimits {
        max_concurrent_starts: 1,
        language: None,
        max_lines_per_second: None,
    };
    let (mut engine, mut out, mut now_ns) = (Engine::new(&plan, scenario, limits), Vec::new(), 0);
    engine.start(&mut out);
    engine.step(0, Input::Started(0), &mut out);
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
    for entry in Path::new(SAMPLES_DIR)
        .join(sample)
        .read_dir()
        .ok()?
        .flatten()
    {
        let content = match entry.file_name() == file {
            true if file.ends_with(".zst") => zstd::encode_all(bytes, 1),
            true => Ok(bytes.to_vec()),
            false => fs::read(entry.path()),
        };
        let _ = content.and_then(|content| fs::write(dir.path().join(entry.file_name()), content));
    }
    let outcome = CommandOutcome::open(dir.path()).ok()?;
    drop(harness::run::report::save_html(&outcome));
    let report = TestReport::from_outcome(&outcome);
    drop((
        report.to_markdown(1000),
        report.to_annotations(),
        report.to_csv(),
    ));
    let recorded = RecordedRun::open(dir.path()).ok()?;
    harness::run::recheck(&recorded, recorded.verdict.as_ref()?)
        .ok()
        .map(drop)
}
