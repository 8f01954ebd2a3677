//! The account of an item of a suite.

use super::output::{MAX_LINES, last_lines, stack_trace};
use super::{Account, Detail};
use crate::document::{ItemResult, VerdictDocument};
use crate::quote::is_message_log;
use crate::render::blocks::{Block, Log, LogKind, Transcript};

/// Returns the wrong responses or the build output of `item`, and the account of its failed `run`.
pub(in crate::render) fn blocks(item: &ItemResult, run: Option<&VerdictDocument>) -> Vec<Block> {
    let mut blocks = own_blocks(item);
    if let Some(run) = run {
        blocks.extend(Account::of_smallest(run).blocks(Detail::Short));
        let links = run.stats.links.as_ref();
        let unreceived = links.and_then(|links| links.describe_unreceived());
        blocks.extend(unreceived.map(Block::Paragraph));
    }
    blocks
}

/// Returns the evidence that is not from a run.
pub(in crate::render) fn own_blocks(item: &ItemResult) -> Vec<Block> {
    let mut blocks = Vec::from_iter(item.uncaught.as_ref().and_then(stack_trace));
    if !item.details.is_empty() || !item.mismatches.is_empty() {
        blocks.push(Block::Transcript(Transcript {
            requests: item.requests.clone(),
            mismatches: item.mismatches.clone(),
            lines: item.details.clone(),
        }));
    }
    blocks.extend(stderr(item));
    blocks
}

fn stderr(item: &ItemResult) -> Option<Block> {
    let mut lines = item.stderr_tail.clone();
    // A failed transcript has a `kind`.
    let is_from_build = |leaf: &&ItemResult| leaf.kind.is_empty() && leaf.mismatches.is_empty();
    let title = if item.leaves().iter().all(is_from_build) {
        // A compiler reports the most useful error first.
        lines.truncate(MAX_LINES);
        "Build output"
    } else {
        lines.retain(|line| !is_message_log(line));
        "Last lines of stderr"
    };
    Log::block(
        LogKind::Error,
        title,
        last_lines(&lines, MAX_LINES).collect(),
    )
}
