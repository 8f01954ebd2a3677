//! The settings under which a command finds, builds and starts programs.

mod sources;

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fmt;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

use sandbox::{Layers, View};
use serde::{Deserialize, Serialize};

use super::Program;
use super::environment::RecordedVariables;
use super::sandbox_policy::host_user::HostUser;
use super::sandbox_policy::{SandboxFlags, Trust};
pub(crate) use sources::{Fact, ProjectFact, Sources};

/// The secret from which the tags of a user's runs are computed.
pub(crate) type SecretKey = [u8; blake3::KEY_LEN];

/// The program of each custom model by path, or the message of its failed build.
pub(crate) type BuiltModels = BTreeMap<String, Result<Program, String>>;

/// Everything that the programs of a command have in common. A worker receives it whole.
///
/// Starting a program requires this value. It has no default, so its creator must decide about the
/// sandbox: through the flags of a command, or with [`Self::unsandboxed`]. Those settings are for
/// the user's own programs. `with_trust` derives the ones for anybody else's.
#[derive(Clone, Serialize, Deserialize)]
pub struct Settings {
    pub(super) flags: SandboxFlags,
    /// The isolation layers in use, or `None` if the sandbox is disabled. A worker does not probe
    /// for them again, because it could silently select a weaker sandbox on a busy machine.
    pub(crate) layers: Option<Layers>,
    /// Directories that programs must not see, such as the output directory.
    pub(crate) hidden: Vec<PathBuf>,
    /// The files of the suite that grades a submission, and the directory of its class.
    pub(crate) course_paths: Vec<PathBuf>,
    /// Whether a submission with a user of its own can do without overriding the modes of files.
    pub(crate) obeys_modes: bool,
    /// Only [`Self::with_trust`] changes this and the user, which follows from it.
    pub(super) trust: Trust,
    /// The user of the programs, if it is not that of this process.
    pub(super) host_user: Option<HostUser>,
    /// The variables that replace those of this process.
    variables: Option<RecordedVariables>,
    /// The path at which the test command of a recorded run saw its project.
    pub(crate) project_path: Option<PathBuf>,
    /// The `PATH` of the parent with its shims resolved, which saves a worker that work.
    pub(crate) search_path: Option<OsString>,
    /// The files that the user has named.
    pub(crate) sources: Sources,
    /// Present in a confined worker.
    pub(crate) worker: Option<WorkerSettings>,
    /// Whether to report builds of tests on stderr. Always false in a worker.
    #[serde(skip)]
    pub(crate) announces_builds: bool,
    /// A cache of the paths that every program can read, which depend on `variables` and `trust`.
    #[serde(skip)]
    pub(super) base_view: Arc<OnceLock<View>>,
}

/// The directories of a confined worker, and the facts that it cannot read from the disk.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct WorkerSettings {
    /// The private directory for temporary files and the working directories of nodes.
    pub(crate) scratch_dir: PathBuf,
    /// The private cache of built programs.
    pub(crate) cache_dir: PathBuf,
    pub(crate) go_module_cache: Option<PathBuf>,
    pub(crate) binary_hash: Option<[u8; blake3::OUT_LEN]>,
    pub(crate) models: BuiltModels,
    pub(crate) key: Option<SecretKey>,
    /// The privileges of the parent, which a replay also has.
    pub(crate) privileges: Vec<String>,
}

impl fmt::Debug for Settings {
    /// Omits the secret key and the variables.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Settings")
            .field("flags", &self.flags)
            .finish_non_exhaustive()
    }
}

impl Settings {
    /// Returns settings under which programs have the permissions of this process.
    #[must_use]
    pub fn unsandboxed() -> Self {
        Self::new(SandboxFlags::OFF, None)
    }

    pub(super) fn new(flags: SandboxFlags, layers: Option<Layers>) -> Self {
        Self {
            flags,
            layers,
            hidden: Vec::new(),
            course_paths: Vec::new(),
            obeys_modes: false,
            trust: Trust::Own,
            host_user: None,
            variables: None,
            project_path: None,
            search_path: None,
            sources: Sources::default(),
            worker: None,
            announces_builds: false,
            base_view: Arc::default(),
        }
    }

    /// Returns the trust in the programs.
    pub(crate) fn trust(&self) -> Trust {
        self.trust
    }

    /// Returns the user of the programs, if it is not that of this process.
    pub(crate) fn host_user(&self) -> Option<&HostUser> {
        self.host_user.as_ref()
    }

    /// Gives programs these variables instead of those of this process. They must come from a
    /// trusted run, because they select code to load and directories that the sandbox exposes.
    pub(crate) fn set_variables(&mut self, variables: RecordedVariables) {
        self.variables = Some(variables);
        self.base_view = Arc::default();
    }

    /// Returns the variables of [`Self::set_variables`], if any.
    pub(crate) fn variables(&self) -> Option<&RecordedVariables> {
        self.variables.as_ref()
    }
}
