//! `check --stop-on-violation`: checks a history repeatedly while it is being read.

#![expect(
    clippy::disallowed_methods,
    reason = "real time paces the checks of a slow input"
)]

use std::io;
use std::panic::resume_unwind;
use std::path::Path;
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use checker::Guarantee;
use checker::history::{History, HistoryReader, ParsedHistory, ReadError, TimeOrder};
use checker::models::ModelKind;
use checker::report::{Anomaly, Report, UnsupportedOp};

use super::args::CheckArgs;
use super::{CheckLimits, build_settings, input};
use crate::cli::FatalError;

/// The size of the buffer for each read.
const BLOCK_BYTES: usize = 1 << 16;
/// The capacity of the channel from the reader thread, in blocks.
const MAX_QUEUED_BLOCKS: usize = 64;
/// An idle input is checked again after this multiple of the last check's duration. That limits the
/// checks of a slow input to a tenth of the time.
const PAUSE_FACTOR: u32 = 9;

/// The result of one read.
type Block = io::Result<Vec<u8>>;

/// The history read up to the first violation or the end of the input, and the violation, if any.
pub(super) struct ReadOutcome {
    pub(super) parsed: ParsedHistory,
    pub(super) violation: Option<Anomaly<u32>>,
}

/// Reads and checks the history until the first violation or the end of the input.
///
/// The whole history is checked again when it has doubled, and when the input is idle.
pub(super) fn read_until_violation(
    args: &CheckArgs,
    model: ModelKind,
    limits: &CheckLimits,
) -> Result<ReadOutcome, FatalError> {
    let (blocks, thread) = spawn_reader(&args.file)?;
    let mut stream = StreamChecker::new(args, model, limits);

    while !stream.is_done() {
        match blocks.recv_timeout(stream.time_until_idle_check()) {
            Ok(Ok(block)) => stream.feed(&block)?,
            Ok(Err(error)) => return Err(input::read_error(&args.file, error)),
            Err(RecvTimeoutError::Timeout) => stream.check()?,
            Err(RecvTimeoutError::Disconnected) => {
                // A panic also closes the channel, and must not pass for the end of the history.
                thread.join().unwrap_or_else(|panic| resume_unwind(panic));
                break;
            }
        }
    }
    Ok(stream.finish())
}

/// Builds the report for a history whose online check stopped at `violation`.
pub(super) fn violation_report(
    violation: Anomaly<u32>,
    guarantee: Guarantee,
    history: &History,
) -> Report {
    let mut report = Report::default();
    report.noun = "object";
    report.object_count = 1;
    report.checked_ops = history.ops().len();
    report.violations = vec![violation];
    report.methods = [("online", 1)].into();
    report.notes = guarantee.describe_ignored(history);
    report
}

/// An incremental parser, and the progress of checking what it has read.
struct StreamChecker<'a> {
    args: &'a CheckArgs,
    model: ModelKind,
    limits: &'a CheckLimits,
    reader: HistoryReader,
    /// The number of operations at the last check.
    checked_ops: usize,
    has_unchecked_input: bool,
    /// Whether a later line may still explain an earlier one, so that only the end can be checked.
    is_unordered: bool,
    next_idle_check: Instant,
    violation: Option<Anomaly<u32>>,
    unsupported_op: Option<UnsupportedOp>,
}

impl<'a> StreamChecker<'a> {
    fn new(args: &'a CheckArgs, model: ModelKind, limits: &'a CheckLimits) -> Self {
        Self {
            args,
            model,
            limits,
            reader: HistoryReader::default(),
            checked_ops: 0,
            has_unchecked_input: false,
            is_unordered: false,
            next_idle_check: Instant::now(),
            violation: None,
            unsupported_op: None,
        }
    }

    /// Returns whether further input would make no difference.
    fn is_done(&self) -> bool {
        self.violation.is_some() || self.unsupported_op.is_some() || self.reader.is_done()
    }

    fn time_until_idle_check(&self) -> Duration {
        if self.has_unchecked_input {
            self.next_idle_check
                .saturating_duration_since(Instant::now())
        } else {
            Duration::MAX
        }
    }

    fn feed(&mut self, block: &[u8]) -> Result<(), FatalError> {
        self.reader.feed(block);
        self.has_unchecked_input = true;

        let op_count = self
            .reader
            .history()
            .map_or(0, |history| history.ops().len());
        if op_count > 2 * self.checked_ops {
            self.check()?;
        }
        Ok(())
    }

    /// Checks all that has been read.
    fn check(&mut self) -> Result<(), FatalError> {
        self.has_unchecked_input = false;
        let Some(values) = self.reader.values_mut() else {
            return Ok(());
        };
        let settings = build_settings(self.args, self.model, values)?;
        let history = self.reader.history().expect("the format is known");

        if self.is_unordered {
            return Ok(());
        }
        let order = history.time_order();
        let is_in_doubt = order.needs_sorting() || history.validate_line_order().is_err();
        if order == TimeOrder::Intervals || (is_in_doubt && !self.args.ignore_time) {
            self.is_unordered = true;
            self.limits.output.info(
                "The times do not confirm the order of the lines, so the check waits for the end \
                 of the input. If each event is logged when it happens, pass --ignore-time.",
            );
            return Ok(());
        }

        let start = Instant::now();
        let result = self
            .limits
            .with_budget(|budget| self.model.check_prefix(&settings, history, budget));
        self.next_idle_check = Instant::now() + start.elapsed() * PAUSE_FACTOR;
        self.checked_ops = history.ops().len();

        match result {
            Ok(violation) => self.violation = violation,
            // The final check reports it, after checking the operations before it.
            Err(error) => self.unsupported_op = Some(error),
        }
        Ok(())
    }

    fn finish(self) -> ReadOutcome {
        let (history, mut error) = self.reader.finish();
        if self.violation.is_some() {
            // Stopping at a violation can leave a partial last line.
            error = None;
        } else if let Some(UnsupportedOp { line, message, .. }) = self.unsupported_op {
            // The rest of the input was not read, even if the final check supports the operation.
            error = Some(ReadError {
                line,
                column: None,
                excerpt: String::new(),
                message,
            });
        }
        ReadOutcome {
            parsed: (history, error),
            violation: self.violation,
        }
    }
}

/// Spawns a thread that reads `file` in blocks, so that checking can continue while the read is
/// blocked.
fn spawn_reader(file: &Path) -> Result<(Receiver<Block>, JoinHandle<()>), FatalError> {
    let input = checker::text::decode_stream(input::open(file)?);
    let (sender, receiver) = sync_channel(MAX_QUEUED_BLOCKS);
    let thread = std::thread::Builder::new()
        .name("history".to_owned())
        .spawn(move || forward_blocks(input, &sender))?;
    Ok((receiver, thread))
}

fn forward_blocks(mut input: impl io::Read, sender: &SyncSender<Block>) {
    loop {
        let mut block = vec![0; BLOCK_BYTES];
        let block = match input.read(&mut block) {
            Ok(0) => return,
            Ok(count) => {
                block.truncate(count);
                Ok(block)
            }
            Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
            Err(error) => Err(error),
        };
        // Stop after a read error, or when the receiver has been dropped because checking is done.
        let is_error = block.is_err();
        if sender.send(block).is_err() || is_error {
            return;
        }
    }
}
