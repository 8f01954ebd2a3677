//! Finds the failing tests that may assume a fast machine.
//!
//! The control is the same schedule with shorter stalls. If the test passes there, its failure
//! may need a thread to be slow. That is no proof, because stalls also reorder the threads.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use checker::Verdict;
use checker::report::{AnomalyKind, CheckResult, Control};
use results::{RunDir, VerdictDocument};

use super::{Rerun, Trial};
use crate::error::FatalError;
use crate::program::sandbox_policy::ScratchDir;
use crate::run::RunRequest;
use crate::workers::{Executor, Task};

/// The values of `max_stall` that are tried.
const STALL_LIMITS_MS: [u32; 4] = [1, 8, 64, 512];

/// The two limits on stalls between which a test starts to fail.
struct Threshold {
    passing_ms: u32,
    failing_ms: u32,
}

/// Marks those failures of `run` that need a long stall. Takes up to four reruns.
pub(super) fn mark_assumptions(
    request: &RunRequest,
    run: &mut VerdictDocument,
    longest_stall_ms: u32,
    executor: &mut Executor,
) -> Result<(), FatalError> {
    let sites = run
        .checks
        .iter()
        .flat_map(|check| &check.anomalies)
        // A race is a bug at any speed.
        .filter(|anomaly| anomaly.kind != AnomalyKind::DataRace)
        .flat_map(|anomaly| &anomaly.site);
    let mut undecided: BTreeSet<String> = sites.map(|site| site.name.clone()).collect();

    let mut thresholds = BTreeMap::new();
    for (index, limit_ms) in STALL_LIMITS_MS.into_iter().enumerate() {
        if undecided.is_empty() || limit_ms >= longest_stall_ms {
            break;
        }
        let mut plan = request.to_plan()?;
        plan.options.max_stall = Some(limit_ms);
        let trial = Rerun::new(plan, &request.program)
            .execute(ScratchDir::create(&executor.settings)?.path(), executor)?;
        if !trial.is_complete {
            return Ok(());
        }

        undecided.retain(|name| has_passed(&trial, name));
        let next_ms = STALL_LIMITS_MS.get(index + 1).copied().unwrap_or(u32::MAX);
        for name in &undecided {
            let threshold = Threshold {
                passing_ms: limit_ms,
                failing_ms: next_ms.min(longest_stall_ms),
            };
            thresholds.insert(name.clone(), threshold);
        }
    }

    if !thresholds.is_empty() {
        for check in &mut run.checks {
            annotate(check, &thresholds);
        }
        run.conclude();
        RunDir::open(Path::new(&run.run_dir))?.write_verdict(run)?;
    }
    Ok(())
}

fn has_passed(trial: &Trial, name: &str) -> bool {
    let test_runs = trial.checks.iter().flat_map(|check| &check.test_run);
    let mut tests = test_runs.flat_map(|run| &run.tests);
    trial.verdict == Verdict::Valid || tests.any(|test| test.has_passed() && test.id() == name)
}

fn annotate(check: &mut CheckResult, thresholds: &BTreeMap<String, Threshold>) {
    for index in 0..check.anomalies.len() {
        let Some(site) = &check.anomalies[index].site else {
            continue;
        };
        let Some(&Threshold {
            passing_ms,
            failing_ms,
        }) = thresholds.get(&site.name)
        else {
            continue;
        };
        check.anomalies[index].control = Some(Control::NeedsStallMs(failing_ms));
        let message = format!(
            "The seed fails if a thread can stall for {failing_ms} ms, and passes with \
             {passing_ms} ms. The test may depend on the speed of threads, or on their order. \
             To avoid long stalls, pass --option max_stall=1ms."
        );
        check.add_note(index, &message);
    }
}
