//! The steps of a grading on their own, for callers that choose which items to run.

use results::VerdictDocument;
use results::document::ItemResult;

use super::{GradeRequest, GradeWatcher, Grader};
use crate::stop::Stops;

/// Starts the program once. Returns the run if the program cannot take part in the suite.
pub async fn check_start(request: &GradeRequest, stop: &mut Stops) -> Option<VerdictDocument> {
    Grader::new(request, &mut (), stop).start().await
}

/// Grades a suite of one item, without [`check_start`]. Returns `None` if it was interrupted.
pub async fn grade_item(
    request: &GradeRequest,
    watcher: &mut dyn GradeWatcher,
    stop: &mut Stops,
) -> Option<ItemResult> {
    let mut grader = Grader::new(request, watcher, stop);
    grader.transcripts().await;
    grader.others().await;
    let result = grader.results.pop().flatten();
    result.filter(|_| !grader.interrupted)
}
