//! Validates the tables of a scenario against the layout of a run.

use std::collections::BTreeMap;

use super::fault_kinds::{FaultEnd, FaultRequest, FaultStart, ResponseCount, ScheduledFault};
use super::layout::Layout;
use super::target_error::TargetError;
use super::template::{Template, Variables};
use super::{Scenario, ScenarioError};
use crate::fault::LinkFault;
use crate::options::{RunOptions, unknown_name_message};
use crate::syntax::toml_file::is_relative_path;

/// Maximum number of repetitions of one `[[fault]]`.
const MAX_REPETITIONS: f64 = 100_000.0;

impl Scenario {
    /// Checks that everything that the scenario asks for can happen in a run with these options,
    /// which flags may have changed since the file was parsed. Returns all conflicts.
    #[must_use]
    pub fn find_conflicts(&self, layout: &Layout, options: &RunOptions) -> Vec<ScenarioError> {
        let mut errors = self.find_unknown_variables(layout);
        if let Err(error) = self.validate_files(layout) {
            errors.push(error);
        }
        if self.is_scripted()
            && let Err(error) = self.validate_script(layout, options)
        {
            errors.push(error);
        }

        for (index, fault) in self.faults.iter().enumerate() {
            if let Err((key, message)) = fault.validate(layout, options) {
                errors.push(ScenarioError::new(format!("fault.{index}"), key, message));
            }
        }
        for (index, check) in self.checks.iter().enumerate() {
            if let Err(error) = check.subject(layout) {
                let table = format!("check.{index}");
                errors.push(ScenarioError::new(table, "", error.to_string()));
            }
        }

        let nodes = layout.workload_node_ids();
        let available = &self.workload.availability.during_scheduled_faults;
        for name in available.iter().filter(|name| !nodes.contains(name)) {
            let known = nodes.iter().map(String::as_str);
            let message = unknown_name_message("node with clients", name, known);
            errors.push(ScenarioError::new("scenario", "available", message));
        }
        errors
    }

    fn find_unknown_variables(&self, layout: &Layout) -> Vec<ScenarioError> {
        let mut errors = Vec::new();
        let mut check = |variables: &Variables, table: String, key, text: &str| {
            if let Some(name) = variables.find_unknown(text) {
                let unknown = unknown_name_message("variable", name, variables.names());
                let message = format!("{unknown} (write {{{{{name}}}}} for the text {{{name}}})");
                errors.push(ScenarioError::new(table, key, message));
            }
        };

        let built_in = Variables::built_in(layout, 0, "");
        for (name, table) in &self.each {
            check(&built_in, format!("each.{name}"), "text", &table.text);
        }

        let host_variables = Variables::of_host("", 0);
        for (index, process) in self.processes.iter().enumerate() {
            if let Some(dir) = &process.dir {
                check(&host_variables, format!("process.{index}"), "dir", dir);
            }
        }

        let all_variables = Variables::new(self, layout, 0, "");
        let process_variables = all_variables.clone().with_dir("");
        for Template { table, key, text } in self.templates() {
            // Files and builds are shared by all runs, which have different directories.
            let is_shared =
                key == "build" || table.starts_with("file") || table.starts_with("prepare");
            let variables = if is_shared {
                &all_variables
            } else {
                &process_variables
            };
            check(variables, table, key, text);
        }
        errors
    }

    /// Checks that no path is written twice. Hosts in the copy of the project share its files, so a
    /// table may only give them different contents at different paths.
    fn validate_files(&self, layout: &Layout) -> Result<(), ScenarioError> {
        if self.files.is_empty() {
            return Ok(());
        }

        // These map each path to the index of its table and to its contents.
        let mut project_files = BTreeMap::new();
        for host in layout.hosts().filter(|&host| !layout.is_adapter(host)) {
            let mut host_files = BTreeMap::new();
            let written = if layout.is_in_project(host) {
                &mut project_files
            } else {
                &mut host_files
            };

            let id = &layout.ids[host];
            let variables = Variables::new(self, layout, host, "/");
            for (index, file) in self.files.iter().enumerate() {
                if !file.on.contains(id) {
                    continue;
                }

                let fail =
                    |message| Err(ScenarioError::new(format!("file.{index}"), "path", message));
                let path = variables.expand(&file.path);
                let text = variables.expand(&file.text);
                if !is_relative_path(&path) {
                    return fail(format!("path `{path}` is outside the node's directory"));
                }
                if let Some((earlier_index, earlier_text)) = written.get(&path) {
                    if *earlier_index != index {
                        return fail(format!("{id} already has the file `{path}`"));
                    }
                    if *earlier_text != text {
                        return fail(format!(
                            "the nodes share the copy of the project, but `{path}` differs \
                             between them: use {{node}} in the path"
                        ));
                    }
                }
                written.insert(path, (index, text));
            }
        }
        Ok(())
    }
}

impl ScheduledFault {
    /// Checks that the run has the target of the fault, and that its effect applies there.
    fn validate_effect(&self, layout: &Layout) -> Result<(), (&'static str, String)> {
        match &self.effect {
            FaultRequest::Nemesis(fault, target) => {
                let key = if target.node.is_some() {
                    "node"
                } else {
                    "process"
                };
                layout
                    .find_victim(*fault, target)
                    .map_err(|error| (key, error.to_string()))?;
            }
            FaultRequest::Links { from, to, fault } => {
                let links = layout
                    .find_links(from, to)
                    .map_err(|error| ("from", error.to_string()))?;
                let has_message_link = links
                    .iter()
                    .any(|&(source, destination)| layout.is_message_link(source, destination));
                if fault.needs_tcp() && has_message_link {
                    let message = "these nodes exchange messages, not TCP connections, so `slow`, \
                                   `how`, `after_bytes` and `count` do not apply";
                    return Err(("kind", message.to_owned()));
                }
                if let LinkFault::Delay { latency_ms } = fault
                    && latency_ms.fract() > 0.0
                    && has_message_link
                {
                    let message = "the delay of messages must be a whole number of milliseconds";
                    return Err(("latency", message.to_owned()));
                }
            }
        }
        Ok(())
    }

    /// Returns the offending key and a message if the fault cannot be injected.
    fn validate(
        &self,
        layout: &Layout,
        options: &RunOptions,
    ) -> Result<(), (&'static str, String)> {
        self.validate_effect(layout)?;
        if self
            .every_s
            .is_some_and(|every_s| options.time_limit / every_s > MAX_REPETITIONS)
        {
            let message = format!(
                "the [[fault]] would repeat more than {MAX_REPETITIONS} times. Raise `every`"
            );
            return Err(("every", message));
        }

        if let FaultEnd::Responses(responses) = &self.end {
            responses
                .validate(layout)
                .map_err(|error| ("until_responses", error.to_string()))?;
        }

        let is_bounded = layout.transport.is_some() || self.every_s.is_some();
        match &self.start {
            FaultStart::Responses(responses) => responses
                .validate(layout)
                .map_err(|error| ("after_responses", error.to_string())),
            FaultStart::Seconds(at_s) | FaultStart::Sync(at_s)
                if is_bounded && *at_s >= options.time_limit =>
            {
                Err((
                    "at",
                    format!(
                        "the [[fault]] at {at_s} s would never start, because the time limit is \
                         {} s. Raise `time_limit` in [options], or start the fault earlier",
                        options.time_limit
                    ),
                ))
            }
            FaultStart::Task(name) => match layout.find_task(name) {
                Ok(_) => Ok(()),
                Err(error) => Err(("during", error.to_string())),
            },
            FaultStart::Boot | FaultStart::Seconds(_) | FaultStart::Sync(_) => Ok(()),
        }
    }
}

impl ResponseCount {
    fn validate(&self, layout: &Layout) -> Result<(), TargetError> {
        if !layout.has_network {
            return Err(TargetError::NoHttp);
        }
        layout.find_link(&self.from, &self.to)?;
        Ok(())
    }
}
