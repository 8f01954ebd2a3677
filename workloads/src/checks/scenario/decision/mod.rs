//! Decides whether the tests of a task have passed. No other code does.
//!
//! `docs/reference/test-commands.md` has the same table for users.

mod wrappers;

use std::path::Path;

use checker::Verdict;
use checker::report::{TestResult, TestRun, TestStatus};

use crate::language::Language;

/// The programs and Python modules that are known to report their tests.
const RUNNER_NAMES: [&str; 7] = [
    "pytest", "py.test", "unittest", "jest", "mocha", "vitest", "rspec",
];
/// The words that only start the program after them.
const PREFIXES: [&str; 2] = ["exec", "npx"];
/// The library with which a file defines tests for Node.js.
const NODE_LIBRARY: &str = "node:test";
/// The texts with which a script starts such a runner in its own process.
const RUNNER_CALLS: [&str; 6] = [
    "unittest.main(",
    "TextTestRunner(",
    "pytest.main(",
    "minitest/autorun",
    "test/unit",
    NODE_LIBRARY,
];

/// The facts about a task that are known before it runs.
#[derive(Default)]
pub(super) struct Assignment<'a> {
    pub(super) is_graded: bool,
    /// The words of a test command. Empty for any other task.
    pub(super) command: &'a [String],
    /// The name of the one test that the command runs.
    pub(super) selected_test: Option<&'a str>,
    pub(super) teacher_files: Vec<TeacherFile<'a>>,
}

pub(super) struct TeacherFile<'a> {
    pub(super) path: &'a str,
    pub(super) text: &'a str,
}

/// The first row of the decision table that applies to a run.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Decision<'a> {
    /// The exit code is not 0, or these tests have failed or never finished.
    Failed {
        failed: Vec<&'a TestResult>,
        unfinished: Option<&'a TestResult>,
    },
    /// The runner has counted a failure, and has not named the test.
    UnnamedFailure,
    /// The process has exited in the middle of its runner, but outside of any known test.
    CutShort,
    /// The test is selected, or the submission has skipped it.
    Skipped(&'a TestResult),
    NoTestPassed,
    /// Either the teacher or the submission has skipped a test.
    AnonymousSkip,
    Passed,
}

impl Decision<'_> {
    /// Returns the verdict. A submission answers for the tests that it has kept from running.
    pub(super) fn verdict(&self, is_graded: bool) -> Verdict {
        match self {
            Self::Passed => Verdict::Valid,
            Self::Failed { .. } | Self::UnnamedFailure => Verdict::Invalid,
            Self::CutShort | Self::Skipped(_) | Self::NoTestPassed if is_graded => Verdict::Invalid,
            _ => Verdict::Unknown,
        }
    }
}

pub(super) fn decide<'a>(run: &'a TestRun, assignment: &Assignment<'_>) -> Decision<'a> {
    let mut failed = Vec::from_iter(run.tests_with(TestStatus::Failed));
    let unfinished = run.unfinished_test();
    let flaky = Vec::from_iter(run.tests_with(TestStatus::Flaky));

    if run.exit != Some(0) || !failed.is_empty() || unfinished.is_some() {
        // Nothing else explains the exit code, so the later attempts were not retries.
        if failed.is_empty() && unfinished.is_none() {
            failed = flaky;
        }
        return Decision::Failed { failed, unfinished };
    }

    let Some(summary) = run.summary else {
        if assignment.is_graded && assignment.starts_runner() {
            return Decision::CutShort;
        }
        return Decision::Passed;
    };
    if summary.has_failures && flaky.is_empty() {
        return Decision::UnnamedFailure;
    }
    if summary.is_cut_short || run.tests.iter().any(|test| assignment.is_silent_file(test)) {
        return Decision::CutShort;
    }

    let mut skipped = run.tests_with(TestStatus::Skipped);
    if let Some(test) = skipped.find(|test| assignment.forbids_skip(test)) {
        return Decision::Skipped(test);
    }
    if summary.passed == Some(0) || assignment.lacks_subtest(run) {
        return Decision::NoTestPassed;
    }
    if summary.has_anonymous_skips && assignment.is_graded {
        return Decision::AnonymousSkip;
    }
    Decision::Passed
}

impl Assignment<'_> {
    /// Returns whether the command names a runner, or a script of the teacher that contains one.
    /// A submission can end such a process before the runner has printed anything.
    fn starts_runner(&self) -> bool {
        let arguments = self.command.iter().map(String::as_str);
        let mut words = arguments.filter(|word| !word.contains(' '));
        if words.any(|word| is_runner(word) || self.contains_runner(word)) {
            return true;
        }

        // The report of a command with a redirection may never be seen.
        let mut commands = self.wrapped_commands();
        commands.retain(|command| !command.contains(['>', '|', '`']));
        commands.iter().any(|command| {
            let words = command.split_whitespace();
            let mut words = words.skip_while(|word| word.contains('=') || PREFIXES.contains(word));
            words.next().is_some_and(|program| {
                is_runner(program)
                    || self.contains_runner(program)
                    || (is_interpreter(program) && words.any(|word| self.contains_runner(word)))
            })
        })
    }

    /// Returns the commands that a wrapper always runs, as far as the teacher's files tell.
    fn wrapped_commands(&self) -> Vec<String> {
        let words = self.command.iter().map(String::as_str);
        let words = Vec::from_iter(words.filter(|word| !word.starts_with('-')));
        let text_of = |name| self.files_named(name).next().map_or("", |file| file.text);

        match words[..] {
            ["npm", "run", name, ..] | ["npm", name @ "test", ..] => {
                wrappers::npm_script(text_of("package.json"), name)
            }
            ["make", target, ..] => wrappers::make_recipe(text_of("Makefile"), target),
            ["sh" | "bash", script, ..] | [script, ..] if script.ends_with(".sh") => {
                wrappers::shell_script(text_of(base_name(script)))
            }
            _ => Vec::new(),
        }
    }

    /// Returns whether `path` names a script of the teacher that starts a runner in its process.
    fn contains_runner(&self, path: &str) -> bool {
        let is_script = [".py", ".rb", "js"].iter().any(|end| path.ends_with(end));
        let mut files = self.files_named(base_name(path));
        is_script && files.any(|file| RUNNER_CALLS.iter().any(|call| file.text.contains(call)))
    }

    /// Returns whether `test` stands for a file of the teacher that has reported none of its
    /// tests. Node.js counts such a file as one passed test.
    fn is_silent_file(&self, test: &TestResult) -> bool {
        let mut files = self.files_named(base_name(&test.name));
        test.has_passed() && files.any(|file| file.text.contains(NODE_LIBRARY))
    }

    /// Returns whether a skipped test is the selected one, or was skipped by the submission.
    fn forbids_skip(&self, test: &TestResult) -> bool {
        let is_foreign = |location: &String| {
            let name = location.split(':').next().unwrap_or(location);
            self.files_named(name).next().is_none()
        };
        (self.is_graded && test.location.as_ref().is_some_and(is_foreign)) || self.selects(test)
    }

    /// Returns whether `test` is the selected one, or one of its cases. Some runners report all
    /// other tests as skipped, and pytest may put directories before a name.
    fn selects(&self, test: &TestResult) -> bool {
        let parts = self
            .selected_test
            .and_then(|name| test.name.split_once(name));
        parts.is_some_and(|(before, after)| {
            (before.is_empty() || before.ends_with('/'))
                && (after.is_empty() || after.starts_with(['.', ':', '[']))
        })
    }

    /// Returns whether only the parents of the selected subtest have run. Go lets them pass.
    fn lacks_subtest(&self, run: &TestRun) -> bool {
        let is_parent = |test: &TestResult| {
            let rest = self
                .selected_test
                .and_then(|name| name.strip_prefix(&test.name));
            rest.is_some_and(|rest| rest.starts_with('/'))
        };
        !run.tests.is_empty() && run.tests.iter().all(is_parent)
    }

    fn files_named(&self, name: &str) -> impl Iterator<Item = &TeacherFile<'_>> {
        let files = self.teacher_files.iter();
        files.filter(move |file| base_name(file.path) == name)
    }
}

fn is_runner(path: &str) -> bool {
    RUNNER_NAMES.contains(&base_name(path))
}

fn is_interpreter(path: &str) -> bool {
    Language::from_interpreter(base_name(path)).is_some_and(Language::is_script)
}

fn base_name(path: &str) -> &str {
    let name = Path::new(path).file_name();
    name.and_then(|name| name.to_str()).unwrap_or(path)
}

#[cfg(test)]
mod tests;
