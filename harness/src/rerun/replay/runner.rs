//! Re-runs a recorded test and compares the result with the original.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use checker::Verdict;
use checker::report::CheckResult;
use engine::plan::Plan;
use nix::unistd::{AccessFlags, access};
use results::document::{StopReason, TimeMode};
use results::outcome::CommandOutcome;
use results::run_dir::{OwnFiles, create_unique_dir, outermost_run, remove_run};
use results::{RunDir, VerdictDocument};

use super::retest::describe_failures;
use super::{NearbySchedules, ReplayContext, RetestOutcome, replay_verdict};
use crate::driver::virtual_time::Probes;
use crate::driver::virtual_time::capture::Capture;
use crate::error::FatalError;
use crate::program::{Program, Settings, program_argv};
use crate::rerun::Rerun;
use crate::run::recorded_run::RecordedRun;
use crate::run::report::save_html;
use crate::run::store::{DEFAULT_STORE_DIR, keep_from_pruning, now};
use crate::run::{
    Comparison, RunLocation, compare_runs, is_independent_of_events, log_paths, replay_command,
};
use crate::supervisor::ClockMode;
use crate::workers::Executor;

/// The result of a replay.
pub(crate) struct Replay {
    /// The verdict of the new run.
    pub(crate) verdict: VerdictDocument,
    /// Whether its directory still exists.
    pub(crate) is_kept: bool,
    /// The comparison with the recorded run, or the reason why there is none.
    pub(crate) comparison: Result<(Comparison, ReplayContext), String>,
}

/// A plan that runs its scenario as it is today.
pub(crate) struct RevisedPlan {
    pub(crate) plan: Plan,
    /// A sentence without a period that says what has changed.
    pub(crate) change: String,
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
    /// Replays a run, with the `revision` of its plan if its scenario has changed. Without `out`,
    /// the replay is written next to the run, and deleted if the two are identical.
    pub(crate) fn replay_run(
        mut self,
        recorded: &RecordedRun,
        revision: Option<&RevisedPlan>,
    ) -> Result<Replay, FatalError> {
        let plan = revision.map_or(&recorded.plan, |revised| &revised.plan);
        recorded.verify_journal()?;
        let dir = match &self.out {
            Some(out) => out.clone(),
            None => {
                let original = outermost_run(recorded.directory.path());
                create_replay_dir(original.parent(), &recorded.plan)?
            }
        };
        let mut verdict = self.record(plan.clone(), &dir, "replay")?;
        if let Some(reason) = incomparable_reason(recorded, &verdict) {
            let is_kept = self.finish(&verdict, true)?;
            return Ok(Replay {
                verdict,
                is_kept,
                comparison: Err(reason),
            });
        }

        let replayed = RunDir::open(&dir)?;
        let logs = log_paths(&recorded.plan.layout);
        let comparison = compare_runs(&recorded.directory, &replayed, &logs)?;
        let mut context = replay_context(
            recorded,
            self.program,
            &replayed,
            &verdict,
            &self.executor.settings,
        );
        if let Some(revised) = revision {
            context.is_program_changed = true;
            let changes = context.changes.get_or_insert_default();
            changes.insert(0, revised.change.clone());
        }
        let reproduction = replay_verdict(&comparison, &context);
        let has_diverged = reproduction == Verdict::Invalid;

        let original = recorded.verdict.as_ref();
        let has_failure_diverged =
            has_diverged && original.is_some_and(|run| run.verdict == Verdict::Invalid);
        if has_failure_diverged {
            context.nearby = self.try_nearby(plan, &dir, &mut verdict)?;
        }
        if has_failure_diverged || context.is_program_changed {
            context.retest = Some(RetestOutcome::from_verdicts(original, &verdict));
        }
        if let Some(original) = original {
            context.failures = describe_failures(original, &verdict);
        }

        let is_kept = self.finish(&verdict, reproduction != Verdict::Valid)?;
        Ok(Replay {
            verdict,
            is_kept,
            comparison: Ok((comparison, context)),
        })
    }

    /// Runs a plan as a regression test. Without `out`, the run is deleted if it passes.
    pub(crate) fn replay_plan(
        mut self,
        plan: &Plan,
    ) -> Result<(VerdictDocument, NearbySchedules), FatalError> {
        let dir = match &self.out {
            Some(out) => out.clone(),
            None => create_replay_dir(None, plan)?,
        };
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
        keep_from_pruning(dir);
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

        if let Some(capture) = probes.capture {
            capture.finish()?;
        }
        self.executor.check_signal()?;
        Ok(verdict)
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
            let label = format!("nearby schedule {}", nearby.tried);
            let trial = self.record(plan.nearby(nearby.tried), scratch.path(), &label)?;

            match trial.verdict {
                Verdict::Valid => {}
                Verdict::Unknown => nearby.undecided += 1,
                Verdict::Invalid => {
                    *verdict = move_run(
                        &scratch.path().canonicalize()?,
                        dir,
                        &self.executor.settings,
                    )?;
                    nearby.has_failed = true;
                }
            }
        }
        Ok(nearby)
    }

    /// Writes the HTML report of a replay that is kept, or else deletes it. Returns which.
    fn finish(&self, verdict: &VerdictDocument, is_needed: bool) -> Result<bool, FatalError> {
        let is_kept = is_needed || self.out.is_some();
        if is_kept {
            save_html(&CommandOutcome::from_run(verdict), &self.executor.settings)?;
        } else {
            remove_run(verdict.run_dir.as_ref())?;
        }
        Ok(is_kept)
    }
}

/// Returns a message if the runs cannot be compared because one of them used real time, or was
/// spoiled by the machine.
fn incomparable_reason(recorded: &RecordedRun, replayed: &VerdictDocument) -> Option<String> {
    let run = recorded.directory.path().display();
    let original = recorded.verdict.as_ref();
    let original_stop = original.and_then(|run| run.circumstances.stop_reason.as_ref());
    if replayed.has_machine_failed() {
        Some(format!(
            "The machine failed during the replay, so it cannot be compared with {run}:"
        ))
    } else if let Some(StopReason::HostFailure(cause)) = original_stop {
        Some(format!(
            "{run} cannot be reproduced, because the machine failed during it ({cause}). This is \
             the result of a new run with the same settings:"
        ))
    } else if replayed.time_mode == TimeMode::Real {
        Some(format!(
            "Runs in real time are not deterministic. This is the result of a new run with the \
             same settings as {run}:"
        ))
    } else if recorded.is_real_time() {
        Some(format!(
            "{run} was recorded in real time, so it cannot be reproduced exactly. This is the \
             result of the same test in virtual time:"
        ))
    } else {
        None
    }
}

/// Creates an empty directory, named after the time and the seed, in `parent` if that is writable
/// and otherwise in the store. It does not become the latest run.
fn create_replay_dir(parent: Option<&Path>, plan: &Plan) -> Result<PathBuf, FatalError> {
    let store = Path::new(DEFAULT_STORE_DIR);
    let seed = results::seed::display(&plan.seed);
    let parent = match parent {
        Some(dir) if access(&dir.join("."), AccessFlags::W_OK).is_ok() => dir,
        _ => return Ok(create_unique_dir(store, "replay", &now(), &seed)?),
    };
    let name = format!("{}-{seed}", now().strftime("%Y%m%dT%H%M%S"));

    let mut dir = parent.join(&name);
    for suffix in 2.. {
        // Creating the directory reserves it against a concurrent replay.
        match std::fs::create_dir(&dir) {
            Err(error) if error.kind() == std::io::ErrorKind::AlreadyExists => {
                dir = parent.join(format!("{name}-{suffix}"));
            }
            _ => break,
        }
    }
    Ok(dir)
}

/// Replaces the run at `to` with that at `from`, and returns its updated verdict.
pub(crate) fn move_run(
    from: &Path,
    to: &Path,
    settings: &Settings,
) -> Result<VerdictDocument, FatalError> {
    OwnFiles::of_run(to)?.remove()?;
    // The rename fails if the user has files in `to`, or has made it a link.
    if std::fs::rename(from, to).is_err() {
        OwnFiles::of_run(from)?.link_into(to)?;
        remove_run(from)?;
    }
    let directory = RunDir::open(to)?;
    let mut verdict = directory.read_verdict()?;
    verdict.replay = replay_command(to, settings);
    directory.write_verdict(&verdict)?;
    Ok(verdict)
}

fn replay_context(
    recorded: &RecordedRun,
    program: &Program,
    replayed: &RunDir,
    verdict: &VerdictDocument,
    settings: &Settings,
) -> ReplayContext {
    let mut context = ReplayContext::default();
    let mut changes = Vec::new();

    let old_args = comparable_args(&recorded.program(settings));
    let new_args = comparable_args(&program.as_given().to_absolute(Path::new("."), settings));
    if old_args != new_args {
        context.is_program_changed = true;
        changes.push(format!(
            "the arguments changed from {old_args:?} to {new_args:?}"
        ));
    }
    if let Ok(environment) = replayed.read_environment() {
        context.is_program_changed |= recorded.environment.has_program_changed(&environment);
        changes.extend(recorded.environment.diff(&environment));
        context.changes = Some(changes);
    }

    context.warnings = collect_warnings(recorded.verdict.as_ref(), verdict);
    // An interrupted run was checked on a partial history, so its verdict is not comparable.
    if let Some(original) = &recorded.verdict
        && !original.is_interrupted()
    {
        context.verdicts = Some((summarize_verdict(original), summarize_verdict(verdict)));
    }
    context
}

/// Returns the arguments of a program, except for absolute paths. Paths differ between checkouts,
/// and their files are compared instead.
fn comparable_args(program: &Program) -> Vec<String> {
    program_argv(program)
        .into_iter()
        .skip(1)
        .filter(|arg| !arg.starts_with('/'))
        .collect()
}

/// Summarizes a verdict by its checks and anomaly types, excluding those about other runs.
/// Explanations are omitted, so that a run still replays after their wording changes.
fn summarize_verdict(verdict: &VerdictDocument) -> String {
    let checks = verdict
        .checks
        .iter()
        .filter(|check| !is_independent_of_events(check));
    let merged = Verdict::merge(checks.clone().map(|check| check.verdict()));

    let mut summary = merged.label().to_owned();
    for check in checks.filter(|check| check.verdict() != Verdict::Valid) {
        summary += &format!(", {} ({})", check.name, describe_anomaly_kinds(check));
    }
    summary
}

/// Lists the distinct kinds of anomaly of a check that did not pass.
fn describe_anomaly_kinds(check: &CheckResult) -> String {
    if check.anomalies.is_empty() {
        return "undecided".to_owned();
    }
    let mut kinds = BTreeSet::new();
    for anomaly in &check.anomalies {
        kinds.insert(anomaly.kind.as_str());
    }
    Vec::from_iter(kinds).join(", ")
}

/// Collects the nondeterminism warnings of both runs, without duplicates.
fn collect_warnings(recorded: Option<&VerdictDocument>, replayed: &VerdictDocument) -> Vec<String> {
    let mut warnings: Vec<String> = Vec::new();
    for verdict in recorded.into_iter().chain([replayed]) {
        for warning in verdict.determinism_reasons.iter().chain(&verdict.warnings) {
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
