//! User-facing descriptions of consistency levels and violations.

use checker::Level;
use checker::formatting::{format_list, pluralize};
use checker::report::Staleness;

/// Returns the name of a level as a noun phrase.
fn level_name(level: Level) -> String {
    match level {
        Level::Linearizable => "linearizability".to_owned(),
        Level::Regular => "quorum visibility".to_owned(),
        Level::Sequential | Level::Causal | Level::Eventual => {
            format!("{} consistency", level.as_str())
        }
        other => other.as_str().replace('-', " "),
    }
}

/// Returns the summary for a linearizable history.
pub(super) fn describe_linearizable(required: Level) -> String {
    let suffix = match required {
        Level::Linearizable => "",
        _ => ", which is stronger than required",
    };
    format!("The store was linearizable{suffix}: every read returned the latest write.")
}

/// Describes the levels that hold, are violated or could not be checked, with an explanation for
/// the last two groups.
pub(super) fn describe_levels(
    held: &[Level],
    (violated, explanation): (&[Level], Option<String>),
    (unknown, unknown_reason): (&[Level], Option<String>),
) -> String {
    let mut parts = Vec::new();
    // The first sentence becomes the headline of the HTML report.
    if !violated.is_empty() {
        let does = verb_form(violated, "does not hold", "do not hold");
        parts.push(format!("{} {does}", format_levels(violated)));
    }
    if !held.is_empty() {
        parts.push(format!(
            "{} {}",
            format_levels(held),
            verb_form(held, "holds", "hold")
        ));
    }
    if !unknown.is_empty() {
        let reason = unknown_reason.map_or_else(String::new, |why| format!(" ({why})"));
        parts.push(format!(
            "{} could not be checked{reason}",
            format_levels(unknown)
        ));
    }
    let sentences = parts.iter().map(|part| capitalize(part) + ".");
    sentences.chain(explanation).collect::<Vec<_>>().join(" ")
}

fn verb_form<'a>(levels: &[Level], singular: &'a str, plural: &'a str) -> &'a str {
    match levels {
        [level] if !level_name(*level).ends_with('s') => singular,
        _ => plural,
    }
}

fn format_levels(levels: &[Level]) -> String {
    let names: Vec<String> = levels.iter().map(|level| level_name(*level)).collect();
    format_list(&names)
}

fn capitalize(text: &str) -> String {
    let mut chars = text.chars();
    let first = chars.next().map(|c| c.to_ascii_uppercase());
    first.into_iter().chain(chars).collect()
}

/// Describes how stale the reads were. Returns `None` if no read was stale.
pub(super) fn describe_staleness(staleness: &Staleness) -> Option<String> {
    if staleness.stale_reads == 0 {
        return None;
    }
    let (reads, stale) = (staleness.reads, staleness.stale_reads);
    let versions = staleness.version_lag.max;
    let ms = staleness.time_lag_ns.max as f64 / 1e6;
    Some(format!(
        "{stale} of {reads} reads returned a stale value, lagging by at most {} and {ms:.0} ms.",
        pluralize(versions, "version")
    ))
}

/// Returns the likely causes of a violation of `required`, with a leading space. The string is
/// empty if no cause is known.
pub(super) fn possible_causes(required: Level, is_regular: bool) -> &'static str {
    match (required, is_regular) {
        (_, false) => {
            " Possible causes: a write is acknowledged before W replicas have it, a read queries \
             too few replicas (W + R must exceed N), or a partitioned replica responds without a \
             quorum."
        }
        (Level::Linearizable, true) => {
            " Possible cause: a read returns a value that too few replicas have. The node must \
             write the value back to a quorum before responding."
        }
        _ => "",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn level_summary_includes_reason() {
        let held = [Level::Regular, Level::MonotonicReads];
        let explanation = Some("Op 3 read nothing.".to_owned());
        insta::assert_snapshot!(
            describe_levels(&held, (&[Level::Linearizable], explanation), (&[], None)),
            @"Linearizability does not hold. Quorum visibility and monotonic reads hold. Op 3 read \
              nothing."
        );
        insta::assert_snapshot!(
            describe_levels(
                &[Level::Regular],
                (&[], None),
                (&[Level::Eventual], Some("too short".into()))
            ),
            @"Quorum visibility holds. Eventual consistency could not be checked (too short)."
        );
    }
}
