//! The names that a teacher or a student has given, which start or end with an ID.

use crate::grade::class::table::StudentTable;

/// The characters between a student's ID and the rest of a file's name.
const SEPARATORS: [char; 4] = ['_', '-', ' ', '.'];

/// Returns the row of the only student whose ID is at the start of `name`, or at its end before any
/// extensions. If one ID extends another, as `ann.lee` does `ann`, the longer one counts.
pub(super) fn find(name: &str, table: &StudentTable) -> Option<usize> {
    let separators = || name.match_indices(SEPARATORS).map(|(offset, _)| offset);
    let mut ends = separators().chain([name.len()]).rev();
    let first = ends.find_map(|end| table.find_any(&name[..end]));

    let stem = name.split('.').next().unwrap_or(name);
    let mut starts = separators().take_while(|offset| *offset < stem.len());
    let last = starts.find_map(|offset| table.find_any(&stem[offset + 1..]));

    match (first, last) {
        (Some(first), Some(last)) if first != last => None,
        _ => first.or(last),
    }
}
