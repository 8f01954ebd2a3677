//! Derives a variant: selects the items that it affects, and wraps the program for each.

use std::collections::BTreeSet;
use std::io;

use serde_json::Value;
use workloads::Workload;
use workloads::suite::ItemKind;
use workloads::variant::Variant;

use super::outcome::Untested;
use super::wrapper::Config;
use super::{Baseline, Mutant, Target, cluster};
use crate::grade::GradeRequest;

/// Default delay of peer messages if the workload only promises convergence.
const EVENTUAL_DELAY_MS: u64 = 1000;
/// Default delay of peer messages otherwise. It must stay below the program's own timeouts.
const SHORT_DELAY_MS: u64 = 10;

/// Derives a variant of the correct program. Returns `None` if the variant is not implemented for
/// any kind of item in the suite.
///
/// # Errors
/// If the working directory or the path of this executable cannot be determined.
pub fn derive(variant: Variant, baselines: &[Baseline]) -> io::Result<Option<Mutant>> {
    let mut requests = Vec::new();
    let mut is_implemented = false;
    for baseline in baselines {
        requests.push(match baseline.target.item().kind {
            ItemKind::Cluster(_) if cluster::VARIANTS.contains(&variant) => {
                let request = cluster::derive(variant, &baseline.target);
                is_implemented |= request.is_some();
                request
            }
            ItemKind::Cluster(_) | ItemKind::Suite(_) => None,
            ItemKind::Run(_) | ItemKind::Transcript(_) => {
                is_implemented = true;
                on_stdio(variant, baseline)?
            }
        });
    }
    let is_untested = requests.iter().all(Option::is_none);
    Ok(is_implemented.then(|| Mutant {
        name: variant.as_str().to_owned(),
        is_correct: variant.is_correct(),
        untested: is_untested.then(|| why_untested(variant, baselines)),
        requests,
    }))
}

/// Returns the grading of the wrapped program, unless the variant cannot affect the item.
fn on_stdio(variant: Variant, baseline: &Baseline) -> io::Result<Option<GradeRequest>> {
    let target = &baseline.target;
    let requests = affected_requests(variant, target);
    let is_affected = match variant {
        Variant::RefuseRequests | Variant::DropUpdates | Variant::StaleReads => {
            !requests.is_empty()
        }
        Variant::ForgetOnRestart => baseline.has_restart && baseline.writes_files,
        Variant::SingleNode | Variant::UseService => target.node_count() > 1,
        Variant::DropPeerMessages
        | Variant::SlowPeerMessages
        | Variant::BatchPeerMessages
        | Variant::DuplicatePeerMessages => baseline.has_peer_messages,
        Variant::SlowResponses | Variant::SlowStart | Variant::ExtraFields => true,
    };
    let Some(program) = target.request.program.as_ref().filter(|_| is_affected) else {
        return Ok(None);
    };
    let config = Config {
        variant,
        requests,
        players: target.workload.map_or(&[][..], Workload::players).to_vec(),
        delay_ms: delay_ms(variant, target),
    };
    Ok(target.with_program(config.wrap(program)?))
}

/// Explains why a variant affects no item. It is only not applicable if the workload's data or the
/// observed behavior shows that no further item could make a difference.
fn why_untested(variant: Variant, baselines: &[Baseline]) -> Untested {
    let targets = || baselines.iter().map(|baseline| &baseline.target);
    let is_for_one_node = |workload: &Workload| workload.options.node_count == 1;
    match variant {
        Variant::ForgetOnRestart if baselines.iter().any(|one| one.writes_files) => {
            Untested::Gap("The program writes files, but no suite item restarts the program.")
        }
        Variant::ForgetOnRestart if baselines.iter().all(|one| one.result.runs.is_empty()) => {
            Untested::Gap("No item restarts the program.")
        }
        Variant::ForgetOnRestart => Untested::NotApplicable("The program writes no files."),
        Variant::DropUpdates if targets().all(|target| target.workload.is_some()) => {
            Untested::NotApplicable("All of the workload's requests are read-only.")
        }
        Variant::RefuseRequests | Variant::DropUpdates | Variant::StaleReads => {
            Untested::Gap("No item sends a request.")
        }
        _ if targets().any(|target| target.node_count() > 1) => {
            Untested::NotApplicable("The program sends no messages to peers.")
        }
        _ if targets().all(|target| target.workload.is_some_and(is_for_one_node)) => {
            Untested::NotApplicable("The workload has a single node.")
        }
        _ => Untested::Gap("No item runs more than one node."),
    }
}

/// Returns the request types that a variant changes. The workload says which ones are read-only.
/// Without a workload, each request of a transcript counts as both a read and an update.
fn affected_requests(variant: Variant, target: &Target) -> Vec<String> {
    let Some(workload) = target.workload else {
        return transcript_requests(target);
    };
    let (reads, updates) = (workload.request_types(true), workload.request_types(false));
    let types = match variant {
        Variant::RefuseRequests if updates.is_empty() => reads,
        Variant::RefuseRequests => updates,
        // Only the main operation, so that the checks of other operations cannot mask a gap.
        Variant::DropUpdates => updates.into_iter().take(1).collect(),
        Variant::StaleReads if reads.is_empty() => updates,
        Variant::StaleReads => reads.into_iter().take(1).collect(),
        _ => Vec::new(),
    };
    types.into_iter().map(str::to_owned).collect()
}

fn transcript_requests(target: &Target) -> Vec<String> {
    let ItemKind::Transcript(case) = &target.item().kind else {
        return Vec::new();
    };
    let types = case.input.iter().filter_map(|line| {
        let message: Value = serde_json::from_str(line).ok()?;
        let kind = message.get("body").unwrap_or(&message)["type"].as_str()?;
        (kind != "init").then(|| kind.to_owned())
    });
    types.collect::<BTreeSet<_>>().into_iter().collect()
}

fn delay_ms(variant: Variant, target: &Target) -> u64 {
    let configured = target.delay_ms(variant.as_str());
    match (variant, &target.item().kind) {
        // A transcript has one timeout for the start and all lines, whatever the task allows.
        (Variant::SlowStart, ItemKind::Transcript(case)) => case.timeout_ms / 5,
        (Variant::SlowResponses, ItemKind::Transcript(case)) => {
            let share_ms = case.timeout_ms / 5 / case.input.len().max(1) as u64;
            share_ms.min(configured.unwrap_or(u64::MAX))
        }
        (Variant::SlowStart, ItemKind::Run(run)) => {
            configured.unwrap_or(run.options.init_timeout / 5)
        }
        (Variant::SlowResponses, ItemKind::Run(run)) => {
            configured.unwrap_or(run.options.timeout / 10)
        }
        (Variant::SlowPeerMessages | Variant::BatchPeerMessages, kind) => match kind {
            ItemKind::Run(_) if target.workload.is_some_and(Workload::converges_by_itself) => {
                configured.unwrap_or(EVENTUAL_DELAY_MS)
            }
            ItemKind::Run(_) => configured.unwrap_or(SHORT_DELAY_MS),
            _ => SHORT_DELAY_MS,
        },
        _ => 0,
    }
}
