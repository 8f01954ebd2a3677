//! The work that a campaign sends to its workers.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use checker::Verdict;
use checker::report::RecoveryTimes;
use results::VerdictDocument;
use results::campaign::{Coverage, Diagnosis, KnownFailures, RunRecord};
use results::document::{FindingKey, ItemCause};
use results::outcome::CommandOutcome;
use results::quote::escape_and_truncate_end;
use results::run_dir::{
    OwnFiles, SCENARIO_FILE, VERDICT_FILE, WORKLOAD_FILE, read_verdict, remove_run, write_verdict,
};
use sandbox::lookup;
use serde::{Deserialize, Serialize};
use serde_json::json;
use workloads::campaign::{AcceptedFinding, PlannedRun, Profile};
use workloads::checks::{effective_faults, fault_count, leader_change_count};
use workloads::random::Seed;
use workloads::scenario::TaskPhase;
use workloads::{RunOptions, resolve_scenario};

use super::CampaignRequest;
use crate::error::FatalError;
use crate::os::Deadline;
use crate::program::{Program, Settings};
use crate::rerun::SearchLimits;
use crate::rerun::diagnosis::{Questions, diagnose};
use crate::rerun::shrink::runner::shrink;
use crate::run::recorded_run::RecordedRun;
use crate::run::report::{own_command, save_html};
use crate::run::{self, ExecutionMode, RunLocation, RunRequest, plan_file, test_command};
use crate::supervisor::ClockMode;
use crate::workers::{Executor, MAX_SUMMARY_CHARS, Task, WorkerError, send_notice};

/// The limits for shrinking one failure of a campaign.
const SHRINK_LIMITS: SearchLimits = SearchLimits {
    max_runs: 200,
    timeout: Duration::from_secs(60),
};

/// The delays of the final phase and of the tests that `splitbrain test` allows by default.
const TIMELY_RECOVERY_S: u64 = 10;
const TIMELY_TESTS_S: f64 = 30.0;

/// One run of a campaign.
#[derive(Serialize, Deserialize)]
pub(crate) struct RunTask {
    /// The record of the run, without its outcome.
    pub(super) record: RunRecord,
    pub(super) known_failures: KnownFailures,
    /// The time after which no rerun starts.
    pub(super) end: Option<Deadline>,
    /// The time at which a run is stopped, because the budget is long over.
    pub(super) cutoff: Option<Deadline>,
    accepted: Vec<AcceptedFinding>,
    scenario_file: Option<PathBuf>,
    program: Program,
    options: RunOptions,
    seed: Seed,
    clock: ClockMode,
    /// Whether the run is expected to fail. Expected failures are not rerun or shrunk.
    must_fail: bool,
    /// Whether to shrink the run if it fails.
    shrinks: bool,
    /// Whether a table links to the run even if it passes.
    is_example: bool,
    has_own_recovery: bool,
    /// The observations of the baseline, if there is one.
    profile: Option<Profile>,
}

/// Announces a failure before the reruns that diagnose and shrink it.
#[derive(Serialize, Deserialize)]
pub(crate) struct FailureFound;

impl Task for RunTask {
    const KIND: &'static str = "run";
    type Notice = FailureFound;
    /// `None` if the run has reached its cutoff without a failure.
    type Output = Option<RunRecord>;

    /// Executes the run. A new failure is diagnosed, and one that may not replay is repeated.
    fn execute(self, dir: &Path, executor: &mut Executor) -> Result<Self::Output, FatalError> {
        let dir = dir.join(&self.record.id);
        executor.stop_runs_at(self.cutoff.map(Deadline::to_instant));
        let mut run = self.run_or_reuse(&dir, executor)?;
        if run.has_machine_failed() {
            run = self.run_or_reuse(&dir, executor)?;
        }
        if run.verdict == Verdict::Unknown && self.cutoff.is_some_and(Deadline::has_passed) {
            remove_run(&dir)?;
            return Ok(None);
        }

        let mut record = self.to_record(&run);
        let is_unexpected =
            run.verdict == Verdict::Invalid && !self.must_fail && !run.is_interrupted();
        if is_unexpected && record.has_new_failure(&self.accepted) {
            send_notice::<Self>(FailureFound);
        }

        // Without a sandbox, a program can keep files from one run to the next.
        let may_differ = !run.replayable || executor.settings.layers.is_none();
        if is_unexpected && may_differ && !self.end.is_some_and(Deadline::has_passed) {
            let rerun_dir = dir.with_extension("again");
            let rerun = self.run_or_reuse(&rerun_dir, executor)?;
            let is_spoiled =
                rerun.has_machine_failed() || self.cutoff.is_some_and(Deadline::has_passed);
            record.flaky = rerun.verdict != Verdict::Invalid && !is_spoiled;
            remove_run(&rerun_dir)?;
        }

        if is_unexpected && run.replayable && !record.flaky && self.known_failures.is_new(&record) {
            record.diagnosis = Some(self.diagnose(&mut run, &record, &dir, executor)?);
        }

        if run.verdict == Verdict::Valid && !self.is_example && record.late_s.is_none() {
            let mode = ExecutionMode::from(run.time_mode);
            run.replay = test_command(
                &self.program,
                self.seed,
                &self.options,
                mode,
                &dir,
                &executor.settings,
            );
            keep_only_verdict(&dir, &run, &executor.settings)?;
        } else if !self.must_fail {
            // Best effort: `splitbrain report` can regenerate the HTML report.
            let _ = save_html(&CommandOutcome::from_run(&run), &executor.settings);
        }

        executor.check_signal()?;
        if self.shrinks && is_unexpected && !record.flaky && record.has_new_failure(&self.accepted)
        {
            self.shrink(&run, &dir, executor);
        }
        Ok(Some(record))
    }
}

impl RunTask {
    pub(super) fn new(
        request: &CampaignRequest<'_>,
        cell: usize,
        number: u32,
        run: PlannedRun,
    ) -> Self {
        let campaign = &request.plan.campaign;
        let spec = &campaign.cells[cell];
        let retest = request.plan.retests.get(&(cell, number));
        let record = RunRecord {
            cell,
            number,
            drawn_as: retest
                .map(|retest| retest.drawn_as)
                .filter(|&first| first != number),
            plan_hash: run.plan_hash(),
            basis: Some(json!(run.basis).to_string()),
            faults: run.faults().iter().map(ToString::to_string).collect(),
            id: run.id,
            seed: run.seed.to_string(),
            event: run.options.nemesis_after.clone(),
            injection: run.injection,
            pair_count: campaign.pair_count(cell),
            ..RunRecord::default()
        };
        Self {
            record,
            known_failures: KnownFailures::default(),
            end: None,
            cutoff: None,
            accepted: request.manifest.accepted_in(&request.manifest.cells[cell]),
            scenario_file: plan_file::scenario_file(&spec.options, &request.plan.base_dir),
            program: request.programs[cell].clone(),
            options: run.options,
            seed: run.seed,
            clock: request.plan.clock,
            must_fail: spec.control == Some(Verdict::Invalid),
            shrinks: campaign.shrink_failures,
            is_example: run.is_first,
            has_own_recovery: spec.has_own_recovery,
            profile: spec.profile.clone(),
        }
    }

    /// Reruns the failure in `dir`, and adds the result to its verdict.
    fn diagnose(
        &self,
        run: &mut VerdictDocument,
        record: &RunRecord,
        dir: &Path,
        executor: &mut Executor,
    ) -> Result<Diagnosis, FatalError> {
        let has_load_of_baseline =
            record.injection.is_some() || (record.event.is_some() && self.profile.is_some());
        let questions = Questions {
            needs_faults: !has_load_of_baseline || record.effective_faults().is_empty(),
            is_only_late: self.has_own_recovery,
            end: self.end,
        };
        let request = self.to_request(RunLocation::Exact(dir.to_owned()));
        let diagnosis = diagnose(&request, run, &record.faults, questions, executor)?;
        if run.evidence.faults.is_some() {
            write_verdict(dir, run)?;
        }
        Ok(diagnosis)
    }

    /// Shrinks the failure in `dir`. One that cannot be shrunk, as in real time, is kept unchanged.
    fn shrink(&self, run: &VerdictDocument, dir: &Path, executor: &mut Executor) {
        let remaining = self.end.map_or(Duration::MAX, Deadline::remaining);
        let limits = SearchLimits {
            timeout: SHRINK_LIMITS.timeout.min(remaining),
            ..SHRINK_LIMITS
        };
        if !remaining.is_zero()
            && let Ok(recorded) = RecordedRun::open(dir)
            && shrink(&recorded, &self.program, None, limits, executor).is_ok()
        {
            let _ = save_html(&CommandOutcome::from_run(run), &executor.settings);
        }
    }

    pub(super) fn to_request(&self, location: RunLocation) -> RunRequest {
        RunRequest {
            program: self.program.clone(),
            seed: self.seed,
            options: self.options.clone(),
            clock: self.clock,
            location,
            verify: false,
            scenario_file: self.scenario_file.clone(),
            harmless_refusals: self
                .profile
                .iter()
                .flat_map(|profile| profile.refusals.clone())
                .collect(),
        }
    }

    /// Returns the record with the outcome of `run`.
    pub(super) fn to_record(&self, run: &VerdictDocument) -> RunRecord {
        let times = RecoveryTimes::from_checks(&run.checks);
        let are_tests_late = self
            .profile
            .as_ref()
            .is_some_and(|profile| times.tests_s as f64 > profile.work_s + TIMELY_TESTS_S);
        let is_late = times.final_s > TIMELY_RECOVERY_S || are_tests_late;
        RunRecord {
            late_s: (is_late && run.verdict == Verdict::Valid)
                .then_some(times.tests_s + times.final_s),
            coverage: self.measure_coverage(run),
            ..complete_record(self.record.clone(), run)
        }
    }

    fn measure_coverage(&self, run: &VerdictDocument) -> Coverage {
        let faults = fault_count(&run.checks);
        let ends_with_work = self.options.liveness.is_some()
            || resolve_scenario(&self.options)
                .is_ok_and(|scenario| scenario.has_phase(TaskPhase::Final));
        Coverage {
            ops: run.stats.ops.ok,
            faults,
            leader_changes: leader_change_count(&run.checks),
            recoveries: (run.verdict == Verdict::Valid && faults > 0 && ends_with_work).into(),
        }
    }

    /// Executes the run in `dir`, or reuses the verdict of a run that passed there before the
    /// campaign was stopped. The signal that stopped it may be the cause of any other verdict.
    fn run_or_reuse(
        &self,
        dir: &Path,
        executor: &mut Executor,
    ) -> Result<VerdictDocument, FatalError> {
        if !lookup::is_symlink(dir)
            && let Ok(earlier) = read_verdict(dir)
            && earlier.verdict == Verdict::Valid
        {
            return Ok(earlier);
        }

        remove_run(dir)?;
        let request = self.to_request(RunLocation::Exact(dir.to_owned()));
        Ok(executor.block_on(async |stop, settings| {
            run::run(&request, &mut |_| {}, stop, settings).await
        })?)
    }
}

/// Completes the record of a run whose worker returned no result.
pub(super) fn record_worker_failure(planned: RunRecord, error: &WorkerError) -> RunRecord {
    RunRecord {
        verdict: Verdict::Unknown,
        machine_failed: true,
        event: None,
        basis: None,
        symptom: FindingKey::from_kind(ItemCause::MachineOrProgram.as_ref()),
        summary: escape_and_truncate_end(&error.to_string(), MAX_SUMMARY_CHARS),
        ..planned
    }
}

/// Adds the outcome of `run` to its record.
fn complete_record(planned: RunRecord, run: &VerdictDocument) -> RunRecord {
    let shorten = |text: &str| escape_and_truncate_end(text, MAX_SUMMARY_CHARS);
    let shorten_key = |key: FindingKey| FindingKey {
        kind: shorten(&key.kind),
        subject: key.subject.as_deref().map(shorten),
        location: key.location.as_deref().map(shorten),
    };
    let mut anomalies = BTreeMap::new();
    for (key, summary) in run.findings() {
        let summary = match &run.evidence.uncaught {
            Some(error) => format!("{error} {summary}"),
            None => summary,
        };
        anomalies.insert(shorten_key(key), shorten(&summary));
    }
    let symptom = match run.primary_finding() {
        Some(key) if run.verdict == Verdict::Invalid => key,
        _ => FindingKey::from_kind(run.cause()),
    };

    RunRecord {
        verdict: run.verdict,
        effective_faults: find_effective_faults(&planned.faults, run),
        basis: planned.basis.filter(|_| run.verdict == Verdict::Invalid),
        symptom: shorten_key(symptom),
        untested: run.is_untested(),
        machine_failed: run.is_worth_retrying(),
        summary: if run.verdict == Verdict::Valid {
            String::new()
        } else {
            shorten(&run.summary)
        },
        anomalies,
        assertions: workloads::checks::satisfied_assertions(&run.checks),
        event: planned
            .event
            .filter(|_| workloads::checks::has_aimed_fault(&run.checks)),
        wall_ms: (run.stats.wall_s * 1e3) as u64,
        journal_hash: if run.replayable {
            run.journal_hash.clone()
        } else {
            String::new()
        },
        ..planned
    }
}

/// Computes [`RunRecord::effective_faults`].
fn find_effective_faults(enabled: &[String], run: &VerdictDocument) -> Option<Vec<String>> {
    let mut kinds = effective_faults(&run.checks);
    // A failure can end the work that would have shown the effect of its fault.
    let before_failure = run.evidence.faults.iter().flat_map(|faults| &faults.listed);
    kinds.extend(before_failure.map(|fault| fault.kind.as_str()));

    let mut effective = enabled.to_vec();
    effective.retain(|kind| kinds.contains(&kind.as_str()));
    (effective != enabled).then_some(effective)
}

/// Writes the verdict of a passing run, and deletes every other file that its rerun command does
/// not name.
fn keep_only_verdict(
    dir: &Path,
    run: &VerdictDocument,
    settings: &Settings,
) -> Result<(), FatalError> {
    own_command::write(&dir.join(VERDICT_FILE), run, &run.replay, settings)?;
    let kept = [VERDICT_FILE, WORKLOAD_FILE, SCENARIO_FILE];
    Ok(OwnFiles::of_run(dir)?.except(&kept).remove()?)
}
