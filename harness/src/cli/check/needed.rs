//! What budget would have been needed, as far as that can be said.

use checker::judge::Undecided;
use checker::search::Exhausted;

use super::args::CheckArgs;

/// More than this many seconds or megabytes is reported as too much: 12 days, or a terabyte.
const TOO_MUCH: u64 = 1_000_000;

/// What held the search up, and what to try next. A budget is called enough only where the search
/// got on evenly; what comes behind a hard place is unknown.
pub(super) fn describe(args: &CheckArgs, undecided: &Undecided) -> String {
    let (flag, given, next) = match undecided.lacking {
        Exhausted::Time | Exhausted::Steps => {
            let given = args.timeout.unwrap_or_default().max(1);
            ("--timeout", given, given.saturating_mul(10).max(60))
        }
        Exhausted::Memory => {
            let given = (args.memory as u64).max(1);
            ("--memory", given, given.saturating_mul(8).max(1024))
        }
        Exhausted::Room => {
            return "More time or memory will not help. Record a history with fewer concurrent \
                 clients."
                .to_owned();
        }
    };
    let (explored, events) = (undecided.explored as u64, undecided.events as u64);
    if let Some(place) = undecided.standstill.filter(|place| place.open > 1) {
        return format!(
            "The search stalled at a point with {} pending operations, each of which can double \
             the work. The required limit cannot be estimated. Try {flag} {next}.",
            place.open
        );
    }
    if explored == 0 || undecided.standstill.is_some() {
        return format!("The required limit cannot be estimated. Try {flag} {next}.");
    }
    // Twice as much, because memory grows in such steps.
    let enough = given
        .saturating_mul(events)
        .saturating_mul(2)
        .div_ceil(explored);
    let enough = if enough > TOO_MUCH {
        "the search may be too large for any machine".to_owned()
    } else {
        format!("{flag} {enough} should be enough")
    };
    format!(
        "The search covered the first {explored} of {events} events. If the remaining events are \
         similar, {enough}."
    )
}
