//! Measures the time scale of a program from its messages, without knowledge of its protocol.
//!
//! The calibration run has a few idle nodes, and repeatedly isolates the busiest one. The interval
//! of that node's messages is the heartbeat interval. The others have nothing to say to each
//! other until one of them starts an election, so the time until then is the election timeout.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::event::{Event, FaultEvent, MessageEvent, MessageEventKind};
use crate::fault::Fault;
use crate::options::duration::Seconds;
use crate::options::{DEFAULT_NEMESIS_DELAY_MS, LatencyDist, NemesisTarget, RunOptions};

/// The timing that suites and swarm testing are written for. With timeouts of 150 to 300 ms, the
/// first of two followers starts an election after 200 ms on average.
const NOMINAL: Timing = Timing {
    heartbeat_ms: 50.0,
    election_ms: 200.0,
};
/// Messages that are closer together than this are one heartbeat.
const MIN_GAP_NS: u64 = 1_000_000;
/// The number of recent gaps from which the heartbeat interval of a link is determined.
const RECENT_GAPS: usize = 5;

/// The measured timing of a program.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub struct Timing {
    /// The interval between the messages of an idle leader.
    pub heartbeat_ms: f64,
    /// The time from the last heartbeat until the first follower starts an election.
    pub election_ms: f64,
}

impl Default for Timing {
    fn default() -> Self {
        NOMINAL
    }
}

impl std::fmt::Display for Timing {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self {
            heartbeat_ms,
            election_ms,
        } = self;
        write!(
            f,
            "heartbeats every {heartbeat_ms:.0} ms, elections after {election_ms:.0} ms"
        )
    }
}

impl Timing {
    /// Returns the factor by which the program's elections are slower than nominal. It is exactly 1
    /// for a program that is within a factor of two.
    #[must_use]
    pub fn time_scale(self) -> f64 {
        round_scale(self.election_ms / NOMINAL.election_ms)
    }

    /// Returns the factor for latencies. A program may expect responses within a heartbeat
    /// interval, however long its elections take.
    fn latency_scale(self) -> f64 {
        round_scale(self.heartbeat_ms / NOMINAL.heartbeat_ms).min(self.time_scale())
    }

    /// Adapts options that were written for the nominal timing. Leaves the options for which
    /// `is_fixed` returns true. The number of operations stays the same.
    #[must_use]
    pub fn apply(self, options: &RunOptions, is_fixed: impl Fn(&str) -> bool) -> RunOptions {
        let scale = self.time_scale();
        if scale == 1.0 && self.latency_scale() == 1.0 {
            return options.clone();
        }

        let delay_ms = options.nemesis_delay.unwrap_or(DEFAULT_NEMESIS_DELAY_MS);
        let scaled = RunOptions {
            rate: round(options.rate / scale),
            time_limit: round(options.time_limit * scale),
            latency: options.latency.map(|ms| round(ms * self.latency_scale())),
            nemesis_interval: round(options.nemesis_interval * scale),
            nemesis_duration: options
                .nemesis_duration
                .map(|seconds| round(seconds * scale)),
            nemesis_delay: Some(round(delay_ms * scale)),
            timeout: (options.timeout as f64 * scale).ceil() as u64,
            recovery: round(options.recovery * scale.max(1.0)),
            ..options.clone()
        };

        let mut adapted = options.clone().overriding(&scaled, &is_fixed);
        if !is_fixed("time_limit")
            && let Some(text) = stretch_schedule(&adapted, scale)
        {
            adapted.workload_text = Some(text.into());
        }
        adapted
    }
}

/// Returns the scenario of `options` with the times of its faults and requests multiplied by
/// `scale`, or `None` if it schedules nothing.
fn stretch_schedule(options: &RunOptions, scale: f64) -> Option<String> {
    let mut file: toml::Table = options.workload_text.as_ref()?.parse().ok()?;

    let mut has_times = false;
    for name in ["fault", "request"] {
        let Some(toml::Value::Array(tables)) = file.get_mut(name) else {
            continue;
        };
        for table in tables {
            for key in ["at", "for", "every", "at_s", "for_s", "every_s"] {
                if let Some(time) = table.get_mut(key) {
                    let seconds = Seconds::<f64>::deserialize(time.clone()).ok()?;
                    *time = (seconds * scale).into();
                    has_times = true;
                }
            }
        }
    }
    if !has_times {
        return None;
    }

    let file_options = file
        .entry("options")
        .or_insert(toml::Table::new().into())
        .as_table_mut()?;
    file_options.insert("time_limit".to_owned(), options.time_limit.into());
    Some(file.to_string())
}

fn round_scale(scale: f64) -> f64 {
    match scale {
        0.5..2.0 => 1.0,
        2.0.. => scale.round().min(50.0),
        _ => 0.5,
    }
}

/// Rounds to three significant digits, so that reports and commands stay readable.
pub(super) fn round(value: f64) -> f64 {
    format!("{value:.2e}").parse().unwrap_or(value)
}

/// Derives a [`Timing`] from the events of a calibration run.
#[derive(Debug, Default)]
pub struct Calibrator {
    /// The recent messages on each directed link (from, to).
    links: BTreeMap<(String, String), LinkActivity>,
    /// While a leader is isolated: its heartbeats before the outage.
    outage: Option<Heartbeats>,
    /// The heartbeat interval before each outage.
    heartbeat_samples_ns: Vec<u64>,
    /// The time until an election in each outage.
    election_samples_ns: Vec<u64>,
}

/// The time of the last message on a link, and the gaps before it.
#[derive(Debug)]
struct LinkActivity {
    last_ns: u64,
    gaps_ns: Vec<u64>,
}

/// Regular messages on a directed link.
#[derive(Debug, Clone)]
struct Heartbeats {
    from: String,
    to: String,
    last_ns: u64,
    interval_ns: u64,
}

impl Calibrator {
    /// Returns the options of the calibration run for a workload with these options.
    #[must_use]
    pub fn run_options(options: &RunOptions) -> RunOptions {
        RunOptions {
            workload: options.workload.clone(),
            workload_text: options.workload_text.clone(),
            node_count: 3,
            rate: 0.0,
            time_limit: 60.0,
            nemesis: vec![Fault::Partition],
            nemesis_target: vec![NemesisTarget::Leader],
            nemesis_interval: 8.0,
            init_timeout: options.init_timeout,
            recovery: 0.0,
            lenient: options.lenient,
            // A lenient run would otherwise have no latency.
            latency_dist: LatencyDist::Uniform,
            ..RunOptions::default()
        }
    }

    /// Handles the next event of the run.
    pub fn on_event(&mut self, event: &Event) {
        match event {
            Event::Message(message)
                if message.is_internal && message.kind == MessageEventKind::Send =>
            {
                self.on_send(message);
            }
            Event::Fault(fault) => self.outage = self.find_leader(fault),
            _ => {}
        }
    }

    fn on_send(&mut self, message: &MessageEvent) {
        let from = message.src.to_string();
        let to = message.dest.to_string();

        if let Some(heartbeats) = &self.outage {
            let leader = &heartbeats.from;
            let is_between_followers = from != *leader && to != *leader;
            if is_between_followers {
                self.heartbeat_samples_ns.push(heartbeats.interval_ns);
                self.election_samples_ns
                    .push(message.time_ns - heartbeats.last_ns);
                self.outage = None;
            }
        }

        let link = self.links.entry((from, to)).or_insert(LinkActivity {
            last_ns: message.time_ns,
            gaps_ns: Vec::new(),
        });
        let gap_ns = message.time_ns - link.last_ns;
        link.last_ns = message.time_ns;
        if gap_ns >= MIN_GAP_NS {
            link.gaps_ns.push(gap_ns);
            if link.gaps_ns.len() > RECENT_GAPS {
                link.gaps_ns.remove(0);
            }
        }
    }

    /// Returns the outage that `fault` starts, if one node has been sending heartbeats to at least
    /// two others, while those were silent toward each other.
    fn find_leader(&self, fault: &FaultEvent) -> Option<Heartbeats> {
        if !fault.is_start {
            return None;
        }

        let active = self.active_links(fault.time_ns);
        let is_hub = |node: &str| {
            let is_on_every_link = active
                .iter()
                .all(|link| link.from == node || link.to == node);
            is_on_every_link && active.iter().filter(|link| link.from == node).count() >= 2
        };
        active.iter().find(|link| is_hub(&link.from)).cloned()
    }

    /// Returns the links whose last message is at most two of their usual intervals old.
    fn active_links(&self, now_ns: u64) -> Vec<Heartbeats> {
        let mut active = Vec::new();
        for ((from, to), link) in &self.links {
            if link.gaps_ns.len() == RECENT_GAPS
                && let Some(interval_ns) = median(&link.gaps_ns)
                && now_ns - link.last_ns <= 2 * interval_ns
            {
                active.push(Heartbeats {
                    from: from.clone(),
                    to: to.clone(),
                    last_ns: link.last_ns,
                    interval_ns,
                });
            }
        }
        active
    }

    /// Returns the median of the measurements, or `None` if the nodes showed no leader.
    #[must_use]
    pub fn finish(&self) -> Option<Timing> {
        let heartbeat_ns = median(&self.heartbeat_samples_ns)?;
        let election_ns = median(&self.election_samples_ns)?;
        Some(Timing {
            heartbeat_ms: round(heartbeat_ns as f64 / 1e6),
            election_ms: round(election_ns as f64 / 1e6),
        })
    }
}

fn median(values: &[u64]) -> Option<u64> {
    let mut sorted = values.to_vec();
    sorted.sort_unstable();
    sorted.get(sorted.len() / 2).copied()
}
