//! Progress lines on stderr, for a single run or a batch of jobs.

use std::time::Duration;

use checker::Verdict;
use checker::formatting::pluralize;
use indicatif::{HumanDuration, ProgressBar, ProgressStyle};
use results::render::escape_workflow_commands;
use workloads::Event;
use workloads::event::{MessageEventKind, NodeEventKind};

use super::Output;

/// The minimum interval between progress updates, measured on the run's clock.
const REDRAW_INTERVAL_NS: u64 = 100_000_000;

/// A progress line that shows the operation count, message count and active faults of a run.
pub(crate) struct Progress {
    bar: ProgressBar,
    label: String,
    verbose: bool,
    ops: u64,
    failed: u64,
    messages: u64,
    faults: Vec<String>,
    last_draw_ns: u64,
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
        let style = ProgressStyle::with_template("{spinner} {elapsed} {wide_msg}");
        bar.set_style(style.unwrap_or_else(|_| ProgressStyle::default_spinner()));
        bar.set_message(format!("{label}: starting"));
        bar.enable_steady_tick(Duration::from_millis(100));
        Self {
            bar,
            label: label.to_owned(),
            verbose: output.verbose,
            ops: 0,
            failed: 0,
            messages: 0,
            faults: Vec::new(),
            last_draw_ns: 0,
        }
    }

    /// Updates the counters and active faults, and redraws the line if an update is due.
    pub(crate) fn on_event(&mut self, event: &Event) {
        let time_ns = match event {
            Event::Invoke(op) => op.time_ns,
            Event::Complete(op) => {
                self.ops += 1;
                self.failed += u64::from(!op.is_ok());
                op.completion.time_ns
            }
            Event::Message(message) => {
                self.messages += u64::from(message.kind == MessageEventKind::Send);
                message.time_ns
            }
            Event::Fault(fault) => {
                let text = checker::report::display_text(&fault.description);
                if fault.is_start {
                    self.faults.push(text.into_owned());
                } else {
                    self.faults.retain(|active| *active != text);
                }
                0
            }
            Event::Node(node) => {
                if self.verbose
                    && let NodeEventKind::Problem(problem) = &node.kind
                {
                    self.println(&checker::report::display_text(&problem.description));
                }
                node.time_ns
            }
        };
        if time_ns >= self.last_draw_ns + REDRAW_INTERVAL_NS {
            self.last_draw_ns = time_ns;
            self.draw();
        }
    }

    /// Replaces the text after the label.
    pub(crate) fn set_status(&self, status: &str) {
        self.bar.set_message(format!("{}: {status}", self.label));
    }

    /// Returns the real time since the line was created.
    pub(crate) fn elapsed(&self) -> Duration {
        self.bar.elapsed()
    }

    /// Prints a message to stderr above the progress line.
    pub(crate) fn println(&self, text: &str) {
        self.bar
            .suspend(|| anstream::eprintln!("{}", escape_workflow_commands(text)));
    }

    fn draw(&self) {
        let (ops, failed) = (pluralize(self.ops, "operation"), self.failed);
        let messages = pluralize(self.messages, "message");
        let mut text = format!("{}: {ops}", self.label);
        if failed > 0 {
            text.push_str(&format!(" ({failed} unsuccessful)"));
        }
        text.push_str(&format!(", {messages}"));
        for fault in &self.faults {
            text.push_str(&format!(" | {fault}"));
        }
        self.bar.set_message(text);
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        self.bar.finish_and_clear();
    }
}

/// A progress line that counts finished jobs and estimates the remaining time.
pub(crate) struct BatchProgress {
    line: Progress,
    total: usize,
    time_limit: Option<Duration>,
    done: usize,
    failed: usize,
}

impl BatchProgress {
    /// Creates a progress line for `total` jobs. `noun` is the plural name of the jobs, such as
    /// "runs".
    pub(crate) fn new(
        output: &Output,
        noun: &str,
        total: usize,
        time_limit: Option<Duration>,
    ) -> Self {
        Self {
            line: Progress::new(output, noun),
            total,
            time_limit,
            done: 0,
            failed: 0,
        }
    }

    /// Counts a finished job and updates the estimate of the remaining time.
    pub(crate) fn on_job_finished(&mut self, name: &str, verdict: Verdict) {
        self.done += 1;
        self.failed += usize::from(verdict != Verdict::Valid);
        let Self {
            line,
            done,
            total,
            failed,
            ..
        } = &*self;
        let estimate = self
            .elapsed()
            .mul_f64(total.saturating_sub(*done) as f64 / *done as f64);
        let (total_text, remaining) = match self.time_limit {
            Some(time_limit) => (
                String::new(),
                estimate.min(time_limit.saturating_sub(self.elapsed())),
            ),
            None => (format!(" of {total}"), estimate),
        };
        line.bar.set_message(format!(
            "{done}{total_text} {}, {failed} did not pass, {} left",
            line.label,
            HumanDuration(remaining)
        ));
        if line.verbose {
            self.println(&format!("{name}: {}", verdict.label()));
        }
    }

    /// Returns the real time since the batch started.
    pub(crate) fn elapsed(&self) -> Duration {
        self.line.elapsed()
    }

    /// Prints a message to stderr above the progress line.
    pub(crate) fn println(&self, text: &str) {
        self.line.println(text);
    }
}
