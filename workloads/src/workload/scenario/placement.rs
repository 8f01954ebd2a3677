//! Assigns the processes of a scenario to hosts, and gives them ports and peers.

use std::collections::BTreeSet;

use super::layout::{Layout, PROBE_NAME, ProcessSpec, Role};
use super::tables::{ExitPolicy, NodeFilter, Process, Redirect};
use super::transport::Transport;
use super::{Scenario, ScenarioError, TaskPhase, Variables};
use crate::options::{RunOptions, unknown_name_message};

/// The first port that Splitbrain assigns. Every process gets its own, so that a program can also
/// find its peers on `localhost`.
const FIRST_PORT: u16 = 7000;

/// The names of a `get` check's client, and of the directory with the copy of the project.
const RESERVED_NAMES: [&str; 2] = [PROBE_NAME, "programs"];

const DEFAULT_TASK_TIMEOUT_S: f64 = 30.0;

impl Scenario {
    /// Returns the processes and clients of a run with these options. Takes time proportional to
    /// the number of nodes times the number of tables, plus the number of clients.
    ///
    /// # Errors
    ///
    /// Fails if a table refers to a node that the run does not have, or a node has no process.
    pub fn layout(&self, options: &RunOptions) -> Result<Layout, ScenarioError> {
        let nodes = self.nodes(options)?;
        self.validate_filters(&nodes)?;
        let host_count = if self.has_network() { nodes.len() } else { 0 };
        if self.addresses.len() > host_count {
            let message =
                format!("there are more addresses than nodes on the network ({host_count})");
            return Err(ScenarioError::new("options", "addresses", message));
        }
        let mut layout = Layout {
            transport: self.transport,
            has_network: self.has_network(),
            node_count: nodes.len(),
            ids: Vec::new(),
            processes: Vec::new(),
            clients: Vec::new(),
            workload_nodes: Vec::new(),
            addresses: self.addresses.clone(),
        };

        // The order of the processes is described in the `layout` module.
        let mut others = Vec::new();
        for (host, node) in nodes.iter().enumerate() {
            let tables = self.tables_on(node)?;
            self.place(&mut layout, tables[0], None, node.clone(), options);
            others.extend(tables[1..].iter().map(|table| (*table, host)));
        }

        self.add_clients(&mut layout, options)?;

        for (table, process) in self.processes.iter().enumerate() {
            if process.has_own_host() {
                for name in process.host_names() {
                    self.place(&mut layout, table, None, name, options);
                }
            }
        }

        for (table, host) in others {
            let id = format!("{}.{}", nodes[host], self.processes[table].name);
            self.place(&mut layout, table, Some(host), id, options);
        }

        if layout.has_network || !self.clients.is_empty() {
            validate_ids(&layout)?;
        }
        self.apply_start_order(&mut layout)?;
        self.apply_needs(&mut layout)?;
        for (index, call) in self.redirects.iter().enumerate() {
            apply_call(&mut layout, index, call)?;
        }
        Ok(layout)
    }

    /// Returns the names of the nodes.
    fn nodes(&self, options: &RunOptions) -> Result<Vec<String>, ScenarioError> {
        let Some(names) = &self.node_names else {
            return Ok(options.node_ids());
        };

        if options.node_count != names.len().max(1) {
            let message = format!(
                "the nodes of {} have names ({}), so the node count cannot be {}. To vary it, \
                 set `node_count` in [options].",
                self.name,
                names.join(", "),
                options.node_count
            );
            return Err(ScenarioError::new("options", "node_count", message));
        }
        Ok(names.clone())
    }

    /// Checks that all `on` keys name only these `nodes`.
    fn validate_filters(&self, nodes: &[String]) -> Result<(), ScenarioError> {
        for (index, process) in self.processes.iter().enumerate() {
            validate_filter(&format!("process.{index}"), &process.on, nodes)?;
        }
        for (index, file) in self.files.iter().enumerate() {
            validate_filter(&format!("file.{index}"), &file.on, nodes)?;
        }
        for (index, step) in self.prepare.iter().enumerate() {
            validate_filter(&format!("prepare.{index}"), &step.on, nodes)?;
        }
        Ok(())
    }

    /// Returns the `[[process]]` tables of a node. The one that serves the clients comes first.
    fn tables_on(&self, node: &str) -> Result<Vec<usize>, ScenarioError> {
        let mut tables = Vec::new();
        for (table, process) in self.processes.iter().enumerate() {
            if process.on.contains(node) && !process.has_own_host() {
                tables.push(table);
            }
        }

        tables.sort_by_key(|table| {
            let process = &self.processes[*table];
            let is_named = self
                .clients
                .iter()
                .any(|client| client.to.contains(&process.name));
            let fits_transport = match self.transport {
                Some(Transport::Http) | None => process.ports > 0,
                Some(Transport::Stdio) => process.ports == 0,
                Some(Transport::Adapter) => true,
            };
            (!process.is_background, !is_named, !fits_transport)
        });

        match tables.first() {
            Some(first) if self.processes[*first].is_background => Ok(tables),
            _ => {
                let message = format!(
                    "no background [[process]] runs on {node}. Lower the node count, or add {node} \
                     to `on`."
                );
                Err(ScenarioError::new("options", "node_count", message))
            }
        }
    }

    /// Appends a process to `layout`. Without `host`, it is the first process of a new host.
    fn place(
        &self,
        layout: &mut Layout,
        table: usize,
        host: Option<usize>,
        id: String,
        options: &RunOptions,
    ) {
        let process = &self.processes[table];
        let uses_stdio = self.transport == Some(Transport::Stdio) && process.ports == 0;
        let role = if !process.is_background {
            Role::Task
        } else if uses_stdio && host.is_none() {
            Role::Node
        } else {
            Role::Server
        };

        let host = host.unwrap_or(layout.processes.len());
        layout.ids.push(id);
        let dir = working_dir(process, &layout.ids[host], host);
        let ports = choose_ports(process, layout);

        let timeout_ms = if process.is_background {
            options.init_timeout
        } else if self.test_command().is_some() {
            to_ms(process.timeout_s.unwrap_or(options.time_limit))
        } else {
            to_ms(process.timeout_s.unwrap_or(DEFAULT_TASK_TIMEOUT_S))
        };
        let on_exit = if process.is_background {
            process.on_exit
        } else if process.may_time_out
            || matches!(process.phase, Some(TaskPhase::Final | TaskPhase::Fault))
        {
            // The timeout of such a task fails only that attempt.
            ExitPolicy::Ignore
        } else {
            ExitPolicy::Fail
        };

        layout.processes.push(ProcessSpec {
            role,
            phase: process.phase,
            table: Some((table, process.name.clone())),
            host,
            dir,
            ports,
            has_fixed_ports: !process.listen.is_empty(),
            peers: None,
            timeout_ms,
            on_exit,
            after: Vec::new(),
            sigterm_after_ms: process.sigterm_after_s.map(to_ms),
            has_upgrade: !process.upgrade.is_empty(),
        });
    }

    /// Restricts each process to its `needs`, if any process has them.
    fn apply_needs(&self, layout: &mut Layout) -> Result<(), ScenarioError> {
        let is_restricted = self
            .processes
            .iter()
            .any(|process| !process.needs.is_empty());
        if !is_restricted {
            return Ok(());
        }

        for index in 0..layout.processes.len() {
            let Some((table, _)) = layout.processes[index].table else {
                continue;
            };
            let to_error =
                |message| ScenarioError::new(format!("process.{table}"), "needs", message);

            let mut peers = Vec::new();
            for name in &self.processes[table].needs {
                let host = find_host(layout, name).map_err(to_error)?;
                if host != layout.node_of(index) {
                    peers.push((name.clone(), host));
                }
            }
            layout.processes[index].peers = Some(peers);
        }
        Ok(())
    }
}

/// Returns the working directory of `process` in the copy of the project, if it runs there.
fn working_dir(process: &Process, host_name: &str, host: usize) -> Option<String> {
    let template = process.dir.as_ref()?;
    let dir = Variables::of_host(host_name, host).expand(template);
    match &process.copy {
        Some(copy) => Some(format!("{copy}/{dir}")),
        None => Some(dir),
    }
}

/// Returns the ports that `process` lists, or else the next ones that `layout` has not assigned.
fn choose_ports(process: &Process, layout: &Layout) -> Vec<u16> {
    if !process.listen.is_empty() || process.ports == 0 {
        return process.listen.clone();
    }

    let assigned_count = layout
        .processes
        .iter()
        .filter(|other| !other.has_fixed_ports)
        .map(|other| other.ports.len())
        .sum();
    (FIRST_PORT..u16::MAX)
        .skip(assigned_count)
        .take(process.ports)
        .collect()
}

/// Returns the host with this name, which must not be an adapter.
fn find_host(layout: &Layout, name: &str) -> Result<usize, String> {
    let mut known = Vec::new();
    for host in layout.hosts().filter(|&host| !layout.is_adapter(host)) {
        if layout.ids[host] == name {
            return Ok(host);
        }
        known.push(layout.ids[host].as_str());
    }
    Err(unknown_name_message("node", name, known.into_iter()))
}

/// Applies the `[[call]]` table with this `index`.
fn apply_call(layout: &mut Layout, index: usize, call: &Redirect) -> Result<(), ScenarioError> {
    let error = |key, message| ScenarioError::new(format!("call.{index}"), key, message);
    let from = find_host(layout, &call.from).map_err(|message| error("from", message))?;
    let to = find_host(layout, &call.to).map_err(|message| error("to", message))?;
    if from == to {
        return Err(error("to", format!("`{}` cannot call itself", call.to)));
    }

    let has_peer = redirect(layout, from, &call.name, to);
    if !has_peer {
        let message = format!("`{}` has no peer named `{}`", call.from, call.name);
        return Err(error("name", message));
    }
    Ok(())
}

/// Makes `name` refer to the host `to` for the processes on `from`. Returns whether any of them has
/// a peer of that name.
fn redirect(layout: &mut Layout, from: usize, name: &str, to: usize) -> bool {
    let mut is_found = false;
    let processes: Vec<usize> = layout.processes_on(from).collect();
    for process in processes {
        let mut peers = Vec::new();
        for (peer, mut host) in layout.peers(process) {
            if peer == name {
                is_found = true;
                host = to;
            }
            peers.push((peer.to_owned(), host));
        }
        layout.processes[process].peers = Some(peers);
    }
    is_found
}

fn to_ms(seconds: f64) -> u64 {
    (seconds * 1e3).round() as u64
}

/// Checks that all processes and clients have different names, none of which is reserved.
fn validate_ids(layout: &Layout) -> Result<(), ScenarioError> {
    let mut taken = BTreeSet::from(RESERVED_NAMES);
    for (id, process) in layout.ids.iter().zip(&layout.processes) {
        let is_unique = taken.insert(id);
        if !is_unique {
            let table = match &process.table {
                Some((index, _)) => format!("process.{index}"),
                None => "client".to_owned(),
            };
            return Err(name_in_use(&table, id));
        }
    }

    // An adapter has the name of its client, which has then been checked above.
    if !layout.has_adapters() {
        for client in &layout.clients {
            let is_unique = taken.insert(&client.name);
            if !is_unique {
                return Err(name_in_use("client.0", &client.name));
            }
        }
    }
    Ok(())
}

fn name_in_use(table: &str, name: &str) -> ScenarioError {
    let message = format!("the name `{name}` is already in use: choose another");
    ScenarioError::new(table, "name", message)
}

/// Checks that the `on` key of `table` names only these `nodes`.
fn validate_filter(table: &str, on: &NodeFilter, nodes: &[String]) -> Result<(), ScenarioError> {
    if let Some(name) = on.names().iter().find(|name| !nodes.contains(name)) {
        let message = describe_unknown_node(name, nodes);
        return Err(ScenarioError::new(table, "on", message));
    }
    Ok(())
}

fn describe_unknown_node(name: &str, nodes: &[String]) -> String {
    let known = match nodes {
        [only] => format!("the only node is {only}"),
        [first, .., last] if first == "n0" => format!("the nodes are n0 to {last}"),
        _ => format!("the nodes are {}", nodes.join(", ")),
    };
    format!("unknown node `{name}`: {known} (see `nodes` and `node_count` in [options])")
}
