//! `check --stop-on-violation`: a history is judged while it comes.

use std::io;
use std::path::Path;
use std::sync::mpsc::{Receiver, SyncSender, TryRecvError, sync_channel};

use checker::judge::{Judgement, ModelKind, Online, Violation};
use checker::recorded::{History, Read, Reader};

use super::args::CheckArgs;
use super::{Limits, input, settings};
use crate::cli::Failure;

/// How much is read at once.
const BLOCK_BYTES: usize = 1 << 16;
/// How many blocks wait at most.
const BLOCKS: usize = 64;

/// What came until the first violation, or until the end.
pub(super) struct ReadOutcome {
    pub(super) read: Read,
    pub(super) violation: Option<Violation>,
}

/// Reads until there is a violation. What has come is judged when it has grown enough, and whenever
/// nothing else is there to do: a violation is reported as soon as it is there, and reading is not
/// held up by judging the same again and again.
pub(super) fn read(
    args: &CheckArgs,
    model: ModelKind,
    limits: &Limits,
) -> Result<ReadOutcome, Failure> {
    let blocks = blocks(&args.file)?;
    let mut watch = Watch {
        args,
        model,
        limits,
        reader: Reader::default(),
        online: None,
        has_ended: false,
    };
    loop {
        let block = match blocks.try_recv() {
            Err(TryRecvError::Empty) => match watch.settle() {
                Some(violation) => return Ok(watch.over(Some(violation))),
                None => blocks.recv().ok(),
            },
            block => block.ok(),
        };
        let Some(block) = block else {
            return Ok(watch.over(None));
        };
        let block = block.map_err(|error| input::unreadable(&args.file, error))?;
        let found = watch.feed(&block)?;
        if found.is_some() || watch.has_ended {
            return Ok(watch.over(found));
        }
    }
}

/// The judgement of a history that ended with this violation.
pub(super) fn judgement(violation: Violation, history: &History) -> Judgement {
    Judgement {
        noun: "object",
        objects: 1,
        judged: history.ops().len(),
        violations: vec![violation],
        methods: [("online", 1)].into(),
        ..Judgement::default()
    }
}

struct Watch<'a> {
    args: &'a CheckArgs,
    model: ModelKind,
    limits: &'a Limits,
    reader: Reader,
    online: Option<Online>,
    /// Nothing that comes can be judged, because of a mistake or an operation that is refused.
    has_ended: bool,
}

impl Watch<'_> {
    fn feed(&mut self, block: &[u8]) -> Result<Option<Violation>, Failure> {
        self.reader.feed(block);
        if self.online.is_none()
            && let Some(values) = self.reader.values()
        {
            let settings = settings(self.args, values)?;
            self.online = Some(self.model.online(&settings));
        }
        let (Some(online), Some(history)) = (&mut self.online, self.reader.so_far()) else {
            return Ok(None);
        };
        let found = self.limits.within(|budget| online.advance(history, budget));
        self.has_ended = found.is_err() || self.reader.has_ended();
        // An operation that the model does not have only ends the reading here. It is reported
        // after the operations before it have been checked.
        Ok(found.ok().flatten())
    }

    fn settle(&mut self) -> Option<Violation> {
        let (online, history) = (self.online.as_mut()?, self.reader.so_far()?);
        self.limits.within(|budget| online.settle(history, budget))
    }

    fn over(self, violation: Option<Violation>) -> ReadOutcome {
        let (history, error) = self.reader.finish();
        // Behind a violation a line may have come in part.
        let error = error.filter(|_| violation.is_none());
        ReadOutcome {
            read: (history, error),
            violation,
        }
    }
}

/// Blocks as they come. A thread waits for them, so that judging goes on while nothing comes.
fn blocks(file: &Path) -> Result<Receiver<io::Result<Vec<u8>>>, Failure> {
    let input = input::open(file)?;
    let (sender, receiver) = sync_channel(BLOCKS);
    std::thread::Builder::new()
        .name("history".to_owned())
        .spawn(move || pass_on(input, &sender))?;
    Ok(receiver)
}

fn pass_on(mut input: impl io::Read, sender: &SyncSender<io::Result<Vec<u8>>>) {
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
        // The receiver is gone once a violation was found.
        let is_over = block.is_err();
        if sender.send(block).is_err() || is_over {
            return;
        }
    }
}
