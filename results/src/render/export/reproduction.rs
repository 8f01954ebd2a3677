//! Describes a failed run in Markdown, for a maintainer who does not have Splitbrain.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use checker::formatting::{format_seconds, pluralize};
use checker::history::EventKind;
use checker::report::Anomaly;
use workloads::Event;
use workloads::event::{NodeEvent, NodeEventKind};
use workloads::fault::Fault;

use super::markdown::{code_block, escape_markdown};
use crate::document::{EvidenceOp, Setup, VerdictDocument};
use crate::run_dir::RunDir;
use crate::timeline::{Entry, Timeline};

/// Limit on the listed events other than operations.
const MAX_EVENTS: usize = 24;

/// The number of file operations that are shown before, and after, the disk fails.
const CONTEXT_LINES: usize = 8;

/// Returns the sections that say how to reproduce a failure, or `None` if its recording is gone.
pub(super) fn reproduction_section(run: &VerdictDocument) -> Option<String> {
    let setup = run.evidence.setup.as_ref()?;
    let anomaly = VerdictDocument::primary_failure(&run.checks)?
        .anomalies
        .first()?;
    let dir = RunDir::open(run.run_dir.as_ref()).ok()?;
    let ids = Vec::from_iter(run.nodes.iter().map(|node| node.id.clone()));

    let mut story = Story::new(run, anomaly);
    for entry in Timeline::open(&dir, &ids).ok()?.map_while(Result::ok) {
        story.on_entry(&entry);
    }
    Some(setup_section(setup, &dir) + &story.into_markdown(run, anomaly))
}

fn setup_section(setup: &Setup, dir: &RunDir) -> String {
    let mut facts = setup.versions.clone();
    if let Ok(environment) = dir.read_environment() {
        for file in &environment.program {
            facts.push(format!(
                "{} with the BLAKE3 hash {}",
                file.path,
                file.describe()
            ));
        }
        facts.push(format!(
            "Found with Splitbrain {}, a fault injection tool.",
            environment.harness.version
        ));
    }
    facts.extend(setup.assumptions.clone());

    let mut text = "\n### Setup\n\n".to_owned();
    for fact in facts {
        text += &format!("- {}\n", escape_markdown(&fact));
    }
    let commands = code_block(setup.commands.iter().flat_map(|command| command.lines()));
    text += &format!("\nThe processes and their commands:\n\n{commands}");
    for (path, contents) in &setup.files {
        text += &format!(
            "\n{} on the first node:\n\n{}",
            escape_markdown(path),
            code_block(contents.lines())
        );
    }
    text
}

/// The events that lead to an anomaly.
#[derive(Default)]
struct Story {
    /// The time of the anomaly's first operation.
    start_ns: Option<u64>,
    /// The time after which nothing matters.
    end_ns: u64,
    ops: Vec<(u64, String)>,
    events: VecDeque<(u64, String)>,
    omitted_events: usize,
    faults: BTreeSet<Fault>,
    /// The latest file operations of each process.
    recent_lines: BTreeMap<String, VecDeque<String>>,
    excerpt: Option<Excerpt>,
}

/// The file operations of a process around a failure of its disk.
struct Excerpt {
    process: String,
    time_ns: u64,
    lines: Vec<String>,
}

impl Story {
    fn new(run: &VerdictDocument, anomaly: &Anomaly) -> Self {
        let ops = Vec::from_iter(
            anomaly
                .ops
                .iter()
                .filter_map(|&index| run.evidence.op(index)),
        );
        let end_time = |op: &&EvidenceOp| op.end.as_ref().map_or(u64::MAX, |end| end.time);
        Self {
            start_ns: ops.iter().map(|op| op.time).min(),
            end_ns: ops.iter().map(end_time).max().unwrap_or(u64::MAX),
            ops: ops.iter().map(|op| (op.time, describe_op(op))).collect(),
            ..Self::default()
        }
    }

    fn on_entry(&mut self, entry: &Entry) {
        let time_ns = entry.time_ns();
        match entry {
            _ if time_ns > self.end_ns => {}
            Entry::Event(event @ Event::Fault(fault)) => {
                self.faults.insert(fault.spec.kind);
                self.push_event(time_ns, event.to_string());
            }
            Entry::Event(Event::Node(event)) => self.on_node_event(event),
            Entry::Output(line) if line.stream == "disk" => {
                self.push_line(&line.process, time_ns, &line.text);
            }
            _ => {}
        }
    }

    fn on_node_event(&mut self, event: &NodeEvent) {
        let is_disk_failure = match &event.kind {
            NodeEventKind::LostChanges { .. } => true,
            NodeEventKind::DiskFault(hit) => !hit.is_text_log,
            NodeEventKind::Starting(2..)
            | NodeEventKind::Exited(_)
            | NodeEventKind::RecoveryCheck => false,
            _ => return,
        };
        let description = event.describe();
        self.push_event(event.time_ns, format!("{}: {description}", event.node));

        // The excerpt shows the first failure after the first operation, or else the last one.
        let is_settled = self
            .excerpt
            .as_ref()
            .is_some_and(|excerpt| self.has_started(excerpt.time_ns));
        if is_disk_failure && !is_settled {
            let lines = self
                .recent_lines
                .get(&*event.node)
                .cloned()
                .unwrap_or_default();
            self.excerpt = Some(Excerpt {
                process: event.node.to_string(),
                time_ns: event.time_ns,
                lines: lines.into(),
            });
        }
        self.push_line(&event.node, event.time_ns, &format!("({description})"));
    }

    fn has_started(&self, time_ns: u64) -> bool {
        self.start_ns.is_some_and(|start_ns| time_ns >= start_ns)
    }

    /// Keeps the events around the first operation, or else the last ones.
    fn push_event(&mut self, time_ns: u64, text: String) {
        self.events.push_back((time_ns, text));
        if self.events.len() > MAX_EVENTS {
            self.omitted_events += 1;
            let (early_ns, _) = self.events[MAX_EVENTS / 4];
            if self.has_started(early_ns) {
                self.events.pop_back();
            } else {
                self.events.pop_front();
            }
        }
    }

    fn push_line(&mut self, process: &str, time_ns: u64, text: &str) {
        let line = format!("{}  {text}", format_seconds(time_ns));
        if let Some(excerpt) = &mut self.excerpt
            && excerpt.process == process
            && excerpt.lines.len() < 2 * CONTEXT_LINES
        {
            excerpt.lines.push(line.clone());
        }

        let recent = self.recent_lines.entry(process.to_owned()).or_default();
        recent.push_back(line);
        if recent.len() > CONTEXT_LINES {
            recent.pop_front();
        }
    }

    fn into_markdown(self, run: &VerdictDocument, anomaly: &Anomaly) -> String {
        let mut text = "\n### Steps to reproduce\n\n1. Start the processes.".to_owned();
        let requests = Vec::from_iter(
            run.stats
                .by_f
                .iter()
                .map(|(f, counts)| format!("{} {f}", counts.invoked)),
        );
        if !requests.is_empty() {
            text += &format!(
                " Clients send requests throughout ({}).",
                escape_markdown(&requests.join(", "))
            );
        }

        let mut steps = self.ops;
        steps.extend(self.events);
        steps.sort_by_key(|(time_ns, _)| *time_ns);
        for ((time_ns, step), number) in steps.iter().zip(2..) {
            text += &format!(
                "\n{number}. At {}, {}.",
                format_seconds(*time_ns),
                escape_markdown(step)
            );
        }
        if self.omitted_events > 0 {
            text += &format!(
                "\n\nThe list leaves out {}.",
                pluralize(self.omitted_events, "other event")
            );
        }
        text += &format!("\n\n**Result:** {}\n", escape_markdown(&anomaly.details()));

        if let Some(Excerpt { process, lines, .. }) = self.excerpt {
            text += &format!(
                "\nThe file operations of {} around the fault:\n\n{}",
                escape_markdown(&process),
                code_block(lines.iter().map(String::as_str))
            );
        }
        for fault in self.faults {
            text += &format!(
                "\nTo cause the fault `{fault}` by hand, {}.\n",
                fault.definition().by_hand
            );
        }
        text
    }
}

fn describe_op(op: &EvidenceOp) -> String {
    let mut request = op.f.clone();
    for argument in op
        .key
        .iter()
        .chain([&op.value])
        .filter(|argument| *argument != "null")
    {
        request += &format!(" {argument}");
    }
    let outcome = match &op.end {
        Some(end) if end.kind == EventKind::Ok && end.value == op.value => "succeeds".to_owned(),
        Some(end) if end.kind == EventKind::Ok => format!("returns {}", end.value),
        Some(end) if end.kind == EventKind::Fail => "fails".to_owned(),
        _ => "has an unknown outcome".to_owned(),
    };
    let node = op.node.as_deref().unwrap_or("a node");
    format!(
        "a client sends \"{request}\" to {node} (op {}), which {outcome}",
        op.index + 1
    )
}
