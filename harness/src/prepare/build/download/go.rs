//! Fills the Go caches that all projects share. Without them, every build would compile the
//! standard library.
//!
//! Builds only read these caches. They are filled by building a generated module that has the
//! project's requirements and imports, but none of its code.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, symlink};
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use results::run_dir::remove_tree;
use results::untrusted::UntrustedDir;
use sandbox::lookup;

use super::go_module::{GoModule, required_versions};
use super::{Download, Manifests, PendingBuild};
use crate::program::cache::{self, guarded_cache_dir};
use crate::program::environment::env_var;
use crate::program::sandbox_policy::{Trust, cache_dir, host_user};
use crate::program::{Grant, Settings, find_in_path, go_module_cache};

const SCRIPT: &str = include_str!("scripts/go.sh");
/// The names of the build cache and the module cache. The second is for a user who has none.
const OWN_CACHES: [&str; 2] = ["go-packages", "go-mod"];
/// Like [`OWN_CACHES`]. Submissions must not find the teacher's private modules, even compiled.
const SUBMITTED_CACHES: [&str; 2] = ["submitted-go-packages", "submitted-go-mod"];
/// The directory in the build cache with a file for each import that has been provided. It holds
/// the `go.mod` that the download has resolved, so no build may read it.
const MARKERS_DIR: &str = "provided";
/// The time after which an import is provided again. Go deletes what looks unused for five days,
/// and a build cannot record its use of a read-only cache.
const MARKER_LIFETIME: Duration = Duration::from_secs(24 * 3600);
/// The limit on the size of a resolved `go.mod`.
const MAX_MANIFEST_BYTES: u64 = 4 << 20;
/// The flags of `go build` that change how dependencies are compiled.
const SWITCHES: [&str; 4] = ["-asan", "-msan", "-race", "-trimpath"];
/// Like [`SWITCHES`], but with a value.
const VALUE_FLAGS: [&str; 3] = ["-asmflags", "-gcflags", "-tags"];

/// The directories of `GOCACHE` and `GOMODCACHE`.
pub(crate) struct GoCaches {
    pub(crate) build: PathBuf,
    pub(crate) modules: PathBuf,
}

impl GoCaches {
    /// Returns the caches of this user, or `None` if they cannot be created.
    pub(super) fn shared(settings: &Settings) -> Option<Self> {
        // A worker cannot write next to the caches, so its parent guards them.
        if settings.worker.is_none() && settings.host_user().is_none() {
            guarded_cache_dir(&cache_names(settings))?;
        }
        Self::open(settings)
    }

    /// Like [`Self::shared`], in the parent of the worker that has these `settings`.
    pub(crate) fn for_worker(settings: &Settings) -> Option<Self> {
        if settings.host_user().is_none() {
            guarded_cache_dir(&cache_names(settings))?;
        }
        Self::open(settings)
    }

    /// Deletes the caches of submissions, whose modules may have filled the disk. No
    /// worker of this process may be running.
    pub(crate) fn clear(settings: &Settings) {
        for name in SUBMITTED_CACHES {
            if host_user::is_used(settings) {
                // Files that cannot be deleted only waste space.
                let _ = remove_tree(&Path::new(host_user::TOP_DIR).join(name));
            } else if let Some(dir) = cache_dir() {
                cache::release(&dir.join(name));
                cache::evict(&dir.join(name));
            }
        }
    }

    fn open(settings: &Settings) -> Option<Self> {
        let names = cache_names(settings);
        let [build, modules] = names;
        if settings.host_user().is_some() {
            let markers = host_user::create_open_dir(build).ok()?.join(MARKERS_DIR);
            let mut builder = fs::DirBuilder::new();
            builder.recursive(true).mode(0o700).create(markers).ok()?;
            return Some(Self {
                build: host_user::create_open_dir(build).ok()?,
                modules: host_user::create_open_dir(modules).ok()?,
            });
        }
        let own_modules = go_module_cache(settings).filter(|dir| lookup::exists(dir));
        Self::create(&cache_dir()?, names, own_modules).ok()
    }

    fn create(dir: &Path, names: [&str; 2], own_modules: Option<PathBuf>) -> io::Result<Self> {
        let [build, modules] = names;
        let caches = Self {
            build: dir.join(build),
            modules: own_modules.unwrap_or_else(|| dir.join(modules)),
        };
        fs::create_dir_all(caches.build.join(MARKERS_DIR))?;
        fs::create_dir_all(&caches.modules)?;
        Ok(caches)
    }

    /// Returns a value that changes when Go is replaced or the module cache is deleted.
    fn generation(&self, settings: &Settings) -> String {
        let go = find_in_path("go".as_ref(), "/".as_ref(), settings)
            .and_then(|go| go.metadata().ok())
            .map(|file| (file.ino(), file.ctime()));
        let modules = self
            .modules
            .metadata()
            .ok()
            .map(|dir| (dir.ino(), dir.created().ok()));
        let variables = ["GOFLAGS", "GOTOOLCHAIN"].map(|name| env_var(name, settings));
        format!("{go:?} {modules:?} {variables:?}")
    }

    /// Returns the part of the module cache that can serve as a proxy.
    fn proxy_dir(&self) -> PathBuf {
        self.modules.join("cache/download")
    }

    /// Creates a proxy below `parent` that has only the versions in the manifest `resolved`. In the
    /// shared cache, the latest version of a module depends on what other projects have required.
    fn create_proxy(&self, resolved: &str, parent: &Path) -> io::Result<PathBuf> {
        let hash = blake3::hash(resolved.as_bytes()).to_hex();
        let proxy = parent.join(format!("go-proxy-{}", &hash[..16]));
        if lookup::exists(&proxy) {
            return Ok(proxy);
        }

        fs::create_dir_all(&proxy)?;
        for (dir, version) in required_versions(resolved) {
            let shared = self.proxy_dir().join(&dir);
            let own = proxy.join(&dir);
            if lookup::exists(&own) {
                continue;
            }
            fs::create_dir_all(&own)?;
            fs::write(own.join("list"), format!("{version}\n"))?;
            for extension in ["info", "mod", "zip"] {
                let name = format!("{version}.{extension}");
                symlink(shared.join(&name), own.join(&name))?;
            }
        }
        Ok(proxy)
    }

    /// Creates a `GOCACHE` at `dir` that links to the entries of the build cache. Go ignores that
    /// it cannot add entries, but it must be able to write to the top directory.
    fn link_entries(&self, dir: &Path) -> io::Result<()> {
        fs::create_dir_all(dir)?;
        for entry in self.build.read_dir()? {
            let entry = entry?;
            if entry.file_type()?.is_dir() && entry.file_name() != MARKERS_DIR {
                symlink(entry.path(), dir.join(entry.file_name()))?;
            }
        }
        Ok(())
    }
}

impl PendingBuild<'_> {
    pub(super) async fn provide_go(&mut self, manifests: &Manifests, dir: &Path) -> io::Result<()> {
        let caches = match GoCaches::shared(self.settings) {
            Some(caches) => caches,
            None => GoCaches::create(self.downloads_dir, OWN_CACHES, None)?,
        };
        let module = GoModule::containing(manifests, dir);
        let resolved = self.fill_caches(&caches, &module).await?;
        let own_proxy = caches.create_proxy(&resolved, self.downloads_dir)?;

        let own_cache = self.downloads_dir.join("go-cache");
        if !lookup::exists(&own_cache) {
            caches.link_entries(&own_cache)?;
        }

        self.set_var("GOCACHE", &own_cache);
        self.set_var("GOMODCACHE", &caches.modules);
        // One command may build several modules, each with its own versions.
        self.go_proxies.push(super::file_url(&own_proxy));
        let shared_proxy = super::file_url(&caches.proxy_dir());
        self.set_var("GOPROXY", self.go_proxies.join(",") + "," + &shared_proxy);
        self.set_var("GONOPROXY", "none");

        // The download has verified the modules.
        self.set_var("GOSUMDB", "off");
        // Go fails if it cannot add its index of a package to the cache.
        self.set_var("GODEBUG", "goindex=0");
        self.program.grants.extend([
            Grant::Hidden(caches.build.join(MARKERS_DIR)),
            Grant::Read(caches.build),
            Grant::Read(caches.modules),
            Grant::Read(own_proxy),
            Grant::Write(own_cache),
        ]);
        Ok(())
    }

    /// Downloads and compiles the imports of `module`, unless that has happened recently. Returns
    /// a `go.mod` with the versions that were chosen.
    async fn fill_caches(&mut self, caches: &GoCaches, module: &GoModule) -> io::Result<String> {
        let args = self.program.all_args();
        let flags = compilation_flags(&args);
        let mut env = self.go_vars.clone();
        if args.first().is_some_and(|subcommand| subcommand == "test") {
            env.push(("FOR_TESTS".to_owned(), "1".to_owned()));
        }
        // A marker stands for all inputs of a download, so no project can set another's.
        let inputs = (
            caches.generation(self.settings),
            &flags,
            &env,
            &module.manifest,
            &module.remote_imports,
        );
        let inputs = format!("{inputs:?}");
        let marker_of = |import: &String| {
            let name = blake3::hash(format!("{inputs} {import}").as_bytes());
            caches.build.join(MARKERS_DIR).join(name.to_string())
        };
        let markers: BTreeSet<_> = module.standard_imports.iter().map(marker_of).collect();
        if markers.iter().all(|marker| is_fresh(marker))
            && let Some(Ok(resolved)) = markers.first().map(fs::read_to_string)
            && !resolved.is_empty()
        {
            return Ok(resolved);
        }

        env.push(("GOCACHE".to_owned(), caches.build.display().to_string()));
        env.push((
            "GOMODCACHE".to_owned(),
            caches.modules.display().to_string(),
        ));
        let download = Download {
            key: format!("go {markers:?}"),
            script: SCRIPT,
            args: flags,
            files: BTreeMap::from([
                ("go.mod".into(), module.manifest.clone()),
                ("go.sum".into(), module.checksums.clone()),
                ("main.go".into(), module.main_file()),
            ]),
            env,
            is_shared: true,
            grants: vec![
                Grant::Write(caches.build.clone()),
                Grant::Write(caches.modules.clone()),
            ],
        };

        let dir = self.download(download).await?;
        let resolved = UntrustedDir::open(&dir)?.read("go.mod", MAX_MANIFEST_BYTES)?;
        let resolved = String::from_utf8_lossy(&resolved).into_owned();
        if lookup::exists(dir.join("complete")) {
            for marker in &markers {
                fs::write(marker, &resolved)?;
            }
        }
        Ok(resolved)
    }
}

fn cache_names(settings: &Settings) -> [&'static str; 2] {
    if settings.trust() == Trust::Submission {
        SUBMITTED_CACHES
    } else {
        OWN_CACHES
    }
}

/// Returns whether the environment variable `name` configures the Go toolchain.
pub(crate) fn is_go_variable(name: &str) -> bool {
    name.starts_with("GO") || name.starts_with("CGO")
}

fn is_fresh(marker: &Path) -> bool {
    let modified = marker.metadata().and_then(|file| file.modified());
    modified.is_ok_and(|time| time.elapsed().is_ok_and(|age| age < MARKER_LIFETIME))
}

/// Returns those arguments of `go build` or `go test` that also apply to its dependencies.
fn compilation_flags(args: &[String]) -> Vec<String> {
    let mut flags = Vec::new();
    // Any other command is a script, which the project may have written.
    if !matches!(args.first().map(String::as_str), Some("build" | "test")) {
        return flags;
    }

    let mut words = args[1..].iter();
    while let Some(word) = words.next() {
        let name = word.split('=').next().unwrap_or_default();
        if SWITCHES.contains(&name) || VALUE_FLAGS.contains(&name) {
            flags.push(word.clone());
        }
        if VALUE_FLAGS.contains(&word.as_str())
            && let Some(value) = words.next()
        {
            flags.push(value.clone());
        }
    }
    flags
}
