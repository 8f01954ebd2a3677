//! Lists the scores that a command has changed.

use std::collections::BTreeMap;

use checker::formatting::pluralize;
use results::document::{ClassDocument, Submission};
use results::quote::escape_control;

/// Returns a line for each row of `class` whose score differs from that in `earlier`, after a
/// heading. Returns `None` if there are none.
pub(super) fn describe_changes(earlier: &ClassDocument, class: &ClassDocument) -> Option<String> {
    // The name of a row changes when its student first submits, or gets a roster.
    let mut by_key = BTreeMap::new();
    for row in earlier.submissions.iter().filter(|row| row.is_finished()) {
        by_key.extend(keys(row).map(|key| (key, row)));
    }

    let mut lines = Vec::new();
    for row in &class.submissions {
        let mut known_rows = Vec::from_iter(keys(row).filter_map(|key| by_key.get(key)));
        // The members of a group may have had different scores.
        known_rows.sort_by_key(|known| known.grade.score() == row.grade.score());
        if let Some(known) = known_rows.first()
            && known.grade.score() != row.grade.score()
        {
            let label = row.label();
            let [before, after] = [*known, row].map(describe_score);
            lines.push(format!("  {}: {before} -> {after}", escape_control(&label)));
        }
    }

    let heading = format!("Changed: {}", pluralize(lines.len(), "score"));
    (!lines.is_empty()).then(|| format!("{heading}\n{}", lines.join("\n")))
}

fn keys(row: &Submission) -> impl Iterator<Item = &String> {
    let ids = row.students.iter().map(|student| &student.id);
    ids.chain([&row.name]).chain(&row.merged)
}

fn describe_score(row: &Submission) -> String {
    match row.grade.score() {
        Some(points) => format!("{points} of {}", row.grade.max_points),
        None if row.is_missing() => "not submitted".to_owned(),
        None => "not graded".to_owned(),
    }
}
