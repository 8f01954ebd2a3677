//! Reports the faults that were shorter or more frequent than requested.

use checker::formatting::format_seconds;

use crate::options::RunOptions;
use crate::timeline::FaultTimeline;
use crate::workload::scenario::{FaultEnd, Scenario};

/// The lateness of a timer in real time that does not count as shortening a fault.
const TOLERANCE_NS: u64 = 20_000_000;

/// Returns a sentence with a leading space for each requested time that the run did not provide.
pub(super) fn describe(
    scenario: &Scenario,
    options: &RunOptions,
    faults: &FaultTimeline,
) -> String {
    let durations_ns = |table| {
        faults
            .windows()
            .iter()
            .filter(|window| window.is_planned())
            .filter(move |window| window.spec.table == table && !window.spec.is_final)
            .map(|window| faults.duration_ns(window))
    };
    let is_shorter =
        |actual_ns: u64, wanted_s: f64| actual_ns + TOLERANCE_NS < (wanted_s * 1e9) as u64;

    let mut text = String::new();
    for (table, fault) in scenario.faults.iter().enumerate() {
        if let FaultEnd::Seconds(for_s) = fault.end
            && let Some(actual_ns) = durations_ns(Some(table)).min()
            && is_shorter(actual_ns, for_s)
        {
            text += &format!(
                " Warning: [[fault]] number {} was shortened from {for_s} s to {}.",
                table + 1,
                format_seconds(actual_ns)
            );
        }
    }

    if let Some(wanted_s) = options.nemesis_duration
        && let Some(actual_ns) = durations_ns(None).max()
        && is_shorter(actual_ns, wanted_s)
    {
        text += &format!(
            " Warning: the longest fault lasted {}, shorter than `nemesis_duration` \
             ({wanted_s} s).",
            format_seconds(actual_ns)
        );
    }
    if !text.is_empty() {
        text += " Faults end with the test, or at --time-limit.";
    }

    let interval_s = options.effective_nemesis_interval();
    let is_chosen = options
        .nemesis_interval
        .total_cmp(&RunOptions::default().nemesis_interval)
        .is_ne();
    if is_chosen && interval_s < options.nemesis_interval && durations_ns(None).next().is_some() {
        text += &format!(
            " `nemesis_interval` was shortened to {interval_s} s, a quarter of the time limit."
        );
    }
    text
}
