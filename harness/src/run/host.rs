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
use crate::prepare::scenario::{Machine, StagedFiles};
use crate::program::Settings;
use crate::program::fingerprint::installed;
use crate::program::sandbox_policy::{ScratchDir, file_modes, host_user};
use crate::supervisor::kill_strays;

/// The machine that the programs of a run see.
pub(super) struct Host {
    clock: HostClock,
    work_dirs: WorkDirs,
}

/// The clock of a [`Host`], with the resources that only it needs.
enum HostClock {
    /// Virtual time, with the directory for the world's temporary files.
    Virtual {
        world: Box<World>,
        _scratch: ScratchDir,
    },
    /// Real time, with the reason why virtual time is not used. `drive` takes the proxy.
    Real(String, Option<Box<Proxy>>),
}

impl Host {
    /// Creates the working directories of a run. In real time, also reserves its ports.
    pub(super) async fn open(
        clock: SelectedClock,
        plan: &Plan,
        nodes_dir: &Path,
        settings: &Settings,
    ) -> io::Result<Self> {
        std::fs::create_dir_all(nodes_dir)?;
        let work_dirs = WorkDirs::acquire(nodes_dir, plan, settings)?;
        let clock = match clock {
            SelectedClock::Virtual(mut world) => {
                let scratch = ScratchDir::create(settings)?;
                world.set_temp_dir(scratch.path());
                HostClock::Virtual {
                    world,
                    _scratch: scratch,
                }
            }
            SelectedClock::Real(reason) => {
                let proxy = Proxy::open(&plan.layout).await?;
                HostClock::Real(reason, Some(Box::new(proxy)))
            }
        };
        Ok(Self { clock, work_dirs })
    }

    /// Returns the traced programs, unless they run in real time.
    pub(super) fn world(&self) -> Option<&World> {
        match &self.clock {
            HostClock::Virtual { world, .. } => Some(world),
            HostClock::Real(..) => None,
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
            file_modes::close_builds(spec.settings)?;
            let work_dirs = &self.work_dirs;
            let result = match &mut self.clock {
                HostClock::Virtual { world, .. } => {
                    let result =
                        virtual_time::run(spec, world, work_dirs, sink, &mut stop, probes).await;
                    installed::announce(world, spec.settings);
                    result
                }
                // The machine has passed the probe for virtual time, but has failed since.
                HostClock::Real(reason, _) if !spec.layers.is_empty() => {
                    Err(io::Error::other(reason.clone()))
                }
                HostClock::Real(_, proxy) => {
                    let proxy = proxy.take().expect("a host executes one run");
                    let result =
                        real_time::run(spec, *proxy, work_dirs.root(), sink, &mut stop).await;
                    kill_strays(spec.settings);
                    result
                }
            };

            host_user::clean_up(spec.settings)?;
            if let Some(user) = host_user::id(spec.settings) {
                // The tracer has created the logs as that user.
                sandbox::transfer_files(&spec.nodes_dir.canonicalize()?, user, 0)?;
            }

            stop.record_late_request().await;
            if !stop.is_interrupted()
                && let Err(error) = lookup::check()
            {
                *stop.reason = Some(StopReason::HostFailure(error.to_string()));
            }
            result
        })
    }

    /// Returns the determinism level of the finished run.
    pub(super) fn reproducibility(&self, plan: &Plan) -> Reproducibility {
        match &self.clock {
            HostClock::Virtual { world, .. } => Reproducibility::for_virtual_time(world, plan),
            HostClock::Real(reason, _) => Reproducibility::for_real_time(reason.clone(), plan),
        }
    }

    /// Saves the files that the programs have changed in the run directory. Given that directory
    /// in `abridged`, it leaves out the large ones if a replay can recreate them.
    pub(super) fn close(self, staged: &StagedFiles, abridged: Option<&Path>) -> io::Result<()> {
        let list_dir = abridged.filter(|_| self.world().is_some());
        self.work_dirs.save(staged, list_dir)
    }
}

impl Machine for Host {
    fn work_dir(&self, host: usize) -> &Path {
        self.work_dirs.directory(host)
    }

    fn ports(&self, layout: &Layout, node: usize) -> Vec<u16> {
        match &self.clock {
            HostClock::Real(_, Some(proxy)) => proxy.ports(node),
            _ => layout.processes[node].ports.clone(),
        }
    }

    fn address(&self, layout: &Layout, node: usize, peer: usize) -> SocketAddr {
        match &self.clock {
            HostClock::Real(_, Some(proxy)) => proxy.address(node, peer),
            _ => {
                let port = layout.processes[peer].ports.first().copied().unwrap_or(0);
                SocketAddr::from((layout.ipv4_address(peer), port))
            }
        }
    }
}
