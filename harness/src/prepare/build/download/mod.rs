//! Downloads the dependencies of a project, so that its build needs no network and no shared
//! writable cache.
//!
//! A download runs the toolchain's own command in a sandbox that has a network but not the project.
//! It gets only the manifests, so neither the project's code nor its configuration can run.
//!
//! - `manifests`: finds the files that declare dependencies.
//! - `go`, `go_module`: fill the caches that all Go builds read.
//! - `packages`: downloads for Cargo, npm and pip, which belong to one project.

mod go;
mod go_module;
mod manifests;
mod packages;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_encode};
use results::run_dir::remove_tree;
use results::untrusted::UntrustedDir;

use crate::prepare::build::real_time::run_to_completion;
use crate::prepare::build::{CommandError, CommandFailure, wall_limit_of_command};
use crate::program::{Grant, Program};
pub(crate) use go::GoCaches;
use manifests::Manifests;

/// The directory of the downloads, next to the copy of the project.
const DOWNLOADS_DIR: &str = "downloads";
/// Variables that let package managers verify TLS certificates behind a proxy.
const CERTIFICATE_VARS: [&str; 4] = [
    "NODE_EXTRA_CA_CERTS",
    "PIP_CERT",
    "SSL_CERT_DIR",
    "SSL_CERT_FILE",
];

/// The packages that a build needs. Directories are absolute, and inside the project.
#[derive(Debug, Clone)]
pub(crate) enum Dependencies {
    /// Those of the Go module that contains this directory.
    Go(PathBuf),
    /// Those of all Cargo packages in the project, which share their compiled dependencies.
    Cargo,
    /// Those of the npm packages in and below `dir`.
    Npm { dir: PathBuf, omits_dev: bool },
    /// The lines of a `requirements.txt`. They are not needed if the interpreter already has all
    /// `imports`, which are separated by spaces.
    Pip {
        python: String,
        requirements: String,
        imports: Option<String>,
    },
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
    grants: Vec<Grant>,
}

/// Runs the builds of one copy of a project, each after its downloads.
#[derive(Debug)]
pub(crate) struct Builder {
    /// The top directory of the project.
    root: PathBuf,
    /// The directory with a subdirectory for each download. It is removed on drop.
    downloads_dir: PathBuf,
    is_offline: bool,
}

/// A build whose dependencies are being provided.
struct PendingBuild<'a> {
    program: Program,
    /// The variables with which a scenario configures Go.
    go_vars: Vec<(String, String)>,
    downloads_dir: &'a Path,
    cpu_limit: Duration,
    /// The error of the first download that failed.
    download_error: Option<CommandError>,
}

impl Builder {
    /// Creates a builder for the project at `root`. No build may be able to write to `work_dir`.
    pub(crate) fn new(root: &Path, work_dir: &Path, is_offline: bool) -> Self {
        Self {
            root: root.to_owned(),
            downloads_dir: work_dir.join(DOWNLOADS_DIR),
            is_offline,
        }
    }

    /// Provides `dependencies`, and then runs `program` like [`run_to_completion`].
    ///
    /// A failed download matters only if the build fails too, because the project may not need all
    /// that it declares.
    pub(crate) async fn run(
        &self,
        program: Program,
        dependencies: Option<&Dependencies>,
        name: &str,
        logs: &Path,
        cpu_limit: Duration,
    ) -> Result<(), CommandError> {
        let mut go_vars = program.env.clone();
        go_vars.retain(|(name, _)| name.starts_with("GO") || name.starts_with("CGO"));
        let mut build = PendingBuild {
            program,
            go_vars,
            downloads_dir: &self.downloads_dir,
            cpu_limit,
            download_error: None,
        };
        build.program.is_offline = self.is_offline;
        build.program.env.splice(..0, certificate_vars());

        // With a network, a build downloads its own packages. Go still gains from shared caches.
        if let Some(dependencies) = dependencies
            && (self.is_offline || matches!(dependencies, Dependencies::Go(_)))
        {
            let manifests = Manifests::scan(&self.root)?;
            let limit = wall_limit_of_command(cpu_limit);
            match tokio::time::timeout(limit, build.provide(dependencies, &manifests)).await {
                Ok(result) => result?,
                Err(_) => {
                    return Err(CommandError::new(
                        CommandFailure::TimedOut(limit),
                        Vec::new(),
                    ));
                }
            }
        }

        let result = run_to_completion(&build.program, name, logs, cpu_limit).await;
        result.map_err(|error| match build.download_error {
            Some(download) if matches!(download.failure, CommandFailure::Host(_)) => download,
            download => CommandError {
                was_offline: self.is_offline,
                download_output: download.map(|download| download.output),
                ..error
            },
        })
    }
}

impl Drop for Builder {
    fn drop(&mut self) {
        // Files that cannot be deleted only waste space.
        let _ = remove_tree(&self.downloads_dir);
    }
}

impl PendingBuild<'_> {
    async fn provide(
        &mut self,
        dependencies: &Dependencies,
        manifests: &Manifests,
    ) -> io::Result<()> {
        match dependencies {
            Dependencies::Go(dir) => self.provide_go(manifests, manifests.relative(dir)).await,
            Dependencies::Cargo => self.provide_cargo(manifests).await,
            Dependencies::Npm { dir, omits_dev } => {
                self.provide_npm(manifests, manifests.relative(dir), *omits_dev)
                    .await
            }
            Dependencies::Pip {
                python,
                requirements,
                imports,
            } => {
                self.provide_pip(python, requirements, imports.as_deref())
                    .await
            }
            Dependencies::Declared => {
                for dir in manifests.dirs_with("go.mod") {
                    self.provide_go(manifests, dir).await?;
                }
                self.provide_cargo(manifests).await?;
                self.provide_npm(manifests, Path::new(""), false).await?;
                let requirements = manifests.read_all(Path::new(""), &["requirements.txt"]);
                let requirements = Vec::from_iter(requirements.into_values()).join("\n");
                self.provide_pip("python3", &requirements, None).await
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
        if dir.exists() {
            return Ok(dir);
        }

        fs::create_dir_all(&dir)?;
        let handle = UntrustedDir::open(&dir)?;
        for (name, text) in &download.files {
            handle.write(name, text.as_bytes())?;
        }
        let program = Program {
            dir: Some(dir.clone()),
            env: certificate_vars().chain(download.env).collect(),
            grants: download.grants,
            ..shell_program(download.script, download.args)
        };
        if let Err(error) = run_to_completion(&program, "download", &logs, self.cpu_limit).await {
            self.download_error.get_or_insert(error);
        }
        Ok(dir)
    }

    /// Sets an environment variable of the build.
    fn set_var(&mut self, name: &str, value: impl AsRef<Path>) {
        let value = value.as_ref().display().to_string();
        self.program.env.push((name.to_owned(), value));
    }
}

/// Returns the program that runs a shell script with `args`, none of which grants access.
pub(crate) fn shell_program(script: &str, args: Vec<String>) -> Program {
    let start = ["-c", script, "sh"].map(String::from);
    Program::with_derived_args("/bin/sh", start.into_iter().chain(args).collect())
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
    let lookup = |name: &str| Some((name.to_owned(), std::env::var(name).ok()?));
    CERTIFICATE_VARS.into_iter().filter_map(lookup)
}
