//! Derives a run from an earlier one that has the same events, without starting the program.

use std::path::Path;

use checker::report::Verdict;
use results::document::VerdictDocument;
use results::run_dir::{RunDir, link_tree};

use super::auth_tag::TaggedJson;
use super::files::tag_environment;
use super::recorded_run::RecordedRun;
use super::{RunLocation, RunRequest, plan_file, recheck, replay_command};
use crate::program::Settings;

/// Creates the run of `request` from `earlier`, if their requests differ only in what is checked.
/// Returns `None` if the run must be executed, which is also the remedy for any error.
pub(crate) fn reuse_run(
    earlier_request: &RunRequest,
    earlier: &VerdictDocument,
    request: &RunRequest,
    settings: &Settings,
) -> Option<VerdictDocument> {
    let RunLocation::Exact(dir) = &request.location else {
        return None;
    };
    if !earlier.replayable || !earlier_request.has_same_events(request) {
        return None;
    }

    let mut recorded = RecordedRun::open(Path::new(&earlier.run_dir)).ok()?;
    recorded.plan = plan_file::to_portable(&request.to_plan().ok()?, settings);
    let plan_tag = recorded.plan.auth_tag.as_deref();
    tag_environment(&mut recorded.environment, plan_tag, settings);
    recorded.plan_json = TaggedJson::from_document(&recorded.plan);
    recorded.environment_json = TaggedJson::from_document(&recorded.environment);

    let mut verdict = earlier.clone();
    if earlier_request.options != request.options {
        // A violation would have stopped one of the runs earlier than the other.
        if earlier.verdict != Verdict::Valid {
            return None;
        }
        verdict = recheck(&recorded, earlier, settings).ok()?;
        if verdict.verdict != Verdict::Valid {
            return None;
        }
    }

    verdict.options = request.options.to_fields().into();
    verdict.run_dir = dir.to_string_lossy().into_owned();
    verdict.replay = replay_command(dir, settings);
    write_copy(recorded, &verdict, dir, settings)?;
    Some(verdict)
}

/// Links the files of a run into `dir`, and replaces its documents.
fn write_copy(
    recorded: RecordedRun,
    verdict: &VerdictDocument,
    dir: &Path,
    settings: &Settings,
) -> Option<()> {
    let RecordedRun {
        directory,
        plan,
        mut environment,
        ..
    } = recorded;
    let copy = RunDir::create_at(dir).ok()?;
    // The plan comes first, because it marks the directory as a run that may be replaced.
    copy.write_plan(&plan).ok()?;
    environment.parent_dir = copy.parent_dir();
    tag_environment(&mut environment, plan.auth_tag.as_deref(), settings);
    copy.write_environment(&environment).ok()?;
    copy.write_verdict(verdict).ok()?;
    link_tree(directory.path(), dir).ok()
}
