//! Tries a program on a few requests, to find out whether it implements a workload.

use checker::Verdict;
use serde_json::Value;
use workloads::event::{NodeEvent, NodeEventKind};
use workloads::options::Concurrency;
use workloads::random::Seed;
use workloads::{Event, RunOptions, Workload};

use crate::driver::cancellation::{Cancellation, RunLimits};
use crate::prepare::{PrepareError, PrepareErrorKind};
use crate::program::Program;
use crate::run::{ClockMode, RunLocation, RunRequest, run};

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

/// The settings of probes.
#[derive(Clone, Copy)]
pub(super) struct Prober {
    pub(super) clock: ClockMode,
    pub(super) limits: RunLimits,
}

impl Prober {
    /// Runs one node without faults. The seed is fixed, so that it cannot change the choice.
    pub(super) async fn probe(
        self,
        program: &Program,
        workload: &Workload,
    ) -> Result<ProbeResult, PrepareError> {
        let failed = |error: String| PrepareError::new(PrepareErrorKind::MachineFailed, error);
        let dir = tempfile::tempdir().map_err(|it| failed(it.to_string()))?;
        let request = RunRequest {
            program: program.clone(),
            seed: Seed(1),
            options: RunOptions {
                workload: workload.options.workload.clone(),
                workload_text: workload.options.workload_text.clone(),
                node_count: 1,
                concurrency: Concurrency::PerNode(2),
                rate: 30.0,
                time_limit: 1.0,
                timeout: 1000,
                recovery: 2.0,
                lenient: true,
                ..RunOptions::default()
            },
            location: RunLocation::Exact(dir.path().join("run")),
            verify: false,
            clock: self.clock,
        };
        // Like a build, a probe is interrupted by dropping it.
        let stop = &mut Cancellation::new(tokio::sync::mpsc::channel(1).1, self.limits);
        let mut is_ready = false;
        let mut on_event = |event: &Event| {
            is_ready |= matches!(
                event,
                Event::Node(NodeEvent {
                    kind: NodeEventKind::Ready,
                    ..
                })
            );
        };
        let run = run(&request, &mut on_event, stop)
            .await
            .map_err(|it| failed(it.to_string()))?;
        let counts = &run.stats.by_f;
        Ok(match run.verdict {
            _ if run.machine_failed => return Err(failed(run.summary)),
            _ if run.is_worth_retrying() => {
                return Err(PrepareError::new(
                    PrepareErrorKind::MachineOrProgram,
                    run.summary,
                ));
            }
            _ if !is_ready => ProbeResult::NotStarted,
            _ if counts.is_empty() || counts.values().any(|it| it.ok == 0) => ProbeResult::Started,
            Verdict::Valid => ProbeResult::Passed,
            _ => ProbeResult::Responded,
        })
    }
}

/// Returns text that the sources of any attempt at `workload` contain: the type of a request in
/// quotes, or that of its response. Too many workloads have a `read`.
pub(super) fn keywords(workload: &Workload) -> Vec<String> {
    let kinds = workload.rpcs().into_iter().filter_map(|rpc| {
        let body: Value = serde_json::from_str(&rpc.request).ok()?;
        body["type"].as_str().map(str::to_owned)
    });
    let kinds = kinds.filter(|it| it != "read" && it != "init");
    kinds
        .flat_map(|it| [format!("\"{it}\""), format!("{it}_ok")])
        .collect()
}

/// Returns the subcommands with which a single program may select `workload`.
pub(super) fn subcommands(workload: &Workload) -> Vec<String> {
    let name = workload.name.as_str();
    let words = name.split('-').filter(|it| it.len() > 2);
    let mut all = Vec::from_iter(
        [name, name.trim_end_matches('s')]
            .into_iter()
            .chain(words)
            .map(str::to_owned),
    );
    all.push(name.replace('-', "_"));
    all.dedup();
    all
}
