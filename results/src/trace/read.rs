//! Reads a trace from the files of a run, in one pass over each.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Read;
use std::path::Path;

use checker::EventKind;
use serde::Deserialize;
use serde_json::value::RawValue;

use super::model::{Fault, Finding, Message, Op, Step, Trace};
use crate::document::VerdictDocument;
use crate::quote::{shorten_bytes, strip_ansi};
use crate::run_dir::{
    JournalEvent, JournalLine, MAX_RECORD_BYTES, RunDir, RunDirError, open_regular,
};

/// The bodies of all messages share this number of bytes; one of the evidence may have more.
const BODIES_BYTES: u64 = 16 << 20;
const EVIDENCE_BYTES: usize = 20_000;
/// The logs of all nodes share this number of bytes.
const LOGS_BYTES: u64 = 4 << 20;
/// Maximum number of characters of a value in an operation.
const VALUE_CHARS: usize = 60;

/// How much of a long run is read.
#[derive(Debug, Clone, Copy)]
pub enum Extent {
    /// What a page can hold.
    Page,
    /// What other viewers can.
    Export,
}

/// What is shown of a line of the history. Values stay text: a read may have thousands of elements.
#[derive(Deserialize)]
struct OpLine<'a> {
    index: u64,
    time: u64,
    process: u64,
    #[serde(rename = "type")]
    kind: EventKind,
    f: String,
    #[serde(borrow)]
    key: Option<&'a RawValue>,
    #[serde(borrow)]
    value: &'a RawValue,
    node: Option<String>,
    message: Option<u64>,
}

/// The messages that are kept: those near the evidence, the beginning and the end.
struct Windows {
    centres: BTreeSet<u64>,
    radius: u64,
    body_bytes: usize,
}

impl Windows {
    fn of(run: &VerdictDocument, most: u64) -> Self {
        let count = run.stats.messages.all;
        let anomalies = run.checks.iter().flat_map(|check| &check.anomalies);
        let centres: BTreeSet<u64> = anomalies
            .flat_map(|one| one.messages.clone())
            .chain([0, count])
            .collect();
        Self {
            radius: if count <= most {
                most
            } else {
                most / 2 / centres.len() as u64
            },
            body_bytes: ((BODIES_BYTES / count.clamp(1, most)) as usize).clamp(100, EVIDENCE_BYTES),
            centres,
        }
    }

    fn has(&self, id: u64) -> bool {
        self.centres
            .range(id.saturating_sub(self.radius)..=id.saturating_add(self.radius))
            .next()
            .is_some()
    }
}

impl Trace {
    /// Reads a run. Lines that cannot be understood are left out.
    ///
    /// # Errors
    /// When its journal cannot be read.
    pub fn read(dir: &RunDir, run: &VerdictDocument, extent: Extent) -> Result<Self, RunDirError> {
        let windows = Windows::of(
            run,
            match extent {
                Extent::Page => 200_000,
                Extent::Export => 2_000_000,
            },
        );
        let names: Vec<String> = run.nodes.iter().map(|node| node.id.clone()).collect();
        let log = |id: &String| {
            log_of(
                &dir.stderr_path(&id.replace('/', "")),
                LOGS_BYTES / names.len() as u64,
            )
        };
        let mut trace = Self {
            logs: names.iter().map(log).collect(),
            node_count: names.len(),
            names,
            ..Self::default()
        };
        let mut journal = dir.read_journal()?;
        while let Some(text) = journal.next_line()? {
            let is_kept = JournalLine::message_id_of(text).is_none_or(|id| windows.has(id));
            if is_kept && let Ok(line) = JournalLine::parse(text) {
                let is_evidence = line.id.is_some_and(|id| windows.centres.contains(&id));
                trace.take(
                    &line,
                    if is_evidence {
                        EVIDENCE_BYTES
                    } else {
                        windows.body_bytes
                    },
                );
            }
        }
        trace.left_out = run
            .stats
            .messages
            .all
            .saturating_sub(trace.messages.len() as u64);
        // A cluster without clients of ours has no history.
        if let Ok(mut history) = dir.read_history() {
            let mut pending = BTreeMap::new();
            while let Some(text) = history.next_line()? {
                if let Ok(line) = serde_json::from_slice::<OpLine>(text) {
                    trace.take_op(line, &mut pending, &windows);
                }
            }
        }
        for anomaly in run
            .failed_checks()
            .into_iter()
            .flat_map(|check| &check.anomalies)
        {
            let finding = trace.with_evidence(Finding {
                kind: anomaly.kind.clone(),
                summary: anomaly.summary.clone(),
                lines: anomaly.ops.iter().map(|index| index + 1).collect(),
                messages: anomaly.messages.clone(),
                ..Finding::default()
            });
            trace.findings.push(finding);
        }
        Ok(trace)
    }

    fn number(&mut self, name: Option<&str>) -> usize {
        let name = name.unwrap_or_default();
        if self.numbers.is_empty() {
            self.numbers.extend(self.names.iter().cloned().zip(0..));
        }
        self.numbers.get(name).copied().unwrap_or_else(|| {
            self.numbers.insert(name.to_owned(), self.names.len());
            self.names.push(name.to_owned());
            self.names.len() - 1
        })
    }

    pub(super) fn take(&mut self, line: &JournalLine<'_>, body_bytes: usize) -> Option<()> {
        let why = checker::run::display_text(line.why.as_deref().unwrap_or_default());
        let why = shorten_bytes(why.as_bytes(), 300);
        let about = match line.event {
            JournalEvent::Send => {
                let body = line.body.map_or("", |body| body.get());
                let (src, dest) = (
                    self.number(line.src.as_deref()),
                    self.number(line.dest.as_deref()),
                );
                let (kind, mut kept) = (
                    kind_of(body),
                    body[..body.floor_char_boundary(body_bytes)].to_owned(),
                );
                kept.extend((kept.len() < body.len()).then_some('…'));
                self.messages.push(Message {
                    id: line.id?,
                    src,
                    dest,
                    kind,
                    body: kept,
                });
                self.messages.len() - 1
            }
            JournalEvent::Deliver | JournalEvent::Drop => self
                .messages
                .binary_search_by_key(&line.id?, |message| message.id)
                .ok()?,
            JournalEvent::Node => self.number(line.src.as_deref()),
            JournalEvent::Fault => match why.strip_suffix(" (ends)") {
                Some(text) => {
                    let at = self.faults.iter().rposition(|fault| fault.text == text)?;
                    self.faults[at].end_us = Some(line.time / 1000);
                    at
                }
                None => {
                    let text = why.trim_end_matches(" (begins)").to_owned();
                    self.faults.push(Fault {
                        text,
                        begin_us: line.time / 1000,
                        end_us: None,
                    });
                    self.faults.len() - 1
                }
            },
        };
        self.steps.push(Step {
            time_ns: line.time,
            event: line.event,
            about,
            why,
        });
        Some(())
    }

    fn take_op(&mut self, line: OpLine<'_>, pending: &mut BTreeMap<u64, usize>, windows: &Windows) {
        let shown = |value: &RawValue| shorten_bytes(value.get().as_bytes(), VALUE_CHARS);
        if line.kind != EventKind::Invoke {
            if let Some(op) = pending.remove(&line.process).map(|at| &mut self.ops[at]) {
                op.end = Some((line.index + 1, line.kind));
                (op.times_ns[1], op.messages[1], op.values[1]) =
                    (line.time, line.message, shown(line.value));
            }
        } else if line.message.is_none_or(|id| windows.has(id)) {
            pending.insert(line.process, self.ops.len());
            self.ops.push(Op {
                line: line.index + 1,
                times_ns: [line.time; 2],
                messages: [line.message, None],
                process: format!("{} on {}", line.process, line.node.unwrap_or_default()),
                key: line.key.map(shown).unwrap_or_default(),
                f: line.f,
                values: [shown(line.value), String::new()],
                ..Op::default()
            });
        }
    }
}

fn kind_of(body: &str) -> String {
    #[derive(Deserialize)]
    struct Head {
        r#type: String,
    }
    serde_json::from_str::<Head>(body).map_or_else(
        |_| "?".to_owned(),
        |head| shorten_bytes(head.r#type.as_bytes(), 40),
    )
}

/// The beginning of a log, each line with the time that the file beside it has for its offset.
pub(crate) fn log_of(path: &Path, most_bytes: u64) -> Vec<(u64, String)> {
    let read = |path: &Path, most_bytes: u64| {
        let mut bytes = Vec::new();
        // What cannot be read is shown as empty.
        let _ = open_regular(path, MAX_RECORD_BYTES)
            .and_then(|file| file.take(most_bytes).read_to_end(&mut bytes));
        bytes
    };
    let (log, times) = (
        read(path, most_bytes),
        read(&path.with_extension("times"), LOGS_BYTES),
    );
    let times = String::from_utf8_lossy(&times);
    let mut times = times
        .lines()
        .filter_map(|line| {
            let (offset, time_ns) = line.split_once(' ')?;
            Some((offset.parse::<usize>().ok()?, time_ns.parse::<u64>().ok()?))
        })
        .peekable();
    let (mut lines, mut offset, mut time_us) = (Vec::new(), 0, 0);
    for line in log.split_inclusive(|byte| *byte == b'\n') {
        while let Some((_, time_ns)) = times.next_if(|(from, _)| *from <= offset) {
            time_us = time_ns / 1000;
        }
        offset += line.len();
        let line = strip_ansi(&String::from_utf8_lossy(line.trim_ascii_end()));
        lines.push((time_us, shorten_bytes(line.as_bytes(), 1000)));
    }
    if log.len() as u64 == most_bytes {
        lines.push((
            time_us,
            "[truncated: see the run directory for the full log]".to_owned(),
        ));
    }
    lines
}
