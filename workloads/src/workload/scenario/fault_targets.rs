//! Finds the processes and links that a scheduled fault hits.

use super::TaskPhase;
use super::layout::{Layout, Role, Target, Victim};
use super::target_error::TargetError;
use crate::fault::Fault;

impl Layout {
    /// Returns the foreground process with this name.
    ///
    /// # Errors
    ///
    /// Fails unless there is exactly one.
    pub fn find_task(&self, name: &str) -> Result<usize, TargetError> {
        let process = self.find_process(&Target {
            node: None,
            process: Some(name.to_owned()),
        })?;
        match self.processes[process].role {
            Role::Task if self.processes[process].phase.is_none() || self.is_test(process) => {
                Ok(process)
            }
            Role::Task => Err(TargetError::OutsideTestPhase(name.to_owned())),
            _ => Err(TargetError::NotATask(name.to_owned())),
        }
    }

    /// Resolves the target of a scheduled `fault`.
    ///
    /// # Errors
    ///
    /// Fails if the run has no such target, or the fault cannot be aimed at it.
    pub fn find_victim(&self, fault: Fault, target: &Target) -> Result<Victim, TargetError> {
        if fault == Fault::Command {
            return self.find_commands(target).map(Victim::OneOf);
        }

        let has_test_links = self.node_count > 0 && self.hosts().any(|host| self.is_test(host));
        if !fault.targets_nodes() && self.node_count < 2 && !has_test_links {
            return Err(TargetError::TooFewNodes(fault));
        }

        // The name of an endpoint takes precedence over a keyword.
        let mut filter = target.clone();
        let mut keyword = None;
        if let Some(name) = target.node.as_deref()
            && let Err(unknown) = self.find_endpoint(name)
        {
            if !matches!(name, "leader" | "all" | "client") {
                return Err(TargetError::UnknownVictim(unknown));
            }
            keyword = Some(name);
            filter.node = None;
        }
        let mut hosts: Vec<usize> = self
            .find_processes(&filter)?
            .iter()
            .map(|&process| self.processes[process].host)
            .collect();

        if *target == Target::default() {
            self.eligible_nodes(fault)?;
        } else if keyword.is_some() {
            (0..self.node_count.max(1)).try_for_each(|node| self.check_eligible(fault, node))?;
        }

        match keyword {
            Some("all") => Ok(Victim::All),
            Some("leader") => match self.transport {
                Some(_) => Ok(Victim::Leader),
                None => Err(TargetError::LeaderUnknown),
            },
            Some("client") => {
                hosts.retain(|&host| self.is_adapter(host));
                self.victim_among(fault, hosts)
            }
            _ if *target == Target::default() => Ok(Victim::Random),
            _ => self.victim_among(fault, hosts),
        }
    }

    /// Returns the nodes that `fault` can hit. Without nodes, the first task stands in for them.
    ///
    /// # Errors
    ///
    /// Fails if there are none.
    pub fn eligible_nodes(&self, fault: Fault) -> Result<Vec<usize>, TargetError> {
        if fault == Fault::Command {
            return self.find_commands(&Target::default());
        }

        let mut nodes = Vec::from_iter(0..self.node_count.max(1));
        nodes.retain(|&node| self.check_eligible(fault, node).is_ok());
        if nodes.is_empty() {
            self.check_eligible(fault, 0)?;
        }
        Ok(nodes)
    }

    /// Returns the tasks of the phase `fault` that `target` matches.
    fn find_commands(&self, target: &Target) -> Result<Vec<usize>, TargetError> {
        let mut tasks = self.find_processes(target)?;
        tasks.retain(|&task| self.processes[task].runs_in(TaskPhase::Fault));
        if tasks.is_empty() {
            return Err(TargetError::NoCommand);
        }
        Ok(tasks)
    }

    fn check_eligible(&self, fault: Fault, host: usize) -> Result<(), TargetError> {
        let has_upgrade = |process: usize| self.processes[process].has_upgrade;
        if fault.is_maintenance() && host >= self.node_count {
            Err(TargetError::NotInBackground(fault))
        } else if fault == Fault::Upgrade && !self.processes_on(host).any(has_upgrade) {
            Err(TargetError::NoUpgrade(self.ids[host].clone()))
        } else if fault == Fault::Wipe && self.is_in_project(host) {
            Err(TargetError::SharedDirectory(self.ids[host].clone()))
        } else {
            Ok(())
        }
    }

    /// Returns a victim that is drawn from `hosts`, if `fault` can be aimed at them.
    fn victim_among(&self, fault: Fault, mut hosts: Vec<usize>) -> Result<Victim, TargetError> {
        hosts.sort_unstable();
        hosts.dedup();

        let Some(&first) = hosts.first() else {
            return Err(TargetError::NoAdapter);
        };
        if self.is_adapter(first) && !fault.can_target_client() {
            return Err(TargetError::NotForClients);
        }
        if first >= self.node_count && !fault.targets_nodes() {
            let host = self.ids[first].clone();
            return Err(TargetError::NotANode { fault, host });
        }
        for &host in &hosts {
            self.check_eligible(fault, host)?;
        }
        Ok(Victim::OneOf(hosts))
    }

    /// Returns the links from each endpoint in `from` to each other one in `to`.
    ///
    /// # Errors
    ///
    /// Fails if a name is unknown or one of the links does not exist.
    pub fn find_links(
        &self,
        from: &[String],
        to: &[String],
    ) -> Result<Vec<(usize, usize)>, TargetError> {
        let is_single_link = from.len() == 1 && to.len() == 1;
        let mut links = Vec::new();
        for source in from {
            for destination in to {
                if source != destination || is_single_link {
                    links.push(self.find_link(source, destination)?);
                }
            }
        }
        Ok(links)
    }

    /// Returns the link between the endpoints with these names.
    pub(super) fn find_link(&self, from: &str, to: &str) -> Result<(usize, usize), TargetError> {
        let source = self.find_endpoint(from)?;
        let destination = self.find_endpoint(to)?;
        if self.has_link(source, destination) {
            return Ok((source, destination));
        }
        if from == to {
            return Err(TargetError::SameEnds(from.to_owned()));
        }

        let is_process = source < self.processes.len();
        Err(TargetError::NoLink {
            from: from.to_owned(),
            to: to.to_owned(),
            key: if is_process { "needs" } else { "to" },
        })
    }
}
