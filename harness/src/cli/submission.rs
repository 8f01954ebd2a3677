//! Lets `--bin` or `--dir` name a whole submission, in any layout that `grade` accepts.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use results::Exit;
use sandbox::lookup;
use workloads::Scenario;
use workloads::scenario::built_in;

use super::FatalError;
use crate::prepare::{BuildOptions, Upload, Workspace, is_archive, top_level_names};
use crate::program::{Program, Settings};
use crate::workers::build_runtime;

/// The values of `--bin` and `--dir`.
pub(super) struct Given {
    pub(super) program: Option<Program>,
    pub(super) dir: Option<PathBuf>,
}

impl Given {
    /// Returns the values that run `scenario` on the submission, if a single flag names one.
    pub(super) fn arrange(
        self,
        scenario: &Scenario,
        settings: &Settings,
    ) -> Result<Self, FatalError> {
        let is_built_in = built_in(&scenario.options.workload).is_some();
        let path = match (&self.program, &self.dir) {
            (None, Some(dir)) => dir,
            (Some(program), None) if is_built_in && program.args.is_empty() => &program.bin,
            _ => return Ok(self),
        };
        let is_packed = lookup::is_file(path) && is_archive(path);
        if !lookup::is_dir(path) && !is_packed {
            return Ok(self);
        }

        let required = required_paths(scenario, false);
        let takes_program = if scenario.commands(false).next().is_none() {
            true
        } else if required.is_empty() {
            false
        } else if let Some(dir) = find_layout(path, &required, settings)? {
            return Ok(Self {
                program: None,
                dir: Some(dir),
            });
        } else {
            let is_expected = |name: &String| lookup::exists(path.join(name));
            is_built_in
                && scenario.accepts_bin()
                && required_paths(scenario, true).is_empty()
                && !top_level_names(&required).iter().any(is_expected)
        };

        if !takes_program || self.program.is_some() {
            return Ok(self);
        }
        Ok(Self {
            program: Some(Program::new(Path::new(".").join(path), &[])),
            dir: None,
        })
    }
}

fn required_paths(scenario: &Scenario, has_bin: bool) -> BTreeSet<String> {
    match scenario.layout(&scenario.options) {
        Ok(layout) => scenario.required_paths(&layout, has_bin),
        // The run reports the error.
        Err(_) => BTreeSet::new(),
    }
}

/// Returns the submission, or its rearranged copy in the cache, if that has all `required` paths.
fn find_layout(
    submission: &Path,
    required: &BTreeSet<String>,
    settings: &Settings,
) -> Result<Option<PathBuf>, FatalError> {
    let is_complete = |dir: &Path| required.iter().all(|path| lookup::exists(dir.join(path)));
    if is_complete(submission) {
        return Ok(Some(submission.to_owned()));
    }

    let uploads = [Upload::new(submission)];
    let options = BuildOptions::default();
    let expected = top_level_names(required);
    let workspace = build_runtime()?
        .block_on(Workspace::open_cached(
            &uploads, &options, &expected, settings,
        ))
        .map_err(|error| {
            let exit = Exit::from_verdict(error.kind.verdict());
            FatalError::new(exit, format!("{}: {error}", submission.display()))
        })?;
    Ok(is_complete(&workspace.root).then(|| workspace.root.clone()))
}
