//! Restricts the programs under test through a sandbox and a filtered environment.
//!
//! Every code path that starts a program needs the [`Settings`], and applies them.
//! See `docs/reference/sandbox.md` for the rules.

mod aliases;
mod course;
mod disk;
mod env_vars;
mod factory;
pub(crate) mod file_modes;
mod files;
mod grading;
pub(crate) mod host_user;
mod isolation;
mod python;
mod shadow_memory;
mod work_root;
mod worker;

use std::path::{Path, PathBuf};

use clap::{Args, ValueEnum};
use nix::sys::stat::{Mode, umask};
use results::document::{SandboxInfo, SandboxLevel};
use results::quote::shell_quote;
use sandbox::Layers;
use serde::{Deserialize, Serialize};
use workloads::event::SandboxRestriction;

use super::diagnose::ErrorKind;
use crate::os;
use crate::program::Settings;
pub(crate) use aliases::{COMMAND_DIRS, command_dir, is_installed, is_system_path, path_aliases};
pub(crate) use disk::{BUILD_DISK_FACTOR, discard_large_dir, exceeded_disk_limit};
pub(crate) use engine::plan::Trust;
pub(crate) use env_vars::{
    current_environment, home_runtime_dirs, input_variables, local_mirrors, may_be_secret,
    pass_compiler_variables, passthrough_names, program_environment,
};
pub(crate) use factory::SandboxFactory;
pub(crate) use files::{
    SUBMISSION_MARKER_EXTENSION, cache_dir, create_cache_dir, is_in_search_path,
    is_installed_software, is_shared, is_within, may_inspect, state_dir, submission_root,
    user_cache,
};
pub(crate) use grading::is_started_by_grader;
pub(crate) use isolation::{Isolation, IsolationError, has_consent, refuse_host_network};
pub(crate) use shadow_memory::{has_dynamic_symbol, has_shadow_memory};
#[cfg(test)]
pub(crate) use work_root::lock_free_slot;
pub(crate) use work_root::{ScratchDir, Slot, lock_user_slot};
pub(crate) use worker::{WorkerAccess, find_outward_link};

/// Default of `--memory-limit`.
const DEFAULT_MEMORY_LIMIT_MIB: u32 = 8192;
/// Default of `--disk-limit`.
const DEFAULT_DISK_LIMIT_MIB: u32 = 256;

/// Flags that configure the sandbox of the programs under test.
#[derive(Debug, Args, Clone, Serialize, Deserialize)]
pub(crate) struct SandboxFlags {
    /// Isolate programs from each other and from the host.
    #[arg(long, value_enum, default_value_t = SandboxMode::Auto, env = "SPLITBRAIN_SANDBOX")]
    sandbox: SandboxMode,

    /// Allow programs to read this path. Can be repeated.
    #[arg(long, value_name = "DIR", value_parser = parse_existing_path)]
    sandbox_read: Vec<PathBuf>,

    /// Pass this environment variable to the programs under test. Can be repeated.
    #[arg(long, value_name = "NAME", value_parser = env_vars::parse_var_name)]
    env: Vec<String>,

    /// Let the builds of submissions use the network.
    ///
    /// Go, Cargo, npm and pip projects do not need this, because Splitbrain downloads their
    /// dependencies before the build.
    #[arg(long)]
    build_network: bool,

    /// Download the dependencies of submissions from any address that they name.
    ///
    /// By default, downloads contact only the registries of your tools. Builds still get no
    /// network.
    #[arg(long)]
    allow_url_dependencies: bool,

    /// Memory limit for each sandboxed process, in MiB [default: 8192]
    #[arg(long, value_name = "MIB", value_parser = clap::value_parser!(u32).range(16..))]
    memory_limit: Option<u32>,

    /// Stop a run when a node's files take more than this many MiB [default: 256]
    #[arg(long, value_name = "MIB", value_parser = clap::value_parser!(u32).range(1..))]
    disk_limit: Option<u32>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
enum SandboxMode {
    /// Use every protection that this machine supports.
    Auto,
    /// Like auto, but run submissions even if this machine cannot isolate them.
    Partial,
    /// Require a full sandbox.
    On,
    /// Run programs with your permissions.
    Off,
}

/// The reason why the flags cannot be applied.
#[derive(Debug, thiserror::Error)]
pub(crate) enum SandboxFlagsError {
    #[error("--memory-limit has no effect, because there is no sandbox")]
    MemoryLimitWithoutSandbox,
    #[error(
        "--sandbox on: a full sandbox is not available on this machine (not isolated: {}).\n\
         Run `splitbrain doctor` for details, or use --sandbox auto to accept a partial sandbox",
        gaps.join(", ")
    )]
    PartialSandbox { gaps: Vec<&'static str> },
}

/// Parses the argument of `--sandbox-read`.
fn parse_existing_path(text: &str) -> std::io::Result<PathBuf> {
    std::fs::metadata(text)?;
    Ok(PathBuf::from(text))
}

/// Returns the paths of `--sandbox-read`, and those in which runtimes look for the user's modules.
pub(crate) fn extra_input_paths(settings: &Settings) -> Vec<PathBuf> {
    let mut paths = env_vars::module_dirs(settings);
    paths.extend_from_slice(&settings.flags.sandbox_read);
    paths
}

/// Returns the canonical paths of `--sandbox-read`.
pub(crate) fn granted_paths(settings: &Settings) -> Vec<PathBuf> {
    settings
        .flags
        .sandbox_read
        .iter()
        .map(|path| files::real_path(path))
        .collect()
}

/// Returns whether the project at `source` is built without a network. That applies to `grade`, and
/// to any later command on one of its runs or copies.
pub(crate) fn builds_offline(source: &Path, settings: &Settings) -> bool {
    let is_allowed = settings.flags.build_network;
    let is_untrusted = settings.trust().is_graded() || submission_root(source).is_some();
    let is_enforced = settings
        .layers
        .is_some_and(|layers| layers.namespaces || layers.seccomp);
    is_untrusted && !is_allowed && is_enforced
}

/// Returns whether downloads must not contact the addresses that a project names.
pub(crate) fn uses_only_registries(settings: &Settings) -> bool {
    let flags = &settings.flags;
    settings.trust() == Trust::Submission && !flags.allow_url_dependencies && !flags.build_network
}

/// Returns the settings of the sandbox that can change a result, except the [`network_consents`].
pub(crate) fn sandbox_inputs(settings: &Settings) -> impl std::fmt::Debug {
    let flags = &settings.flags;
    let limits = [memory_limit_bytes(settings), disk_limit_bytes(settings)];
    (settings.layers.is_some(), &flags.sandbox_read, limits)
}

/// Returns the flags with which the user has let builds or downloads use more of the network.
pub(crate) fn network_consents(settings: &Settings) -> impl Iterator<Item = String> {
    let flags = &settings.flags;
    let consents = [
        flags.build_network.then_some("--build-network"),
        flags
            .allow_url_dependencies
            .then_some("--allow-url-dependencies"),
    ];
    consents.into_iter().flatten().map(str::to_owned)
}

/// Returns the maximum size of one node's files.
pub(crate) fn disk_limit_bytes(settings: &Settings) -> u64 {
    let given = settings.flags.disk_limit;
    u64::from(given.unwrap_or(DEFAULT_DISK_LIMIT_MIB)) << 20
}

/// Returns the maximum memory of one process.
pub(crate) fn memory_limit_bytes(settings: &Settings) -> u64 {
    let given = settings.flags.memory_limit;
    u64::from(given.unwrap_or(DEFAULT_MEMORY_LIMIT_MIB)) << 20
}

impl SandboxFlags {
    /// The flags of a command line with only `--sandbox off`.
    pub(super) const OFF: Self = Self {
        sandbox: SandboxMode::Off,
        sandbox_read: Vec::new(),
        env: Vec::new(),
        build_network: false,
        allow_url_dependencies: false,
        memory_limit: None,
        disk_limit: None,
    };

    /// Probes the machine, and returns the settings that these flags select.
    ///
    /// # Errors
    ///
    /// Fails if a flag needs more of the sandbox than is available.
    pub(crate) fn to_settings(&self) -> Result<Settings, SandboxFlagsError> {
        if self.sandbox == SandboxMode::Off {
            if self.memory_limit.is_some() {
                return Err(SandboxFlagsError::MemoryLimitWithoutSandbox);
            }
            return Ok(Settings::new(self.clone(), None));
        }

        let layers = Layers::probe();
        let gaps = layers.gaps();
        if self.sandbox == SandboxMode::On && !gaps.is_empty() {
            return Err(SandboxFlagsError::PartialSandbox { gaps });
        }
        Ok(Settings::new(self.clone(), Some(layers)))
    }
}

/// Raises the open file limit of this process, and hides its memory from sandboxed programs.
pub(crate) fn prepare_process(settings: &Settings) -> std::io::Result<()> {
    os::raise_open_file_limit();
    if settings.layers.is_some() {
        os::set_non_dumpable()?;
    }
    if settings.host_user().is_some() {
        // Programs must be able to read their copies, but not to change the results.
        umask(Mode::S_IWGRP | Mode::S_IWOTH);
    }
    Ok(())
}

/// Returns the shell flags that reproduce the current sandbox settings, each with a leading space.
pub(crate) fn format_flags(settings: &Settings) -> String {
    let flags = &settings.flags;

    let mut text = String::new();
    for path in &flags.sandbox_read {
        text += &format!(" --sandbox-read {}", shell_quote(&path.to_string_lossy()));
    }

    for name in &flags.env {
        text += &format!(" --env {}", shell_quote(name));
    }

    if flags.build_network {
        text += " --build-network";
    }
    if flags.allow_url_dependencies {
        text += " --allow-url-dependencies";
    }

    if let Some(mib) = flags.memory_limit {
        text += &format!(" --memory-limit {mib}");
    }
    if let Some(mib) = flags.disk_limit {
        text += &format!(" --disk-limit {mib}");
    }
    if flags.sandbox == SandboxMode::Off {
        text += " --sandbox off";
    } else if isolation::needs_consent(settings) {
        text += " --sandbox partial";
    }
    text
}

/// Describes the active sandbox, for verdict documents.
pub(crate) fn current_sandbox_info(has_network: bool, settings: &Settings) -> SandboxInfo {
    let mut info = describe_layers(settings.layers.unwrap_or_default(), has_network);
    if host_user::id(settings).is_some() {
        info.sandbox_open
            .retain(|gap| gap != "signals" && gap != "process-count");
    }
    info
}

/// Returns the sandbox level that `layers` provide, and the resources that they do not isolate.
pub(crate) fn describe_layers(layers: Layers, has_network: bool) -> SandboxInfo {
    if layers == Layers::default() {
        return SandboxInfo {
            sandbox: SandboxLevel::None,
            sandbox_open: vec!["everything".to_owned()],
        };
    }

    let mut gaps = layers.gaps();
    let level = if gaps.is_empty() {
        SandboxLevel::Full
    } else {
        SandboxLevel::Partial
    };

    if has_network {
        gaps.push("network");
    }
    gaps.extend(["covert-channels", "resource-totals"]);
    SandboxInfo {
        sandbox: level,
        sandbox_open: gaps.into_iter().map(str::to_owned).collect(),
    }
}

/// Returns the rule of the sandbox that a program's error message points to, if any.
pub(crate) fn find_restriction(error: &str, settings: &Settings) -> Option<SandboxRestriction> {
    if settings.trust() == Trust::Submission && error.contains("splitbrain:") {
        return Some(SandboxRestriction::Harness);
    }
    // The other restrictions apply only in a sandbox.
    settings.layers?;

    if ErrorKind::WriteDenied.is_in(error) {
        Some(SandboxRestriction::Write)
    } else if ErrorKind::PathInParent.is_in(error) && !settings.trust().is_graded() {
        Some(SandboxRestriction::Parent)
    } else if ErrorKind::CodeMissing.is_in(error) {
        Some(SandboxRestriction::Read)
    } else if ErrorKind::IpcUnsupported.is_in(error) {
        Some(SandboxRestriction::Ipc)
    } else if ErrorKind::NetworkUnsupported.is_in(error) {
        Some(SandboxRestriction::Network)
    } else {
        None
    }
}
