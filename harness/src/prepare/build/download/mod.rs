//! Downloads the dependencies of a project, so that its build needs no network and no shared
//! writable cache.
//!
//! A download runs the toolchain's own command in a sandbox that has a network but not the project.
//! It gets only the manifests, so neither the project's code nor its configuration can run.
//!
//! For a submission, it contacts only the registries that the tool is configured with. Its script
//! then gets the variable `ONLY_REGISTRIES`, and writes any other address to the file `refused`.
//!
//! - `manifests`: finds the files that declare dependencies.
//! - `go`, `go_module`: fill the caches that all Go builds read.
//! - `cargo_sources`: finds the addresses in Cargo's manifests.
//! - `pnpm_lock`: finds the versions in the lock file of pnpm.
//! - `packages`: downloads for Cargo, npm, pnpm and pip, which belong to one project.

mod cargo_sources;
mod go;
mod go_module;
mod manifests;
mod packages;
mod pnpm_lock;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_encode};
use results::run_dir::{read_json, write_json};
use results::untrusted::UntrustedDir;
use sandbox::lookup;
use workloads::event::{BuildFailure, ExitStatus};

use super::{
    BuildCommand, CommandError, CommandFailure, real_time, shell_program, wall_limit_of_command,
};
use crate::program::sandbox_policy::{host_user, local_mirrors, uses_only_registries};
use crate::program::{Grant, Program, Settings};
pub(crate) use go::{GoCaches, is_go_variable};
use manifests::Manifests;
pub(crate) use pnpm_lock::PNPM_LOCK;

/// Variables that let package managers verify TLS certificates behind a proxy.
const CERTIFICATE_VARS: [&str; 4] = [
    "NODE_EXTRA_CA_CERTS",
    "PIP_CERT",
    "SSL_CERT_DIR",
    "SSL_CERT_FILE",
];

/// The limit on the list of addresses that a download has refused.
const MAX_REFUSED_BYTES: u64 = 1 << 20;

/// The packages that a build needs. Directories are absolute, and inside the project.
#[derive(Debug, Clone)]
pub(crate) enum Dependencies {
    /// Those of the Go module that contains this directory.
    Go(PathBuf),
    /// Those of all Cargo packages in the project, which share their compiled dependencies.
    Cargo,
    /// Those of the npm packages in and below this directory.
    Npm(PathBuf),
    /// The versions in the `pnpm-lock.yaml` of this directory.
    Pnpm(PathBuf),
    /// The packages for the interpreter `python` in a `requirements` file, which an earlier step
    /// may have written.
    Pip {
        python: String,
        requirements: PathBuf,
    },
    /// The library with which Poetry reads its manifest, for the interpreter of this name.
    PoetryCore(String),
    /// Everything that the manifests of the project declare, for an arbitrary build command.
    Declared,
}

/// A shell script that downloads packages, with all of its input.
#[derive(Debug, Default)]
struct Download {
    /// Identifies the download among those of its project.
    key: String,
    script: &'static str,
    args: Vec<String>,
    /// The contents of the working directory, by relative path.
    files: BTreeMap<PathBuf, String>,
    env: Vec<(String, String)>,
    /// Whether it fills caches that other projects read.
    is_shared: bool,
    grants: Vec<Grant>,
}

/// A build whose dependencies are being provided.
pub(super) struct PendingBuild<'a> {
    program: &'a mut Program,
    settings: &'a Settings,
    /// The variables with which a scenario configures Go.
    go_vars: Vec<(String, String)>,
    /// The URL of the proxy of each Go module that has been provided.
    go_proxies: Vec<String>,
    /// The directory with a subdirectory for each download.
    downloads_dir: &'a Path,
    cpu_limit: Duration,
    /// The error of the first download that failed.
    pub(super) download_error: Option<CommandError>,
    /// The first dependency that was left out, because it is not in a registry.
    pub(super) refused_address: Option<String>,
}

impl<'a> PendingBuild<'a> {
    /// Gives `command` the variables that its own downloads need.
    pub(super) fn new(command: &'a mut BuildCommand<'_>, downloads_dir: &'a Path) -> Self {
        let program = &mut command.program;
        let mut go_vars = program.env.clone();
        go_vars.retain(|(name, _)| is_go_variable(name));
        program.env.splice(..0, certificate_vars());

        Self {
            settings: command.settings,
            program,
            go_vars,
            go_proxies: Vec::new(),
            downloads_dir,
            cpu_limit: command.cpu_limit,
            download_error: None,
            refused_address: None,
        }
    }

    /// Downloads the dependencies of the project at `root`, and lets the build use them.
    pub(super) async fn provide_within_limit(
        &mut self,
        dependencies: &Dependencies,
        root: &Path,
    ) -> Result<(), CommandError> {
        let manifests = Manifests::scan(root)?;
        let limit = wall_limit_of_command(self.cpu_limit);
        match tokio::time::timeout(limit, self.provide(dependencies, &manifests)).await {
            Ok(result) => Ok(result?),
            Err(_) => Err(CommandError::new(
                CommandFailure::TimedOut(limit),
                Vec::new(),
            )),
        }
    }

    async fn provide(
        &mut self,
        dependencies: &Dependencies,
        manifests: &Manifests,
    ) -> io::Result<()> {
        match dependencies {
            Dependencies::Go(dir) => self.provide_go(manifests, manifests.relative(dir)).await,
            Dependencies::Cargo => self.provide_cargo(manifests).await,
            Dependencies::Npm(dir) => self.provide_npm(manifests, manifests.relative(dir)).await,
            Dependencies::Pnpm(dir) => self.provide_pnpm(manifests, manifests.relative(dir)).await,
            Dependencies::Pip {
                python,
                requirements,
            } => {
                let text = manifests.read(manifests.relative(requirements));
                self.provide_pip(python, &text).await
            }
            Dependencies::PoetryCore(python) => self.provide_pip(python, "poetry-core").await,
            Dependencies::Declared => {
                for dir in manifests.dirs_with("go.mod") {
                    self.provide_go(manifests, dir).await?;
                }
                self.provide_cargo(manifests).await?;
                self.provide_npm(manifests, Path::new("")).await?;
                if manifests.contains(PNPM_LOCK.as_ref()) {
                    self.provide_pnpm(manifests, Path::new("")).await?;
                }

                let files = manifests.read_all(Path::new(""), &["requirements.txt"]);
                let requirements = files.into_values().collect::<Vec<_>>().join("\n");
                self.provide_pip("python3", &requirements).await
            }
        }
    }

    /// Runs a download in a new directory, and returns that directory.
    ///
    /// A download is never repeated. A build may have changed the directory since, so nothing
    /// that has a network may use it again.
    async fn download(&mut self, download: Download) -> io::Result<PathBuf> {
        let key = blake3::hash(download.key.as_bytes()).to_hex();
        let logs = self.downloads_dir.join(&key[..16]);
        let dir = logs.join("files");
        let failure_file = logs.join("failure.json");
        if lookup::exists(&dir) {
            // Another program of the project needs the same packages.
            if let Ok(output) = read_json(&failure_file) {
                let failure = CommandFailure::Failed(BuildFailure::Exited(ExitStatus::Unknown));
                self.download_error
                    .get_or_insert(CommandError::new(failure, output));
            }
            self.read_refusal(&dir);
            return Ok(dir);
        }

        fs::create_dir_all(&dir)?;
        let handle = UntrustedDir::open(&dir)?;
        for (name, text) in &download.files {
            handle.write(name, text.as_bytes())?;
        }

        let mut env = Vec::from_iter(certificate_vars().chain(download.env));
        if uses_only_registries(self.settings) {
            env.push(("ONLY_REGISTRIES".to_owned(), "1".to_owned()));
        }
        let mirrors = local_mirrors(self.settings).into_iter().map(Grant::Read);
        let program = Program {
            dir: Some(dir.clone()),
            env,
            grants: mirrors.chain(download.grants).collect(),
            ..shell_program(download.script, download.args)
        };
        let settings = if download.is_shared {
            host_user::for_shared_download(self.settings)
        } else {
            self.settings.clone()
        };
        let command = BuildCommand {
            settings: &settings,
            program,
            name: "download",
            logs_dir: &logs,
            cpu_limit: self.cpu_limit,
        };

        if let Err(error) = real_time::run(&command, None).await {
            write_json(&failure_file, &error.output).map_err(io::Error::other)?;
            self.download_error.get_or_insert(error);
        }
        self.read_refusal(&dir);
        Ok(dir)
    }

    /// Takes note of the first address that the download in `dir` has refused.
    fn read_refusal(&mut self, dir: &Path) {
        let list = UntrustedDir::open(dir).and_then(|dir| dir.read("refused", MAX_REFUSED_BYTES));
        if let Ok(list) = list
            && let Some(address) = String::from_utf8_lossy(&list).lines().next()
        {
            self.refused_address.get_or_insert(address.to_owned());
        }
    }

    /// Sets an environment variable of the build.
    fn set_var(&mut self, name: &str, value: impl AsRef<Path>) {
        let value = value.as_ref().display().to_string();
        self.program.env.push((name.to_owned(), value));
    }
}

/// Returns the URL of a directory. Unlike its path, it has no spaces or commas, which separate the
/// entries of a list.
fn file_url(dir: &Path) -> String {
    const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'/').remove(b'.').remove(b'-');
    format!(
        "file://{}",
        percent_encode(dir.as_os_str().as_encoded_bytes(), ESCAPED)
    )
}

fn certificate_vars() -> impl Iterator<Item = (String, String)> {
    CERTIFICATE_VARS.into_iter().filter_map(|name| {
        let value = std::env::var(name).ok()?;
        Some((name.to_owned(), value))
    })
}
