//! Assigns actual output lines to expected lines.
//!
//! Responses can appear in any order, so they are assigned by a maximum bipartite matching. All
//! other lines must appear in order, so they are assigned by a longest common subsequence of the
//! remaining lines. Where the matching has a choice, it prefers lines that the subsequence cannot
//! use.

/// The actual lines that match one expected line.
#[derive(Debug)]
pub(super) struct Candidates {
    /// Whether the line may appear in any order.
    pub(super) is_unordered: bool,
    /// The indices of the matching lines, in ascending order.
    pub(super) lines: Vec<usize>,
}

/// Returns, for each expected line, the index of the actual line assigned to it. Each actual line
/// is used at most once.
pub(super) fn assign_lines(candidates: &[Candidates], line_count: usize) -> Vec<Option<usize>> {
    let mut assigned = vec![None; candidates.len()];

    let mut contested = vec![false; line_count];
    for entry in candidates.iter().filter(|entry| !entry.is_unordered) {
        for &line in &entry.lines {
            contested[line] = true;
        }
    }
    match_unordered(candidates, &contested, &mut assigned);

    let mut taken = vec![false; line_count];
    for &line in assigned.iter().flatten() {
        taken[line] = true;
    }
    match_in_order(candidates, &taken, &mut assigned);
    assigned
}

/// Computes a maximum matching for the unordered lines with augmenting paths (Kuhn's algorithm).
/// Lines that an ordered line could also use are tried last.
fn match_unordered(candidates: &[Candidates], contested: &[bool], assigned: &mut [Option<usize>]) {
    let mut unmatched = candidates
        .iter()
        .filter(|entry| entry.is_unordered && !entry.lines.is_empty())
        .count();

    let free = (0..contested.len()).filter(|line| !contested[*line]);
    let shared = (0..contested.len()).filter(|line| contested[*line]);
    for line in free.chain(shared) {
        if unmatched == 0 {
            return;
        }
        let mut visited = vec![false; candidates.len()];
        let is_matched = augment(line, candidates, assigned, &mut visited);
        if is_matched {
            unmatched -= 1;
        }
    }
}

/// Searches for an augmenting path from `line`, and reassigns the lines along it. Returns whether
/// there is one.
fn augment(
    line: usize,
    candidates: &[Candidates],
    assigned: &mut [Option<usize>],
    visited: &mut [bool],
) -> bool {
    for (index, entry) in candidates.iter().enumerate() {
        if !entry.is_unordered || visited[index] || entry.lines.binary_search(&line).is_err() {
            continue;
        }
        visited[index] = true;

        let is_free = match assigned[index] {
            None => true,
            Some(other) => augment(other, candidates, assigned, visited),
        };
        if is_free {
            assigned[index] = Some(line);
            return true;
        }
    }
    false
}

/// Assigns the ordered lines by a longest common subsequence with the lines that are not `taken`.
fn match_in_order(candidates: &[Candidates], taken: &[bool], assigned: &mut [Option<usize>]) {
    let rows: Vec<usize> = (0..candidates.len())
        .filter(|&row| !candidates[row].is_unordered)
        .collect();
    let columns: Vec<usize> = (0..taken.len()).filter(|line| !taken[*line]).collect();
    let is_match =
        |i: usize, j: usize| candidates[rows[i]].lines.binary_search(&columns[j]).is_ok();

    // `best[i][j]` is the length of the longest common subsequence of `rows[i..]` and
    // `columns[j..]`.
    let mut best = vec![vec![0_u32; columns.len() + 1]; rows.len() + 1];
    for i in (0..rows.len()).rev() {
        for j in (0..columns.len()).rev() {
            best[i][j] = best[i + 1][j].max(best[i][j + 1]);
            if is_match(i, j) {
                best[i][j] = best[i][j].max(1 + best[i + 1][j + 1]);
            }
        }
    }

    // Follow the table to recover one such subsequence.
    let mut i = 0;
    let mut j = 0;
    while i < rows.len() && j < columns.len() {
        if is_match(i, j) && best[i][j] == 1 + best[i + 1][j + 1] {
            assigned[rows[i]] = Some(columns[j]);
            i += 1;
            j += 1;
        } else if best[i][j] == best[i][j + 1] {
            j += 1;
        } else {
            i += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn candidates(is_unordered: bool, lines: &[usize]) -> Candidates {
        Candidates {
            is_unordered,
            lines: lines.to_vec(),
        }
    }

    #[test]
    fn matching_is_not_greedy() {
        let all = [candidates(true, &[0, 1]), candidates(true, &[0])];
        assert_eq!(assign_lines(&all, 2), [Some(1), Some(0)]);
    }

    #[test]
    fn ordered_lines_keep_their_order() {
        let all = [candidates(false, &[1]), candidates(false, &[0])];
        assert_eq!(assign_lines(&all, 2).iter().flatten().count(), 1);
        let all = [candidates(false, &[0, 1]), candidates(false, &[0, 2])];
        assert_eq!(assign_lines(&all, 3), [Some(0), Some(2)]);
    }

    #[test]
    fn unordered_line_prefers_uncontested_match() {
        let all = [candidates(true, &[0, 1]), candidates(false, &[0])];
        assert_eq!(assign_lines(&all, 2), [Some(1), Some(0)]);
    }

    /// Returns the maximum number of expected lines that can be matched, by exhaustive search.
    /// `used` is a bit set of lines, and ordered lines cannot match before `next_ordered`.
    fn brute_force(candidates: &[Candidates], used: u32, next_ordered: usize) -> usize {
        let Some((entry, rest)) = candidates.split_first() else {
            return 0;
        };

        let mut best = brute_force(rest, used, next_ordered);
        for &line in &entry.lines {
            let bit = 1 << line;
            let is_out_of_order = !entry.is_unordered && line < next_ordered;
            if used & bit != 0 || is_out_of_order {
                continue;
            }
            let next = if entry.is_unordered {
                next_ordered
            } else {
                line + 1
            };
            best = best.max(1 + brute_force(rest, used | bit, next));
        }
        best
    }

    fn arb_candidates(unordered: bool) -> impl Strategy<Value = Vec<Candidates>> {
        let line_set = prop::collection::btree_set(0..6_usize, 0..4);
        prop::collection::vec(line_set, 0..6).prop_map(move |rows| {
            rows.into_iter()
                .map(|matches| Candidates {
                    is_unordered: unordered,
                    lines: matches.into_iter().collect(),
                })
                .collect()
        })
    }

    proptest! {
        #[test]
        fn assignment_has_maximum_size(
            entries in prop_oneof![arb_candidates(true), arb_candidates(false)],
        ) {
            let assigned = assign_lines(&entries, 6);
            let mut used: Vec<_> = assigned.iter().flatten().collect();
            let count = used.len();
            prop_assert_eq!(count, brute_force(&entries, 0, 0));

            used.sort_unstable();
            used.dedup();
            prop_assert_eq!(used.len(), count, "each line is used once");

            for (entry, line) in entries.iter().zip(&assigned) {
                prop_assert!(line.is_none_or(|line| entry.lines.contains(&line)));
            }
        }
    }
}
