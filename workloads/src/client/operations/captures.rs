//! Finds a pattern for responses that captures `{value}` in another shape than its model needs.

use super::definition::OpDef;
use super::exchange::ResponseKind;
use super::functions::ValueShape;
use crate::syntax::pattern::Pattern;

/// A mistake in the pattern of an operation, for which no program is to blame.
pub(crate) struct WrongCapture {
    /// The function name recorded in histories.
    pub(crate) f: String,
    /// Whether no response could be captured correctly. Otherwise, one that is captured shows that
    /// the pattern is right.
    pub(crate) is_certain: bool,
    pub(crate) hint: String,
}

impl OpDef {
    /// Returns the mistake in an `ok` pattern of the operation, if one has any.
    pub(crate) fn find_wrong_capture(&self) -> Option<WrongCapture> {
        let mut patterns = self.exchange.patterns(ResponseKind::Ok);
        patterns.find_map(|pattern| {
            let collects = pattern.list_variables().contains("value");
            let (is_certain, mistake) = match (self.shape(), collects, count_lists(pattern)) {
                (ValueShape::List, true, 2..) => (
                    true,
                    "a list of lists, but the model needs one list. To look into a single \
                     element of the outer list, write it as [PATTERN, \"{...}\"]",
                ),
                (ValueShape::Integer, true, 1..) => (
                    true,
                    "a list, but the model needs one integer. Write \"{value}\" without the star",
                ),
                (ValueShape::List, false, 1..) => (
                    false,
                    "one element of a list, but the model needs all of them. Write \"{value*}\"",
                ),
                _ => return None,
            };
            Some(WrongCapture {
                f: self.f.to_string(),
                is_certain,
                hint: format!(
                    "Not tested: the `ok` pattern of `{}` captures {mistake}.",
                    self.name
                ),
            })
        })
    }
}

/// Returns the number of lists of any length that enclose `{value}`.
fn count_lists(pattern: &Pattern) -> usize {
    let mut count = 0;
    pattern.visit(&mut |part| {
        count +=
            usize::from(matches!(part, Pattern::Element(_)) && part.variables().contains("value"));
    });
    count
}
