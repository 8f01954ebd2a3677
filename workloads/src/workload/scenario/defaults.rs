//! The defaults of a scenario file that depend on its other tables.

use super::Scenario;
use super::ignored_options::option_keys;
use super::tables::NodeFilter;
use super::transport::Transport;
use crate::options::{Concurrency, RunOptions};
use crate::syntax::toml_file::TomlFile;

/// The time limit of a scenario without a workload, for `nemesis` and `every`, in seconds.
const DEFAULT_TIME_LIMIT_S: f64 = 10.0;
/// The time limits of a project's test command, and of a single one of its tests.
const COMMAND_TIME_LIMIT_S: f64 = 3600.0;
const TEST_TIME_LIMIT_S: f64 = 180.0;

impl Scenario {
    /// Fills in the nodes, the ports and the options. `given` and `nodes` come from `[options]`.
    pub(super) fn apply_defaults(
        &mut self,
        file: &mut TomlFile<'_>,
        given: RunOptions,
        nodes: Option<Vec<String>>,
    ) {
        let has_count = file.cursor("options").contains_key("node_count");
        if has_count && nodes.is_some() {
            let message = "`nodes` and `node_count` cannot be used together";
            file.cursor("options").error("node_count", message);
        }

        let has_own_nodes = !has_count && nodes.is_none() && self.allows_own_nodes();
        self.assign_ports(file, has_own_nodes);
        self.choose_background_processes(file, has_own_nodes);
        self.node_names = if has_own_nodes {
            Some(self.give_own_nodes())
        } else {
            nodes
        };

        let node_count = match &self.node_names {
            Some(names) => Some(names.len().max(1)),
            None if has_count => Some(given.node_count),
            None => None,
        };
        let defaults = self.default_options(node_count);
        self.options = given.resolve(&mut file.cursor("options"), &defaults);
    }

    /// Returns whether each process can have a host of its own, instead of running on all nodes.
    fn allows_own_nodes(&self) -> bool {
        let are_all_unplaced = self
            .processes
            .iter()
            .all(|process| process.on.names().is_empty() && !process.command.is_empty());
        are_all_unplaced && matches!(self.transport, Some(Transport::Http) | None)
    }

    fn has_phases(&self) -> bool {
        self.processes.iter().any(|process| process.phase.is_some())
    }

    /// Decides for each process without a `background` key whether it runs in the background.
    fn choose_background_processes(&mut self, file: &mut TomlFile<'_>, has_own_nodes: bool) {
        let needs_port = has_own_nodes && !self.has_phases();
        for (index, process) in self.processes.iter_mut().enumerate() {
            let cursor = file.cursor(&format!("process.{index}"));
            if !cursor.contains_key("background") {
                let is_task = process.phase.is_some() || (needs_port && process.ports == 0);
                process.is_background = !is_task;
            }
        }
    }

    /// Lets each process run on a host that is named after it. Unless the scenario has phases, so
    /// is its directory in the project. Returns the names of the hosts that are nodes.
    fn give_own_nodes(&mut self) -> Vec<String> {
        let has_phases = self.has_phases();
        let mut nodes = Vec::new();
        for process in &mut self.processes {
            if !has_phases && process.dir.is_none() {
                process.dir = Some(process.name.clone());
            }
            if process.is_background {
                process.on = NodeFilter::only(&process.name);
                nodes.push(process.name.clone());
            }
        }
        nodes
    }

    /// Gives one port to each process that needs one but does not say so.
    fn assign_ports(&mut self, file: &mut TomlFile<'_>, has_own_nodes: bool) {
        let mut needed = Vec::new();
        if has_own_nodes {
            for process in &self.processes {
                needed.extend_from_slice(&process.needs);
            }
            for client in &self.clients {
                needed.extend_from_slice(&client.to);
            }
        }
        let has_ports = self
            .processes
            .iter()
            .any(|process| process.ports > 0 || !process.listen.is_empty());
        let all_serve = self.transport == Some(Transport::Http) && !has_ports && needed.is_empty();

        for (index, process) in self.processes.iter_mut().enumerate() {
            let cursor = &mut file.cursor(&format!("process.{index}"));
            let is_needed = needed.contains(&process.name);
            let is_foreground = process.phase.is_some()
                || (cursor.contains_key("background") && !process.is_background);

            if cursor.contains_key("ports") {
                if !process.listen.is_empty() {
                    cursor.error("ports", "`ports` and `listen` cannot be used together");
                } else if process.ports == 0 && is_needed {
                    let name = &process.name;
                    let message = format!("`{name}` needs a port, because others connect to it");
                    cursor.error("ports", message);
                }
            } else if !process.listen.is_empty() {
                process.ports = process.listen.len();
            } else if is_needed || (all_serve && !is_foreground) {
                process.ports = 1;
            }
        }
    }

    /// Returns the options that `[options]` does not set, given the node count if it does.
    fn default_options(&self, node_count: Option<usize>) -> RunOptions {
        let mut options = match self.transport {
            None => RunOptions {
                node_count: 1,
                rate: 0.0,
                time_limit: match self.test_command() {
                    Some(process) if process.test.is_some() => TEST_TIME_LIMIT_S,
                    Some(_) => COMMAND_TIME_LIMIT_S,
                    None => DEFAULT_TIME_LIMIT_S,
                },
                ..self.workload.options.clone()
            },
            Some(Transport::Adapter) => self.default_server_options(node_count),
            Some(Transport::Stdio | Transport::Http) => self.workload.options.clone(),
        };

        options.workload_text = None;
        if let Some(node_count) = node_count {
            options.node_count = node_count;
        }
        if self.clients.len() > 1 {
            options.concurrency = Concurrency::Total(self.clients.len());
        }
        options
    }

    /// Returns the defaults of a scenario with an adapter. Servers take longer to start and to
    /// recover than nodes, and every client costs a process. The options in a user's workload file
    /// still apply.
    fn default_server_options(&self, node_count: Option<usize>) -> RunOptions {
        const MIN_CLIENTS: usize = 3;

        let workload_options = &self.workload.options;
        let keys = match &workload_options.workload_text {
            Some(text) => option_keys(text),
            None => Vec::new(),
        };
        let is_set = |key: &str| keys.iter().any(|other| other == key);

        let node_count = match node_count {
            Some(count) => count,
            None if is_set("node_count") => workload_options.node_count,
            None => 1,
        };
        let concurrency = if node_count > MIN_CLIENTS {
            Concurrency::PerNode(1)
        } else {
            Concurrency::Total(MIN_CLIENTS)
        };

        let defaults = RunOptions {
            node_count,
            concurrency,
            rate: 20.0,
            time_limit: 20.0,
            init_timeout: 60_000,
            recovery: 60.0,
            ..workload_options.clone()
        };
        workload_options.clone().with_defaults(&defaults, &is_set)
    }
}
