//! Builds the result document of `splitbrain blame` and its terminal report.

use std::collections::VecDeque;
use std::path::Path;

use checker::formatting::{format_seconds, pluralize};
use results::RunDir;
use results::document::{BlameDocument, BlameFinding, BlamePoint, BlameRise};
use results::quote::escape_and_truncate_end;
use results::render::{Style, render_list, wrap_to_terminal};
use results::run_dir::{JournalLine, RunDirError};
use workloads::Event;

use super::{Baseline, Finding, NarrowingSearch, Tally};

/// Number of journal lines that are shown before and after a turning point.
const CONTEXT_LINES: usize = 5;
/// Number of deliveries, drops and messages that are shown at each end of a long turning point.
const EDGE_LINES: usize = 6;
/// Maximum length of a journal line.
const MAX_LINE_CHARS: usize = 200;

/// The outcomes of all continuations.
pub(crate) struct Samples {
    pub(crate) narrowing: NarrowingSearch,
    pub(crate) other_failures: u32,
    pub(crate) discarded: u32,
    /// Whether the search finished, without being stopped by a limit or a signal.
    pub(crate) is_complete: bool,
}

/// Builds the result document for the run in `dir`.
pub(crate) fn to_document(baseline: &Baseline, samples: &Samples, dir: &Path) -> BlameDocument {
    let NarrowingSearch {
        search,
        tolerance_ns,
        initial_tally,
        ..
    } = &samples.narrowing;
    let tallies = search.tallies();
    let point = |id: u64| BlamePoint {
        message: (id < baseline.end()).then_some(id),
        time_ns: baseline.time_ns(id),
        runs: tallies[&id].runs,
        failures: tallies[&id].failures,
    };
    let (finding, rise) = match samples.narrowing.finding() {
        Finding::TurningPoint(first, last) => (BlameFinding::TurningPoint, Some((first, last))),
        Finding::Gradual(first, last) => (BlameFinding::Gradual, Some((first, last))),
        Finding::LikelyFromStart => (BlameFinding::LikelyFromStart, None),
        Finding::Inconclusive => (BlameFinding::Inconclusive, None),
    };
    let mut document = BlameDocument {
        schema: BlameDocument::SCHEMA.to_owned(),
        finding,
        summary: String::new(),
        failure: baseline.failure.to_string(),
        violation_ns: baseline.violation_ns(),
        deadline_ns: baseline.deadline_ns(*tolerance_ns),
        tolerance_ns: *tolerance_ns,
        rise: rise.map(|(first, last)| BlameRise {
            before: point(first),
            after: point(last),
        }),
        points: tallies.keys().copied().map(point).collect(),
        other_failures: samples.other_failures,
        discarded: samples.discarded,
        complete: samples.is_complete,
        run_dir: dir.to_string_lossy().into_owned(),
    };
    if let (Some(Tally { runs, failures }), Some(ns)) = (initial_tally, tolerance_ns) {
        document.summary = format!(
            "Counting every failure shows no turning point ({failures} of {runs} continuations \
             fail), so only failures within {} of the original one are counted. ",
            format_seconds(*ns)
        );
    }
    document.summary += &summarize(&document);
    document
}

fn summarize(blame: &BlameDocument) -> String {
    let share = |point: &BlamePoint| {
        let BlamePoint { failures, runs, .. } = point;
        format!(
            "{failures} of {runs} continuations fail ({:.0}%)",
            point.percent()
        )
    };
    let place = |point: &BlamePoint| match (point.message, format_seconds(point.time_ns)) {
        (Some(id), time) => format!("message {id} ({time})"),
        (None, time) => format!("the end of the run ({time})"),
    };
    match (blame.finding, &blame.rise, blame.points.first()) {
        (BlameFinding::TurningPoint, Some(BlameRise { before, after }), _) => {
            let violation = match blame.violation_ns {
                Some(ns) if ns <= after.time_ns => {
                    " The violation is detected at this same point.".to_owned()
                }
                Some(ns) => format!(" The violation is detected at {}.", format_seconds(ns)),
                None => String::new(),
            };
            format!(
                "The turning point is between {} and {}. Before it, {}. After it, {}.{violation}",
                place(before),
                place(after),
                share(before),
                share(after)
            )
        }
        (_, Some(BlameRise { before, after }), _) => format!(
            "No clear turning point: the failure rate rises over a long part of the run. From {}, \
             {}. From {}, {}.",
            place(before),
            share(before),
            place(after),
            share(after)
        ),
        (BlameFinding::LikelyFromStart, _, Some(first)) => format!(
            "No turning point: the failure is likely from the start. From {}, {}.",
            place(first),
            share(first)
        ),
        _ if blame.complete => "No clear turning point: no two points differ clearly.".to_owned(),
        _ => "No clear turning point was found before the search stopped.".to_owned(),
    }
}

/// Formats the finding, the journal around a turning point, and the basis of the numbers.
pub(crate) fn format(
    blame: &BlameDocument,
    dir: &RunDir,
    style: Style,
) -> Result<String, RunDirError> {
    let details = match (blame.finding, blame.rise) {
        (BlameFinding::TurningPoint, Some(rise)) => Excerpt::read(dir, rise)?.format(),
        (BlameFinding::LikelyFromStart, _) => {
            let run = results::quote::shell_quote(&blame.run_dir);
            format!(
                "The bug needs no rare event, so examine the failure itself:\n  \
                 splitbrain debug {run}\n  splitbrain shrink {run}\n"
            )
        }
        _ => {
            let row = |point: &BlamePoint| {
                vec![
                    point.message.map_or("end".to_owned(), |id| id.to_string()),
                    format_seconds(point.time_ns),
                    format!("{} of {}", point.failures, point.runs),
                ]
            };
            let rows: Vec<_> = blame.points.iter().map(row).collect();
            render_list(&["message", "time", "failed"], &rows, style)
        }
    };
    let summary = wrap_to_terminal(&blame.summary, style);
    let basis = wrap_to_terminal(&format_basis(blame), style);
    Ok(format!("{summary}\n{details}\n{basis}"))
}

fn format_basis(blame: &BlameDocument) -> String {
    let runs: u32 = blame.points.iter().map(|point| point.runs).sum();
    let end = blame.deadline_ns.map_or("the end".to_owned(), |ns| {
        format!("{} (--horizon)", format_seconds(ns))
    });
    let runs = pluralize(runs, "continuation");
    let mut text = format!("Ran {runs}, and counted failures until {end}.");
    if blame.other_failures > 0 {
        let count = blame.other_failures;
        text.push_str(&format!(
            " {count} failed in another way and did not count as failing."
        ));
    }
    if blame.discarded > 0 {
        let count = blame.discarded;
        text.push_str(&format!(
            " Another {count} hit a limit or did not replay exactly, and did not count."
        ));
    }
    if !blame.complete {
        text.push_str(" The search was stopped early by --max-runs, --timeout or a signal.");
    }
    text
}

/// The part of the journal around a turning point.
#[derive(Default)]
struct Excerpt {
    /// The faults that are active when the turning point starts.
    faults: Vec<String>,
    before: VecDeque<String>,
    /// The lines within the turning point, and whether each is about a fault or a node.
    within: Vec<(String, bool)>,
    after: Vec<String>,
}

impl Excerpt {
    fn read(dir: &RunDir, rise: BlameRise) -> Result<Self, RunDirError> {
        let (mut excerpt, mut journal) = (Self::default(), dir.read_journal()?);
        let (mut has_started, mut has_ended) = (false, false);
        while excerpt.after.len() < CONTEXT_LINES
            && let Some(JournalLine { event, .. }) = journal.next_parsed()?
        {
            let id = match &event {
                Event::Message(message) => Some(message.id),
                _ => None,
            };
            let sends = |point: BlamePoint| id.is_some() && id == point.message;
            has_started |= sends(rise.before);
            let text = escape_and_truncate_end(&event.to_string(), MAX_LINE_CHARS);
            let text = format!("{}  {text}", format_seconds(event.time_ns()));
            if has_ended || event.time_ns() > rise.after.time_ns {
                excerpt.after.push(text);
            } else if has_started {
                excerpt.within.push((text, id.is_none()));
                has_ended = sends(rise.after);
            } else {
                excerpt.track_fault(&event);
                excerpt.before.push_back(text);
                if excerpt.before.len() > CONTEXT_LINES {
                    excerpt.before.pop_front();
                }
            }
        }
        Ok(excerpt)
    }

    fn track_fault(&mut self, event: &Event) {
        if let Event::Fault(fault) = event {
            let text = escape_and_truncate_end(&fault.spec.to_string(), MAX_LINE_CHARS);
            self.faults.retain(|active| *active != text);
            self.faults.extend(fault.is_start.then_some(text));
        }
    }

    /// Formats the lines, and marks those within the turning point. In the middle of a long turning
    /// point, only faults and node events are shown.
    fn format(&self) -> String {
        let fault = |text| format!("Active fault: {text}");
        let mut lines: Vec<String> = self.faults.iter().map(fault).collect();
        lines.extend(self.before.iter().map(|text| format!("  {text}")));
        let middle = EDGE_LINES..self.within.len().saturating_sub(EDGE_LINES);
        for (index, (text, is_event)) in self.within.iter().enumerate() {
            let is_shown = *is_event || !middle.contains(&index);
            lines.push(format!("> {}", if is_shown { text } else { "..." }));
        }
        lines.extend(self.after.iter().map(|text| format!("  {text}")));
        lines.dedup_by(|line, previous| line == previous && line == "> ...");
        lines.join("\n") + "\n"
    }
}
