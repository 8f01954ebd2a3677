//! Validates the tables of a scenario against the layout of a run.

use std::collections::BTreeMap;

use super::fault_kinds::{FaultEnd, FaultRequest, FaultStart, ResponseCount, ScheduledFault};
use super::layout::Layout;
use super::target_error::TargetError;
use super::template::Variables;
use super::{Scenario, ScenarioError};
use crate::options::{RunOptions, unknown_name_message};

impl Scenario {
    /// Checks that everything that the scenario asks for can happen in a run with these options,
    /// which flags may have changed since the file was parsed. Returns all conflicts.
    #[must_use]
    pub fn find_conflicts(&self, layout: &Layout, options: &RunOptions) -> Vec<ScenarioError> {
        let mut errors = self.find_unknown_variables(layout);
        errors.extend(self.validate_files(layout).err());
        if self.is_scripted() {
            errors.extend(self.validate_script(layout, options).err());
        }
        for (index, fault) in self.faults.iter().enumerate() {
            let error = |(key, it)| ScenarioError::new(format!("fault.{index}"), key, it);
            errors.extend(fault.validate(layout, options).err().map(error));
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
        let all = Variables::new(self, layout, 0, "");
        let (built_in, identity) = (
            Variables::built_in(layout, 0, ""),
            Variables::of_host("", 0),
        );
        let each = self.each.iter();
        let each = each.map(|(name, it)| (&built_in, (format!("each.{name}"), "text", &*it.text)));
        let dirs = self.processes.iter().enumerate().filter_map(|(index, it)| {
            Some((
                &identity,
                (format!("process.{index}"), "dir", it.dir.as_deref()?),
            ))
        });
        let others = self.templates().into_iter().map(|it| (&all, it));
        let errors =
            each.chain(dirs)
                .chain(others)
                .filter_map(|(variables, (table, key, text))| {
                    let name = variables.find_unknown(text)?;
                    let unknown = unknown_name_message("variable", name, variables.names());
                    let message =
                        format!("{unknown} (write {{{{{name}}}}} for the text {{{name}}})");
                    Some(ScenarioError::new(table, key, message))
                });
        errors.collect()
    }

    /// Checks that no path is written twice. Hosts in the copy of the project share its files, so a
    /// table may only give them different contents at different paths.
    fn validate_files(&self, layout: &Layout) -> Result<(), ScenarioError> {
        let hosts = layout.hosts().filter(|it| layout.client_of(*it).is_none());
        let mut written = BTreeMap::new();
        for host in hosts.filter(|_| !self.files.is_empty()) {
            let (id, variables) = (&layout.ids[host], Variables::new(self, layout, host, "/"));
            let owner = Some(host).filter(|_| !layout.is_in_project(host));
            for (index, file) in self
                .files
                .iter()
                .enumerate()
                .filter(|(_, it)| it.on.contains(id))
            {
                let (path, source) = (
                    variables.expand(&file.path),
                    (index, variables.expand(&file.text)),
                );
                let is_outside = !crate::syntax::toml_file::is_relative_path(&path);
                let message = match written.insert((owner, path.clone()), source.clone()) {
                    _ if is_outside => format!("path `{path}` is outside the node's directory"),
                    Some((other, _)) if other != index => {
                        format!("{id} already has the file `{path}`")
                    }
                    Some(other) if other != source => format!(
                        "the nodes share the copy of the project, but `{path}` differs between \
                         them: use {{node}} in the path"
                    ),
                    _ => continue,
                };
                return Err(ScenarioError::new(format!("file.{index}"), "path", message));
            }
        }
        Ok(())
    }
}

impl ScheduledFault {
    /// Returns the offending key and a message if the fault cannot be injected.
    fn validate(
        &self,
        layout: &Layout,
        options: &RunOptions,
    ) -> Result<(), (&'static str, String)> {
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
                if fault.needs_tcp() && links.iter().any(|(a, b)| layout.is_message_link(*a, *b)) {
                    let message = "these nodes exchange messages, not TCP connections, so `slow`, \
                                   `how`, `after_bytes` and `count` do not apply";
                    return Err(("kind", message.to_owned()));
                }
            }
        }
        if let FaultEnd::Responses(responses) = &self.end {
            responses
                .validate(layout)
                .map_err(|error| ("until_responses", error.to_string()))?;
        }
        let is_bounded = layout.transport.is_some() || self.every_s.is_some();
        match &self.start {
            FaultStart::Responses(it) => it
                .validate(layout)
                .map_err(|error| ("after_responses", error.to_string())),
            FaultStart::Seconds(at_s) if is_bounded && *at_s >= options.time_limit => Err((
                "at_s",
                format!(
                    "the [[fault]] at {at_s} s would never start, because the time limit is {} s. \
                     Raise `time_limit` in [options], or start the fault earlier",
                    options.time_limit
                ),
            )),
            FaultStart::Task(name) => layout
                .find_task(name)
                .map(drop)
                .map_err(|error| ("during", error.to_string())),
            FaultStart::Boot | FaultStart::Seconds(_) => Ok(()),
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
