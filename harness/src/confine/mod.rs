//! What programs under test may reach: their sandbox, and their environment variables.
//!
//! It is decided once for a process, like its own environment, so that no way of starting a program
//! can forget it. `docs/concepts/sandbox.md` has the rules.

mod files;
mod variables;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use clap::{Args, ValueEnum};
use results::document::{Confinement, SandboxLevel};
use sandbox::{Access, Layers, Policy, Sandbox, View};
use serde::{Deserialize, Serialize};

use crate::run::quoted;
use crate::supervisor::Program;

pub(crate) use files::{HANDED_IN, is_within, state_dir};
pub(crate) use variables::{
    OWN_DIRECTORY, environment, recorded_environment, restore_environment, variable,
};

const MEMORY_MIB: u32 = 8192;

/// The sandbox of programs.
#[derive(Debug, Args, Clone, Serialize, Deserialize)]
pub(crate) struct SandboxFlags {
    /// Isolate programs from each other and from the host.
    #[arg(long, value_enum, default_value_t = Mode::Auto, env = "SPLITBRAIN_SANDBOX")]
    sandbox: Mode,

    /// Allow programs to read this path. Can be repeated.
    #[arg(long, value_name = "DIR", value_parser = |path: &str| std::fs::metadata(path).map(|_| PathBuf::from(path)))]
    sandbox_read: Vec<PathBuf>,

    /// Pass this environment variable to the programs under test. Can be repeated.
    #[arg(long, value_name = "NAME", value_parser = variables::name)]
    env: Vec<String>,

    /// Memory limit for each sandboxed process, in MiB [default: 8192]
    #[arg(long, value_name = "MIB", value_parser = clap::value_parser!(u32).range(16..))]
    memory_limit: Option<u32>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
enum Mode {
    /// Use every protection that this machine supports.
    Auto,
    /// Require a full sandbox.
    On,
    /// Run programs with your permissions.
    Off,
}

struct Settings {
    flags: SandboxFlags,
    /// The results of the command, and the submissions of a class.
    hidden: Vec<PathBuf>,
}

static SETTINGS: OnceLock<Settings> = OnceLock::new();

fn layers() -> Option<Layers> {
    (SETTINGS.get()?.flags.sandbox != Mode::Off).then(Layers::probe)
}

/// The names given by `--env`.
fn passed() -> &'static [String] {
    SETTINGS.get().map_or(&[], |own| &own.flags.env)
}

impl SandboxFlags {
    /// Makes them those of this process, with directories to hide. Until then there is no sandbox.
    ///
    /// # Errors
    /// When a full sandbox is demanded, and this machine has none.
    pub(crate) fn apply(&self, hidden: &[PathBuf]) -> Result<(), String> {
        SETTINGS.get_or_init(|| Settings {
            flags: self.clone(),
            hidden: hidden.to_vec(),
        });
        let Some(open) = layers().map(Layers::open) else {
            return Ok(());
        };
        if self.sandbox == Mode::On && !open.is_empty() {
            return Err(format!(
                "--sandbox on: a full sandbox is not available on this machine (not isolated: \
                 {}).\nRun `splitbrain doctor` for details, or use --sandbox auto to accept a \
                 partial sandbox",
                open.join(", ")
            ));
        }
        crate::system::hide_memory().map_err(|error| error.to_string())
    }
}

/// The flags that a command needs to run a program in the same way, each after a blank.
pub(crate) fn words() -> String {
    let Some(Settings { flags, .. }) = SETTINGS.get() else {
        return String::new();
    };
    let off = (flags.sandbox == Mode::Off).then(|| " --sandbox off".to_owned());
    let read = flags
        .sandbox_read
        .iter()
        .map(|path| format!(" --sandbox-read {}", quoted(&path.to_string_lossy())));
    let passed = flags
        .env
        .iter()
        .map(|name| format!(" --env {}", quoted(name)));
    let memory = flags
        .memory_limit
        .map(|mib| format!(" --memory-limit {mib}"));
    read.chain(passed).chain(memory).chain(off).collect()
}

/// What verdicts say of the sandbox.
pub(crate) fn confinement(has_network: bool) -> Confinement {
    described(layers().unwrap_or_default(), has_network)
}

/// What these layers amount to.
pub(crate) fn described(layers: Layers, has_network: bool) -> Confinement {
    let (level, mut open) = match layers.open() {
        _ if layers == Layers::default() => (SandboxLevel::None, vec!["everything"]),
        open if open.is_empty() => (SandboxLevel::Full, open),
        open => (SandboxLevel::Partial, open),
    };
    if level != SandboxLevel::None {
        open.extend(has_network.then_some("network"));
        open.extend(["covert-channels", "resource-totals"]);
    }
    Confinement {
        sandbox: level,
        sandbox_open: open.into_iter().map(str::to_owned).collect(),
    }
}

/// Advice on an error of a program that the sandbox may have caused.
pub(crate) fn hint(error: &str) -> Option<&'static str> {
    const WRITING: [&str; 2] = ["read-only file system", "permission denied"];
    const READING: [&str; 7] = [
        "can't open file",
        "classnotfound",
        "no module named",
        "cannot find module",
        "cannot load such",
        "shared object",
        "no such file or directory: '/",
    ];
    let has = |words: &[&str]| words.iter().any(|word| error.to_lowercase().contains(word));
    layers()?;
    match (has(&WRITING), has(&READING)) {
        (true, _) => Some("in the sandbox a program writes only to its working directory"),
        (_, true) => Some("if it lies outside the program's folder: --sandbox-read DIR"),
        _ => has(&["address family not supported"])
            .then_some("a network needs --sandbox off --time real"),
    }
}

/// The sandboxes of the nodes of one program.
pub(crate) struct Sandboxes {
    program: Program,
    /// What all of them see; nothing without a sandbox.
    view: Option<View>,
    is_traced: bool,
}

impl Sandboxes {
    /// For an anchored program whose logs are in `nodes_dir`. The run around that is hidden.
    pub(crate) fn new(program: &Program, nodes_dir: &Path) -> Self {
        Self {
            view: layers()
                .and(SETTINGS.get())
                .map(|settings| files::view(program, nodes_dir, settings)),
            program: program.clone(),
            is_traced: false,
        }
    }

    /// The same under a tracer, which has files for its programs.
    pub(crate) fn traced(mut self, stand_ins: Option<PathBuf>) -> Self {
        if let Some(view) = &mut self.view {
            view.set(Access::Read, stand_ins);
        }
        self.is_traced = true;
        self
    }

    /// The sandbox of the node with this directory. Builds and the programs of clusters also have
    /// the directory of their sources, and the network.
    pub(crate) fn of(&self, own: &Path) -> io::Result<Option<Sandbox>> {
        let Some((mut view, layers)) = self.view.clone().zip(layers()) else {
            return Ok(None);
        };
        let Program { dir, folder, .. } = &self.program;
        if dir
            .as_ref()
            .zip(folder.as_ref())
            .is_some_and(|(dir, folder)| !is_within(dir, folder))
        {
            return Err(io::Error::other("its directory is a link to elsewhere"));
        }
        let mut directory = dir.as_deref().unwrap_or(own).to_owned();
        if self.is_traced && layers.namespaces {
            directory = crate::drive::mount_point(own);
            view.mount(own, &directory)?;
        } else {
            view.set(Access::Write, [own, &directory]);
        }
        let policy = Policy {
            view,
            directory,
            has_network: dir.is_some(),
            is_traced: self.is_traced,
            memory_bytes: u64::from(
                SETTINGS
                    .get()
                    .and_then(|own| own.flags.memory_limit)
                    .unwrap_or(MEMORY_MIB),
            ) << 20,
        };
        Sandbox::new(&policy, layers).map(Some)
    }
}
