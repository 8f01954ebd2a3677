//! Stops runs early, on an external request or when a resource limit is reached.

use std::sync::Arc;
use std::time::Duration;

use engine::ComputeLimits;
use results::document::StopReason;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until};
use workloads::RunOptions;

use crate::os::deadline;

/// Wall-clock and CPU time limits for runs, from the command line.
#[derive(Debug, Clone, Copy, Default, serde::Serialize, serde::Deserialize)]
pub struct RunLimits {
    /// Maximum wall-clock time of a run, in seconds.
    pub wall_limit_s: Option<u64>,
    /// Maximum CPU time of a node, in seconds.
    pub cpu_limit_s: Option<u64>,
    /// Whether an earlier run of the same `grade` command found the program in an infinite loop.
    pub has_looped: bool,
}

/// Base of the default wall-clock limit. Twice the duration of the run is added to it.
const BASE_WALL_LIMIT_S: f64 = 300.0;
/// Base of the default CPU time limit. Twice the duration of the run is added to it.
const BASE_CPU_LIMIT_S: f64 = 60.0;

/// Lower bound for the default limits in `compute_limits`, for runs with a short timeout.
const MIN_COMPUTE_LIMIT: Duration = Duration::from_secs(2);
/// CPU time limit per request once the program is known to have an infinite loop.
const COMPUTE_LIMIT_AFTER_LOOP: Duration = Duration::from_millis(300);

/// Time that nodes get to exit after their stdin is closed at the end of a run.
pub(crate) const EXIT_GRACE_PERIOD: Duration = Duration::from_secs(1);

impl RunLimits {
    /// Returns the wall-clock limit for a run that lasts `length_s` seconds.
    pub(crate) fn wall_limit(self, length_s: f64) -> Duration {
        match self.wall_limit_s {
            Some(limit_s) => Duration::from_secs(limit_s),
            None => Duration::from_secs_f64(BASE_WALL_LIMIT_S + 2.0 * length_s),
        }
    }

    /// Returns the CPU time limit per node for a run that lasts `length_s` seconds.
    #[must_use]
    pub fn cpu_limit(self, length_s: f64) -> Duration {
        match self.cpu_limit_s {
            Some(limit_s) => Duration::from_secs(limit_s),
            None => Duration::from_secs_f64(BASE_CPU_LIMIT_S + 2.0 * length_s),
        }
    }

    /// Returns the CPU time that a node may spend computing without responding.
    ///
    /// By default this is the request's timeout, as in real time. If `--cpu-limit` is given, it is
    /// half of that limit, because the node's startup also uses CPU time.
    #[must_use]
    pub fn compute_limits(self, options: &RunOptions) -> ComputeLimits {
        let limit = |timeout_ms| match self.cpu_limit_s {
            Some(limit_s) => Duration::from_secs(limit_s) / 2,
            None => Duration::from_millis(timeout_ms).max(MIN_COMPUTE_LIMIT),
        };
        let request = if self.has_looped && self.cpu_limit_s.is_none() {
            COMPUTE_LIMIT_AFTER_LOOP
        } else {
            limit(options.timeout)
        };

        ComputeLimits {
            init: limit(options.init_timeout),
            request,
        }
    }
}

/// Signals when a run must stop early, because of an external request or its wall-clock deadline.
#[derive(Debug)]
pub struct Cancellation {
    requests: mpsc::Receiver<Arc<str>>,
    /// A request that [`Self::interrupted`] has received.
    kept_request: Option<Arc<str>>,
    /// The limits that apply to each run.
    pub limits: RunLimits,
    /// Deadline of the current run.
    deadline: Option<Deadline>,
    /// The latest deadline of any run.
    pub(crate) cutoff: Option<Instant>,
}

/// The time at which a run exceeds its wall-clock limit.
#[derive(Debug, Clone, Copy)]
struct Deadline {
    time: Instant,
    limit: Duration,
}

#[expect(
    clippy::disallowed_methods,
    reason = "the wall-clock limit applies even if the nodes use virtual time"
)]
impl Cancellation {
    /// Creates an instance that receives stop requests from `requests`. No deadline is set until
    /// `start_run` is called.
    #[must_use]
    pub fn new(requests: mpsc::Receiver<Arc<str>>, limits: RunLimits) -> Self {
        Self {
            requests,
            kept_request: None,
            limits,
            deadline: None,
            cutoff: None,
        }
    }

    /// Sets the wall-clock deadline for a run that starts now and lasts `length_s` seconds.
    pub fn start_run(&mut self, length_s: f64) {
        let limit = self.limits.wall_limit(length_s);
        tracing::debug!(?limit, "wall-clock limit set");
        deadline::start_step(limit);

        let time = Instant::now() + limit;
        self.deadline = Some(Deadline {
            time: self.cutoff.map_or(time, |cutoff| cutoff.min(time)),
            limit,
        });
    }

    /// Returns the reason for a stop request that has already been made, if there is one.
    pub(crate) async fn take_request(&mut self) -> Option<StopReason> {
        deliver_signals().await;
        let reason = self
            .kept_request
            .take()
            .or_else(|| self.requests.try_recv().ok())?;
        Some(StopReason::Interrupt(reason.to_string()))
    }

    /// Waits for a stop request, and keeps it for the next run.
    pub(crate) async fn interrupted(&mut self) {
        if self.kept_request.is_none() {
            self.kept_request = self.requests.recv().await;
        }
        if self.kept_request.is_none() {
            std::future::pending::<()>().await;
        }
    }

    /// Waits until the run must stop, and returns the reason. Never completes if there is no
    /// deadline and no request arrives.
    pub async fn cancelled(&mut self) -> StopReason {
        if let Some(reason) = self.kept_request.take() {
            return StopReason::Interrupt(reason.to_string());
        }

        let timeout = async {
            let Some(deadline) = self.deadline else {
                return std::future::pending().await;
            };
            if Instant::now() < deadline.time {
                sleep_until(deadline.time).await;
            }
            deadline.limit
        };

        let request = async {
            match self.requests.recv().await {
                Some(reason) => reason,
                None => std::future::pending().await,
            }
        };

        tokio::select! {
            biased;
            reason = request => StopReason::Interrupt(reason.to_string()),
            limit = timeout => {
                self.deadline = None;
                let limit_s = limit.as_secs();
                let message = format!("it exceeded the time limit of {limit_s} s (--wall-limit)");
                StopReason::WallLimit(message)
            }
        }
    }
}

/// Lets the runtime turn the signals that this process has received into stop requests.
pub(crate) async fn deliver_signals() {
    // Yield twice: once to poll for signals, and once to run the task that handles them.
    tokio::task::yield_now().await;
    tokio::task::yield_now().await;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn stops_on_request_or_deadline() {
        let (sender, requests) = mpsc::channel(1);
        let limits = RunLimits {
            wall_limit_s: Some(0),
            ..RunLimits::default()
        };
        let mut cancellation = Cancellation::new(requests, limits);
        cancellation.start_run(60.0);

        sender
            .send(Arc::from("Ctrl-C"))
            .await
            .expect("an open channel");
        assert_eq!(
            cancellation.cancelled().await,
            StopReason::Interrupt("Ctrl-C".to_owned())
        );

        drop(sender);
        let cause = cancellation.cancelled().await;
        insta::assert_snapshot!(
            cause.to_string(),
            @"it exceeded the time limit of 0 s (--wall-limit)"
        );
        assert!(!cause.is_interrupt());
    }

    #[test]
    fn limits_scale_with_duration_unless_overridden() {
        let options = RunOptions::default();

        let defaults = RunLimits::default();
        assert_eq!(defaults.wall_limit(60.0), Duration::from_secs(420));
        assert_eq!(defaults.cpu_limit(60.0), Duration::from_secs(180));

        let compute_limits = defaults.compute_limits(&options);
        assert_eq!(compute_limits.init, Duration::from_secs(10));
        assert_eq!(compute_limits.request, Duration::from_secs(5));

        let overrides = RunLimits {
            wall_limit_s: Some(5),
            cpu_limit_s: Some(3),
            has_looped: false,
        };
        assert_eq!(overrides.wall_limit(60.0), Duration::from_secs(5));
        assert_eq!(overrides.cpu_limit(60.0), Duration::from_secs(3));

        let compute_limits = overrides.compute_limits(&options);
        assert_eq!(compute_limits.request, Duration::from_millis(1500));
    }
}
