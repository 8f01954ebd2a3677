//! Assigns the clients of a workload to the nodes that serve them.

use std::collections::BTreeSet;

use super::layout::{ClientSpec, Layout, ProcessSpec, Role};
use super::tables::ExitPolicy;
use super::transport::Transport;
use super::{Scenario, ScenarioError};
use crate::options::{RunOptions, unknown_name_message};

/// Maximum number of clients with an adapter, each of which is a process.
const MAX_ADAPTERS: usize = 100;

impl Scenario {
    /// Adds the clients and their adapters to a layout that has the first process of each node.
    pub(super) fn add_clients(
        &self,
        layout: &mut Layout,
        options: &RunOptions,
    ) -> Result<(), ScenarioError> {
        let Some(transport) = self.transport else {
            return Ok(());
        };
        self.validate_client_count(options.client_count())?;

        let servers: Vec<usize> = (0..layout.node_count)
            .filter(|&node| can_serve(layout, node))
            .collect();
        if servers.is_empty() {
            let message = format!("no node can serve the clients: {}", requirement(transport));
            return Err(ScenarioError::new("scenario", "workload", message));
        }

        let targets = self.client_targets(layout)?;
        layout.clients = (0..options.client_count())
            .map(|slot| self.client(slot, &servers, &targets))
            .collect();
        layout.workload_nodes = if transport == Transport::Stdio || targets.is_empty() {
            servers
        } else {
            served_nodes(layout)?
        };

        if transport == Transport::Adapter {
            add_adapters(layout, options);
        }
        Ok(())
    }

    fn validate_client_count(&self, count: usize) -> Result<(), ScenarioError> {
        let message = if count < self.clients.len() {
            let tables = self.clients.len();
            format!("the scenario has {tables} [[client]] tables, but the concurrency is {count}")
        } else if self.adapter.is_some() && count > MAX_ADAPTERS {
            format!(
                "every client is an adapter process, so the concurrency can be at most \
                 {MAX_ADAPTERS}, but it is {count}"
            )
        } else {
            return Ok(());
        };
        Err(ScenarioError::new("options", "concurrency", message))
    }

    /// Returns the client in `slot`. `targets` has the nodes of each `[[client]]` table.
    fn client(&self, slot: usize, servers: &[usize], targets: &[Vec<usize>]) -> ClientSpec {
        let default_name = match self.workload.simulated_nodes().get(slot) {
            Some(name) => name.clone(),
            None => format!("c{}", slot + 1),
        };
        if self.clients.is_empty() {
            return ClientSpec {
                name: default_name,
                nodes: vec![servers[slot % servers.len()]],
                reads: None,
            };
        }

        // The tables repeat, and each round starts with the next node.
        let index = slot % self.clients.len();
        let round = slot / self.clients.len();
        let mut nodes = targets[index].clone();
        nodes.rotate_left(round % targets[index].len());
        if self.adapter.is_some() {
            nodes.truncate(1);
        }

        let table = &self.clients[index];
        let name = match &table.name {
            None => default_name,
            Some(name) if round == 0 => name.clone(),
            Some(name) => format!("{name}-{}", round + 1),
        };
        ClientSpec {
            name,
            nodes,
            reads: table.reads,
        }
    }

    /// Returns the nodes of each `[[client]]` table.
    fn client_targets(&self, layout: &Layout) -> Result<Vec<Vec<usize>>, ScenarioError> {
        let mut targets = Vec::new();
        for (index, table) in self.clients.iter().enumerate() {
            let to_error = |message| ScenarioError::new(format!("client.{index}"), "to", message);
            let mut nodes = Vec::new();
            for name in &table.to {
                let servers = self.find_servers(layout, name).map_err(to_error)?;
                nodes.extend(servers);
            }
            targets.push(nodes);
        }
        Ok(targets)
    }

    /// Returns the node with this name, or else the nodes that run the process with this name.
    fn find_servers(&self, layout: &Layout, name: &str) -> Result<Vec<usize>, String> {
        let runs_process = |&node: &usize| {
            self.background_processes()
                .any(|process| process.name == name && process.on.contains(&layout.ids[node]))
        };
        let nodes = match layout.ids.iter().position(|id| id == name) {
            Some(node) => vec![node],
            None => (0..layout.node_count).filter(runs_process).collect(),
        };
        if nodes.is_empty() {
            let mut known: BTreeSet<&str> = layout.ids.iter().map(String::as_str).collect();
            for process in self.background_processes() {
                known.insert(&process.name);
            }
            let noun = "node or background process";
            return Err(unknown_name_message(noun, name, known.into_iter()));
        }

        for &node in &nodes {
            let id = &layout.ids[node];
            if id != name
                && let Some(first) = layout.processes[node].name()
                && first != name
            {
                return Err(format!(
                    "clients can use only one process on {id}, but they also use `{first}`"
                ));
            }
            if let Some(transport) = self.transport
                && !can_serve(layout, node)
            {
                let requirement = requirement(transport);
                return Err(format!("{id} cannot serve clients: {requirement}"));
            }
        }
        Ok(nodes)
    }
}

fn can_serve(layout: &Layout, node: usize) -> bool {
    let process = &layout.processes[node];
    match layout.transport {
        Some(Transport::Stdio) => process.role == Role::Node,
        Some(Transport::Http) => !process.ports.is_empty(),
        Some(Transport::Adapter) | None => true,
    }
}

/// Describes what a node needs in order to serve clients.
fn requirement(transport: Transport) -> &'static str {
    match transport {
        Transport::Stdio => {
            "the workload uses stdin and stdout, and only a process without ports receives its \
             messages. For a server, add an [adapter] or set transport = \"http\""
        }
        Transport::Http => "set `ports = 1` or `listen` in a [[process]]",
        Transport::Adapter => "add a background [[process]]",
    }
}

/// Returns the nodes that the clients use, starting with the first node of each client.
fn served_nodes(layout: &Layout) -> Result<Vec<usize>, ScenarioError> {
    let first_nodes: Vec<usize> = layout
        .clients
        .iter()
        .map(|client| client.nodes[0])
        .collect();
    let all_nodes = layout.clients.iter().flat_map(|client| &client.nodes);
    let mut nodes = Vec::new();
    for &node in first_nodes.iter().chain(all_nodes) {
        if !nodes.contains(&node) {
            nodes.push(node);
        }
    }

    // An adapter cannot change its node for the final reads.
    if layout.has_adapters() && !first_nodes.starts_with(&nodes) {
        let message = "the first clients do the final reads, so list a [[client]] for each node \
                       before the second one for any node";
        return Err(ScenarioError::new("client.0", "to", message));
    }
    Ok(nodes)
}

fn add_adapters(layout: &mut Layout, options: &RunOptions) {
    for (slot, client) in layout.clients.iter().enumerate() {
        layout.ids.push(client.name.clone());
        layout.processes.push(ProcessSpec {
            after: Vec::new(),
            sigterm_after_ms: None,
            has_upgrade: false,
            role: Role::Adapter(slot),
            phase: None,
            table: None,
            host: layout.processes.len(),
            dir: None,
            ports: Vec::new(),
            has_fixed_ports: false,
            peers: None,
            timeout_ms: options.init_timeout,
            on_exit: ExitPolicy::Fail,
        });
    }
}
