//! Progress lines on stderr, for a single run or a batch of jobs.

use std::time::Duration;

use checker::Verdict;
use indicatif::{HumanDuration, ProgressBar, ProgressStyle};
use results::render::escape_for_terminal;
use workloads::Event;
use workloads::event::NodeEventKind;

use super::Output;
use crate::os::terminal;
use crate::workers::{ProgressLine, Reporter, RunStatus};

impl Reporter for Output {
    fn info(&self, text: &str) {
        Self::info(self, text);
    }

    fn progress(&self, label: &str) -> Box<dyn ProgressLine> {
        Box::new(Progress::new(self, label))
    }
}

/// A progress line. For a run, it shows the operation count, message count and active faults. For a
/// batch, it counts finished jobs and estimates the remaining time.
pub(crate) struct Progress {
    bar: ProgressBar,
    label: String,
    verbose: bool,
    run: RunStatus,
    jobs: JobCounts,
}

#[derive(Default)]
struct JobCounts {
    total: usize,
    time_limit: Option<Duration>,
    done: usize,
    failed: usize,
}

impl JobCounts {
    /// Describes the progress, and estimates the remaining time. At least one job must be done.
    fn describe(&self, label: &str, elapsed: Duration) -> String {
        let remaining_jobs = self.total.saturating_sub(self.done);
        let mut remaining_time = elapsed.mul_f64(remaining_jobs as f64 / self.done as f64);
        if let Some(limit) = self.time_limit {
            remaining_time = remaining_time.min(limit.saturating_sub(elapsed));
        }

        let count = if self.time_limit.is_some() {
            self.done.to_string()
        } else {
            format!("{} of {}", self.done, self.total)
        };
        format!(
            "{count} {label}, {} did not pass, {} left",
            self.failed,
            HumanDuration(remaining_time)
        )
    }
}

impl Progress {
    /// Creates a progress line that starts with `label`. The line is hidden if `output` disables
    /// progress.
    pub(crate) fn new(output: &Output, label: &str) -> Self {
        let bar = if output.progress {
            ProgressBar::new_spinner()
        } else {
            ProgressBar::hidden()
        };
        let style = ProgressStyle::with_template("{spinner} {elapsed} {wide_msg}")
            .unwrap_or_else(|_| ProgressStyle::default_spinner());
        bar.set_style(style);
        set_message(&bar, &format!("{label}: starting"));
        if output.progress {
            // This starts a thread.
            bar.enable_steady_tick(Duration::from_millis(100));
        }
        Self {
            bar,
            label: label.to_owned(),
            verbose: output.verbose,
            run: RunStatus::default(),
            jobs: JobCounts::default(),
        }
    }
}

/// Sets the text of a bar. `indicatif` moves the cursor, so it writes to the terminal directly.
fn set_message(bar: &ProgressBar, text: &str) {
    bar.set_message(escape_for_terminal(text));
}

impl ProgressLine for Progress {
    fn on_event(&mut self, event: &Event) {
        if self.verbose
            && let Event::Node(node) = event
            && matches!(node.kind, NodeEventKind::Problem(_))
        {
            self.println(&node.describe());
        }
        if let Some(status) = self.run.on_event(event) {
            self.set_status(&status);
        }
    }

    fn set_total(&mut self, total: usize, time_limit: Option<Duration>) {
        self.jobs.total = total;
        self.jobs.time_limit = time_limit;
    }

    fn on_job_finished(&mut self, name: &str, verdict: Verdict) {
        self.jobs.done += 1;
        if verdict != Verdict::Valid {
            self.jobs.failed += 1;
        }

        set_message(&self.bar, &self.jobs.describe(&self.label, self.elapsed()));
        if self.verbose {
            self.println(&format!("{name}: {}", verdict.label()));
        }
    }

    fn set_status(&self, status: &str) {
        set_message(&self.bar, &format!("{}: {status}", self.label));
    }

    fn elapsed(&self) -> Duration {
        self.bar.elapsed()
    }

    fn println(&self, text: &str) {
        self.bar.suspend(|| terminal::eprintln(text));
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        self.bar.finish_and_clear();
    }
}
