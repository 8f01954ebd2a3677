//! `progress`: nodes start, answer, and go on answering after the last fault was healed.

use std::collections::BTreeMap;

use checker::run::{Anomaly, CheckResult, Findings, OpError, Operation};

use super::problems::ProblemLog;
use crate::Event;
use crate::event::{MessageStep, NodeEventKind};
use crate::monitor::Monitor;
use crate::operations::Required;
use crate::options::RunOptions;
use crate::problem::Judge;
use crate::words::counted;
use crate::workload::Workload;

/// A run in which nothing was acknowledged says nothing, and never passes.
#[derive(Debug)]
pub(super) struct Progress {
    required: Vec<Required>,
    problems: ProblemLog,
    /// Whether any node has answered `init`.
    any_ready: bool,
    /// Whether the run was stopped from outside: then no node is to blame for what is missing.
    cut_short: bool,
    invoked: u64,
    by_f: BTreeMap<String, Tally>,
    finals: BTreeMap<String, FinalTally>,
    /// Whether `--without progress` was given. A run that tested nothing is then `unknown`.
    is_skipped: bool,
    any_fault: bool,
    /// Messages that nodes sent to nodes.
    between_nodes: u64,
}

/// Messages between nodes for each operation at which nodes may have no time left to answer.
const BUSY_PER_OP: u64 = 500;

/// How the operations of one kind ended.
#[derive(Debug, Default)]
struct Tally {
    asked: u64,
    ok: u64,
    errors: BTreeMap<String, u64>,
    /// The first operation that was not acknowledged, as evidence.
    first: Option<Anomaly>,
}

/// How a node did in the final phase.
#[derive(Debug, Default)]
struct FinalTally {
    asked: u64,
    ok: u64,
    /// By client: its last final operation, if the node did not answer it, and the error if the
    /// node said that it cannot answer at present.
    unanswered: BTreeMap<u64, (u64, Option<OpError>)>,
    last: u64,
}

impl Progress {
    const NAME: &str = "progress";

    pub(super) fn new(workload: &Workload, options: &RunOptions) -> Self {
        Self {
            required: workload.required(),
            problems: ProblemLog::new(Judge::Progress),
            any_ready: false,
            cut_short: false,
            invoked: 0,
            by_f: BTreeMap::new(),
            finals: BTreeMap::new(),
            is_skipped: !options.has_check(Self::NAME),
            any_fault: false,
            between_nodes: 0,
        }
    }

    fn on_complete(&mut self, op: &Operation) {
        let name = op.completion.error.as_ref().map(|e| e.name.as_str());
        let tally = self.by_f.entry(op.invocation.f.clone()).or_default();
        tally.ok += u64::from(op.is_ok());
        if let Some(name) = name {
            *tally.errors.entry(name.to_owned()).or_default() += 1;
            let evidence = || Anomaly::new("no-answer", "").with_op(op);
            tally.first.get_or_insert_with(evidence);
        }
        // What was cut off by the end of the run was not given the time to answer.
        if op.invocation.is_final && name != Some("interrupted") {
            let node = self.finals.entry(op.invocation.node.clone()).or_default();
            node.on_complete(op);
        }
    }

    /// The operations that this run cannot do without and that were never acknowledged.
    fn never_acknowledged(&self) -> Findings {
        let mut findings = Findings::new();
        for Required { f, kind, .. } in &self.required {
            let tally = self.by_f.get(*f).filter(|tally| tally.ok == 0);
            if let Some(tally) = tally.filter(|tally| !self.faults_explain(tally)) {
                findings.add(|| tally.no_answer(kind));
            }
        }
        findings
    }

    /// Whether faults may be why nothing of a kind was acknowledged: a right program is unavailable
    /// as long as they leave it no majority.
    fn faults_explain(&self, tally: &Tally) -> bool {
        let unavailable = [
            "timeout",
            "temporarily-unavailable",
            "node-down",
            "node-lost",
        ];
        let mut errors = tally.errors.keys();
        self.any_fault && tally.ok == 0 && errors.all(|name| unavailable.contains(&name.as_str()))
    }

    /// What was not tested, because faults kept it from being acknowledged.
    fn never_available(&self) -> Option<String> {
        let is_it = |one: &&Required| {
            let tally = self.by_f.get(one.f);
            tally.is_some_and(|tally| self.faults_explain(tally))
        };
        Some(format!(
            "Not tested: no {} was ever acknowledged, possibly because of the faults. Run without \
             --nemesis to find out.",
            self.required.iter().find(is_it)?.kind
        ))
    }

    /// What was not tested, because an operation that this run cannot do without was never issued.
    /// Where something else is wrong that is its consequence; otherwise it is no node's fault.
    fn never_asked(&self) -> Option<String> {
        if !self.any_ready && self.invoked == 0 {
            return Some("Not tested: no node became ready.".to_owned());
        }
        let lacking = self.required.iter();
        let mut lacking = lacking.filter(|one| !self.by_f.contains_key(one.f));
        let kinds: Vec<&str> = lacking.clone().map(|one| one.kind).collect();
        let why = match lacking.next()?.waits_for {
            Some(name) => format!(
                "The request needs a value for {{{name}}}, but no response \
                provided one."
            ),
            None => "Increase the rate or the time limit.".to_owned(),
        };
        Some(format!(
            "Not tested: no {} request was ever sent. {why}",
            kinds.join(" or ")
        ))
    }

    /// The nodes that did not answer in the end.
    fn silent(&self) -> Findings {
        let mut findings = Findings::new();
        for (node, tally) in &self.finals {
            if let Some((kind, text)) = tally.complaint(node) {
                findings.add(|| {
                    let text = format!("{text}{}.{}", self.although_healed(), self.busy());
                    let mut anomaly = Anomaly::new(kind, text);
                    anomaly.ops = match tally.unanswered.len() {
                        0 => vec![tally.last],
                        _ => tally.unanswered.values().map(|(op, _)| *op).collect(),
                    };
                    anomaly.nodes.push(node.clone());
                    anomaly
                });
            }
        }
        findings
    }

    fn although_healed(&self) -> &'static str {
        if self.any_fault {
            ", even after all faults had healed"
        } else {
            ""
        }
    }

    /// What may keep nodes from answering.
    fn busy(&self) -> String {
        let per_op = self.between_nodes / self.invoked.max(1);
        if per_op < BUSY_PER_OP {
            return String::new();
        }
        format!(
            " The nodes exchanged {per_op} messages per operation, which may have overloaded \
             them. Do not forward a message twice or respond to a response."
        )
    }
}

impl Tally {
    fn no_answer(&self, kind: &str) -> Anomaly {
        let errors: Vec<String> = self
            .errors
            .iter()
            .map(|(name, count)| format!("{count} {name}"))
            .collect();
        let text = format!(
            "No {kind} was ever acknowledged ({} sent: {}). Check that the program handles {kind} \
             and responds to every request.",
            self.asked,
            errors.join(", "),
        );
        Anomaly {
            summary: text,
            ..self
                .first
                .clone()
                .unwrap_or_else(|| Anomaly::new("no-answer", ""))
        }
    }
}

impl FinalTally {
    fn on_complete(&mut self, op: &Operation) {
        let Operation {
            invocation,
            completion,
        } = op;
        self.asked += 1;
        self.last = invocation.index;
        self.ok += u64::from(op.is_ok());
        if op.is_answered() {
            self.unanswered.clear();
        } else {
            let has_reply = completion.message.is_some();
            let error = completion.error.clone().filter(|_| has_reply);
            self.unanswered
                .insert(invocation.process, (invocation.index, error));
        }
    }

    /// The kind of anomaly and what happened, if the node does not answer in the end.
    fn complaint(&self, node: &str) -> Option<(&'static str, String)> {
        let mut errors = self
            .unanswered
            .values()
            .filter_map(|(_, error)| error.as_ref());
        if let Some(OpError { name, text, .. }) = errors.next() {
            let text = if text.is_empty() {
                text.clone()
            } else {
                format!(": {text:?}")
            };
            let asked = counted(self.asked, "final request");
            let what = format!("{node} is stuck: after {asked}, it still returned {name}{text}");
            return Some(("stuck", what));
        }
        if self.ok == 0 {
            let what = format!(
                "{node} is unresponsive: {} at the end of the run got no successful response",
                counted(self.asked, "request")
            );
            return Some(("no-answer", what));
        }
        let what = || format!("{node} stopped responding: its last request got no response");
        (!self.unanswered.is_empty()).then(|| ("no-answer", what()))
    }
}

impl Monitor for Progress {
    fn name(&self) -> &'static str {
        Self::NAME
    }

    fn on_event(&mut self, event: &Event) {
        self.problems.on_event(event);
        match event {
            Event::Invoke(invocation) => {
                self.invoked += 1;
                self.by_f.entry(invocation.f.clone()).or_default().asked += 1;
            }
            Event::Complete(operation) => self.on_complete(operation),
            Event::Fault(_) => self.any_fault = true,
            Event::Node(node) => self.any_ready |= matches!(node.kind, NodeEventKind::Ready),
            Event::Message(message) => {
                let sent = message.between_nodes && message.step == MessageStep::Send;
                self.between_nodes += u64::from(sent);
            }
        }
    }

    fn interrupted(&mut self) {
        self.cut_short = true;
    }

    fn finish(&mut self) -> CheckResult {
        let mut findings = self.problems.take();
        if !self.cut_short {
            findings = findings.then(self.never_acknowledged()).then(self.silent());
        }
        let mut doubt = match self.cut_short {
            true => Some("The run was stopped before progress could be checked.".to_owned()),
            false => self.never_asked().or_else(|| self.never_available()),
        };
        if self.is_skipped {
            let lacking = self
                .never_acknowledged()
                .into_result(Self::NAME, "")
                .anomalies;
            let lacking = lacking
                .first()
                .map(|first| format!("Not tested. {}", first.summary));
            (findings, doubt) = (Findings::new(), doubt.or(lacking));
        }
        match doubt {
            Some(doubt) if findings.is_empty() => CheckResult::unknown(Self::NAME, doubt),
            _ => findings.into_result(Self::NAME, "Every node started and kept responding."),
        }
    }
}
