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

    let mut takers = vec![Vec::new(); contested.len()];
    for (index, entry) in candidates.iter().enumerate() {
        if entry.is_unordered {
            for &line in &entry.lines {
                takers[line].push(index);
            }
        }
    }

    let mut visited_from = vec![None; candidates.len()];
    let free = (0..contested.len()).filter(|line| !contested[*line]);
    let shared = (0..contested.len()).filter(|line| contested[*line]);
    for line in free.chain(shared) {
        if unmatched == 0 {
            return;
        }
        let is_matched = augment(line, line, &takers, assigned, &mut visited_from);
        if is_matched {
            unmatched -= 1;
        }
    }
}

/// Continues the search for an augmenting path from `start` at `line`, and reassigns the lines
/// along it. Returns whether there is one. `takers` has the expected lines that each line matches.
fn augment(
    start: usize,
    line: usize,
    takers: &[Vec<usize>],
    assigned: &mut [Option<usize>],
    visited_from: &mut [Option<usize>],
) -> bool {
    for &index in &takers[line] {
        if visited_from[index] == Some(start) {
            continue;
        }
        visited_from[index] = Some(start);

        let is_free = match assigned[index] {
            None => true,
            Some(other) => augment(start, other, takers, assigned, visited_from),
        };
        if is_free {
            assigned[index] = Some(line);
            return true;
        }
    }
    false
}

/// Assigns the ordered lines by a longest common subsequence with the lines that are not `taken`.
/// Only the matching pairs are visited (Hunt and Szymanski, 1977).
fn match_in_order(candidates: &[Candidates], taken: &[bool], assigned: &mut [Option<usize>]) {
    // `last_starts[k]` is the last line at which a subsequence of length `k + 1` can start.
    let mut last_starts: Vec<usize> = Vec::new();
    // For each expected line, its matches with the length of the subsequence that starts there.
    let mut starts = vec![Vec::new(); candidates.len()];
    for (row, entry) in candidates.iter().enumerate().rev() {
        if entry.is_unordered {
            continue;
        }
        for &line in entry.lines.iter().filter(|line| !taken[**line]) {
            // An earlier line of this row has only changed entries that do not exceed this one.
            let rest = last_starts.partition_point(|start| *start > line);
            starts[row].push((line, rest + 1));
            match last_starts.get_mut(rest) {
                Some(start) => *start = line,
                None => last_starts.push(line),
            }
        }
    }

    let mut remaining = last_starts.len();
    let mut first_free = 0;
    for (row, matches) in starts.iter().enumerate() {
        let next = matches
            .iter()
            .find(|&&(line, length)| line >= first_free && length >= remaining);
        if let Some(&(line, _)) = next.filter(|_| remaining > 0) {
            assigned[row] = Some(line);
            first_free = line + 1;
            remaining -= 1;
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
