//! Formats the result of shrinking.

use checker::formatting::pluralize;
use engine::plan::{Plan, PlannedFault, Trigger, Until};
use results::VerdictDocument;
use results::render::{Style, render_list, wrap_to_terminal};
use serde_json::{Value, json};

use super::runner::ShrunkRun;
use super::{PlanSize, Shrinker, StepSummary};

/// Formats the table of shrinking steps, the summary and the remaining faults.
pub(crate) fn format_report(shrunk: &ShrunkRun, style: Style) -> String {
    let shrinker = &shrunk.shrinker;
    let mut summary = format_summary(shrinker, shrunk.is_complete);
    if let Some(outcome) = shrunk.without_faults {
        summary += &format!(" {}", outcome.describe());
    }

    let cells =
        |row: StepSummary| vec![row.step.to_owned(), row.from, row.to, row.runs.to_string()];
    let rows: Vec<Vec<String>> = shrinker.step_summaries().into_iter().map(cells).collect();
    format!(
        "{}\n{}{}",
        render_list(&["step", "from", "to", "runs"], &rows, style),
        wrap_to_terminal(&summary, style),
        format_remaining_faults(shrinker.best()),
    )
}

/// Formats the faults of a plan, one per line. Returns an empty string if there are none.
fn format_remaining_faults(plan: &Plan) -> String {
    if plan.faults.is_empty() {
        return String::new();
    }

    let mut text =
        "\nRemaining faults (times are relative to the start of the workload):\n".to_owned();
    for fault in &plan.faults {
        let start = describe_start(fault);
        let end = describe_end(fault);
        text += &format!("  {start} to {end}\n    {}\n", plan.fault_spec(fault));
    }
    text
}

/// Describes the time or the event at which a fault starts.
fn describe_start(fault: &PlannedFault) -> String {
    let time = format_time(fault.begin_ns);
    match &fault.trigger {
        Trigger::After(responses) => format!("after {}", pluralize(responses.count, "response")),
        Trigger::Sync { number, .. } if fault.begin_ns == 0 => format!("sync {number}"),
        Trigger::Sync { number, .. } => format!("sync {number} after {time}"),
        Trigger::Message(_) => format!("a rare message after {time}"),
        Trigger::Packet { number, .. } => format!("packet {number}"),
        Trigger::Task(_) => "the start of a task".to_owned(),
        Trigger::Recovery { .. } => "the final phase".to_owned(),
        Trigger::Boot | Trigger::MainPhase => time,
    }
}

/// Describes the time or the event at which a fault ends.
fn describe_end(fault: &PlannedFault) -> String {
    match (&fault.until, &fault.trigger) {
        (Until::After(responses), _) => format!("after {}", pluralize(responses.count, "response")),
        (Until::TaskEnds, _) => "its end".to_owned(),
        (Until::RunEnds, _) => "the end".to_owned(),
        (Until::Elapsed, Trigger::After(_)) => format!("{} later", format_time(fault.end_ns)),
        (Until::Recovery, Trigger::Sync { .. } | Trigger::Message(_) | Trigger::Packet { .. }) => {
            format!("{} later", format_time(fault.end_ns - fault.begin_ns))
        }
        _ if fault.aim.event.is_some() => {
            format!("{} later", format_time(fault.end_ns - fault.begin_ns))
        }
        (Until::Elapsed | Until::Recovery, _) => format_time(fault.end_ns),
    }
}

/// Formats a time in seconds, with three decimals.
fn format_time(time_ns: u64) -> String {
    format!("{:.3} s", time_ns as f64 / 1e9)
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
    let steps: Vec<Value> = shrinker
        .step_summaries()
        .iter()
        .map(|row| json!({"step": row.step, "from": row.from, "to": row.to, "runs": row.runs}))
        .collect();
    let (from, to) = shrinker.sizes();
    json!({
        "schema": "splitbrain/shrink/1",
        "from": size_to_json(from),
        "to": size_to_json(to),
        "runs": shrinker.run_count(),
        "tried": steps,
        "replay": verdict.replay,
        "run_dir": verdict.run_dir,
    })
}

/// Converts a size to its form in `shrink.json`.
fn size_to_json(size: PlanSize) -> Value {
    json!({
        "operations": size.operations,
        "faults": size.faults,
        "nodes": size.nodes,
        "time_limit_s": size.time_limit_s,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rerun::shrink::Miss;
    use crate::rerun::shrink::tests::trace;
    use workloads::RunOptions;
    use workloads::fault::Fault;
    use workloads::random::Seed;

    #[test]
    fn summary_reports_reduction_and_limits() {
        let options = RunOptions {
            nemesis: vec![Fault::Kill],
            time_limit: 4.0,
            nemesis_interval: 4.0,
            workload: "echo".to_owned(),
            ..RunOptions::default()
        };
        let plan =
            Plan::generate(vec!["node".to_owned()], Seed(3), options).expect("valid options");

        let mut shrinker = Shrinker::new(plan, trace(vec![(0, 0), (1, 0)]));
        insta::assert_snapshot!(format_summary(&shrinker, true));

        assert!(shrinker.shrink(&mut |_, _| Some(Err(Miss::Passed))));
        let faults = format_remaining_faults(shrinker.best());
        assert!(faults.contains("Remaining faults"), "{faults}");
        assert_eq!(
            format_remaining_faults(&shrinker.best().with_faults(Vec::new())),
            ""
        );

        let mut shrinker = Shrinker::new(shrinker.best().clone(), trace(vec![(0, 0), (1, 0)]));
        let mut cancel_after_one_run =
            |_: &Plan, state: &Shrinker| (state.run_count() == 0).then(|| Ok(trace(vec![(0, 0)])));
        assert!(!shrinker.shrink(&mut cancel_after_one_run));
        insta::assert_snapshot!(format_summary(&shrinker, false));
    }
}
