//! Measures the time and memory needed to read and check one history in the current process.

use std::fs::File;
use std::time::Instant;

use splitbrain_checker::history::History;
use splitbrain_checker::models::{FailedCas, ModelKind, Settings};
use splitbrain_checker::{Budget, history};

/// The time and memory use of one check. Times are CPU time unless stated otherwise.
#[derive(Debug, Default)]
pub(crate) struct Measurement {
    /// The verdict, and the methods that decided it.
    pub(crate) verdict: String,
    pub(crate) read_ms: f64,
    pub(crate) read_wall_ms: f64,
    /// The critical path of reading: the CPU time of the main thread plus that of the busiest
    /// worker thread.
    pub(crate) read_critical_path_ms: f64,
    /// The shortest check time of all rounds. Wall-clock time is used below 20 ms, where CPU time
    /// is too coarse.
    pub(crate) check_ms: f64,
    pub(crate) peak_mb: f64,
}

impl Measurement {
    /// Serializes the measurement as one line for the parent process.
    pub(crate) fn to_line(&self) -> String {
        format!(
            "{};{};{};{};{};{}",
            self.verdict,
            self.read_ms,
            self.read_wall_ms,
            self.read_critical_path_ms,
            self.check_ms,
            self.peak_mb
        )
    }

    /// Parses the output of `to_line`.
    pub(crate) fn from_line(line: &str) -> Option<Self> {
        let (verdict, numbers) = line.trim().split_once(';')?;
        let numbers: Result<Vec<f64>, _> = numbers.split(';').map(str::parse).collect();
        let [read_ms, read_wall_ms, read_path_ms, check_ms, peak_mb] = numbers.ok()?[..] else {
            return None;
        };
        Some(Self {
            verdict: verdict.to_owned(),
            read_ms,
            read_wall_ms,
            read_critical_path_ms: read_path_ms,
            check_ms,
            peak_mb,
        })
    }
}

impl Measurement {
    /// Returns the field-wise minimum of two measurements of the same history.
    pub(crate) fn min(self, other: &Self) -> Self {
        assert_eq!(self.verdict, other.verdict);
        Self {
            verdict: self.verdict,
            read_ms: self.read_ms.min(other.read_ms),
            read_wall_ms: self.read_wall_ms.min(other.read_wall_ms),
            read_critical_path_ms: self.read_critical_path_ms.min(other.read_critical_path_ms),
            check_ms: self.check_ms.min(other.check_ms),
            peak_mb: self.peak_mb.min(other.peak_mb),
        }
    }
}

/// Starts a watchdog thread that prints an `unknown` verdict and exits the process after `limit_s`
/// seconds of CPU time.
pub(crate) fn spawn_watchdog(limit_s: u32) {
    std::thread::spawn(move || {
        while cpu_time_s() < f64::from(limit_s) {
            std::thread::sleep(std::time::Duration::from_millis(100));
        }
        let measurement = Measurement {
            verdict: "unknown".to_owned(),
            check_ms: f64::from(limit_s) * 1000.0,
            ..Measurement::default()
        };
        println!("{}", measurement.to_line());
        std::process::exit(0);
    });
}

/// Returns the CPU time of this process in seconds, with a resolution of 10 ms.
fn cpu_time_s() -> f64 {
    let stat = std::fs::read_to_string("/proc/self/stat").expect("procfs is readable");
    let fields = stat.rsplit(')').next().unwrap_or_default();
    let ticks = fields.split_whitespace().skip(11).take(2);
    ticks
        .filter_map(|ticks| ticks.parse::<f64>().ok())
        .sum::<f64>()
        / 100.0
}

/// Reads a history once, checks it `rounds` times, and returns the best measurement.
pub(crate) fn measure_check(
    model: &str,
    counts_failed_cas: bool,
    file: &str,
    rounds: u32,
) -> Measurement {
    let mut measurement = Measurement::default();
    let (start, before) = (Instant::now(), thread_cpu_times_ms());
    let history = read_history(file);
    measurement.read_wall_ms = start.elapsed().as_secs_f64() * 1000.0;
    let after = thread_cpu_times_ms();
    let spent = |at: usize| after[at] - before.get(at).unwrap_or(&0.0);
    measurement.read_ms = (0..after.len()).map(spent).sum();
    measurement.read_critical_path_ms = spent(0) + (1..after.len()).map(spent).fold(0.0, f64::max);

    let kind: ModelKind = model.parse().expect("the model name is known");
    let settings = Settings {
        failed_cas: if counts_failed_cas {
            FailedCas::Mismatch
        } else {
            FailedCas::NoEffect
        },
        ..Settings::default()
    };
    let (mut best_ms, mut best_wall_ms) = (f64::INFINITY, f64::INFINITY);
    for _ in 0..rounds {
        let (start, before) = (Instant::now(), thread_cpu_times_ms());
        let report = kind.check(&settings, &history, &Budget::DEFAULT);
        best_wall_ms = best_wall_ms.min(start.elapsed().as_secs_f64() * 1000.0);
        let spent = thread_cpu_times_ms().iter().sum::<f64>() - before.iter().sum::<f64>();
        best_ms = best_ms.min(spent);
        let report = report.expect("the model supports all operations");
        let methods: Vec<&str> = report.methods.keys().copied().collect();
        let verdict = format!("{:?}", report.verdict()).to_lowercase();
        measurement.verdict = format!("{verdict}, {}", methods.join(" and "));
    }
    // The kernel updates a thread's CPU time only every few milliseconds.
    measurement.check_ms = if best_wall_ms < 20.0 {
        best_wall_ms
    } else {
        best_ms
    };
    measurement.peak_mb = peak_rss_mb();
    measurement
}

fn read_history(file: &str) -> History {
    let input = File::open(file).expect("the history file exists");
    let (history, error) = history::read(input).expect("the history file is readable");
    assert_eq!(error, None);
    history
}

/// Returns the CPU time of each thread in milliseconds, starting with the main thread.
fn thread_cpu_times_ms() -> Vec<f64> {
    let threads = std::fs::read_dir("/proc/self/task").expect("procfs is readable");
    let mut paths: Vec<_> = threads
        .map(|thread| thread.expect("procfs is readable").path())
        .collect();
    paths.sort_by_key(|path| {
        let id = path.file_name()?.to_str()?.parse::<u32>().ok()?;
        Some((id != std::process::id(), id))
    });
    let ms = |path: &std::path::PathBuf| {
        let text = std::fs::read_to_string(path.join("schedstat")).expect("schedstat is readable");
        let ns = text.split(' ').next().and_then(|ns| ns.parse::<f64>().ok());
        ns.expect("schedstat starts with a number") / 1e6
    };
    paths.iter().map(ms).collect()
}

/// Returns the peak resident set size (`VmHWM`) of this process in megabytes.
fn peak_rss_mb() -> f64 {
    let status = std::fs::read_to_string("/proc/self/status").expect("procfs is readable");
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    let kb = line.and_then(|line| line.trim().trim_end_matches(" kB").parse::<f64>().ok());
    kb.expect("the status file has a VmHWM line") / 1024.0
}
