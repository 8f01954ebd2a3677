//! Eventual consistency of replicated plain, last-writer-wins and multi-value registers.
//!
//! A read may only return versions that were written. It must *cover* the previous read on its
//! node: for each version in that read, it must return the same version or one that supersedes it.
//! A node's last final read must cover every acknowledged write.
//!
//! Runs in `O(n log n)` for `n` operations if few versions are concurrent.

use std::collections::BTreeMap;

use crate::eventual::replica_history::ReplicaHistory;
use crate::eventual::{new_violation, unsupported_op};
use crate::history::{EventKind, History, Op, Val};
use crate::interface::Function;
use crate::models::kind::ModelKind;
use crate::models::versioned::mv_register::VectorClock;
use crate::models::{as_pair, parse_clocked, parse_timestamped};
use crate::report::{Anomaly, AnomalyCollector, AnomalyKind, Report, UnsupportedOp};

/// A value with the stamp that orders it relative to other versions.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Version {
    value: Val,
    stamp: Stamp,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Stamp {
    /// The register is unversioned, or the node chose the stamp and its response was lost.
    Unknown,
    Timestamp(i128),
    Clock(VectorClock),
}

impl Version {
    /// Returns whether this version equals or supersedes `other`. Returns `true` if either stamp is
    /// unknown.
    fn covers(&self, other: &Self) -> bool {
        match (&self.stamp, &other.stamp) {
            (Stamp::Timestamp(own), Stamp::Timestamp(other)) => own >= other,
            (Stamp::Clock(own), Stamp::Clock(other)) => own.covers(other),
            _ => true,
        }
    }

    /// Returns whether another of `siblings`, which include this version, covers it.
    fn is_superseded(&self, siblings: &[Self]) -> bool {
        // One match is this version itself.
        siblings
            .iter()
            .filter(|sibling| sibling.covers(self))
            .nth(1)
            .is_some()
    }
}

struct RegisterChecker<'a> {
    replicas: ReplicaHistory<'a>,
    /// The sorted versions that each operation wrote or read, indexed by operation.
    versions: Vec<Vec<Version>>,
    /// The index of the first operation that wrote each version.
    writes: BTreeMap<Version, u32>,
}

/// Checks the history of one register for eventual consistency.
///
/// A plain register that is only read, such as a digest of a node's state, may hold any value as
/// long as the final reads agree.
///
/// # Errors
///
/// Fails if a function is unknown or a version is malformed.
pub(crate) fn check(
    history: &History,
    model: ModelKind,
    initial: Val,
) -> Result<Report, UnsupportedOp> {
    let checker = RegisterChecker::from_history(history, model, initial)?;
    let replicas = &checker.replicas;

    let is_read_only = history
        .functions
        .iter()
        .all(|name| model.interface().function(name) == Some(Function::Read));
    let is_digest = model.is_plain_register() && is_read_only;
    // If the initial value is written explicitly, a read may return it after any other value.
    let rewrites_initial = checker
        .writes
        .keys()
        .any(|version| version.value == initial);
    let may_be_reset = model.is_plain_register() && rewrites_initial;

    let mut violations = AnomalyCollector::new();
    if !is_digest {
        for &read in &replicas.reads {
            if let Some(violation) = checker.find_invalid_version(read) {
                violations.push_with(|| violation);
            } else if !may_be_reset && let Some(violation) = checker.find_missed_version(read) {
                violations.push_with(|| violation);
            }
        }
    }

    let has_update = if is_digest {
        // The updates are not in the history, so only a final read can show that there were any.
        replicas
            .final_reads
            .iter()
            .any(|&read| replicas.op(read).response != initial)
    } else {
        checker
            .writes
            .keys()
            .any(|version| *version != unstamped_version(initial))
    };
    let mut report = replicas.build_report("register", has_update, violations, |read| {
        checker.op_versions(read)
    });
    if is_digest && replicas.final_reads.len() == 1 {
        report.discard_results("agreement needs final reads from two nodes");
    }
    Ok(report)
}

fn parse_version(history: &History, model: ModelKind, raw: Val) -> Result<Version, String> {
    let stamp = match model {
        ModelKind::LwwRegister => {
            let (timestamp, _) = parse_timestamped(history, raw)?;
            Stamp::Timestamp(timestamp)
        }
        ModelKind::MvRegister => {
            let (clock, _) = parse_clocked(history, raw)?;
            Stamp::Clock(clock)
        }
        _ => return Ok(unstamped_version(raw)),
    };
    let value = as_pair(history, raw).map_or(raw, |[value, _]| value);
    Ok(Version { value, stamp })
}

fn unstamped_version(value: Val) -> Version {
    Version {
        value,
        stamp: Stamp::Unknown,
    }
}

/// Parses the version that a write or compare-and-set wrote. If the argument is `[value, null]`,
/// the node chooses the stamp and returns it in the response.
fn parse_written_version(history: &History, model: ModelKind, op: &Op) -> Result<Version, String> {
    let function = history.function(model.interface(), op);
    match (function, as_pair(history, op.argument)) {
        (Some(Function::Cas), Some([_, to])) => Ok(unstamped_version(to)),
        (Some(Function::Write), Some([value, Val::NULL])) if !model.is_plain_register() => {
            match op.outcome {
                EventKind::Ok => parse_version(history, model, op.response),
                _ => Ok(unstamped_version(value)),
            }
        }
        (Some(Function::Write), _) => parse_version(history, model, op.argument),
        (Some(Function::Cas), None) => Err("the value of a cas must be [from, to]".to_owned()),
        _ => Err(history.describe_unknown(model.interface(), op)),
    }
}

fn parse_read_versions(
    history: &History,
    model: ModelKind,
    response: Val,
) -> Result<Vec<Version>, String> {
    if model != ModelKind::MvRegister {
        return Ok(vec![parse_version(history, model, response)?]);
    }

    let items = history
        .values
        .list_items(response)
        .ok_or("a read must return a list of versions")?;
    let mut versions = Vec::new();
    for &item in items {
        versions.push(parse_version(history, model, item)?);
    }
    versions.sort_unstable();
    Ok(versions)
}

impl<'a> RegisterChecker<'a> {
    /// Parses the versions of all updates and reads. A read of `initial` has no versions.
    fn from_history(
        history: &'a History,
        model: ModelKind,
        initial: Val,
    ) -> Result<Self, UnsupportedOp> {
        let replicas = ReplicaHistory::new(model.interface(), history);
        let mut versions = vec![Vec::new(); history.ops.len()];
        let mut writes = BTreeMap::new();
        for &update in &replicas.updates {
            let op = replicas.op(update);
            let version = parse_written_version(history, model, op)
                .map_err(|message| unsupported_op(op, &message))?;
            writes.entry(version.clone()).or_insert(update);
            versions[update as usize].push(version);
        }

        for &read in &replicas.reads {
            let op = replicas.op(read);
            if op.response != initial {
                versions[read as usize] = parse_read_versions(history, model, op.response)
                    .map_err(|message| unsupported_op(op, &message))?;
            }
        }
        Ok(Self {
            replicas,
            versions,
            writes,
        })
    }

    fn op_versions(&self, op: u32) -> &[Version] {
        &self.versions[op as usize]
    }

    /// Builds a violation whose summary describes `read` and continues with `reason`.
    fn read_violation(
        &self,
        kind: AnomalyKind,
        read: u32,
        reason: &str,
        other: Option<u32>,
    ) -> Anomaly<u32> {
        let history = self.replicas.history;
        let response = history.values.display(self.replicas.op(read).response);
        let summary = format!(
            "{}, {reason}.",
            history.describe(read, &format!("read {response}"))
        );
        new_violation(kind, summary, other.into_iter().chain([read]))
    }

    /// Finds a version in `read` that had not been written yet, or that one of its siblings
    /// supersedes.
    fn find_invalid_version(&self, read: u32) -> Option<Anomaly<u32>> {
        let siblings = self.op_versions(read);
        for version in siblings {
            let was_written = self.may_observe(read, version)
                || self.may_observe(read, &unstamped_version(version.value));
            let (kind, problem) = if !was_written {
                (
                    AnomalyKind::ThinAirRead,
                    "does not match any version written by then",
                )
            } else if version.is_superseded(siblings) {
                (
                    AnomalyKind::DominatedSibling,
                    "is superseded by one of its siblings",
                )
            } else {
                continue;
            };

            let value = self.replicas.history.values.display(version.value);
            let reason = format!("but {value} {problem}");
            return Some(self.read_violation(kind, read, &reason, None));
        }
        None
    }

    /// Returns whether a write of `version` started before `read` completed.
    fn may_observe(&self, read: u32, version: &Version) -> bool {
        self.writes
            .get(version)
            .is_some_and(|&write| !self.replicas.precedes(read, write))
    }

    /// Reports a version that `read` neither returns nor supersedes, although it must. Such a
    /// version comes from the previous read on the same node or, if `read` is the node's last final
    /// read, from an acknowledged write.
    fn find_missed_version(&self, read: u32) -> Option<Anomaly<u32>> {
        let replicas = &self.replicas;
        if let Some(previous) = replicas.previous_read(read)
            && let Some(reason) = self.describe_uncovered(read, previous, "returned by")
        {
            let kind = AnomalyKind::StaleRead;
            return Some(self.read_violation(kind, read, &reason, Some(previous)));
        }

        if !replicas.final_reads.contains(&read) {
            return None;
        }
        for &write in &replicas.updates {
            if replicas.precedes(write, read)
                && let Some(reason) = self.describe_uncovered(read, write, "written by")
            {
                let kind = AnomalyKind::LostWrite;
                return Some(self.read_violation(kind, read, &reason, Some(write)));
            }
        }
        None
    }

    /// Describes the first version of the `earlier` operation that `read` does not cover.
    fn describe_uncovered(&self, read: u32, earlier: u32, relation: &str) -> Option<String> {
        let is_covered = |old: &Version| self.op_versions(read).iter().any(|new| new.covers(old));
        let version = self
            .op_versions(earlier)
            .iter()
            .find(|version| !is_covered(version))?;

        let history = self.replicas.history;
        let value = history.values.display(version.value);
        let location = history.op_label_with_node(earlier);
        Some(format!(
            "expected {value} ({relation} {location}) or a newer version"
        ))
    }
}
