//! Re-runs a recorded test and compares the result with the original.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use checker::Verdict;
use checker::report::CheckResult;
use nix::unistd::{AccessFlags, access};
use results::document::TimeMode;
use results::outcome::CommandOutcome;
use results::run_dir::{RunDirError, remove_tree};
use results::{RunDir, VerdictDocument};

use super::Rerun;
use crate::batch::error::FatalError;
use crate::batch::executor::Executor;
use crate::batch::store::{DEFAULT_STORE_DIR, now};
use crate::driver::virtual_time::Probes;
use crate::driver::virtual_time::capture::Capture;
use crate::explore::replay::{NearbySchedules, ReplayContext, RetestOutcome, is_reproduced};
use crate::plan::Plan;
use crate::program::{Program, program_argv};
use crate::run::recorded_run::RecordedRun;
use crate::run::report::save_html;
use crate::run::{ClockMode, Comparison, RunLocation, is_independent_of_events, replay_command};

/// The result of a replay.
pub(crate) struct Replay {
    /// The verdict of the new run.
    pub(crate) verdict: VerdictDocument,
    /// Whether its directory still exists.
    pub(crate) is_kept: bool,
    /// The comparison with the recorded run, or the reason why there is none.
    pub(crate) comparison: Result<(Comparison, ReplayContext), String>,
}

/// The parameters of a replay.
pub(crate) struct Replayer<'a> {
    pub(crate) program: &'a Program,
    pub(crate) clock: ClockMode,
    /// The directory that keeps the replay in any case, with all files of the nodes.
    pub(crate) out: Option<PathBuf>,
    /// The maximum number of schedules, including that of the plan itself.
    pub(crate) max_runs: u32,
    /// The capture for the first of them.
    pub(crate) capture: Option<Capture>,
    pub(crate) executor: &'a mut Executor,
}

impl Replayer<'_> {
    /// Replays a run. Without `out`, the replay is written next to the run, and deleted if the two
    /// are identical.
    pub(crate) fn replay_run(mut self, recorded: &RecordedRun) -> Result<Replay, FatalError> {
        recorded.verify_journal()?;
        let dir = self.out.clone().unwrap_or_else(|| {
            create_replay_dir(recorded.directory.path().parent(), &recorded.plan)
        });
        let mut verdict = self.record(recorded.plan.clone(), &dir, "replay")?;
        let mut comparison = match incomparable_reason(recorded, &verdict) {
            Some(reason) => Err(reason),
            None => Ok((
                compare_journals(recorded.directory.path(), &dir)?,
                replay_context(recorded, self.program, &RunDir::open(&dir)?, &verdict),
            )),
        };
        let mut is_needed = true;
        if let Ok((journals, context)) = &mut comparison {
            is_needed = !is_reproduced(journals, context);
            let has_failed = recorded
                .verdict
                .as_ref()
                .is_some_and(|it| it.verdict == Verdict::Invalid);
            if has_failed && is_needed {
                context.nearby = self.try_nearby(&recorded.plan, &dir, &mut verdict)?;
            }
            context.retest = (context.is_program_changed || has_failed && is_needed)
                .then(|| RetestOutcome::from_verdicts(recorded.verdict.as_ref(), &verdict));
        }
        let is_kept = self.finish(&verdict, is_needed)?;
        Ok(Replay {
            verdict,
            is_kept,
            comparison,
        })
    }

    /// Runs a plan as a regression test. Without `out`, the run is deleted if it passes.
    pub(crate) fn replay_plan(
        mut self,
        plan: &Plan,
    ) -> Result<(VerdictDocument, NearbySchedules), FatalError> {
        let dir = self
            .out
            .clone()
            .unwrap_or_else(|| create_replay_dir(None, plan));
        let mut verdict = self.record(plan.clone(), &dir, "replay")?;
        let nearby = self.try_nearby(plan, &dir, &mut verdict)?;
        self.finish(&verdict, verdict.verdict != Verdict::Valid)?;
        Ok((verdict, nearby))
    }

    fn record(
        &mut self,
        plan: Plan,
        dir: &Path,
        label: &str,
    ) -> Result<VerdictDocument, FatalError> {
        let location = match self.out {
            Some(_) => RunLocation::Unabridged(dir.to_owned()),
            None => RunLocation::Exact(dir.to_owned()),
        };
        let mut probes = Probes {
            capture: self.capture.take(),
            ..Probes::default()
        };
        let verdict = Rerun::new(plan, self.program).record(
            &location,
            self.clock,
            label,
            &mut |_| {},
            self.executor,
            &mut probes,
        )?;
        probes.capture.map(Capture::finish).transpose()?;
        self.executor.check_signal().map(|()| verdict)
    }

    /// If the run in `dir` has passed, tries nearby schedules. The first that fails replaces it.
    fn try_nearby(
        &mut self,
        plan: &Plan,
        dir: &Path,
        verdict: &mut VerdictDocument,
    ) -> Result<NearbySchedules, FatalError> {
        let mut nearby = NearbySchedules::default();
        while verdict.verdict == Verdict::Valid
            && verdict.time_mode != TimeMode::Real
            && nearby.tried + 1 < self.max_runs
        {
            nearby.tried += 1;
            let scratch = tempfile::tempdir_in(dir.join(".."))?;
            let (trial_dir, label) = (
                scratch.path().to_owned(),
                format!("nearby schedule {}", nearby.tried),
            );
            match self
                .record(plan.nearby(nearby.tried), &trial_dir, &label)?
                .verdict
            {
                Verdict::Valid => {}
                Verdict::Unknown => nearby.undecided += 1,
                Verdict::Invalid => {
                    (*verdict, nearby.has_failed) =
                        (move_run(&trial_dir.canonicalize()?, dir)?, true);
                }
            }
        }
        Ok(nearby)
    }

    /// Writes the HTML report of a replay that is kept, or else deletes it. Returns which.
    fn finish(&self, verdict: &VerdictDocument, is_needed: bool) -> Result<bool, FatalError> {
        let is_kept = is_needed || self.out.is_some();
        match is_kept {
            true => save_html(&CommandOutcome::from_run(verdict))?,
            false => remove_tree(verdict.run_dir.as_ref())?,
        }
        Ok(is_kept)
    }
}

/// Returns a message if the runs cannot be compared because one of them used real time.
fn incomparable_reason(recorded: &RecordedRun, replayed: &VerdictDocument) -> Option<String> {
    let run = recorded.directory.path().display();
    let (was_real, is_real) = (
        recorded.is_real_time(),
        replayed.time_mode == TimeMode::Real,
    );
    match (was_real, is_real) {
        (false, false) => None,
        (true, false) => Some(format!(
            "{run} was recorded in real time, so it cannot be reproduced exactly. This is the \
             result of the same test in virtual time:"
        )),
        (_, true) => Some(format!(
            "Runs in real time are not deterministic. This is the result of a new run with the \
             same settings as {run}:"
        )),
    }
}

/// Creates an empty directory, named after the time and the seed, in `parent` if that is writable
/// and otherwise in the store. It does not become the latest run. If creating it fails, the run
/// that writes to the returned path reports that.
fn create_replay_dir(parent: Option<&Path>, plan: &Plan) -> PathBuf {
    let store = Path::new(DEFAULT_STORE_DIR).join("replay");
    let parent = parent
        .filter(|it| access(&it.join("."), AccessFlags::W_OK).is_ok())
        .unwrap_or(&store);
    let name = format!(
        "{}-{}",
        now().strftime("%Y%m%dT%H%M%S"),
        results::seed::display(&plan.seed)
    );
    let names = std::iter::once(name.clone()).chain((2..).map(|n| format!("{name}-{n}")));
    // Creating the directory reserves it against a concurrent replay.
    let is_taken = |path: &Path| {
        std::fs::create_dir(path)
            .is_err_and(|error| error.kind() == std::io::ErrorKind::AlreadyExists)
    };
    let mut free = names.map(|n| parent.join(n)).filter(|path| !is_taken(path));
    free.next().unwrap_or_else(|| parent.join(name))
}

/// Replaces the run at `to` with that at `from`, and returns its updated verdict.
pub(super) fn move_run(from: &Path, to: &Path) -> Result<VerdictDocument, FatalError> {
    remove_tree(to)?;
    std::fs::rename(from, to)?;
    let directory = RunDir::open(to)?;
    let mut verdict = directory.read_verdict()?;
    verdict.replay = replay_command(to);
    directory.write_verdict(&verdict)?;
    Ok(verdict)
}

/// Compares the journals of two run directories.
pub(super) fn compare_journals(first: &Path, second: &Path) -> Result<Comparison, RunDirError> {
    let read = |dir| RunDir::open(dir)?.read_journal();
    crate::run::compare_journals(&mut read(first)?, &mut read(second)?)
}

fn replay_context(
    recorded: &RecordedRun,
    program: &Program,
    replayed: &RunDir,
    verdict: &VerdictDocument,
) -> ReplayContext {
    let now = replayed.read_environment().ok();
    let both = now.as_ref().map(|now| (&recorded.environment, now));
    // Paths differ between checkouts, and their files have been compared.
    let words = |argv: &[String]| {
        Vec::from_iter(
            argv.iter()
                .skip(1)
                .filter(|it| !it.starts_with('/'))
                .cloned(),
        )
    };
    let [old_args, new_args] = [
        &recorded.program(),
        &program.as_given().to_absolute(".".as_ref()),
    ]
    .map(|it| words(&program_argv(it)));
    let new_args = (old_args != new_args)
        .then(|| format!("the arguments changed from {old_args:?} to {new_args:?}"));
    let is_changed =
        new_args.is_some() || both.is_some_and(|(then, now)| then.has_program_changed(now));
    ReplayContext {
        is_program_changed: is_changed,
        retest: None,
        nearby: NearbySchedules::default(),
        changes: both.map(|(then, now)| new_args.into_iter().chain(then.diff(now)).collect()),
        warnings: collect_warnings(recorded.verdict.as_ref(), verdict),
        // An interrupted run was checked on a partial history, so its verdict is not comparable.
        verdicts: recorded
            .verdict
            .as_ref()
            .filter(|v| !v.interrupted)
            .map(|v| (summarize_verdict(v), summarize_verdict(verdict))),
    }
}

/// Summarizes a verdict by its checks and anomaly types, excluding those about other runs.
/// Explanations are omitted, so that a run still replays after their wording changes.
fn summarize_verdict(verdict: &VerdictDocument) -> String {
    let checks = verdict
        .checks
        .iter()
        .filter(|c| !is_independent_of_events(c));
    let merged = Verdict::merge(checks.clone().map(|check| check.verdict));
    let describe = |check: &CheckResult| {
        let kinds: BTreeSet<&str> = check
            .anomalies
            .iter()
            .map(|found| found.kind.as_str())
            .collect();
        match kinds.is_empty() {
            true => format!(", {} (undecided)", check.name),
            false => format!(", {} ({})", check.name, Vec::from_iter(kinds).join(", ")),
        }
    };
    let not_passed = checks.filter(|check| check.verdict != Verdict::Valid);
    merged.label().to_owned() + &not_passed.map(describe).collect::<String>()
}

/// Collects the nondeterminism warnings of both runs, without duplicates.
fn collect_warnings(recorded: Option<&VerdictDocument>, replayed: &VerdictDocument) -> Vec<String> {
    let mut warnings: Vec<String> = Vec::new();
    for verdict in recorded.into_iter().chain([replayed]) {
        for warning in verdict.level_reasons.iter().chain(&verdict.warnings) {
            if !warnings.contains(warning) {
                warnings.push(warning.clone());
            }
        }
    }
    if vtime::probe().is_ok_and(|host| !host.can_hide_hardware_rng) {
        let warning = "RDRAND cannot be disabled on this CPU, so programs that use it diverge";
        warnings.push(warning.to_owned());
    }
    warnings
}
