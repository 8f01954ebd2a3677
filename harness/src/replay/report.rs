//! The outcome of a replay as text.

use std::fmt::Write;

use super::compare::{Comparison, Divergence};
use super::retest::Retest;
use super::story::seconds;

/// What is known of the two runs besides their journals.
#[derive(Debug, Clone, Default)]
pub struct Circumstances {
    /// The outcome for a program that has changed since the run; `None` if it has not.
    pub retest: Option<Retest>,
    /// Changes of the environment since the run; `None` if the run has no fingerprint.
    pub changes: Option<Vec<String>>,
    /// Observations in the runs that may explain a difference.
    pub remarks: Vec<String>,
    /// The recorded and the new verdict, each as a sentence.
    pub verdicts: Option<(String, String)>,
}

impl Circumstances {
    fn is_same_verdict(&self) -> bool {
        self.verdicts.as_ref().is_none_or(|(was, is)| was == is)
    }
}

/// Whether the replay reproduced the run: the same journal and the same verdict.
#[must_use]
pub fn is_same(comparison: &Comparison, around: &Circumstances) -> bool {
    matches!(comparison, Comparison::Same { .. }) && around.is_same_verdict()
}

/// The outcome as a text of several lines.
#[must_use]
pub fn report(comparison: &Comparison, around: &Circumstances) -> String {
    let mut text = around.retest.map(Retest::headline).unwrap_or_default();
    text += &match comparison {
        Comparison::Same {
            lines,
            hash,
            cut_off,
        } => same(*lines, hash, *cut_off),
        Comparison::Different(divergence) => different(divergence, around.retest.is_some()),
    };
    let same_journal = matches!(comparison, Comparison::Same { .. });
    let same_verdict = around.is_same_verdict();
    if !same_verdict {
        let (was, is) = around.verdicts.clone().unwrap_or_default();
        let _ = write!(
            text,
            "\nThe verdict differs:\n  recorded  {was}\n  replayed  {is}\n"
        );
    }
    if !same_journal || !same_verdict {
        text.push_str(&reasons(around));
    }
    text
}

/// The comparison in a sentence or two, for a table.
#[must_use]
pub fn in_a_sentence(comparison: &Comparison) -> String {
    let divergence = match comparison {
        Comparison::Same { lines, .. } => {
            let lines = grouped(*lines);
            return format!("A second run produced an identical journal ({lines} lines).");
        }
        Comparison::Different(divergence) => divergence,
    };
    let number = grouped(divergence.line);
    let not_the_same = "A second run of the same plan diverged:";
    // Time and description of the line; an unreadable line has no time.
    let parts = |line: &str| match line.split_once("  ") {
        Some((time, what)) => (time.to_owned(), window(what, 0).0),
        None => (String::new(), window(line, 0).0),
    };
    let first = divergence.first.as_deref().map(parts);
    let second = divergence.second.as_deref().map(parts);
    if let (Some((then, what)), Some((again, same))) = (&first, &second)
        && what == same
    {
        return format!(
            "{not_the_same} journal line {number}, `{what}`, occurred at {then} in the first run \
             and at {again} in the second."
        );
    }
    let quoted = |part: Option<(String, String)>| match part {
        Some((_, what)) => format!("`{what}`"),
        None => "missing".to_owned(),
    };
    format!(
        "{not_the_same} journal line {number}, at {}, was {} in the first run and {} in the \
         second.",
        seconds(divergence.time_ns),
        quoted(first),
        quoted(second)
    )
}

fn same(lines: u64, hash: &str, cut_off: bool) -> String {
    let lines = grouped(lines);
    if cut_off {
        return format!(
            "The replay is identical up to the point where the recording ends: {lines} journal \
             lines, hash {hash}.\n"
        );
    }
    format!("The replay is identical: {lines} journal lines, hash {hash}.\n")
}

fn different(divergence: &Divergence, is_expected: bool) -> String {
    let Divergence {
        line,
        time_ns,
        first,
        second,
        about,
        before,
    } = divergence;
    let surprise = if is_expected {
        ""
    } else {
        "The replay diverged. "
    };
    let mut text = format!(
        "{surprise}The first difference is in journal line {}, at {}:\n\n",
        grouped(*line),
        seconds(*time_ns)
    );
    let ended = "(end of journal)".to_owned();
    let first = first.clone().unwrap_or_else(|| ended.clone());
    let second = second.clone().unwrap_or(ended);
    let at = first_difference(&first, &second);
    let (first, column) = window(&first, at);
    let (second, _) = window(&second, at);
    let _ = writeln!(text, "  recorded  {first}\n  replayed  {second}");
    let _ = writeln!(text, "            {}^", " ".repeat(column));
    if !before.is_empty() {
        let _ = writeln!(
            text,
            "\nPreceding events involving {} (identical in both runs):\n",
            about.join(" and ")
        );
        for line in before {
            let _ = writeln!(text, "  {}", window(line, 0).0);
        }
    }
    text
}

fn reasons(around: &Circumstances) -> String {
    let mut text = String::new();
    match &around.changes {
        None => text.push_str(
            "\nThe run has no environment.json, so changes to the environment cannot be \
             detected.\n",
        ),
        Some(changes) if changes.is_empty() => text.push_str(
            "\nNo change to the environment was detected. The program may depend on something \
             that\nvirtual time does not control, or this may be a bug in Splitbrain.\n",
        ),
        Some(changes) => {
            text.push_str("\nChanges since the run was recorded:\n");
            for change in changes {
                let _ = writeln!(text, "  - {change}");
            }
        }
    }
    if !around.remarks.is_empty() {
        text.push_str("\nWarnings from the run:\n");
        for remark in &around.remarks {
            let _ = writeln!(text, "  - {remark}");
        }
    }
    text
}

/// Length of the common prefix of two texts, in characters.
fn first_difference(a: &str, b: &str) -> usize {
    a.chars().zip(b.chars()).take_while(|(x, y)| x == y).count()
}

/// Maximum number of characters shown of a line.
const WIDTH: usize = 150;

/// Cuts a long text to a window around the character `at`; also returns its column there.
fn window(text: &str, at: usize) -> (String, usize) {
    let length = text.chars().count();
    if length <= WIDTH {
        return (text.to_owned(), at);
    }
    // The beginning contains time and sender; keep it unless the difference is far away.
    if at < WIDTH - 20 {
        let shown: String = text.chars().take(WIDTH).collect();
        return (format!("{shown} ..."), at);
    }
    const HEAD: usize = 50;
    const BEFORE: usize = 40;
    let head: String = text.chars().take(HEAD).collect();
    let shown: String = text.chars().skip(at - BEFORE).take(WIDTH - HEAD).collect();
    let more = if at - BEFORE + WIDTH - HEAD < length {
        " ..."
    } else {
        ""
    };
    (format!("{head} ... {shown}{more}"), HEAD + 5 + BEFORE)
}

/// Formats a number with commas between thousands.
fn grouped(n: u64) -> String {
    let digits = n.to_string();
    let mut text = String::new();
    for (i, digit) in digits.chars().enumerate() {
        if i > 0 && (digits.len() - i).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}
