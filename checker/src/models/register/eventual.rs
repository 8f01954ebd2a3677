//! Eventual consistency of replicated plain, last-writer-wins and multi-value registers.
//!
//! A read may only return versions that were written. It must *cover* the previous read on its
//! node: for each version in that read, it must return the same version or one that supersedes it.
//! A node's last final read must cover every acknowledged write.
//!
//! Runs in `O(n log n)` for `n` operations if few versions are concurrent.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use crate::eventual::replica_history::ReplicaHistory;
use crate::eventual::{canonical_function, new_violation, unsupported_op};
use crate::history::{EventKind, History, Op, Val};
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
            (Stamp::Clock(own), Stamp::Clock(other)) => {
                own.compare(other).is_some_and(Ordering::is_ge)
            }
            _ => true,
        }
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
    let replicas = ReplicaHistory::new(history);
    let mut versions = vec![Vec::new(); history.ops.len()];
    let mut writes = BTreeMap::new();
    for update in &replicas.updates {
        let op = replicas.op(*update);
        let version = parse_written_version(history, model, op)
            .map_err(|message| unsupported_op(op, &message))?;
        writes.entry(version.clone()).or_insert(*update);
        versions[*update as usize].push(version);
    }
    let rewrites_initial = writes.keys().any(|version| version.value == initial);
    let mut functions = history.functions.iter();
    let is_digest = model.is_plain_register() && functions.all(|f| matches!(&**f, "read" | "r"));
    for read in &replicas.reads {
        let op = replicas.op(*read);
        if op.response != initial {
            let found = parse_read_versions(history, model, op.response);
            versions[*read as usize] = found.map_err(|message| unsupported_op(op, &message))?;
        }
    }
    let checker = RegisterChecker {
        replicas,
        versions,
        writes,
    };
    let (replicas, mut violations) = (&checker.replicas, AnomalyCollector::new());
    for read in replicas.reads.iter().copied().filter(|_| !is_digest) {
        // If the initial value is written explicitly, a read may return it after any other value.
        let may_be_reset = rewrites_initial && model.is_plain_register();
        let missed = || checker.find_missed_version(read).filter(|_| !may_be_reset);
        if let Some(found) = checker.find_invalid_version(read).or_else(missed) {
            violations.push_with(|| found);
        }
    }
    Ok(replicas.build_report("register", violations, |read| checker.op_versions(read)))
}

fn parse_version(history: &History, model: ModelKind, raw: Val) -> Result<Version, String> {
    let stamp = match model {
        ModelKind::LwwRegister => Stamp::Timestamp(parse_timestamped(history, raw)?.0),
        ModelKind::MvRegister => Stamp::Clock(parse_clocked(history, raw)?.0),
        _ => return Ok(unstamped_version(raw)),
    };
    let value = as_pair(history, raw).map_or(raw, |[value, _]| value);
    Ok(Version { value, stamp })
}

fn unstamped_version(value: Val) -> Version {
    let stamp = Stamp::Unknown;
    Version { value, stamp }
}

/// Parses the version that a write or compare-and-set wrote. If the argument is `[value, null]`,
/// the node chooses the stamp and returns it in the response.
fn parse_written_version(history: &History, model: ModelKind, op: &Op) -> Result<Version, String> {
    match (
        canonical_function(history, op),
        as_pair(history, op.argument),
    ) {
        ("cas", Some([_, to])) if model.is_plain_register() => Ok(unstamped_version(to)),
        ("write", Some([value, Val::NULL])) if !model.is_plain_register() => match op.outcome {
            EventKind::Ok => parse_version(history, model, op.response),
            _ => Ok(unstamped_version(value)),
        },
        ("write" | "w", _) => parse_version(history, model, op.argument),
        (other, _) => Err(format!(
            "unknown register function `{other}` (expected write or read)"
        )),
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
    let items = history.values.list_items(response);
    let items = items.ok_or("a read must return a list of versions")?.iter();
    let found = items.map(|item| parse_version(history, model, *item));
    let mut found = found.collect::<Result<Vec<_>, _>>()?;
    found.sort_unstable();
    Ok(found)
}

impl RegisterChecker<'_> {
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
        let was_written = |version: &Version| {
            let write = self.writes.get(version);
            write.is_some_and(|write| !self.replicas.precedes(read, *write))
        };
        self.op_versions(read).iter().find_map(|version| {
            let mut covering = self
                .op_versions(read)
                .iter()
                .filter(|other| other.covers(version));
            let (kind, problem) =
                if !was_written(version) && !was_written(&unstamped_version(version.value)) {
                    (
                        AnomalyKind::ThinAirRead,
                        "does not match any version written by then",
                    )
                } else if covering.nth(1).is_some() {
                    (
                        AnomalyKind::DominatedSibling,
                        "is superseded by one of its siblings",
                    )
                } else {
                    return None;
                };
            let value = self.replicas.history.values.display(version.value);
            Some(self.read_violation(kind, read, &format!("but {value} {problem}"), None))
        })
    }

    /// Reports a version that `read` neither returns nor supersedes, although it must. Such a
    /// version comes from the previous read on the same node or, if `read` is the node's last final
    /// read, from an acknowledged write.
    fn find_missed_version(&self, read: u32) -> Option<Anomaly<u32>> {
        let replicas = &self.replicas;
        let previous_read = replicas
            .previous_read(read)
            .map(|op| (op, AnomalyKind::StaleRead, "returned by"));
        let writes = match replicas.final_reads.contains(&read) {
            true => &replicas.updates[..],
            false => &[],
        };
        let writes = writes
            .iter()
            .filter(|write| replicas.precedes(**write, read));
        let writes = writes.map(|op| (*op, AnomalyKind::LostWrite, "written by"));
        previous_read
            .into_iter()
            .chain(writes)
            .find_map(|(op, kind, relation)| {
                let is_missed =
                    |old: &&Version| !self.op_versions(read).iter().any(|new| new.covers(old));
                let missed = self.op_versions(op).iter().find(is_missed)?;
                let (value, location) = (
                    replicas.history.values.display(missed.value),
                    replicas.history.op_label_with_node(op),
                );
                let reason = format!("expected {value} ({relation} {location}) or a newer version");
                Some(self.read_violation(kind, read, &reason, Some(op)))
            })
    }
}
