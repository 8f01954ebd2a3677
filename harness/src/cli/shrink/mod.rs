//! `splitbrain shrink`: the smallest run found that fails as a recorded one does.

mod bench;

use std::path::{Path, PathBuf};

use results::outcome::Outcome;
use results::{Exit, VerdictDocument};
use serde_json::{Value, json};

use super::Failure;
use super::again::Again;
use super::args::{Format, ShrinkArgs};
use super::limit_flags::LimitFlags;
use super::output::{Output, counted};
use crate::plan::{Plan, PlannedFault};
use crate::replay::Recorded;
use crate::run::Clock;
use crate::shrink::{Row, Shrinker, Size, Target, Trial};
use crate::supervisor::Program;
use bench::{Bench, Out};

pub(super) fn run(args: &ShrinkArgs, output: &Output) -> Result<Exit, Failure> {
    shrink(args, output, Some(args.format))
}

/// Shrinks a run of a campaign, and prints nothing.
pub(super) fn in_silence(
    run: &Path,
    program: &Program,
    limits: &LimitFlags,
    output: &Output,
) -> Result<Exit, Failure> {
    let args = ShrinkArgs {
        run: Some(run.to_owned()),
        bin: Some(program.bin.clone()),
        args: program.args.clone(),
        out: None,
        max_runs: 200,
        max_seconds: 60,
        format: Format::Json,
        limits: limits.clone(),
    };
    shrink(&args, output, None)
}

fn shrink(args: &ShrinkArgs, output: &Output, format: Option<Format>) -> Result<Exit, Failure> {
    let run = super::store::run_or_latest(args.run.as_deref(), "shrink", output)?;
    let recorded = Recorded::open(&run)?;
    let target = target_of(&recorded)?;
    let given = args.bin.as_ref().map(|bin| Program::new(bin, &args.args));
    let program = super::replay::program(&recorded, given, "shrink", &run)?;
    output.say(&format!("Searching for a smaller run in which {target}."));
    let mut bench = Bench {
        again: Again::new(program, Clock::Auto, args.limits.budget(), output)?,
        out: Out::new(out_of(args, &recorded))?,
        target,
    };
    let operations = match bench.attempt(&recorded.plan, "original run")? {
        Trial::Fails(operations) => operations,
        Trial::Passes => {
            let stopped = bench.again.signalled();
            return stopped.ok_or_else(|| not_repeated(&recorded, &bench.target));
        }
    };
    let mut shrinker = Shrinker::new(recorded.plan.clone(), operations);
    let complete = bench.search(&mut shrinker, args)?;
    let verdict = bench.out.publish(|verdict| document(&shrinker, verdict))?;
    if let Some(signalled) = bench.again.signalled() {
        let best = &verdict.run_dir;
        output.say(&format!(
            "Interrupted. The smallest run so far is in {best}"
        ));
        return Ok(signalled);
    }
    let repeats = bench.repeats(shrinker.best())?;
    // The run stands without its page.
    let _ = crate::report::save_page(&Outcome::of_run(&verdict));
    match format {
        None => {}
        Some(Format::Json) => output.print(&format!("{:#}\n", document(&shrinker, &verdict)))?,
        Some(Format::Human) => output.print(&report(&shrinker, &verdict, complete, output))?,
    }
    if !repeats {
        output.say(
            "\nWarning: the shrunk run did not reproduce exactly, so it may fail intermittently.",
        );
    }
    Ok(Exit::Valid)
}

fn target_of(recorded: &Recorded) -> Result<Target, Failure> {
    let stopped = || "the run was stopped before it reached a verdict".to_owned();
    let verdict = recorded.verdict.as_ref().ok_or_else(stopped);
    verdict.and_then(Target::of).map_err(|why| {
        let run = recorded.directory.path().display();
        Failure::new(Exit::BadData, format!("cannot shrink {run}: {why}."))
    })
}

fn not_repeated(recorded: &Recorded, target: &Target) -> Failure {
    let run = recorded.directory.path().display();
    let text = if recorded.was_in_real_time() {
        format!(
            "cannot shrink {run}: it was recorded in real time, and a rerun did not reproduce the \
             failure ({target}). Find a seed that fails in virtual time with `splitbrain test \
             --time virtual --test-count 100 ...`, then shrink that run."
        )
    } else {
        format!(
            "cannot shrink {run}: a rerun did not reproduce the failure ({target}). Run \
             `splitbrain replay {run}` to see where it diverges and what has changed."
        )
    };
    Failure::new(Exit::Unknown, text)
}

/// `RUN-shrunk`, unless something else was asked for.
fn out_of(args: &ShrinkArgs, recorded: &Recorded) -> PathBuf {
    args.out.clone().unwrap_or_else(|| {
        let run = recorded.directory.path();
        let name = run.file_name().unwrap_or_default().to_string_lossy();
        run.with_file_name(format!("{name}-shrunk"))
    })
}

/// The table of what was tried, what it led to, and the smallest run itself.
fn report(
    shrinker: &Shrinker,
    verdict: &VerdictDocument,
    complete: bool,
    output: &Output,
) -> String {
    let cells = |row: Row| vec![row.step.to_owned(), row.from, row.to, row.runs.to_string()];
    let rows: Vec<Vec<String>> = shrinker.table().into_iter().map(cells).collect();
    format!(
        "{}\n{}{}\n{}",
        output.table(&["step", "from", "to", "runs"], &rows),
        output.paragraph(&conclusion(shrinker, complete)),
        faults_left(shrinker.best()),
        output.report(verdict)
    )
}

/// The faults of a plan, a line each; there are few.
fn faults_left(plan: &Plan) -> String {
    let seconds = |ns: u64| format!("{:.3} s", ns as f64 / 1e9);
    let line = |f: &PlannedFault| {
        let (begin, end) = (seconds(f.begin_ns), seconds(f.end_ns));
        let what = format!("{}: {}", f.fault, f.what);
        format!(
            "  {begin} to {end}  {}\n",
            checker::run::display_text(&what)
        )
    };
    let lines: String = plan.faults.iter().map(line).collect();
    match lines.is_empty() {
        true => lines,
        false => format!(
            "\nRemaining faults (times are relative to the start of the workload):\n{lines}"
        ),
    }
}

fn conclusion(shrinker: &Shrinker, complete: bool) -> String {
    let (from, to) = shrinker.sizes();
    let runs = counted(shrinker.runs() as usize, "run");
    let end = if complete {
        "."
    } else {
        ". The search reached --max-runs or --max-seconds, so a smaller run may exist."
    };
    if from == to {
        return format!("Found nothing smaller than the original ({from}) in {runs}{end}");
    }
    format!("Shrunk from ({from}) to ({to}) in {runs}{end}")
}

/// `shrink.json`.
fn document(shrinker: &Shrinker, verdict: &VerdictDocument) -> Value {
    let size = |s: Size| {
        json!({
            "operations": s.operations, "faults": s.faults, "nodes": s.nodes,
            "time_limit_s": s.time_limit_s,
        })
    };
    let row = |r: Row| json!({"what": r.step, "from": r.from, "to": r.to, "runs": r.runs});
    let (from, to) = shrinker.sizes();
    json!({
        "schema": "splitbrain/shrink/1",
        "from": size(from),
        "to": size(to),
        "runs": shrinker.runs(),
        "tried": shrinker.table().into_iter().map(row).collect::<Vec<_>>(),
        "replay": verdict.replay,
        "run_dir": verdict.run_dir,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use workloads::RunOptions;
    use workloads::options::Fault;
    use workloads::random::Seed;

    #[test]
    fn the_conclusion_says_what_was_gained_and_what_ended_it() {
        let options = RunOptions {
            nemesis: vec![Fault::Kill],
            time_limit: 4.0,
            nemesis_interval: 4.0,
            ..RunOptions::default()
        };
        let plan = Plan::draw(vec!["node".to_owned()], Seed(3), options).expect("a plan");
        let mut shrinker = Shrinker::new(plan, vec![(0, 0), (1, 0)]);
        insta::assert_snapshot!(conclusion(&shrinker, true));
        assert!(shrinker.shrink(|_, _| Some(Trial::Passes)));
        let faults = faults_left(shrinker.best());
        assert!(faults.contains("Remaining faults"), "{faults}");
        assert_eq!(faults_left(&shrinker.best().with_faults(Vec::new())), "");
        let mut shrinker = Shrinker::new(shrinker.best().clone(), vec![(0, 0), (1, 0)]);
        let once =
            |_: &Plan, so_far: &Shrinker| (so_far.runs() == 0).then(|| Trial::Fails(vec![(0, 0)]));
        assert!(!shrinker.shrink(once));
        insta::assert_snapshot!(conclusion(&shrinker, false));
    }
}
