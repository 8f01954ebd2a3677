//! Deserialization and validation of `[[fault]]` tables.

use hardware::DiskMode;
use schemars::JsonSchema;
use serde::Deserialize;

use super::fault_kinds::{FaultEnd, FaultRequest, FaultStart, ResponseCount, ScheduledFault};
use super::layout::Target;
use super::traffic::compile_request_pattern;
use crate::fault::{FailureMode, Fault, FaultParameters, LinkFault};
use crate::options::duration::{Millis, Seconds};
use crate::options::{MAX_DURATION_S, MAX_RATE, MIN_POSITIVE};
use crate::syntax::toml_file::TableCursor;

/// The keys that only some kinds of fault take.
const OPTIONAL_KEYS: [&str; 11] = [
    "at_sync",
    "mode",
    "file",
    "node",
    "process",
    "how",
    "latency",
    "probability",
    "after_bytes",
    "count",
    "bytes_per_s",
];

/// The time for which a restart, an upgrade or a wipe without `for` keeps a node down.
const DEFAULT_DOWNTIME_S: f64 = 0.1;

/// A fault with its target, its start and its end.
#[derive(Deserialize, JsonSchema)]
pub(crate) struct RawFault {
    /// The kind of fault. `cut` and `slow` need `from` and `to`, which are optional for `delay` and
    /// `loss`.
    #[schemars(example = &"kill", extend("enum" = kind_names()))]
    kind: String,
    /// The target: a node such as "n0", "leader" or "all". `pause` also takes a client such as
    /// "c1", or "client" for a random one. By default, the target is drawn from the seed.
    node: Option<String>,
    /// The name of the only process to kill or pause. Defaults to all processes of the node. For
    /// `command`, the process to run.
    process: Option<String>,
    /// The nodes, foreground processes or clients at which the faulty links start.
    from: Option<Names>,
    /// The nodes at which the faulty links end.
    to: Option<Names>,
    /// How a `cut` or `loss` appears to the client of a connection.
    #[serde(default)]
    how: FailureMode,
    /// The damage that `corrupt` or `disk-error` does. By default, it is drawn from the seed.
    mode: Option<DiskMode>,
    /// Limits a disk fault to the files whose relative path contains this text, such as ".wal".
    #[serde(default)]
    file: String,
    /// The latency that a `delay` or a `slow-disk` adds, in milliseconds.
    #[serde(default, rename = "latency", with = "Millis::<Option<f64>>")]
    #[schemars(range(min = MIN_POSITIVE, max = MAX_RATE))]
    latency_ms: Option<f64>,
    /// The probability that a `loss` drops a connection or a message.
    #[schemars(range(min = MIN_POSITIVE, max = 1))]
    probability: Option<f64>,
    /// Number of bytes that a `loss` lets through in one direction before it drops the connection.
    #[serde(default)]
    after_bytes: u64,
    /// Maximum number of connections that a `loss` drops. Unlimited by default.
    count: Option<u64>,
    /// The bandwidth of a `slow` link in each direction.
    #[schemars(range(min = MIN_POSITIVE, max = MAX_RATE))]
    bytes_per_s: Option<f64>,
    /// The start, in seconds after all background processes are ready. By default, the fault is
    /// active from the beginning.
    #[serde(default, rename = "at", with = "Seconds::<Option<f64>>")]
    #[schemars(range(min = 0, max = MAX_DURATION_S))]
    at_s: Option<f64>,
    /// Makes a `power` fault wait for the next sync of its nodes, for up to a second after `at`.
    #[serde(default)]
    at_sync: bool,
    /// Starts the fault after a number of HTTP responses on a link.
    after_responses: Option<ResponseCount>,
    /// The duration in seconds.
    #[serde(default, rename = "for", with = "Seconds::<Option<f64>>")]
    #[schemars(range(min = 0, max = MAX_DURATION_S))]
    for_s: Option<f64>,
    /// Heals the fault after a number of further HTTP responses on a link.
    until_responses: Option<ResponseCount>,
    /// The period in seconds with which the fault repeats until `time_limit`.
    #[serde(default, rename = "every", with = "Seconds::<Option<f64>>")]
    #[schemars(range(min = 0.1, max = MAX_DURATION_S))]
    every_s: Option<f64>,
    /// A foreground process. The fault is active while that process runs.
    during: Option<String>,
}

/// A name, or a list of names.
#[derive(Clone, Deserialize, JsonSchema)]
#[serde(untagged)]
pub(super) enum Names {
    One(String),
    Many(#[schemars(length(min = 1))] Vec<String>),
}

impl From<Names> for Vec<String> {
    fn from(names: Names) -> Self {
        match names {
            Names::One(name) => vec![name],
            Names::Many(names) => names,
        }
    }
}

fn kind_names() -> Vec<&'static str> {
    let mut names: Vec<&str> = Fault::ALL.iter().map(|fault| fault.as_str()).collect();
    names.extend(["cut", "slow"]);
    names
}

/// Returns those of the [`OPTIONAL_KEYS`] that `request` takes.
fn allowed_keys(request: &FaultRequest) -> Vec<&'static str> {
    match request {
        FaultRequest::Links { fault, .. } => match fault {
            LinkFault::Cut { .. } => vec!["how"],
            LinkFault::Delay { .. } => vec!["latency"],
            LinkFault::Slow { .. } => vec!["bytes_per_s"],
            LinkFault::Loss { .. } => vec!["probability", "how", "after_bytes", "count"],
        },
        FaultRequest::Nemesis(fault, _) => {
            let mut keys = fault.definition().parameter_keys.to_vec();
            if fault.has_target() {
                keys.push("node");
            }
            if fault.can_target_process() {
                keys.push("process");
            }
            debug_assert!(keys.iter().all(|key| OPTIONAL_KEYS.contains(key)));
            keys
        }
    }
}

/// Returns the `value` of a required key. Reports an error with an `example` if it is missing.
fn require(
    cursor: &mut TableCursor<'_, '_>,
    key: &str,
    value: Option<f64>,
    example: f64,
) -> Option<f64> {
    if value.is_none() {
        let message = format!("missing key `{key}`: for example, {key} = {example}");
        cursor.error("", message);
    }
    value
}

impl RawFault {
    /// Converts the table to a scheduled fault. Reports errors through `cursor`.
    pub(super) fn resolve(self, cursor: &mut TableCursor<'_, '_>) -> Option<ScheduledFault> {
        let effect = self.effect(cursor)?;
        self.reject_unused_keys(cursor, &effect);
        self.validate_timing(cursor);
        if let Some(kind) = self.mode.map(Fault::from_disk_mode)
            && kind.as_str() != self.kind
        {
            cursor.error("mode", format!("this mode needs kind = \"{kind}\""));
        }

        // A process cannot be killed or paused before it has started.
        let is_on_links = matches!(effect, FaultRequest::Links { .. });
        let start = if let Some(task) = self.during {
            FaultStart::Task(task)
        } else if let Some(responses) = self.after_responses {
            FaultStart::Responses(responses)
        } else if is_on_links && self.at_s.is_none() && self.every_s.is_none() {
            FaultStart::Boot
        } else if self.at_sync {
            FaultStart::Sync(self.at_s.unwrap_or(0.0))
        } else {
            FaultStart::Seconds(self.at_s.unwrap_or(0.0))
        };
        let is_maintenance =
            matches!(effect, FaultRequest::Nemesis(kind, _) if kind.is_maintenance());
        let end = match (self.until_responses, self.for_s) {
            (Some(responses), _) => FaultEnd::Responses(responses),
            (None, Some(for_s)) => FaultEnd::Seconds(for_s),
            (None, None) if is_maintenance => FaultEnd::Seconds(DEFAULT_DOWNTIME_S),
            (None, None) => FaultEnd::Open,
        };

        if !is_on_links && self.latency_ms.is_some_and(|ms| ms.fract() > 0.0) {
            cursor.error(
                "latency",
                "the latency of a disk must be a whole number of milliseconds",
            );
        }
        let slow_mode = self.latency_ms.map(|ms| DiskMode::Slow(ms as u64));
        Some(ScheduledFault {
            parameters: FaultParameters {
                disk_mode: self.mode.or(slow_mode),
                file: self.file,
            },
            effect,
            start,
            end,
            every_s: self.every_s,
        })
    }

    /// Reports the mistakes in the keys that start, end and repeat the fault.
    fn validate_timing(&self, cursor: &mut TableCursor<'_, '_>) {
        for (first, second) in [
            ("at", "after_responses"),
            ("at_sync", "after_responses"),
            ("at_sync", "during"),
            ("for", "until_responses"),
            ("every", "after_responses"),
        ] {
            if cursor.contains_key(first) && cursor.contains_key(second) {
                let message = format!("`{first}` and `{second}` cannot be used together");
                cursor.error(second, message);
            }
        }

        if self.during.is_some() {
            let times = ["at", "for", "every", "after_responses", "until_responses"];
            cursor.reject_keys(&times, "a fault with `during`");
        }
        if let Some(every_s) = self.every_s
            && self.for_s.is_none_or(|for_s| for_s >= every_s)
        {
            cursor.error("every", "`every` needs a shorter `for`");
        }

        if let Some(responses) = &self.after_responses {
            compile_request_pattern(cursor, "after_responses", responses.request.as_deref());
        }
        if let Some(responses) = &self.until_responses {
            compile_request_pattern(cursor, "until_responses", responses.request.as_deref());
        }
    }

    fn effect(&self, cursor: &mut TableCursor<'_, '_>) -> Option<FaultRequest> {
        if !kind_names().contains(&self.kind.as_str()) {
            // The schema has already rejected the kind.
            return None;
        }

        match (&self.from, &self.to, self.kind.parse::<Fault>()) {
            (Some(from), Some(to), _) => Some(FaultRequest::Links {
                from: from.clone().into(),
                to: to.clone().into(),
                fault: self.link_fault(cursor)?,
            }),
            (None, None, Ok(fault)) => {
                let target = Target {
                    node: self.node.clone(),
                    process: self.process.clone(),
                };
                Some(FaultRequest::Nemesis(fault, target))
            }
            _ => {
                cursor.error("kind", "a fault on a link needs both `from` and `to`");
                None
            }
        }
    }

    /// Reports those of the [`OPTIONAL_KEYS`] that do not apply to `effect`.
    fn reject_unused_keys(&self, cursor: &mut TableCursor<'_, '_>, effect: &FaultRequest) {
        let allowed = allowed_keys(effect);
        let mut unused = OPTIONAL_KEYS.to_vec();
        unused.retain(|key| !allowed.contains(key));
        if matches!(effect, FaultRequest::Nemesis(kind, _) if kind.is_rolling()) {
            unused.extend(["during", "until_responses"]);
        }

        let kind = self.kind.as_str();
        let subject = if matches!(kind, "delay" | "loss") && self.from.is_none() {
            format!("`{kind}` without `from` and `to`")
        } else {
            format!("`{kind}`")
        };
        cursor.reject_keys(&unused, &subject);
    }

    /// Returns the effect of a fault that has `from` and `to`.
    fn link_fault(&self, cursor: &mut TableCursor<'_, '_>) -> Option<LinkFault> {
        match self.kind.as_str() {
            "cut" => Some(LinkFault::Cut { how: self.how }),
            "delay" => {
                let latency_ms = require(cursor, "latency", self.latency_ms, 100.0)?;
                Some(LinkFault::Delay { latency_ms })
            }
            "slow" => {
                let bytes_per_s = require(cursor, "bytes_per_s", self.bytes_per_s, 1000.0)?;
                Some(LinkFault::Slow { bytes_per_s })
            }
            "loss" => Some(LinkFault::Loss {
                probability: require(cursor, "probability", self.probability, 0.2)?,
                how: self.how,
                after_bytes: self.after_bytes,
                count: self.count,
            }),
            kind => {
                let message = format!(
                    "`{kind}` does not apply to a link: use `node`, or one of cut, delay, loss \
                     and slow"
                );
                cursor.error("from", message);
                None
            }
        }
    }
}
