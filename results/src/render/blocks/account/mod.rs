//! The account of a failure, which every format prints.
//!
//! - `witness` has the rows of an anomaly for which the run has stored no sequence.
//! - `state` has the faults, the stacks and the traffic, and `switches` the thread switches.
//! - `output` has the excerpts of stderr.
//! - `item` adds the transcript and the build output of a suite's item.

pub(in crate::render) mod item;
pub(in crate::render) mod output;
pub(in crate::render) mod state;
mod switches;
mod witness;

use checker::formatting::pluralize;
use checker::report::{Anomaly, CheckResult};

use super::{Block, Proof};
use crate::document::{Reduction, VerdictDocument};
use crate::render::messages::explanation_steps;

/// The number of anomalies of one check that a full account has.
const MAX_ANOMALIES: usize = 3;
const MAX_NOTES: usize = 5;

/// The length of an account.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::render) enum Detail {
    /// The first anomaly, and the most relevant of everything else.
    Short,
    /// Also the other failures, and all faults and stacks.
    Full,
}

/// The choices for the account of one run.
pub(in crate::render) struct Account<'a> {
    /// The run that was tested.
    original: &'a VerdictDocument,
    /// The run that the account describes: `original` or its shrunk run.
    run: &'a VerdictDocument,
    /// Whether the reader has seen the summary of each check of `run`.
    follows_summary: bool,
}

impl<'a> Account<'a> {
    /// Describes the smallest run that fails like `original`.
    pub(in crate::render) fn of_smallest(original: &'a VerdictDocument) -> Self {
        Self {
            run: original.reported(),
            ..Self::of_run(original)
        }
    }

    /// Describes `run` itself.
    pub(in crate::render) fn of_run(run: &'a VerdictDocument) -> Self {
        Self {
            original: run,
            run,
            follows_summary: true,
        }
    }

    /// Includes the summary of each anomaly, for a report that has no other.
    pub(in crate::render) fn with_summaries(self) -> Self {
        Self {
            follows_summary: false,
            ..self
        }
    }

    /// Returns the account, which is empty if the run has passed.
    pub(in crate::render) fn blocks(&self, detail: Detail) -> Vec<Block> {
        let run = self.run;
        let checks = run.failed_checks();
        let Some(primary) = checks.first() else {
            return Vec::new();
        };

        let mut blocks = Vec::new();
        if detail == Detail::Short {
            blocks.extend(self.proof(primary, 0));
        } else {
            let causes = checks.iter().filter(|check| run.cause_of(check).is_none());
            blocks.extend(causes.flat_map(|check| self.check_blocks(check)));
        }
        blocks.extend(state::blocks(run, detail));
        blocks.extend(output::stderr(run, detail));
        blocks.extend(notes(run));
        blocks
    }

    /// Returns the first few anomalies of one check.
    pub(in crate::render) fn check_blocks(&self, check: &CheckResult) -> Vec<Block> {
        let proofs = (0..MAX_ANOMALIES).filter_map(|index| self.proof(check, index));
        let mut blocks = Vec::from_iter(proofs);

        let more = check.anomalies.len().saturating_sub(MAX_ANOMALIES);
        if more > 0 {
            let noun = if more == 1 { "anomaly" } else { "anomalies" };
            let text = format!("See verdict.json for {more} more {noun}.");
            blocks.push(Block::Paragraph(text));
        }
        blocks
    }

    /// Returns the anomaly of `check` at `index`, unless it adds nothing to the check's summary.
    fn proof(&self, check: &CheckResult, index: usize) -> Option<Block> {
        let anomaly = check.anomalies.get(index)?;
        let evidence = &self.run.evidence;
        let mut proof = Proof {
            title: title(check, anomaly),
            steps: explanation_steps(&anomaly.steps),
            ..Proof::default()
        };
        if !self.follows_summary || !check.summary.starts_with(&anomaly.summary) {
            proof.summary = anomaly.details();
        }

        if self.run.primary_anomaly() == Some(anomaly) {
            proof.remarks = self.remarks().join(" ");
            proof.rows.clone_from(&evidence.sequence);
        }
        if proof.rows.is_empty() {
            proof.rows = witness::rows(anomaly, evidence);
        }

        let is_empty = proof.summary.is_empty() && proof.remarks.is_empty();
        (!is_empty || !proof.steps.is_empty() || !proof.rows.is_empty())
            .then_some(Block::Proof(proof))
    }

    /// Returns the sentences that say which run the rows are from, and which part of it.
    fn remarks(&self) -> Vec<String> {
        let reduction = self.original.reduction.as_deref();
        let is_smallest = std::ptr::eq(self.run, self.original.reported());

        let mut sentences = Vec::new();
        if let Some(round) = describe_round(self.original) {
            let is_original = std::ptr::eq(self.run, self.original);
            let run = if is_original { "run" } else { "original run" };
            sentences.push(format!("The {run} failed in {round}."));
        }
        sentences.extend(reduction.filter(|_| is_smallest).map(Reduction::describe));
        if let Some(earlier) = self.run.earlier_anomaly() {
            sentences.push(format!("Earlier in this run: {}", earlier.summary));
        }
        sentences.push(self.run.evidence.sequence_note.clone());
        sentences.retain(|sentence| !sentence.is_empty());
        sentences
    }
}

/// Returns a text such as `round 5 of 6`, if the run was planned with several.
pub(in crate::render) fn describe_round(run: &VerdictDocument) -> Option<String> {
    let planned = run.options["rounds"].as_u64().filter(|&count| count > 1)?;
    run.primary_anomaly()?;
    let round = run.failed_round().filter(|&round| round > 0)?;
    Some(format!("round {round} of {planned}"))
}

fn title(check: &CheckResult, anomaly: &Anomaly) -> String {
    let kind = anomaly.kind;
    let nodes = match anomaly.nodes.as_slice() {
        [] => String::new(),
        nodes => format!(" on {}", nodes.join(", ")),
    };
    // The name of a scenario's check is a sentence, which would read as a success.
    if check.name.contains(' ') {
        return format!("Not met: \"{}\" ({kind}{nodes})", check.name);
    }
    format!("{}: {kind}{nodes}", check.name)
}

/// Lists the differences from real Linux that the programs met. One of them may explain a failure.
pub(in crate::render) fn notes(run: &VerdictDocument) -> Option<Block> {
    let shown = run.warnings.iter().take(MAX_NOTES);
    let mut lines = Vec::from_iter(shown.map(|warning| format!("Note: {warning}")));
    if run.warnings.len() > MAX_NOTES {
        let more = pluralize(run.warnings.len() - MAX_NOTES, "more warning");
        lines.push(format!("Note: verdict.json has {more}"));
    }
    (!lines.is_empty()).then_some(Block::Notes(lines))
}
