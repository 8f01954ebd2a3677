//! Fuzzes the readers: no input may make one panic, hang, or take all memory. The first line of an
//! input names the reader; `seed` writes the first inputs.

#![no_main]

use std::fs;
use std::path::Path;

use harness::core::{Core, HostLimits, Input};
use harness::links::AnswerReader;
use harness::plan::Plan;
use harness::replay::Recorded;
use harness::supervisor::LastWords;
use results::outcome::Outcome;
use results::render::Report;
use workloads::campaign::Campaign;
use workloads::random::Seed;
use workloads::scenario::Scenario;
use workloads::suite::Suite;
use workloads::transcript::Case;
use workloads::{load_workload, workload_by_name};

/// Results that `seed` has recorded.
const SAMPLES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/target/samples");

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    read(bytes);
});

fn read(input: &[u8]) -> Option<()> {
    let (head, bytes) = input.split_at(input.iter().position(|byte| *byte == b'\n')? + 1);
    let text = &*String::from_utf8_lossy(bytes);
    let find = &workload_by_name;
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
        ["scenario"] => drop(Scenario::parse(text).err()?.to_string()),
        ["campaign"] => drop(Campaign::parse(text, Seed(1), find).err()?.to_string()),
        ["history"] => drop(checker::read(bytes)),
        ["stderr"] => drop(LastWords::of(
            &text.lines().map(String::from).collect::<Vec<_>>(),
        )),
        ["transcript"] => {
            let mut parts = text.split("\n\n");
            let case = Case::parse(parts.next()?, parts.next()?).ok()?;
            drop(case.judge(&parts.next()?.lines().collect::<Vec<_>>()));
        }
        ["http"] => {
            let mut reader = AnswerReader::default();
            bytes.chunks(7).for_each(|piece| reader.feed(piece));
            reader.end();
            drop(reader.headers());
        }
        ["bundle"] => {
            let dir = tempfile::tempdir().ok()?;
            fs::write(dir.path().join("packed"), zstd::encode_all(bytes, 1).ok()?).ok()?;
            results::store::unpack(&dir.path().join("packed"), &dir.path().join("run")).ok()?;
        }
        ["stdout", workload] => stdout(workload, bytes)?,
        ["result", sample, file] if !sample.contains(['/', '.']) => result(sample, file, bytes)?,
        _ => {}
    }
    Some(())
}

/// The lines of the only node of a run, 100 ms apart.
fn stdout(name: &str, bytes: &[u8]) -> Option<()> {
    let workload = workload_by_name(name).ok()?;
    let plan: Plan =
        results::run_dir::read_json(&Path::new(SAMPLES).join(name).join("plan.json")).ok()?;
    let limits = HostLimits {
        starting_at_once: 1,
        language: None,
        lines_per_second: None,
    };
    let (mut core, mut out, mut now_ns) = (Core::new(&plan, workload, limits), Vec::new(), 0);
    core.begin(&mut out);
    core.step(0, Input::Started(0), &mut out);
    for line in bytes.split(|byte| *byte == b'\n').take(100) {
        core.step(now_ns, Input::Line(0, line), &mut out);
        now_ns += 100_000_000;
        core.step(now_ns, Input::Tick, &mut out);
    }
    core.step(now_ns, Input::Interrupt(String::new()), &mut out);
    drop(core.finish());
    Some(())
}

/// A recorded result in which one file is replaced: its page, its exports, and its verdict anew.
fn result(sample: &str, file: &str, bytes: &[u8]) -> Option<()> {
    let dir = tempfile::tempdir().ok()?;
    for entry in Path::new(SAMPLES).join(sample).read_dir().ok()?.flatten() {
        let content = match entry.file_name() == file {
            true if file.ends_with(".zst") => zstd::encode_all(bytes, 1),
            true => Ok(bytes.to_vec()),
            false => fs::read(entry.path()),
        };
        let _ = content.and_then(|content| fs::write(dir.path().join(entry.file_name()), content));
    }
    let outcome = Outcome::open(dir.path()).ok()?;
    drop(harness::report::save_page(&outcome));
    let report = Report::of(&outcome);
    drop((
        report.to_markdown(1000),
        report.to_annotations(),
        report.to_csv(),
    ));
    let recorded = Recorded::open(dir.path()).ok()?;
    harness::run::recheck(&recorded, recorded.verdict.as_ref()?)
        .ok()
        .map(drop)
}
