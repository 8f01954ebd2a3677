//! Measures the time scale of a program from its messages, without knowledge of its protocol.
//!
//! The calibration run has a few idle nodes, and repeatedly isolates the busiest one. The interval
//! of that node's messages is the heartbeat interval. The others have nothing to say to each
//! other until one of them starts an election, so the time until then is the election timeout.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::event::{Event, FaultEvent, MessageEvent, MessageEventKind};
use crate::fault::Fault;
use crate::options::{DEFAULT_NEMESIS_DELAY_MS, NemesisTarget, RunOptions};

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
        if (scale, self.latency_scale()) == (1.0, 1.0) {
            return options.clone();
        }
        let delay_ms = options.nemesis_delay.unwrap_or(DEFAULT_NEMESIS_DELAY_MS);
        let scaled = RunOptions {
            rate: round(options.rate / scale),
            time_limit: round(options.time_limit * scale),
            latency: options.latency.map(|ms| round(ms * self.latency_scale())),
            nemesis_interval: round(options.nemesis_interval * scale),
            nemesis_duration: options.nemesis_duration.map(|s| round(s * scale)),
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
    let lists = file
        .iter_mut()
        .filter(|(key, _)| ["fault", "request"].contains(&key.as_str()));
    let tables = lists.filter_map(|(_, it)| it.as_array_mut()).flatten();
    let fields = tables.filter_map(toml::Value::as_table_mut).flatten();
    let mut times = fields
        .filter(|(key, _)| ["at_s", "for_s", "every_s"].contains(&key.as_str()))
        .peekable();
    times.peek()?;
    for (_, time) in times {
        *time = (time.clone().try_into::<f64>().ok()? * scale).into();
    }
    let own = file.entry("options").or_insert(toml::Table::new().into());
    own.as_table_mut()?
        .insert("time_limit".to_owned(), options.time_limit.into());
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
    /// For each directed link, the time of the last message and the gaps before it.
    links: BTreeMap<(String, String), (u64, Vec<u64>)>,
    /// While a leader is isolated: its name, and the time and interval of its heartbeats.
    outage: Option<(String, u64, u64)>,
    /// The heartbeat interval and the election time of each outage, in nanoseconds.
    samples: Vec<(u64, u64)>,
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
            ..RunOptions::default()
        }
    }

    /// Handles the next event of the run.
    pub fn on_event(&mut self, event: &Event) {
        match event {
            Event::Message(it) if it.is_internal && it.kind == MessageEventKind::Send => {
                self.on_send(it);
            }
            Event::Fault(fault) => self.outage = self.find_leader(fault),
            _ => {}
        }
    }

    fn on_send(&mut self, message: &MessageEvent) {
        let link = (message.src.to_string(), message.dest.to_string());
        let is_between_followers =
            |(leader, ..): &mut (String, _, _)| *leader != link.0 && *leader != link.1;
        if let Some((_, last_ns, interval_ns)) = self.outage.take_if(is_between_followers) {
            self.samples.push((interval_ns, message.time_ns - last_ns));
        }
        let (last_ns, gaps) = self
            .links
            .entry(link)
            .or_insert((message.time_ns, Vec::new()));
        let gap_ns = message.time_ns - std::mem::replace(last_ns, message.time_ns);
        if gap_ns >= MIN_GAP_NS {
            gaps.push(gap_ns);
            gaps.drain(..gaps.len().saturating_sub(RECENT_GAPS));
        }
    }

    /// Returns the outage that `fault` starts, if one node has been sending heartbeats to at least
    /// two others, while those were silent toward each other.
    fn find_leader(&self, fault: &FaultEvent) -> Option<(String, u64, u64)> {
        let active = self.links.iter().filter_map(|(link, (last_ns, gaps))| {
            let interval_ns = median(gaps.iter().copied()).filter(|_| gaps.len() == RECENT_GAPS)?;
            (fault.time_ns - last_ns <= 2 * interval_ns).then_some((link, *last_ns, interval_ns))
        });
        let active: Vec<_> = active.collect();
        let is_hub = |node: &String| {
            active
                .iter()
                .all(|((from, to), ..)| from == node || to == node)
                && active.iter().filter(|((from, _), ..)| from == node).count() >= 2
        };
        let ((leader, _), last_ns, interval_ns) =
            active.iter().find(|((from, _), ..)| is_hub(from))?;
        fault
            .is_start
            .then(|| (leader.clone(), *last_ns, *interval_ns))
    }

    /// Returns the median of the measurements, or `None` if the nodes showed no leader.
    #[must_use]
    pub fn finish(&self) -> Option<Timing> {
        let ms = |part: fn(&(u64, u64)) -> u64| {
            Some(round(median(self.samples.iter().map(part))? as f64 / 1e6))
        };
        Some(Timing {
            heartbeat_ms: ms(|sample| sample.0)?,
            election_ms: ms(|sample| sample.1)?,
        })
    }
}

fn median(values: impl Iterator<Item = u64>) -> Option<u64> {
    let mut values: Vec<u64> = values.collect();
    values.sort_unstable();
    values.get(values.len() / 2).copied()
}
