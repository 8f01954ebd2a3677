//! Runs the driver for the selected clock, and owns the resources that it needs.

use std::io;
use std::net::SocketAddr;
use std::path::Path;

use engine::EngineOutcome;
use engine::plan::Plan;
use results::document::StopReason;
use sandbox::lookup;
use vtime::World;
use workloads::Event;
use workloads::scenario::Layout;

use super::BoxFuture;
use super::clock::{Reproducibility, SelectedClock};
use crate::driver::real_time::Proxy;
use crate::driver::{NodeReport, RunSpec, StopHandle, WorkDirs, real_time, virtual_time};
use crate::prepare::scenario::Machine;
use crate::program::Settings;
use crate::supervisor::kill_strays;

/// The machine that the programs of a run see.
pub(super) enum Host {
    /// Virtual time, with working directories whose paths are the same in every run.
    Virtual(Box<World>, WorkDirs),
    /// Real time, with the reason why virtual time is not used. `drive` takes the proxy.
    Real(String, Option<Box<Proxy>>),
}

impl Host {
    /// Creates the working directories, or reserves the ports, of a run.
    pub(super) async fn open(
        clock: SelectedClock,
        plan: &Plan,
        nodes_dir: &Path,
        settings: &Settings,
    ) -> io::Result<Self> {
        std::fs::create_dir_all(nodes_dir)?;
        match clock {
            SelectedClock::Virtual(world) => {
                let work_dirs = WorkDirs::acquire(nodes_dir, plan, settings)?;
                Ok(Self::Virtual(world, work_dirs))
            }
            SelectedClock::Real(reason) => {
                let proxy = Proxy::open(&plan.layout).await?;
                Ok(Self::Real(reason, Some(Box::new(proxy))))
            }
        }
    }

    /// Executes the run. Must be called only once.
    pub(super) fn drive<'a>(
        &'a mut self,
        spec: &'a RunSpec<'_>,
        sink: &'a mut dyn FnMut(&Event),
        mut stop: StopHandle<'a>,
        probes: &'a mut virtual_time::Probes,
    ) -> BoxFuture<'a, io::Result<(Vec<NodeReport>, EngineOutcome)>> {
        Box::pin(async move {
            let result = match self {
                Self::Virtual(world, work_dirs) => {
                    virtual_time::run(spec, world, work_dirs, sink, &mut stop, probes).await
                }
                Self::Real(_, proxy) => {
                    let proxy = proxy.take().expect("a host executes one run");
                    let result = real_time::run(spec, *proxy, sink, &mut stop).await;
                    kill_strays(spec.settings);
                    result
                }
            };

            let is_interrupted = stop.reason.as_ref().is_some_and(StopReason::is_interrupt);
            if !is_interrupted && let Err(error) = lookup::check() {
                *stop.reason = Some(StopReason::HostFailure(error.to_string()));
            }
            result
        })
    }

    /// Returns the determinism level of the finished run.
    pub(super) fn reproducibility(&self, plan: &Plan) -> Reproducibility {
        match self {
            Self::Virtual(world, _) => Reproducibility::for_virtual_time(world, plan),
            Self::Real(reason, _) => Reproducibility::for_real_time(reason.clone(), plan),
        }
    }

    /// Deletes the nodes' large files if a replay can recreate them.
    pub(super) fn trim_files(&self, run_dir: &Path) {
        if let Self::Virtual(_, work_dirs) = self {
            work_dirs.trim(run_dir);
        }
    }

    /// Moves the nodes' files to the run directory.
    pub(super) fn close(self) -> io::Result<()> {
        match self {
            Self::Virtual(_, work_dirs) => work_dirs.persist(),
            Self::Real(..) => Ok(()),
        }
    }
}

impl Machine for Host {
    fn work_dir(&self, host: usize) -> Option<&Path> {
        match self {
            Self::Virtual(_, work_dirs) => Some(work_dirs.directory(host)),
            Self::Real(..) => None,
        }
    }

    fn ports(&self, layout: &Layout, node: usize) -> Vec<u16> {
        match self {
            Self::Real(_, Some(proxy)) => proxy.ports(node),
            _ => layout.processes[node].ports.clone(),
        }
    }

    fn address(&self, layout: &Layout, node: usize, peer: usize) -> SocketAddr {
        match self {
            Self::Real(_, Some(proxy)) => proxy.address(node, peer),
            _ => {
                let port = layout.processes[peer].ports.first().copied().unwrap_or(0);
                SocketAddr::from((layout.ipv4_address(peer), port))
            }
        }
    }
}
