//! Ends runs early: by a request from outside, or by a limit.

use std::fmt;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use checker::run::display_text;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until};
use workloads::RunOptions;

use crate::core::ComputingLimits;
use crate::supervisor::{ExitStatus, StartError};

/// Limits from the command line.
#[derive(Debug, Clone, Copy, Default)]
pub struct Budget {
    /// Maximum time of a run, in seconds.
    pub wall_limit_s: Option<u64>,
    /// Maximum processor time of a node, in seconds.
    pub cpu_limit_s: Option<u64>,
    /// Whether an earlier run of this grading found the program in an endless loop.
    pub has_looped: bool,
}

/// Default limits, in seconds; twice the length of the run is added.
const WALL_LIMIT_S: f64 = 300.0;
const CPU_LIMIT_S: f64 = 60.0;

/// Lower bound of [`Budget::computing`], for runs with a short timeout.
const MIN_COMPUTING: Duration = Duration::from_secs(2);
/// Replaces the limit for requests once the program is known to have an endless loop.
const COMPUTING_AFTER_LOOP: Duration = Duration::from_millis(300);

/// Time that nodes get to exit after their stdin is closed at the end of a run.
pub(crate) const EXIT_GRACE: Duration = Duration::from_secs(1);

impl Budget {
    /// Maximum time of a run of this length.
    fn wall_limit(self, length_s: f64) -> Duration {
        let default = || Duration::from_secs_f64(WALL_LIMIT_S + 2.0 * length_s);
        self.wall_limit_s.map_or_else(default, Duration::from_secs)
    }

    /// Maximum processor time of a node in a run of this length.
    #[must_use]
    pub fn cpu_limit(self, length_s: f64) -> Duration {
        let default = || Duration::from_secs_f64(CPU_LIMIT_S + 2.0 * length_s);
        self.cpu_limit_s.map_or_else(default, Duration::from_secs)
    }

    /// Returns the CPU time that a node may spend in long computations without responding. That
    /// is the timeout of the request, as in real time. If `--cpu-limit` is given, it is half of
    /// that limit, because the node's start uses a part.
    #[must_use]
    pub fn computing(self, options: &RunOptions) -> ComputingLimits {
        let limit = |timeout_ms| match self.cpu_limit_s {
            Some(limit_s) => Duration::from_secs(limit_s) / 2,
            None => Duration::from_millis(timeout_ms).max(MIN_COMPUTING),
        };
        ComputingLimits {
            init: limit(options.init_timeout),
            request: match self.has_looped && self.cpu_limit_s.is_none() {
                true => COMPUTING_AFTER_LOOP,
                false => limit(options.timeout),
            },
        }
    }
}

/// Why a run ended early.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Cause {
    /// A request from outside, such as Ctrl-C.
    Request(Arc<str>),
    /// A limit was reached.
    Limit(String),
    /// The harness or the machine failed, so the run says nothing about the program.
    Machine(String),
}

/// A file system with less free space than this counts as full.
const MIN_FREE_BYTES: u128 = 64 << 10;

impl Cause {
    /// The limit of processor time, if it ended this program; otherwise `None`.
    #[must_use]
    pub fn of_exit(name: &str, status: ExitStatus) -> Option<Self> {
        let is_limit = matches!(status, ExitStatus::Spent(_));
        is_limit.then(|| Self::Limit(format!("{name} ended with {status}")))
    }

    /// Returns the failure of the machine, if that is why a program could not be started.
    #[must_use]
    pub fn of_start(error: &StartError) -> Option<Self> {
        let advice = "Check `ulimit -a` and the free memory, then run it again";
        matches!(error, StartError::Machine { .. })
            .then(|| Self::Machine(format!("{error}. {advice}")))
    }

    /// Returns a failure of the machine if the file system of this directory is full.
    #[must_use]
    pub fn of_full_disk(dir: &Path) -> Option<Self> {
        let disk = nix::sys::statvfs::statvfs(dir).ok()?;
        let free_bytes = u128::from(disk.blocks_available()) * u128::from(disk.fragment_size());
        // Some file systems report no sizes or no inode counts.
        let is_full = disk.blocks() > 0 && free_bytes < MIN_FREE_BYTES
            || disk.files() > 0 && disk.files_available() == 0;
        is_full.then(|| Self::Machine(format!("the disk that holds {} is full", dir.display())))
    }

    /// Whether the runs that would follow are cancelled as well.
    #[must_use]
    pub fn is_request(&self) -> bool {
        matches!(self, Self::Request(_))
    }

    /// Returns the text that is recorded in the history.
    pub(crate) fn as_str(&self) -> &str {
        match self {
            Self::Request(text) => text,
            Self::Limit(text) | Self::Machine(text) => text,
        }
    }
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&display_text(self.as_str()))
    }
}

/// Receives the causes that end runs early.
#[derive(Debug)]
pub struct Stops {
    requests: mpsc::Receiver<Arc<str>>,
    /// Limits of the runs.
    pub budget: Budget,
    /// Deadline of the current run, and its time limit.
    deadline: Option<(Instant, Duration)>,
}

#[expect(
    clippy::disallowed_methods,
    reason = "a run may take so much real time, whatever clock its nodes have"
)]
impl Stops {
    /// Receives requests from this channel.
    #[must_use]
    pub fn new(requests: mpsc::Receiver<Arc<str>>, budget: Budget) -> Self {
        Self {
            requests,
            budget,
            deadline: None,
        }
    }

    /// Begins a run of this length, whose time is counted from now.
    pub fn begin(&mut self, length_s: f64) {
        let limit = self.budget.wall_limit(length_s);
        self.deadline = Some((Instant::now() + limit, limit));
    }

    /// Waits until the run must end; for ever if nothing can end it.
    pub async fn next(&mut self) -> Cause {
        let deadline = self.deadline;
        let timeout = async {
            match deadline {
                Some((at, _)) if Instant::now() >= at => {}
                Some((at, _)) => sleep_until(at).await,
                None => std::future::pending().await,
            }
        };
        let request = async {
            match self.requests.recv().await {
                Some(reason) => reason,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            biased;
            reason = request => Cause::Request(reason),
            () = timeout => {
                let limit = self.deadline.take().map_or(0, |(_, limit)| limit.as_secs());
                Cause::Limit(format!("it had had its time of {limit} s (--wall-limit)"))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_run_ends_by_a_request_or_when_its_time_is_over() {
        let (sender, requests) = mpsc::channel(1);
        let budget = Budget {
            wall_limit_s: Some(0),
            ..Budget::default()
        };
        let mut stops = Stops::new(requests, budget);
        stops.begin(60.0);
        sender.send(Arc::from("Ctrl-C")).await.expect("room");
        assert_eq!(stops.next().await, Cause::Request(Arc::from("Ctrl-C")));
        drop(sender);
        let cause = stops.next().await;
        assert_eq!(
            cause.to_string(),
            "it exceeded the time limit of 0 s (--wall-limit)"
        );
        assert!(!cause.is_request());
    }

    #[test]
    fn longer_runs_may_take_longer_unless_something_else_is_allowed() {
        let budget = Budget::default();
        assert_eq!(budget.wall_limit(60.0), Duration::from_secs(420));
        assert_eq!(budget.cpu_limit(60.0), Duration::from_secs(180));
        let options = RunOptions::default();
        assert_eq!(budget.computing(&options).init, Duration::from_secs(10));
        assert_eq!(budget.computing(&options).request, Duration::from_secs(5));
        let given = Budget {
            wall_limit_s: Some(5),
            cpu_limit_s: Some(3),
            has_looped: false,
        };
        assert_eq!(given.wall_limit(60.0), Duration::from_secs(5));
        assert_eq!(given.cpu_limit(60.0), Duration::from_secs(3));
        assert_eq!(
            given.computing(&options).request,
            Duration::from_millis(1500)
        );
    }
}
