//! Tries a program on a few requests, to find out whether it implements a workload.

use checker::Verdict;
use checker::report::{Anomaly, AnomalyKind};
use results::VerdictDocument;
use workloads::event::{NodeEvent, NodeEventKind};
use workloads::options::{Concurrency, LatencyDist};
use workloads::random::Seed;
use workloads::{Event, RunOptions, Workload};

use super::deadline::within;
use crate::os::Deadline;
use crate::prepare::{PrepareError, PrepareErrorKind};
use crate::program::diagnose::Lack;
use crate::program::sandbox_policy::ScratchDir;
use crate::program::{Program, Settings};
use crate::run::{RunLocation, RunRequest, run};
use crate::supervisor::ClockMode;
use crate::supervisor::cancellation::{Cancellation, RunLimits};

/// The progress of a program in a probe, from worst to best.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ProbeResult {
    NotBuilt,
    /// It did not respond to `init`.
    NotStarted,
    Started,
    /// It completed every kind of operation.
    Responded,
    Passed,
}

/// The outcome of one probe.
#[derive(Clone)]
pub(super) struct ProbeOutcome {
    pub(super) result: ProbeResult,
    /// The subcommand that the program needed.
    pub(super) subcommand: Option<String>,
    /// The summary of the run, or the error of the build.
    pub(super) summary: String,
    /// The last lines of the program's stderr, or the first ones of the build's output.
    pub(super) output: Vec<String>,
}

/// The settings of probes.
#[derive(Clone, Copy)]
pub(super) struct Prober {
    pub(super) clock: ClockMode,
    pub(super) limits: RunLimits,
    pub(super) deadline: Option<Deadline>,
}

impl Prober {
    /// Runs one node without faults. The seed is fixed, so that it cannot change the choice.
    pub(super) async fn probe(
        self,
        program: &Program,
        workload: &Workload,
        settings: &Settings,
    ) -> Result<ProbeOutcome, PrepareError> {
        let machine_error =
            |message: String| PrepareError::new(PrepareErrorKind::MachineFailed, message);
        let dir = ScratchDir::create(settings).map_err(|error| machine_error(error.to_string()))?;
        let request = RunRequest {
            // A candidate that does not start must not end the search.
            program: Program {
                guess: None,
                omission: None,
                ..program.clone()
            },
            seed: Seed(1),
            options: probe_options(workload),
            location: RunLocation::Exact(dir.path().join("run")),
            verify: false,
            scenario_file: None,
            harmless_refusals: Vec::new(),
            clock: self.clock,
        };

        // Like a build, a probe is interrupted by dropping it.
        let (_, stop_requests) = tokio::sync::mpsc::channel(1);
        let mut stop = Cancellation::new(stop_requests, self.limits);
        let mut is_ready = false;
        let mut on_event = |event: &Event| {
            if let Event::Node(NodeEvent { kind, .. }) = event {
                is_ready |= matches!(kind, NodeEventKind::Ready);
            }
        };
        let work = Box::pin(run(&request, &mut on_event, &mut stop, settings));
        let document = within(Deadline::next_turn(self.deadline), work)
            .await?
            .map_err(|error| machine_error(error.to_string()))?;

        if document.has_machine_failed() {
            return Err(machine_error(document.summary));
        }
        // That must not end the search, because the candidate may be a script that draws plots.
        let lacks_library = document.nodes.iter().any(|node| {
            Lack::Library
                .find_in(&node.stderr_tail.join("\n"))
                .is_some()
        });
        if document.is_worth_retrying() && !lacks_library {
            return Err(PrepareError::new(
                PrepareErrorKind::MachineOrProgram,
                document.summary,
            ));
        }

        let op_counts = &document.stats.by_f;
        let result = if !is_ready {
            ProbeResult::NotStarted
        } else if op_counts.is_empty() || op_counts.values().any(|counts| counts.ok == 0) {
            ProbeResult::Started
        } else if does_the_task(&document) {
            ProbeResult::Passed
        } else {
            ProbeResult::Responded
        };
        let node = document.nodes.first();
        Ok(ProbeOutcome {
            result,
            subcommand: None,
            summary: document.headline(),
            output: node
                .map(|node| node.stderr_tail.clone())
                .unwrap_or_default(),
        })
    }
}

fn probe_options(workload: &Workload) -> RunOptions {
    RunOptions {
        workload: workload.options.workload.clone(),
        workload_text: workload.options.workload_text.clone(),
        node_count: 1,
        concurrency: Concurrency::PerNode(2),
        rate: 30.0,
        time_limit: 1.0,
        timeout: 1000,
        recovery: 2.0,
        lenient: true,
        latency_dist: LatencyDist::Uniform,
        ..RunOptions::default()
    }
}

/// Returns whether a run has passed, or has failed only for the fields that Maelstrom rejects.
fn does_the_task(run: &VerdictDocument) -> bool {
    let is_formality = |anomaly: &Anomaly| {
        matches!(
            anomaly.kind,
            AnomalyKind::DecimalNumber | AnomalyKind::RejectedReply
        )
    };
    let mut failed = run
        .checks
        .iter()
        .filter(|check| check.verdict() == Verdict::Invalid);
    run.verdict != Verdict::Unknown && failed.all(|check| check.anomalies.iter().all(is_formality))
}

/// Returns the subcommands with which a single program may select `workload`.
pub(super) fn subcommands(workload: &Workload) -> Vec<String> {
    let name = workload.name.as_str();
    let singular = name.trim_end_matches('s');
    let long_words = name.split('-').filter(|word| word.len() > 2);

    let mut subcommands = vec![name.to_owned(), singular.to_owned()];
    subcommands.extend(long_words.map(str::to_owned));
    subcommands.push(name.replace('-', "_"));
    subcommands.dedup();
    subcommands
}
