//! Individual grading steps, for callers that choose which items to run.

use results::VerdictDocument;
use results::document::ItemResult;

use super::{GradeObserver, GradeRequest, Grader};
use crate::program::Settings;
use crate::supervisor::cancellation::Cancellation;

/// Runs the startup check. Returns its result if it fails, in which case no item can pass.
pub async fn check_start(
    request: &GradeRequest,
    stop: &mut Cancellation,
    settings: &Settings,
) -> Option<VerdictDocument> {
    Grader::new(request, &mut (), stop, settings)
        .check_start()
        .await
}

/// Grades a suite of one item, without [`check_start`]. Returns `None` if it was interrupted.
pub async fn grade_item(
    request: &GradeRequest,
    observer: &mut dyn GradeObserver,
    stop: &mut Cancellation,
    settings: &Settings,
) -> Option<ItemResult> {
    let mut grader = Grader::new(request, observer, stop, settings);
    grader.grade_items().await;
    if grader.interrupted {
        return None;
    }
    grader.results.pop().flatten()
}
