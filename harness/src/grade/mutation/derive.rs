//! Derives a variant: selects the items that it affects, and wraps the program for each.

use std::collections::BTreeSet;
use std::io;

use serde_json::Value;
use workloads::suite::ItemKind;
use workloads::{Variant, Workload};

use super::outcome::UntestedReason;
use super::wrapper::WrapperConfig;
use super::{Baseline, Mutant, MutationTarget, cluster};
use crate::grade::GradeRequest;
use crate::program::Settings;

/// Default delay of peer messages if the workload only guarantees eventual consistency.
const EVENTUAL_DELAY_MS: u64 = 1000;
/// Default delay of peer messages for other workloads. It must stay below the program's timeouts.
const SHORT_DELAY_MS: u64 = 10;

/// Derives a variant of the correct program. Returns `None` if the variant is not implemented for
/// any kind of item in the suite.
///
/// # Errors
///
/// Fails if the working directory or the path of this executable cannot be determined.
pub fn derive_mutant(
    variant: Variant,
    baselines: &[Baseline],
    settings: &Settings,
) -> io::Result<Option<Mutant>> {
    let mut requests = Vec::new();
    let mut is_implemented = false;
    for baseline in baselines {
        let has_network = baseline.target.item().network_scenario().is_some();
        let request = match baseline.target.item().kind {
            ItemKind::Run(_) if has_network && cluster::VARIANTS.contains(&variant) => {
                let request = cluster::derive(variant, &baseline.target);
                is_implemented |= request.is_some();
                request
            }
            ItemKind::Run(_) if has_network => None,
            ItemKind::Suite(_) => None,
            ItemKind::Run(_) | ItemKind::Transcript(_) => {
                is_implemented = true;
                derive_stdio_request(variant, baseline, settings)?
            }
        };
        requests.push(request);
    }
    if !is_implemented {
        return Ok(None);
    }

    let is_untested = requests.iter().all(Option::is_none);
    Ok(Some(Mutant {
        name: variant.as_str().to_owned(),
        is_correct: variant.is_correct(),
        untested: is_untested.then(|| untested_reason(variant, baselines)),
        requests,
    }))
}

/// Returns the grade request for the wrapped program, or `None` if the item is unaffected.
fn derive_stdio_request(
    variant: Variant,
    baseline: &Baseline,
    settings: &Settings,
) -> io::Result<Option<GradeRequest>> {
    let target = &baseline.target;
    let requests = affected_request_types(variant, target);
    let is_affected = match variant {
        Variant::RefuseRequests
        | Variant::DropUpdates
        | Variant::DropLastUpdate
        | Variant::StaleReads
        | Variant::MissingKeyError
        | Variant::ReverseSets => !requests.is_empty(),
        Variant::ForgetOnRestart => baseline.has_restart && baseline.writes_files,
        Variant::NoResend => baseline.has_peer_messages && needs_retransmission(target),
        Variant::SingleNode | Variant::UseService => target.node_count() > 1,
        Variant::DropPeerMessages
        | Variant::SlowPeerMessages
        | Variant::BatchPeerMessages
        | Variant::DuplicatePeerMessages => baseline.has_peer_messages,
        Variant::SlowResponses
        | Variant::SlowStart
        | Variant::ExtraFields
        | Variant::RenumberResponses => true,
    };
    if !is_affected {
        return Ok(None);
    }
    let Some(program) = &target.request.program else {
        return Ok(None);
    };

    let players = match &target.workload {
        Some(workload) => workload.simulated_nodes().to_vec(),
        None => Vec::new(),
    };
    let config = WrapperConfig {
        variant,
        requests,
        players,
        delay_ms: delay_ms(variant, target),
    };
    Ok(target.request_with_program(config.wrap(program, settings)?))
}

/// Returns whether nodes must accept updates that they cannot replicate until later.
fn needs_retransmission(target: &MutationTarget) -> bool {
    target
        .workload
        .as_deref()
        .is_some_and(|workload| workload.availability.under_faults)
}

/// Explains why a variant affects no item. Returns `NotApplicable` only if the workload or the
/// baselines show that no additional item could detect the variant.
fn untested_reason(variant: Variant, baselines: &[Baseline]) -> UntestedReason {
    use UntestedReason::{CoverageGap, NotApplicable};

    let targets = || baselines.iter().map(|baseline| &baseline.target);
    let writes_files = baselines.iter().any(|baseline| baseline.writes_files);
    let has_runs = baselines
        .iter()
        .any(|baseline| !baseline.result.runs.is_empty());
    let all_have_workloads = targets().all(|target| target.workload.is_some());
    let is_for_one_node = |target: &MutationTarget| {
        target
            .workload
            .as_ref()
            .is_some_and(|workload| workload.options.node_count == 1)
    };

    match variant {
        Variant::ForgetOnRestart if writes_files => {
            CoverageGap("The program writes files, but no suite item restarts the program.")
        }
        Variant::ForgetOnRestart if !has_runs => CoverageGap("No item restarts the program."),
        Variant::ForgetOnRestart => NotApplicable("The program writes no files."),
        Variant::DropUpdates | Variant::DropLastUpdate if all_have_workloads => {
            NotApplicable("All of the workload's requests are read-only.")
        }
        Variant::RefuseRequests
        | Variant::DropUpdates
        | Variant::DropLastUpdate
        | Variant::StaleReads => CoverageGap("No item sends a request."),
        Variant::MissingKeyError => NotApplicable("No read may fail with error 20."),
        Variant::ReverseSets => NotApplicable("The workload has no replicated set."),
        Variant::NoResend if !targets().any(needs_retransmission) => {
            NotApplicable("Requests may fail if a message is lost.")
        }
        _ if targets().any(|target| target.node_count() > 1) => {
            NotApplicable("The program sends no messages to peers.")
        }
        _ if targets().all(is_for_one_node) => NotApplicable("The workload has a single node."),
        _ => CoverageGap("No item runs more than one node."),
    }
}

/// Returns the request types that a variant changes. The workload defines which ones are read-only.
/// Without a workload, each request of a transcript counts as both a read and an update.
fn affected_request_types(variant: Variant, target: &MutationTarget) -> Vec<String> {
    let Some(workload) = &target.workload else {
        // Only a workload can tell that a change is harmless.
        return if variant.is_correct() {
            Vec::new()
        } else {
            transcript_request_types(target)
        };
    };

    let reads = workload.request_types(true);
    let updates = workload.request_types(false);
    let types = match variant {
        Variant::RefuseRequests if updates.is_empty() => reads,
        Variant::RefuseRequests => updates,
        // Drop only the first update type. Otherwise a check of another operation could catch the
        // variant and hide a gap in the checks of this one.
        Variant::DropUpdates | Variant::DropLastUpdate => updates.into_iter().take(1).collect(),
        Variant::StaleReads if reads.is_empty() => updates,
        Variant::StaleReads => reads.into_iter().take(1).collect(),
        Variant::MissingKeyError => reads
            .into_iter()
            .filter(|read| workload.allows_missing_key(read))
            .collect(),
        Variant::ReverseSets if workload.converges_without_reads() => reads,
        _ => Vec::new(),
    };
    types.into_iter().map(str::to_owned).collect()
}

fn transcript_request_types(target: &MutationTarget) -> Vec<String> {
    let ItemKind::Transcript(case) = &target.item().kind else {
        return Vec::new();
    };

    let mut types = BTreeSet::new();
    for line in &case.input {
        let Ok(message) = serde_json::from_slice::<Value>(line.as_bytes()) else {
            continue;
        };
        let body = message.get("body").unwrap_or(&message);
        if let Some(kind) = body["type"].as_str()
            && kind != "init"
        {
            types.insert(kind.to_owned());
        }
    }
    types.into_iter().collect()
}

fn delay_ms(variant: Variant, target: &MutationTarget) -> u64 {
    let configured = target.delay_ms(variant.as_str());
    match (variant, &target.item().kind) {
        // A transcript has a single timeout that covers startup and all requests.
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
        (Variant::SlowPeerMessages | Variant::BatchPeerMessages, ItemKind::Run(_)) => {
            let is_eventual = target
                .workload
                .as_deref()
                .is_some_and(Workload::converges_without_reads);
            let default_ms = if is_eventual {
                EVENTUAL_DELAY_MS
            } else {
                SHORT_DELAY_MS
            };
            configured.unwrap_or(default_ms)
        }
        (Variant::SlowPeerMessages | Variant::BatchPeerMessages, _) => SHORT_DELAY_MS,
        _ => 0,
    }
}
