//! What a starter tells a student about a workload or a suite.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use workloads::loader::{is_suite_file, is_toml_name};
use workloads::scenario::Transport;
use workloads::suite::{ItemKind, Suite, built_in};
use workloads::{Workload, resolve_scenario, workload_by_name};

use crate::cli::output::Output;
use crate::cli::{FatalError, suite, workload};
use crate::os::normalize_path;
use crate::program::Settings;

/// The task of one program.
pub(super) struct Task {
    pub(super) name: String,
    /// The name or the path that the user has given.
    argument: String,
    /// The workload, unless the argument is a suite.
    pub(super) workload: Option<Arc<Workload>>,
    pub(super) is_http: bool,
    /// The requests and their responses.
    pub(super) messages: String,
    pub(super) description: String,
}

impl Task {
    /// Loads the workload or the suite that `argument` names.
    pub(super) fn load(
        argument: &str,
        output: &Output,
        settings: &Settings,
    ) -> Result<Self, FatalError> {
        let is_suite = if is_toml_name(argument) {
            let text = settings.sources.read_text(argument.as_ref());
            text.is_ok_and(|text| is_suite_file(&text))
        } else {
            built_in(argument).is_some() && workload_by_name(argument).is_err()
        };
        if is_suite {
            return Self::of_suite(&suite::load(argument, settings)?, argument, output);
        }

        let workload = workload::from_argument(argument, settings)?;
        Ok(Self {
            name: workload.name.clone(),
            argument: workload.options.workload.clone(),
            is_http: workload.is_http(),
            messages: workload::format_messages(&workload, output),
            description: workload::format_spec(&workload, output),
            workload: Some(workload),
        })
    }

    /// Describes the items that students may see.
    fn of_suite(suite: &Suite, argument: &str, output: &Output) -> Result<Self, FatalError> {
        let no_starter = |id: &str, reason: &str| {
            FatalError::usage(format!(
                "a starter is one node, but the item {id} of {argument} {reason}. Name the \
                 workload or the suite of one node instead."
            ))
        };

        let mut workloads: Vec<&Workload> = Vec::new();
        let mut samples = String::new();
        let mut is_http = None;
        for item in suite.items.iter().filter(|item| !item.is_hidden()) {
            let mut uses_http = false;
            match &item.kind {
                ItemKind::Run(run) if !item.is_sub_suite() => {
                    let scenario = resolve_scenario(&run.options)?;
                    if !scenario.needs_bin() {
                        return Err(no_starter(&item.id, "starts its own commands"));
                    }
                    uses_http = scenario.transport == Some(Transport::Http);
                    if workloads
                        .iter()
                        .all(|known| known.name != scenario.workload.name)
                    {
                        workloads.push(&scenario.workload);
                    }
                }
                ItemKind::Transcript(case) if !item.is_sub_suite() => {
                    samples += &format!("{}\n", item.title);
                    for line in &case.input {
                        samples += &format!("  input   {line}\n");
                    }
                    for line in &case.expected {
                        samples += &format!("  output  {}\n", line.text);
                    }
                }
                _ => return Err(no_starter(&item.id, "has a suite or a program of its own")),
            }
            if *is_http.get_or_insert(uses_http) != uses_http {
                return Err(no_starter(
                    &item.id,
                    "uses another transport than the others",
                ));
            }
        }

        let mut parts = Vec::from_iter(
            suite
                .notes
                .iter()
                .map(|notes| format!("{}\n", notes.trim())),
        );
        let mut messages = String::new();
        for workload in workloads {
            messages += &workload::format_messages(workload, output);
            parts.push(workload::format_spec(workload, output));
        }
        if messages.is_empty() {
            messages = "README.md has examples.".to_owned();
        }
        parts.push(samples);

        Ok(Self {
            name: suite.name.clone(),
            argument: argument.to_owned(),
            workload: None,
            is_http: is_http.unwrap_or_default(),
            messages,
            description: parts.join("\n"),
        })
    }

    /// Returns the file of the workload, if the argument is one. A starter has a copy of it.
    pub(super) fn workload_file(&self) -> Option<&Path> {
        let is_file = self.workload.is_some() && is_toml_name(&self.argument);
        is_file.then_some(Path::new(&self.argument))
    }

    /// Returns the argument as a command in `dir` needs it. A suite stays where it is, because it
    /// may have hidden items.
    pub(super) fn argument_in(&self, dir: &Path) -> io::Result<String> {
        if let Some(name) = self.workload_file().and_then(Path::file_name) {
            return Ok(format!("./{}", name.display()));
        }
        if !is_toml_name(&self.argument) {
            return Ok(self.argument.clone());
        }

        let file = normalize_path(&std::path::absolute(&self.argument)?);
        let dir = normalize_path(&std::path::absolute(dir)?);
        let shared = std::iter::zip(&file, &dir)
            .take_while(|(a, b)| a == b)
            .count();
        let mut path = PathBuf::from_iter(dir.iter().skip(shared).map(|_| ".."));
        path.extend(file.iter().skip(shared));
        Ok(path.display().to_string())
    }
}
