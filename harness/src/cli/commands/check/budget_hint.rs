//! Estimates the time or memory limit that an undecided search would need.

use checker::Exhausted;
use checker::report::UndecidedObject;

use super::args::CheckArgs;

/// The largest value of `--timeout` (in seconds, about 12 days) or `--search-memory` (in MiB, a
/// terabyte) that is worth suggesting.
const MAX_SUGGESTED_LIMIT: u64 = 1_000_000;

/// Returns a message that explains why the search did not finish and suggests a higher limit.
///
/// The required limit is extrapolated only if the search made steady progress. If it stalled, the
/// cost of the remaining events is unknown.
pub(super) fn suggest_limit(args: &CheckArgs, undecided: &UndecidedObject) -> String {
    let (flag, limit, next_try) = match undecided.exhausted {
        Exhausted::Time | Exhausted::Steps => {
            let limit = args.timeout().unwrap_or_default().as_secs().max(1);
            ("--timeout", limit, limit.saturating_mul(10).max(60))
        }
        Exhausted::Memory => {
            let limit = (args.search_memory as u64).max(1);
            ("--search-memory", limit, limit.saturating_mul(8).max(1024))
        }
    };

    let explored = undecided.explored_events as u64;
    let events = undecided.total_events as u64;
    if let Some(hotspot) = undecided.hotspot
        && hotspot.pending_ops > 1
    {
        return format!(
            "The search stalled at a point with {} pending operations, each of which can double \
             the work. The required limit cannot be estimated. Try {flag} {next_try}.",
            hotspot.pending_ops
        );
    }

    if explored == 0 || undecided.hotspot.is_some() {
        return format!("The required limit cannot be estimated. Try {flag} {next_try}.");
    }

    // Extrapolate linearly, then double the result, because memory grows by doubling.
    let estimate = limit
        .saturating_mul(events)
        .saturating_mul(2)
        .div_ceil(explored);
    let advice = if estimate > MAX_SUGGESTED_LIMIT {
        "the search may be too large for any machine".to_owned()
    } else {
        format!("{flag} {estimate} should be enough")
    };

    format!(
        "The search covered the first {explored} of {events} events. If the remaining events are \
         similar, {advice}."
    )
}
