//! The processes and clients of one run, with their hosts, addresses and links.
//!
//! A host has the index of its first process. The processes are ordered as follows:
//!
//! 1. The first process of each node, which has the node's name: `n0`, `n1`, ...
//! 2. The adapter of each client, which has the client's name: `c1`, `c2`, ...
//! 3. The foreground processes that have a host of their own.
//! 4. The other processes of each node, such as `n0.sentinel`. They are not hosts.
//!
//! The endpoints of the network are the processes, followed by the HTTP clients.

use core::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::collections::BTreeSet;
use std::path::Path;

use serde::{Deserialize, Serialize};

use super::TaskPhase;
use super::tables::ExitPolicy;
use super::target_error::TargetError;
use super::transport::Transport;
use crate::options::UnknownNameError;
use crate::timeline::DiskUser;

/// The name under which the `get` checks of a scenario send their requests.
pub const PROBE_NAME: &str = "check";

const FIRST_IPV4: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 1);
const FIRST_IPV6: Ipv6Addr = Ipv6Addr::new(0xfd00, 0, 0, 0, 0, 0, 0, 1);

/// The part that a process plays in a run, which also determines when it is ready.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Role {
    /// Exchanges messages over stdin and stdout. Ready once it has responded to `init`.
    Node,
    /// Runs until the run ends. Ready once it listens on all its ports.
    Server,
    /// Runs once, after the servers are ready and the previous task has exited.
    Task,
    /// Calls a server's driver for the client in this slot. Ready once `init` has succeeded.
    Adapter(usize),
}

/// One process of a run. Its command is in the scenario.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProcessSpec {
    /// The part that it plays.
    pub role: Role,
    /// The phase of a task. A task without one runs with the tests, but is not a client.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub phase: Option<TaskPhase>,
    /// The index and the name of its `[[process]]`. An adapter has none.
    pub table: Option<(usize, String)>,
    /// The process whose address and directory it uses, which may be itself.
    pub host: usize,
    /// The working directory in the copy of the project, if it runs there.
    pub dir: Option<String>,
    /// The ports on which it must listen.
    pub ports: Vec<u16>,
    /// Whether the program chose its ports, so that Splitbrain cannot assign others.
    pub has_fixed_ports: bool,
    /// The hosts that it can connect to, under the names that it uses for them. `None` means all.
    pub peers: Option<Vec<(String, usize)>>,
    /// The time in which it must become ready, or in which a task must exit.
    pub timeout_ms: u64,
    /// The policy for an unexpected exit. `Ignore` lets a task be stopped at its timeout.
    pub on_exit: ExitPolicy,
    /// The processes that must be ready, or have succeeded, before its first start.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub after: Vec<usize>,
    /// The time from the end of the workload to its SIGTERM, if it gets one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sigterm_after_ms: Option<u64>,
    /// Whether it has an `upgrade` command.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_upgrade: bool,
}

impl ProcessSpec {
    /// Returns whether it is a task that runs in `phase`.
    #[must_use]
    pub fn runs_in(&self, phase: TaskPhase) -> bool {
        self.role == Role::Task && self.phase.unwrap_or(TaskPhase::Test) == phase
    }

    /// Returns the name of its `[[process]]`.
    #[must_use]
    pub fn name(&self) -> Option<&str> {
        self.table.as_ref().map(|(_, name)| name.as_str())
    }
}

/// One client of a run.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ClientSpec {
    /// The name in the journal.
    pub name: String,
    /// The nodes that it sends requests to, in turn. Never empty.
    pub nodes: Vec<usize>,
    /// The fraction of its operations that are read-only, unless the workload decides.
    pub reads: Option<f64>,
}

/// The processes and clients of a run.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Layout {
    /// The way in which clients reach the nodes, or `None` if there are no clients.
    pub transport: Option<Transport>,
    /// Whether the hosts have addresses, and can connect to each other over TCP.
    pub has_network: bool,
    /// Number of nodes, which are the hosts with a background process.
    pub node_count: usize,
    /// The ID of each process.
    pub ids: Vec<String>,
    /// The processes.
    pub processes: Vec<ProcessSpec>,
    /// The clients, by slot.
    pub clients: Vec<ClientSpec>,
    /// The nodes that the workload addresses. The client in slot `i` does the final reads on the
    /// `i`th of them.
    pub workload_nodes: Vec<usize>,
    /// The addresses that the scenario has chosen for the first nodes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub addresses: Vec<Ipv4Addr>,
}

/// The `node` and `process` keys of a fault or a check.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Target {
    /// The name of a node, or a keyword such as `leader`.
    pub node: Option<String>,
    /// The name of a `[[process]]`.
    pub process: Option<String>,
}

/// The hosts that a fault is aimed at.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Victim {
    /// The target is drawn as for a fault of `nemesis`.
    Random,
    /// One of these hosts, drawn from the seed.
    OneOf(Vec<usize>),
    /// The node that is the leader when the fault starts.
    Leader,
    /// A random majority of the nodes.
    Majority,
    /// All nodes at once.
    All,
}

impl Layout {
    /// Lists each process with the node whose disk it uses.
    pub(crate) fn disk_users(&self) -> Vec<DiskUser> {
        self.ids
            .iter()
            .zip(&self.processes)
            .map(|(id, process)| DiskUser {
                process: id.clone(),
                node: self.ids[process.host].clone(),
                is_task: process.role == Role::Task,
            })
            .collect()
    }

    /// Returns whether the clients use adapters.
    #[must_use]
    pub fn has_adapters(&self) -> bool {
        self.transport == Some(Transport::Adapter)
    }

    /// Returns the adapter process of the client in `slot`, if it has one.
    #[must_use]
    pub fn adapter(&self, slot: usize) -> Option<usize> {
        let has_adapter = self.has_adapters() && slot < self.clients.len();
        has_adapter.then_some(self.node_count + slot)
    }

    /// Returns the slot of the client whose adapter is `process`, if it is an adapter.
    #[must_use]
    pub fn client_of(&self, process: usize) -> Option<usize> {
        match self.processes.get(process)?.role {
            Role::Adapter(slot) => Some(slot),
            _ => None,
        }
    }

    /// Returns whether `process` is the adapter of a client.
    pub(super) fn is_adapter(&self, process: usize) -> bool {
        self.client_of(process).is_some()
    }

    /// Returns the host that an endpoint belongs to. For an adapter, this is the node that it
    /// calls.
    #[must_use]
    pub fn node_of(&self, endpoint: usize) -> usize {
        match self.client_of(endpoint) {
            Some(slot) => self.clients[slot].nodes[0],
            None => self
                .processes
                .get(endpoint)
                .map_or(endpoint, |process| process.host),
        }
    }

    /// Iterates over the hosts.
    pub fn hosts(&self) -> impl Iterator<Item = usize> + Clone {
        (0..self.processes.len()).take_while(|&process| self.processes[process].host == process)
    }

    /// Returns whether an endpoint is a task that acts as a client.
    #[must_use]
    pub fn is_test(&self, endpoint: usize) -> bool {
        self.processes
            .get(endpoint)
            .is_some_and(|process| process.phase == Some(TaskPhase::Test))
    }

    /// Returns whether the only clients are tests, whose duration is not known in advance.
    #[must_use]
    pub fn is_driven_by_tests(&self) -> bool {
        self.clients.is_empty() && self.hosts().any(|host| self.is_test(host))
    }

    /// Iterates over the copies of a task that has a phase. Any other process is its only copy.
    pub fn copies_of(&self, process: usize) -> impl Iterator<Item = usize> + Clone {
        let spec = &self.processes[process];
        (0..self.processes.len()).filter(move |&other| {
            other == process || (spec.phase.is_some() && self.processes[other].table == spec.table)
        })
    }

    /// Iterates over the processes that run on `host`.
    pub fn processes_on(&self, host: usize) -> impl Iterator<Item = usize> + Clone {
        (0..self.processes.len()).filter(move |&process| self.processes[process].host == host)
    }

    /// Iterates over the ports of all processes on `host`.
    pub fn ports_on(&self, host: usize) -> impl Iterator<Item = u16> {
        self.processes_on(host)
            .flat_map(|process| self.processes[process].ports.iter().copied())
    }

    /// Returns whether `host` works in the copy of the project, rather than in its own directory.
    #[must_use]
    pub fn is_in_project(&self, host: usize) -> bool {
        self.processes_on(host)
            .any(|process| self.processes[process].dir.is_some())
    }

    /// Returns whether any process gets SIGTERM at the end of the run.
    #[must_use]
    pub fn has_shutdown(&self) -> bool {
        self.processes
            .iter()
            .any(|process| process.sigterm_after_ms.is_some())
    }

    /// Returns the IDs of [`Self::workload_nodes`].
    #[must_use]
    pub fn workload_node_ids(&self) -> Vec<String> {
        self.workload_nodes
            .iter()
            .map(|node| self.ids[*node].clone())
            .collect()
    }

    /// Returns the position of `node` in [`Self::workload_nodes`], if it is there. Takes constant
    /// time if all nodes serve clients.
    #[must_use]
    pub fn workload_position(&self, node: usize) -> Option<usize> {
        if self.workload_nodes.get(node) == Some(&node) {
            return Some(node);
        }
        self.workload_nodes.iter().position(|&other| other == node)
    }

    /// Returns the names of the endpoints: the processes, followed by the HTTP clients.
    #[must_use]
    pub fn endpoint_names(&self) -> Vec<&str> {
        let clients = self.http_clients().iter().map(|client| &client.name);
        self.ids.iter().chain(clients).map(String::as_str).collect()
    }

    fn http_clients(&self) -> &[ClientSpec] {
        match self.transport {
            Some(Transport::Http) => &self.clients,
            _ => &[],
        }
    }

    /// Returns the IPv4 address of an endpoint.
    #[must_use]
    pub fn ipv4_address(&self, endpoint: usize) -> Ipv4Addr {
        if let Some(&chosen) = self.addresses.get(endpoint) {
            return chosen;
        }
        let first_free = match self.addresses.iter().max() {
            Some(highest) => highest.to_bits() + 1,
            None => FIRST_IPV4.to_bits(),
        };
        Ipv4Addr::from_bits(first_free + (endpoint - self.addresses.len()) as u32)
    }

    /// Returns the host that has the address `ip`.
    #[must_use]
    pub fn host_at(&self, ip: IpAddr) -> Option<usize> {
        if !self.has_network {
            return None;
        }
        self.hosts()
            .find(|host| ip == self.ipv4_address(*host) || ip == ipv6_address(*host))
    }

    /// Returns the hosts that `process` can connect to, under the names that it uses for them.
    #[must_use]
    pub fn peers(&self, process: usize) -> Vec<(&str, usize)> {
        let spec = &self.processes[process];
        match &spec.peers {
            Some(peers) => peers
                .iter()
                .map(|(name, host)| (name.as_str(), *host))
                .collect(),
            None => self
                .hosts()
                .filter(|&host| host != spec.host && !self.is_adapter(host))
                .map(|host| (self.ids[host].as_str(), host))
                .collect(),
        }
    }

    /// Returns whether the endpoint `from` can open connections or send messages to the host `to`.
    #[must_use]
    pub fn has_link(&self, from: usize, to: usize) -> bool {
        if let Some(slot) = from.checked_sub(self.processes.len()) {
            return self.clients[slot].nodes.contains(&to);
        }
        if from == to {
            return false;
        }

        let can_connect = |process| self.peers(process).iter().any(|&(_, peer)| peer == to);
        self.is_message_link(from, to) || self.processes_on(from).any(can_connect)
    }

    /// Returns whether two endpoints exchange messages over stdin and stdout.
    #[must_use]
    pub fn is_message_link(&self, from: usize, to: usize) -> bool {
        let is_node = |endpoint: usize| {
            self.processes
                .get(endpoint)
                .is_some_and(|process| process.role == Role::Node)
        };
        is_node(from) && is_node(to)
    }

    /// Returns every link to a node, as the indices of its two endpoints.
    #[must_use]
    pub fn links(&self) -> Vec<(usize, usize)> {
        let clients = (0..self.http_clients().len()).map(|slot| self.processes.len() + slot);
        let mut links = Vec::new();
        for from in self.hosts().chain(clients) {
            for to in 0..self.node_count {
                if self.has_link(from, to) {
                    links.push((from, to));
                }
            }
        }
        links
    }

    /// Returns the index of the host or HTTP client with this name.
    ///
    /// # Errors
    ///
    /// Fails if there is none.
    pub fn find_endpoint(&self, name: &str) -> Result<usize, UnknownNameError> {
        let mut known = Vec::new();
        for (index, other) in self.endpoint_names().into_iter().enumerate() {
            let shares_host = self
                .processes
                .get(index)
                .is_some_and(|process| process.host != index);
            if shares_host {
                continue;
            }
            if other == name {
                return Ok(index);
            }
            known.push(other);
        }
        Err(UnknownNameError::new("node", name, known))
    }

    /// Returns the processes that `target` matches. It may name no node, or no process.
    ///
    /// # Errors
    ///
    /// Fails if it matches none.
    pub(super) fn find_processes(&self, target: &Target) -> Result<Vec<usize>, TargetError> {
        let mut processes: Vec<usize> = match &target.node {
            Some(node) => self.processes_on(self.find_endpoint(node)?).collect(),
            None => (0..self.processes.len()).collect(),
        };

        if let Some(name) = target.process.as_deref() {
            let known: BTreeSet<&str> = processes
                .iter()
                .filter_map(|&process| self.processes[process].name())
                .collect();
            if !known.contains(name) {
                return Err(UnknownNameError::new("process", name, known).into());
            }
            processes.retain(|&process| self.processes[process].name() == Some(name));
        }
        if processes.is_empty() {
            return Err(TargetError::HttpClient);
        }
        Ok(processes)
    }

    /// Returns the process that a check is about. A node stands for its first process, and a test
    /// for its first copy.
    ///
    /// # Errors
    ///
    /// Fails if `target` matches no process, or processes on several nodes.
    pub fn find_process(&self, target: &Target) -> Result<usize, TargetError> {
        let found = self.find_processes(target)?;
        let host = self.processes[found[0]].host;
        let is_ambiguous = found
            .iter()
            .any(|&process| self.processes[process].host != host && !self.is_test(process));
        if is_ambiguous {
            return Err(TargetError::Ambiguous(self.ids[host].clone()));
        }
        Ok(found[0])
    }

    /// Returns the process that is expected to write the file at `path`: the one that `target`
    /// names, or else the one in whose directory the file is.
    ///
    /// # Errors
    ///
    /// Fails if several nodes have a directory in which the file could be.
    pub fn find_file_owner(&self, target: &Target, path: &str) -> Result<usize, TargetError> {
        if *target != Target::default() {
            return self.find_process(target);
        }

        for (index, process) in self.processes.iter().enumerate() {
            if let Some(dir) = &process.dir
                && Path::new(path).starts_with(dir)
            {
                return Ok(index);
            }
        }

        let first_in_project = self
            .processes
            .iter()
            .position(|process| process.dir.is_some());
        match first_in_project {
            Some(owner) => Ok(owner),
            None if self.node_count == 1 => Ok(0),
            None => self.find_process(target),
        }
    }
}

/// Returns the IPv6 address of an endpoint.
#[must_use]
pub fn ipv6_address(endpoint: usize) -> Ipv6Addr {
    Ipv6Addr::from_bits(FIRST_IPV6.to_bits() + endpoint as u128)
}
