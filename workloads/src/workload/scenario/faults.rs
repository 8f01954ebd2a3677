//! Deserialization and validation of `[[fault]]` tables.

use hardware::DiskMode;
use schemars::JsonSchema;
use serde::Deserialize;

use super::fault_kinds::{FaultEnd, FaultRequest, FaultStart, ResponseCount, ScheduledFault};
use super::layout::{Layout, Role, Target, Victim};
use super::target_error::TargetError;
use super::traffic::compile_request_pattern;
use super::transport::Transport;
use crate::fault::{FailureMode, Fault, FaultParameters, LinkFault};
use crate::options::{MAX_DURATION_S, MAX_RATE, MIN_POSITIVE};
use crate::syntax::toml_file::TableCursor;

/// The keys that only some kinds of fault take.
const OPTIONAL_KEYS: [&str; 10] = [
    "mode",
    "file",
    "node",
    "process",
    "how",
    "latency_ms",
    "probability",
    "after_bytes",
    "count",
    "bytes_per_s",
];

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
    /// The name of the only process to kill or pause. Defaults to all processes of the node.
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
    #[schemars(range(min = 0, max = MAX_DURATION_S))]
    at_s: Option<f64>,
    /// Starts the fault after a number of HTTP responses on a link.
    after_responses: Option<ResponseCount>,
    /// The duration in seconds.
    #[schemars(range(min = 0, max = MAX_DURATION_S))]
    for_s: Option<f64>,
    /// Heals the fault after a number of further HTTP responses on a link.
    until_responses: Option<ResponseCount>,
    /// The period in seconds with which the fault repeats until `time_limit`.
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
    let random = Fault::ALL.iter().map(|fault| fault.as_str());
    random.chain(["cut", "slow"]).collect()
}

/// Returns those of the [`OPTIONAL_KEYS`] that `fault` takes without `from` and `to`.
fn allowed_keys(fault: Fault) -> Vec<&'static str> {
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

impl RawFault {
    /// Converts the table to a scheduled fault. Reports errors through `at`.
    pub(super) fn resolve(self, at: &mut TableCursor<'_, '_>) -> Option<ScheduledFault> {
        let effect = self.effect(at)?;
        for (first, second) in [
            ("at_s", "after_responses"),
            ("for_s", "until_responses"),
            ("every_s", "after_responses"),
        ] {
            if at.contains_key(first) && at.contains_key(second) {
                at.error(
                    second,
                    format!("`{first}` and `{second}` cannot be used together"),
                );
            }
        }
        if self.during.is_some() {
            let times = [
                "at_s",
                "for_s",
                "every_s",
                "after_responses",
                "until_responses",
            ];
            at.reject_keys(&times, "a fault with `during`");
        }
        let overlaps = |every_s| self.for_s.is_none_or(|for_s| for_s >= every_s);
        if self.every_s.is_some_and(overlaps) {
            at.error("every_s", "`every_s` needs a shorter `for_s`");
        }
        for (key, responses) in [
            ("after_responses", &self.after_responses),
            ("until_responses", &self.until_responses),
        ] {
            compile_request_pattern(
                at,
                key,
                responses.as_ref().and_then(|it| it.request.as_deref()),
            );
        }
        // A process cannot be killed or paused before it has started.
        let is_on_links = matches!(effect, FaultRequest::Links { .. });
        let start = match (self.after_responses, self.at_s) {
            (Some(responses), _) => FaultStart::Responses(responses),
            (None, None) if is_on_links && self.every_s.is_none() => FaultStart::Boot,
            (None, at_s) => FaultStart::Seconds(at_s.unwrap_or(0.0)),
        };
        let end = match (self.until_responses, self.for_s) {
            (Some(responses), _) => FaultEnd::Responses(responses),
            (None, Some(for_s)) => FaultEnd::Seconds(for_s),
            (None, None) => FaultEnd::Open,
        };
        if let Some(kind) = self.mode.map(Fault::from_disk_mode)
            && kind.as_str() != self.kind
        {
            at.error("mode", format!("this mode needs kind = \"{kind}\""));
        }

        let slow_mode = self.latency_ms.map(|ms| DiskMode::Slow(ms.ceil() as u64));
        Some(ScheduledFault {
            parameters: FaultParameters {
                disk_mode: self.mode.or(slow_mode),
                file: self.file,
            },
            effect,
            start: self.during.map_or(start, FaultStart::Task),
            end,
            every_s: self.every_s,
        })
    }

    fn effect(&self, at: &mut TableCursor<'_, '_>) -> Option<FaultRequest> {
        let kind = &self.kind;
        let (effect, keys) = match (self.from.clone(), self.to.clone(), kind.parse::<Fault>()) {
            // The schema has already rejected the kind.
            _ if !kind_names().contains(&kind.as_str()) => return None,
            (Some(from), Some(to), _) => {
                let (fault, keys) = self.link_fault(at)?;
                let (from, to) = (from.into(), to.into());
                (FaultRequest::Links { from, to, fault }, keys.to_vec())
            }
            (None, None, Ok(fault)) => {
                let target = Target {
                    node: self.node.clone(),
                    process: self.process.clone(),
                };
                (FaultRequest::Nemesis(fault, target), allowed_keys(fault))
            }
            _ => {
                at.error("kind", "a fault on a link needs both `from` and `to`");
                return None;
            }
        };
        let unused = Vec::from_iter(OPTIONAL_KEYS.into_iter().filter(|it| !keys.contains(it)));
        let is_sampled = ["delay", "loss"].contains(&kind.as_str()) && self.from.is_none();
        let qualifier = if is_sampled {
            " without `from` and `to`"
        } else {
            ""
        };
        at.reject_keys(&unused, &format!("`{kind}`{qualifier}"));
        Some(effect)
    }

    /// Returns the fault on a link, and the keys that apply to it.
    fn link_fault(
        &self,
        at: &mut TableCursor<'_, '_>,
    ) -> Option<(LinkFault, &'static [&'static str])> {
        let mut require = |key: &str, value: Option<f64>, example: f64| {
            if value.is_none() {
                at.error(
                    "",
                    format!("missing key `{key}`: for example, {key} = {example}"),
                );
            }
            value
        };
        Some(match self.kind.as_str() {
            "cut" => (LinkFault::Cut { how: self.how }, &["how"]),
            "delay" => {
                let latency_ms = require("latency_ms", self.latency_ms, 100.0)?;
                (LinkFault::Delay { latency_ms }, &["latency_ms"])
            }
            "slow" => {
                let bytes_per_s = require("bytes_per_s", self.bytes_per_s, 1000.0)?;
                (LinkFault::Slow { bytes_per_s }, &["bytes_per_s"])
            }
            "loss" => {
                let fault = LinkFault::Loss {
                    probability: require("probability", self.probability, 0.2)?,
                    how: self.how,
                    after_bytes: self.after_bytes,
                    count: self.count,
                };
                (fault, &["probability", "how", "after_bytes", "count"])
            }
            kind => {
                let message = format!(
                    "`{kind}` does not apply to a link: use `node`, or one of cut, delay, loss and slow"
                );
                at.error("from", message);
                return None;
            }
        })
    }
}

impl Layout {
    /// Returns the foreground process with this name.
    ///
    /// # Errors
    ///
    /// Fails unless there is exactly one.
    pub fn find_task(&self, name: &str) -> Result<usize, TargetError> {
        let process = self.find_process(&Target {
            node: None,
            process: Some(name.to_owned()),
        })?;
        match self.processes[process].role {
            Role::Task if self.processes[process].phase.is_none() || self.is_test(process) => {
                Ok(process)
            }
            Role::Task => Err(TargetError::OutsideTestPhase(name.to_owned())),
            _ => Err(TargetError::NotATask(name.to_owned())),
        }
    }

    /// Resolves the target of a scheduled `fault`.
    ///
    /// # Errors
    ///
    /// Fails if the run has no such target, or the fault cannot be aimed at it.
    pub fn find_victim(&self, fault: Fault, target: &Target) -> Result<Victim, TargetError> {
        if !fault.targets_nodes() && self.node_count < 2 {
            return Err(TargetError::TooFewNodes(fault));
        }
        let keyword = target
            .node
            .as_deref()
            .filter(|it| self.find_endpoint(it).is_err());
        let is_special = matches!(keyword, Some("leader" | "all" | "client"));
        let node = target.node.clone().filter(|_| !is_special);
        let found = self.find_processes(&Target {
            node,
            process: target.process.clone(),
        });
        let is_unknown_node = keyword.is_some() && !is_special;
        let found = found.map_err(|error| match error {
            TargetError::UnknownName(name) if is_unknown_node => TargetError::UnknownVictim(name),
            other => other,
        })?;

        let mut hosts = Vec::from_iter(found.iter().map(|it| self.processes[*it].host));
        match keyword {
            Some("all") => return Ok(Victim::All),
            Some("leader") if matches!(self.transport, Some(Transport::Http) | None) => {
                return Err(TargetError::LeaderUnknown);
            }
            Some("leader") => return Ok(Victim::Leader),
            Some(_) => hosts.retain(|it| self.client_of(*it).is_some()),
            None if *target == Target::default() => return Ok(Victim::Random),
            None => {}
        }
        hosts.sort_unstable();
        hosts.dedup();
        match hosts.first() {
            None => Err(TargetError::NoAdapter),
            Some(host) if self.client_of(*host).is_some() && !fault.can_target_client() => {
                Err(TargetError::NotForClients)
            }
            Some(host) if *host >= self.node_count && !fault.targets_nodes() => {
                Err(TargetError::NotANode {
                    fault,
                    host: self.ids[*host].clone(),
                })
            }
            Some(_) => Ok(Victim::OneOf(hosts)),
        }
    }

    /// Returns the links from each endpoint in `from` to each other one in `to`.
    ///
    /// # Errors
    ///
    /// Fails if a name is unknown or one of the links does not exist.
    pub fn find_links(
        &self,
        from: &[String],
        to: &[String],
    ) -> Result<Vec<(usize, usize)>, TargetError> {
        let is_single_link = from.len() == 1 && to.len() == 1;
        let mut links = Vec::new();
        for source in from {
            for destination in to {
                if source != destination || is_single_link {
                    links.push(self.find_link(source, destination)?);
                }
            }
        }
        Ok(links)
    }

    /// Returns the link between the endpoints with these names.
    pub(super) fn find_link(&self, from: &str, to: &str) -> Result<(usize, usize), TargetError> {
        let source = self.find_endpoint(from)?;
        let destination = self.find_endpoint(to)?;
        if self.has_link(source, destination) {
            return Ok((source, destination));
        }
        if from == to {
            return Err(TargetError::SameEnds(from.to_owned()));
        }

        let is_process = source < self.processes.len();
        Err(TargetError::NoLink {
            from: from.to_owned(),
            to: to.to_owned(),
            key: if is_process { "needs" } else { "to" },
        })
    }
}
