//! Creates the ports, links and members of a cluster.

use std::path::Path;
use std::time::Duration;

use results::RunDir;
use results::run_dir::NODES_DIR;
use tokio::sync::mpsc;
use tokio::time::Instant;
use workloads::scenario::register::ClientSetup;
use workloads::scenario::{PeerAddress, Process, Scenario};

use super::faults::apply_link_fault;
use super::state::Cluster;
use crate::driver::real_time::tcp_links::{Link, LinkConfig, LinkEvent, LinkState};
use crate::run::cluster::clients::{ClientLink, Clients};
use crate::run::cluster::journal::Journal;
use crate::run::cluster::members::{Member, MemberConfig};
use crate::run::cluster::ports::PortReservation;
use crate::run::cluster::request::{ClusterError, ClusterRequest};
use crate::run::cluster::schedule::FaultSchedule;
use crate::run::cluster::traffic::TrafficLog;

impl<'a> Cluster<'a> {
    /// Reserves ports, opens links and creates the members, without starting any process.
    pub(in crate::run::cluster) async fn new(
        request: &ClusterRequest<'a>,
        directory: &RunDir,
        programs: &Path,
        started_at: Instant,
        cpu_limit: Duration,
    ) -> Result<Self, ClusterError> {
        let scenario = request.scenario;
        let count = scenario.processes.iter().map(|process| process.ports).sum();
        let ports = PortReservation::reserve(count).map_err(ClusterError::Links)?;
        let mut rest = &ports.numbers[..];
        let own = scenario.processes.iter().map(|process| {
            let (own, others) = rest.split_at(process.ports);
            rest = others;
            own.to_vec()
        });
        let member_ports: Vec<Vec<u16>> = own.collect();
        let schedule = FaultSchedule::new(&scenario.faults);
        let (links, link_events) =
            open_links(request, &schedule, &member_ports, started_at).await?;
        let (event_sender, process_events) = mpsc::channel(256);
        let logs = directory.path().join(NODES_DIR);
        let config = MemberConfig {
            programs,
            logs: &logs,
            started_at,
            cpu_limit,
        };
        let mut members = Vec::new();
        for (index, process) in scenario.processes.iter().enumerate() {
            let peers = resolve_peers(scenario, process, &links);
            let endpoints = (&member_ports[index][..], &peers[..]);
            let member = Member::new(index, process, endpoints, &config, event_sender.clone());
            members.push(member.map_err(ClusterError::Links)?);
        }
        let names = scenario
            .links()
            .map(|(from, to)| (from.to_owned(), to.to_owned()));
        let clients = create_clients(request, directory, started_at, &links)?;
        let client_link_counts = scenario.clients().iter().map(|client| client.to.len());
        Ok(Self {
            scenario,
            programs: programs.to_owned(),
            logs,
            started_at,
            ready_at: None,
            members,
            process_events,
            links,
            link_events,
            schedule,
            traffic: TrafficLog::default(),
            clients,
            journal: Journal::new(
                directory.create_journal()?,
                names.collect(),
                client_link_counts.sum(),
            ),
            start_failures: Vec::new(),
            crashes: Vec::new(),
            check_outcomes: Vec::new(),
            stop_reason: None,
            _ports: ports,
        })
    }
}

/// Opens all links. Returns them with the receiver of their events.
async fn open_links(
    request: &ClusterRequest<'_>,
    schedule: &FaultSchedule<'_>,
    ports: &[Vec<u16>],
    started_at: Instant,
) -> Result<(Vec<Link>, mpsc::UnboundedReceiver<LinkEvent>), ClusterError> {
    let scenario = request.scenario;
    let (sender, link_events) = mpsc::unbounded_channel();
    let mut links = Vec::new();
    for (number, (from, to)) in scenario.links().enumerate() {
        let is_target = |process: &Process| process.name == to;
        let target = scenario.processes.iter().position(is_target);
        let target = target.and_then(|target| ports[target].first().copied());
        let mut condition = LinkState::default();
        for fault in schedule.initial_faults() {
            apply_link_fault(scenario, fault, (from, to), true, &mut condition);
        }
        let link = Link::open(LinkConfig {
            number,
            target: target.unwrap_or_default(),
            condition,
            stream: request.seed.stream(&format!("link {from} {to}")),
            start_time: started_at,
            events: sender.clone(),
        });
        links.push(link.await.map_err(ClusterError::Links)?);
    }
    Ok((links, link_events))
}

/// Creates the clients of the workload, if the scenario has one.
fn create_clients(
    request: &ClusterRequest<'_>,
    directory: &RunDir,
    started_at: Instant,
    links: &[Link],
) -> Result<Option<Clients>, ClusterError> {
    let Some(settings) = &request.scenario.workload else {
        return Ok(None);
    };
    let links = client_links(request.scenario, links);
    let history = directory.create_history()?;
    Ok(Some(Clients::new(
        settings,
        request.seed,
        started_at,
        links,
        history,
    )))
}

/// Returns the links of each client.
fn client_links(scenario: &Scenario, links: &[Link]) -> Vec<Vec<ClientLink>> {
    let links_for = |client: &ClientSetup| {
        let ends = scenario.links().zip(links).enumerate();
        let own = ends.filter(|(_, ((from, _), _))| *from == client.name);
        let own = own.map(|(number, ((_, to), link))| ClientLink {
            link: number,
            port: link.port(),
            to: to.to_owned(),
        });
        own.collect()
    };
    scenario.clients().iter().map(links_for).collect()
}

/// Returns the address of the link to each peer that `process` needs, under the name that the
/// process uses for it.
fn resolve_peers(scenario: &Scenario, process: &Process, links: &[Link]) -> Vec<PeerAddress> {
    let ends = scenario.links().zip(links);
    let own = ends.filter(|((from, _), _)| *from == process.name);
    let peers = process
        .needs
        .iter()
        .zip(own)
        .map(|(alias, (_, link))| PeerAddress {
            name: alias.clone(),
            host: "127.0.0.1".to_owned(),
            port: link.port(),
        });
    peers.collect()
}
