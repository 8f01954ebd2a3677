//! `check --stop-on-violation`: checks a history incrementally while it is being read.

use std::io;
use std::panic::resume_unwind;
use std::path::Path;
use std::sync::mpsc::{Receiver, SyncSender, TryRecvError, sync_channel};
use std::thread::JoinHandle;

use checker::history::{History, HistoryReader, ParsedHistory};
use checker::linearizability::OnlineChecker;
use checker::models::ModelKind;
use checker::report::{Anomaly, Report};

use super::args::CheckArgs;
use super::{CheckLimits, build_settings, input};
use crate::cli::FatalError;

/// The size of the buffer for each read.
const BLOCK_BYTES: usize = 1 << 16;
/// The capacity of the channel from the reader thread, in blocks.
const MAX_QUEUED_BLOCKS: usize = 64;

/// The result of one read.
type Block = io::Result<Vec<u8>>;

/// The history read up to the first violation or the end of the input, and the violation, if any.
pub(super) struct ReadOutcome {
    pub(super) parsed: ParsedHistory,
    pub(super) violation: Option<Anomaly<u32>>,
}

/// Reads and checks the history until the first violation or the end of the input.
///
/// A check runs when the history has grown enough, and whenever no input is available. This reports
/// violations promptly without rechecking the same operations after every block.
pub(super) fn read_until_violation(
    args: &CheckArgs,
    model: ModelKind,
    limits: &CheckLimits,
) -> Result<ReadOutcome, FatalError> {
    let (blocks, thread) = spawn_reader(&args.file)?;
    let mut stream = StreamChecker {
        args,
        model,
        limits,
        reader: HistoryReader::default(),
        online: None,
        is_done: false,
    };
    loop {
        let block = match blocks.try_recv() {
            Err(TryRecvError::Empty) => match stream.check_remaining() {
                Some(violation) => return Ok(stream.finish(Some(violation))),
                None => blocks.recv().ok(),
            },
            block => block.ok(),
        };
        let Some(block) = block else {
            // A panic also closes the channel, and must not pass for the end of the history.
            thread.join().unwrap_or_else(|panic| resume_unwind(panic));
            return Ok(stream.finish(None));
        };
        let block = block.map_err(|error| input::read_error(&args.file, error))?;
        let found = stream.feed(&block)?;
        if found.is_some() || stream.is_done {
            return Ok(stream.finish(found));
        }
    }
}

/// Builds the report for a history whose online check stopped at `violation`.
pub(super) fn violation_report(violation: Anomaly<u32>, history: &History) -> Report {
    Report {
        noun: "object",
        object_count: 1,
        checked_ops: history.ops().len(),
        violations: vec![violation],
        methods: [("online", 1)].into(),
        ..Report::default()
    }
}

/// An incremental parser combined with an online checker.
struct StreamChecker<'a> {
    args: &'a CheckArgs,
    model: ModelKind,
    limits: &'a CheckLimits,
    reader: HistoryReader,
    online: Option<OnlineChecker>,
    /// Whether further input cannot be checked, because of a parse error, an unsupported operation
    /// or the end of the history.
    is_done: bool,
}

impl StreamChecker<'_> {
    fn feed(&mut self, block: &[u8]) -> Result<Option<Anomaly<u32>>, FatalError> {
        self.reader.feed(block);
        if self.online.is_none()
            && let Some(values) = self.reader.values_mut()
        {
            let settings = build_settings(self.args, values)?;
            self.online = Some(self.model.online_checker(&settings));
        }
        let (Some(online), Some(history)) = (&mut self.online, self.reader.history()) else {
            return Ok(None);
        };
        let found = self
            .limits
            .with_budget(|budget| online.advance(history, budget));
        self.is_done = found.is_err() || self.reader.is_done();
        // An unsupported operation only stops the reading here. It is reported after the operations
        // before it have been checked.
        Ok(found.ok().flatten())
    }

    fn check_remaining(&mut self) -> Option<Anomaly<u32>> {
        let (online, history) = (self.online.as_mut()?, self.reader.history()?);
        self.limits
            .with_budget(|budget| online.flush(history, budget))
    }

    fn finish(self, violation: Option<Anomaly<u32>>) -> ReadOutcome {
        let (history, error) = self.reader.finish();
        // Stopping at a violation can leave a partial last line, so ignore the parse error.
        let error = error.filter(|_| violation.is_none());
        ReadOutcome {
            parsed: (history, error),
            violation,
        }
    }
}

/// Spawns a thread that reads `file` in blocks, so that checking can continue while the read is
/// blocked.
fn spawn_reader(file: &Path) -> Result<(Receiver<Block>, JoinHandle<()>), FatalError> {
    let input = input::open(file)?;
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
