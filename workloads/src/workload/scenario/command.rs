//! The scenario that runs a project's own test command, as `splitbrain test -- COMMAND` does.

use toml::toml;

use super::{Process, Scenario, TaskPhase, escape_variables};

/// The name of the scenario, and of its file.
pub const COMMAND_NAME: &str = "command";

impl Scenario {
    /// Returns the text of the scenario that runs `command` in the directory `dir` of a project.
    /// With `test`, it runs only the test of that name.
    #[must_use]
    pub fn text_for_command(command: &[String], dir: &str, test: Option<&str>) -> String {
        let words = Vec::from_iter(command.iter().map(|word| escape_variables(word)));
        let dir = escape_variables(dir);
        let mut process = toml! {
            name = "test"
            phase = "test"
            dir = dir
            command = words
        };
        if let Some(name) = test {
            process.insert("test".to_owned(), name.into());
        }
        format!("[scenario]\nname = \"{COMMAND_NAME}\"\n\n[[process]]\n{process}")
    }

    /// Returns the process of a scenario from [`Self::text_for_command`].
    #[must_use]
    pub fn given_command(&self) -> Option<&Process> {
        self.test_command().filter(|_| self.name == COMMAND_NAME)
    }

    /// Returns the only process, if it is a test of the project itself. It shares the project with
    /// no other program, so it sees that project as in the user's shell.
    #[must_use]
    pub fn test_command(&self) -> Option<&Process> {
        let [process] = &self.processes[..] else {
            return None;
        };
        let is_in_project =
            process.dir.is_some() && process.copy.is_none() && process.files.is_none();
        let is_single_test = process.phase == Some(TaskPhase::Test) && process.copies.is_none();
        let has_steps = !process.build.is_empty() || !self.prepare.is_empty();
        (is_in_project && is_single_test && !has_steps).then_some(process)
    }

    /// Returns the path and the text of each file that comes with the scenario. In a graded item,
    /// these are the teacher's.
    pub(crate) fn provided_files(&self) -> impl Iterator<Item = (&str, &str)> {
        let written = self.files.iter().map(|file| (&file.path, &file.text));
        written
            .chain(&self.shipped_files)
            .map(|(path, text)| (path.as_str(), text.as_str()))
    }
}
