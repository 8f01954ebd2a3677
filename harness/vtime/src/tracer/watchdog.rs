//! The limits in real time and memory that keep programs from holding up the tracer.

use std::io;
use std::time::Duration;

use super::state::ThreadId;
use crate::sys::watchdog::{TICK_MS, ThreadStat, Ticker, coarse_time_ms, current_tick};

/// Real time in milliseconds after which `World::run` returns, even if threads are runnable.
const MAX_RUN_MS: u64 = 50;

/// The highest limit on the footprint of a world, which is also the default.
const MAX_BYTES: u64 = 512 << 20;

/// The real time between two checks of the footprint, each of which visits every process and
/// socket.
const MEMORY_CHECK_INTERVAL_MS: u64 = 100;

/// Samples of the running thread's state, taken since its last stop.
#[derive(Debug, Default)]
pub(super) struct StallSamples {
    pub(super) ticks: u32,
    pub(super) first: Option<ThreadStat>,
    pub(super) last: Option<ThreadStat>,
}

/// Decides when the tracer returns to its caller, preempts a thread or measures its memory.
pub(super) struct Watchdog {
    ticker: Ticker,
    /// The value of [`current_tick`] at which `World::run` returns.
    return_at_tick: u64,
    /// The thread that was running when `World::run` last returned, and is still running.
    interrupted: Option<(ThreadId, StallSamples)>,
    /// See `World::set_compute_allowance`. `None` once a thread has been preempted.
    compute_allowance_ticks: Option<u64>,
    max_bytes: u64,
    next_memory_check_ms: u64,
}

impl Watchdog {
    pub(super) fn new() -> io::Result<Self> {
        Ok(Self {
            ticker: Ticker::new()?,
            return_at_tick: 0,
            interrupted: None,
            compute_allowance_ticks: Some(0),
            max_bytes: MAX_BYTES,
            next_memory_check_ms: 0,
        })
    }

    /// Sets whether ticks interrupt the tracer's waits, and returns the previous setting.
    pub(super) fn set_ticking(&mut self, is_ticking: bool) -> bool {
        self.ticker.set_enabled(is_ticking)
    }

    /// Starts the real time that one call of `World::run` may take.
    pub(super) fn start_run(&mut self) {
        self.return_at_tick = current_tick() + MAX_RUN_MS / TICK_MS;
    }

    /// Makes `World::run` return as soon as possible.
    pub(super) fn expire_run(&mut self) {
        self.return_at_tick = 0;
    }

    /// Returns whether `World::run` must return.
    pub(super) fn is_run_expired(&self) -> bool {
        current_tick() >= self.return_at_tick
    }

    /// Remembers a thread that keeps running while `World::run` returns.
    pub(super) fn set_interrupted(&mut self, id: ThreadId, samples: StallSamples) {
        self.interrupted = Some((id, samples));
    }

    pub(super) fn interrupted(&self) -> Option<ThreadId> {
        self.interrupted.as_ref().map(|(id, _)| *id)
    }

    pub(super) fn take_interrupted(&mut self) -> Option<(ThreadId, StallSamples)> {
        self.interrupted.take()
    }

    /// Sets the allowance for computations, unless it has been revoked.
    pub(super) fn set_compute_allowance(&mut self, time: Duration) {
        if let Some(ticks) = &mut self.compute_allowance_ticks {
            *ticks = time.as_millis() as u64 / TICK_MS;
        }
    }

    pub(super) fn revoke_compute_allowance(&mut self) {
        self.compute_allowance_ticks = None;
    }

    /// Returns whether a thread that has computed for `ticks` may go on while time stands still.
    pub(super) fn allows_computation(&self, ticks: u64) -> bool {
        self.compute_allowance_ticks
            .is_some_and(|allowance| ticks < allowance)
    }

    pub(super) fn limit_memory(&mut self, max_bytes: u64) {
        self.max_bytes = max_bytes.min(MAX_BYTES);
    }

    /// If a check of the memory is due, schedules the next one and returns the limit in bytes.
    pub(super) fn start_memory_check(&mut self) -> Option<u64> {
        let now_ms = coarse_time_ms();
        if now_ms < self.next_memory_check_ms {
            return None;
        }

        self.next_memory_check_ms = now_ms + MEMORY_CHECK_INTERVAL_MS;
        Some(self.max_bytes)
    }
}
