//! Levels and violations in the words of clients.

use crate::words::counted;
use checker::levels::{Level, Staleness};

/// What a level is called in a sentence.
fn phrase(level: Level) -> String {
    match level {
        Level::Linearizable => "linearizability".to_owned(),
        Level::Regular => "quorum visibility".to_owned(),
        Level::Sequential | Level::Causal | Level::Eventual => {
            format!("{} consistency", level.word())
        }
        other => other.word().replace('-', " "),
    }
}

/// The highest level held.
pub(super) fn linearizable(required: Level) -> String {
    let enough = match required {
        Level::Linearizable => "",
        _ => ", which is stronger than required",
    };
    format!("The store was linearizable{enough}: every read returned the latest write.")
}

/// Levels that hold, levels that do not and why, and levels of which it is not known and why.
pub(super) fn levels(
    held: &[Level],
    (broken, why): (&[Level], Option<String>),
    (open, lacking): (&[Level], Option<String>),
) -> String {
    let mut parts = Vec::new();
    if !held.is_empty() {
        parts.push(format!("{} {}", all(held), verb(held, "holds", "hold")));
    }
    if !broken.is_empty() {
        let does = verb(broken, "does not hold", "do not hold");
        parts.push(format!("{} {does}", all(broken)));
    }
    if !open.is_empty() {
        let why = lacking.map_or_else(String::new, |why| format!(" ({why})"));
        parts.push(format!("{} could not be checked{why}", all(open)));
    }
    let sentences = parts.iter().map(|part| capital(part) + ".");
    sentences.chain(why).collect::<Vec<_>>().join(" ")
}

fn verb<'a>(levels: &[Level], one: &'a str, many: &'a str) -> &'a str {
    match levels {
        [level] if !phrase(*level).ends_with('s') => one,
        _ => many,
    }
}

fn all(levels: &[Level]) -> String {
    let names: Vec<String> = levels.iter().map(|level| phrase(*level)).collect();
    checker::listed(&names)
}

fn capital(text: &str) -> String {
    let mut chars = text.chars();
    let first = chars.next().map(|c| c.to_ascii_uppercase());
    first.into_iter().chain(chars).collect()
}

/// How stale reads were, if any was.
pub(super) fn staleness(staleness: &Staleness) -> Option<String> {
    if staleness.stale_reads == 0 {
        return None;
    }
    let (reads, stale) = (staleness.reads, staleness.stale_reads);
    let versions = staleness.versions.max;
    let ms = staleness.behind_ns.max as f64 / 1e6;
    Some(format!(
        "{stale} of {reads} reads returned a stale value, lagging by at most {} and {ms:.0} ms.",
        counted(versions, "version")
    ))
}

/// What may be the cause when a level does not hold although another one does.
pub(super) fn cause(required: Level, is_regular: bool) -> &'static str {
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
    fn levels_are_told_with_the_reason() {
        let held = [Level::Regular, Level::MonotonicReads];
        let why = Some("Op 3 read nothing.".to_owned());
        assert_eq!(
            levels(&held, (&[Level::Linearizable], why), (&[], None)),
            "Quorum visibility and monotonic reads hold. Linearizability does not hold. Op 3 read \
             nothing."
        );
        assert_eq!(
            levels(
                &[Level::Regular],
                (&[], None),
                (&[Level::Eventual], Some("too short".into()))
            ),
            "Quorum visibility holds. Eventual consistency could not be checked (too short)."
        );
    }
}
