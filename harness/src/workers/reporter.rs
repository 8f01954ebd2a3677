//! The interface through which the executor and its batches report progress.

use std::time::Duration;

use checker::Verdict;
use workloads::Event;

/// The destination of progress and hints, such as a terminal.
pub(crate) trait Reporter {
    /// Reports a line that the user may have turned off.
    fn info(&self, text: &str);

    /// Starts a progress line with a label, such as "runs". Dropping the line removes it.
    fn progress(&self, label: &str) -> Box<dyn ProgressLine>;
}

/// A line that shows the progress of one run, or of a batch of jobs.
pub(crate) trait ProgressLine {
    /// Updates the line with an event of the run.
    fn on_event(&mut self, event: &Event);

    /// Sets the number of jobs, and the time after which no more of them start.
    fn set_total(&mut self, total: usize, time_limit: Option<Duration>);

    /// Counts a finished job.
    fn on_job_finished(&mut self, name: &str, verdict: Verdict);

    /// Replaces the text after the label.
    fn set_status(&self, status: &str);

    /// Reports a message above the line, even if progress is turned off.
    fn println(&self, text: &str);

    /// Returns the real time since the line was started.
    fn elapsed(&self) -> Duration;
}
