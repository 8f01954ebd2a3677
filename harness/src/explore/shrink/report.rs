//! Formats the result of shrinking.

use checker::formatting::pluralize;
use results::VerdictDocument;
use results::render::{Style, render_list, wrap_to_terminal};
use serde_json::{Value, json};

use super::{PlanSize, Shrinker, StepSummary};
use crate::plan::{Plan, PlannedFault, Trigger, Until};

/// Formats the table of shrinking steps, the summary and the remaining faults. `complete` is
/// whether the search ended by itself.
#[must_use]
pub fn format_report(shrinker: &Shrinker, complete: bool, style: Style) -> String {
    let cells =
        |row: StepSummary| vec![row.step.to_owned(), row.from, row.to, row.runs.to_string()];
    let rows: Vec<Vec<String>> = shrinker.step_summaries().into_iter().map(cells).collect();
    format!(
        "{}\n{}{}",
        render_list(&["step", "from", "to", "runs"], &rows, style),
        wrap_to_terminal(&format_summary(shrinker, complete), style),
        format_remaining_faults(shrinker.best()),
    )
}

/// Formats the faults of a plan, one per line. Returns an empty string if there are none.
fn format_remaining_faults(plan: &Plan) -> String {
    let seconds = |ns: u64| format!("{:.3} s", ns as f64 / 1e9);
    let line = |f: &PlannedFault| {
        let begin = match &f.trigger {
            Trigger::After(it) => format!("after {}", pluralize(it.count, "response")),
            Trigger::Sync { number, .. } if f.begin_ns == 0 => format!("sync {number}"),
            Trigger::Sync { number, .. } => format!("sync {number} after {}", seconds(f.begin_ns)),
            Trigger::Message(_) => format!("a rare message after {}", seconds(f.begin_ns)),
            Trigger::Packet { number, .. } => format!("packet {number}"),
            Trigger::Task(_) => "the start of a task".to_owned(),
            Trigger::Recovery { .. } => "the final phase".to_owned(),
            Trigger::Boot | Trigger::MainPhase => seconds(f.begin_ns),
        };
        let end = match &f.until {
            Until::After(it) => format!("after {}", pluralize(it.count, "response")),
            Until::TaskEnds => "its end".to_owned(),
            Until::RunEnds => "the end".to_owned(),
            Until::Elapsed if matches!(f.trigger, Trigger::After(_)) => {
                format!("{} later", seconds(f.end_ns))
            }
            Until::Recovery
                if matches!(
                    f.trigger,
                    Trigger::Sync { .. } | Trigger::Message(_) | Trigger::Packet { .. }
                ) =>
            {
                format!("{} later", seconds(f.end_ns - f.begin_ns))
            }
            Until::Elapsed | Until::Recovery => seconds(f.end_ns),
        };
        format!("  {begin} to {end}  {}\n", plan.fault_spec(f))
    };
    let lines: String = plan.faults.iter().map(line).collect();
    match lines.is_empty() {
        true => lines,
        false => format!(
            "\nRemaining faults (times are relative to the start of the workload):\n{lines}"
        ),
    }
}

fn format_summary(shrinker: &Shrinker, complete: bool) -> String {
    let (from, to) = shrinker.sizes();
    let runs = pluralize(shrinker.run_count(), "run");
    let end = if complete {
        "."
    } else {
        ". The search reached --max-runs or --timeout, so a smaller run may exist."
    };
    if from == to {
        return format!("Found nothing smaller than the original ({from}) in {runs}{end}");
    }
    format!("Shrunk from ({from}) to ({to}) in {runs}{end}")
}

/// Builds the contents of `shrink.json`.
#[must_use]
pub fn to_json(shrinker: &Shrinker, verdict: &VerdictDocument) -> Value {
    let size = |s: PlanSize| {
        json!({
            "operations": s.operations, "faults": s.faults, "nodes": s.nodes,
            "time_limit_s": s.time_limit_s,
        })
    };
    let row = |r: StepSummary| json!({"step": r.step, "from": r.from, "to": r.to, "runs": r.runs});
    let (from, to) = shrinker.sizes();
    json!({
        "schema": "splitbrain/shrink/1",
        "from": size(from),
        "to": size(to),
        "runs": shrinker.run_count(),
        "tried": shrinker.step_summaries().into_iter().map(row).collect::<Vec<_>>(),
        "replay": verdict.replay,
        "run_dir": verdict.run_dir,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::explore::shrink::TrialOutcome;
    use crate::plan::echo_options;
    use workloads::RunOptions;
    use workloads::fault::Fault;
    use workloads::random::Seed;

    #[test]
    fn summary_reports_reduction_and_limits() {
        let options = RunOptions {
            nemesis: vec![Fault::Kill],
            time_limit: 4.0,
            nemesis_interval: 4.0,
            ..echo_options()
        };
        let plan =
            Plan::generate(vec!["node".to_owned()], Seed(3), options).expect("valid options");
        let mut shrinker = Shrinker::new(plan, vec![(0, 0), (1, 0)]);
        insta::assert_snapshot!(format_summary(&shrinker, true));
        assert!(shrinker.shrink(|_, _| Some(TrialOutcome::NotReproduced)));
        let faults = format_remaining_faults(shrinker.best());
        assert!(faults.contains("Remaining faults"), "{faults}");
        assert_eq!(
            format_remaining_faults(&shrinker.best().with_faults(Vec::new())),
            ""
        );
        let mut shrinker = Shrinker::new(shrinker.best().clone(), vec![(0, 0), (1, 0)]);
        let once = |_: &Plan, state: &Shrinker| {
            (state.run_count() == 0).then(|| TrialOutcome::Reproduced(vec![(0, 0)]))
        };
        assert!(!shrinker.shrink(once));
        insta::assert_snapshot!(format_summary(&shrinker, false));
    }
}
