//! Keeps the command that repeats a result, where it cannot be derived from the directory.
//!
//! A stored result may be somebody else's, and a page must not offer a command of theirs. A keyed
//! hash therefore marks the user's own.

use std::path::Path;

use results::outcome::{CommandOutcome, GRADE_FILE, ResultDocument};
use results::run_dir::{RunDirError, VERDICT_FILE, read_json, write_json};
use serde::{Deserialize, Serialize};

use crate::program::Settings;
use crate::run::auth_tag::command_tag;

#[derive(Serialize)]
struct TaggedDocument<'a, T> {
    #[serde(flatten)]
    document: &'a T,
    #[serde(skip_serializing_if = "Option::is_none")]
    replay_tag: Option<String>,
}

#[derive(Deserialize)]
struct StoredCommand {
    replay: String,
    replay_tag: String,
}

/// Writes `document`, whose field `replay` has `command`.
pub(crate) fn write(
    file: &Path,
    document: &impl Serialize,
    command: &str,
    settings: &Settings,
) -> Result<(), RunDirError> {
    let tagged = TaggedDocument {
        document,
        replay_tag: command_tag(command, settings),
    };
    write_json(file, &tagged)
}

/// Gives a result that was read from disk its command back, if that is the user's own.
pub(crate) fn restore(outcome: &mut CommandOutcome, settings: &Settings) {
    let (file, command) = match &mut outcome.document {
        ResultDocument::Run(run) => (VERDICT_FILE, &mut run.replay),
        ResultDocument::Grade(grade) => (GRADE_FILE, &mut grade.replay),
        ResultDocument::Class(_) | ResultDocument::Campaign(..) => return,
    };
    if command.is_empty()
        && let Ok(stored) = read_json::<StoredCommand>(&outcome.dir.join(file))
        && command_tag(&stored.replay, settings) == Some(stored.replay_tag)
    {
        *command = stored.replay;
    }
}
