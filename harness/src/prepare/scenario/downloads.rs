//! The dependencies that package managers have downloaded to the user's home directory.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::{env, fs};

use serde::{Deserialize, Serialize};

use crate::program::{Grant, Program, Settings, go_build_cache, go_module_cache};

/// A tool that keeps the dependencies of a project outside of it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum PackageManager {
    Cargo,
    Corepack,
    Go,
    /// The compiled packages of Go. Without them, each seed would compile the standard library.
    GoBuild,
    Maven,
    Poetry,
    Uv,
}

impl PackageManager {
    /// Returns the tools that read a file of this name.
    pub(super) fn of_manifest(name: &OsStr) -> &'static [Self] {
        match name.to_str() {
            Some("Cargo.toml") => &[Self::Cargo],
            Some("go.mod") => &[Self::Go, Self::GoBuild],
            Some("package.json") => &[Self::Corepack],
            Some("pom.xml") => &[Self::Maven],
            Some("pyproject.toml") => &[Self::Poetry, Self::Uv],
            Some("requirements.txt" | "tox.ini") => &[Self::Uv],
            _ => &[],
        }
    }

    /// Returns whether the tool fails if it cannot write to its directory. It is better off with an
    /// empty one then.
    pub(super) fn needs_layers(self) -> bool {
        matches!(self, Self::GoBuild | Self::Poetry | Self::Uv)
    }

    /// Lets `program` read the downloads in `dir`, but not the credentials next to them.
    pub(super) fn expose_downloads(self, dir: &Path, program: &mut Program) {
        let path = dir.display().to_string();
        let (name, value) = match self {
            Self::Cargo => ("CARGO_HOME", path),
            Self::Corepack => ("COREPACK_HOME", path),
            Self::Go => ("GOMODCACHE", path),
            Self::GoBuild => ("GOCACHE", path),
            Self::Maven => ("MAVEN_OPTS", format!("-Dmaven.repo.local={path}")),
            Self::Poetry => ("POETRY_VIRTUALENVS_PATH", path),
            Self::Uv => ("UV_CACHE_DIR", path),
        };
        // Later entries take precedence.
        program.env.insert(0, (name.to_owned(), value));

        let dirs = self.download_dirs(dir);
        program.grants.extend(dirs.into_iter().map(Grant::Read));
        // This file may name a mirror, under which the downloads are stored.
        let config = dir.join("config.toml");
        if self == Self::Cargo
            && fs::read_to_string(&config)
                .is_ok_and(|text| !text.contains("token") && !text.contains('@'))
        {
            program.grants.push(Grant::Read(config));
        }
    }

    /// Returns the parts of `dir` that hold nothing but downloads.
    pub(super) fn download_dirs(self, dir: &Path) -> Vec<PathBuf> {
        match self {
            Self::Cargo => vec![dir.join("registry"), dir.join("git")],
            _ => vec![dir.to_owned()],
        }
    }

    /// Returns the files that a view of the directory has in place of the user's, by name.
    pub(super) fn replaced_files(self) -> Vec<(&'static str, String)> {
        if self != Self::GoBuild {
            return Vec::new();
        }
        let start_s = vtime::DEFAULT_DATE_NS / 1_000_000_000;
        vec![
            // Go reuses no test result from before this time, as after `go clean -testcache`.
            ("testexpire.txt", format!("{}\n", i64::MAX)),
            // Unless it has just cleaned the cache, it reads all of it.
            ("trim.txt", start_s.to_string()),
        ]
    }

    /// Returns the directory that the tool uses in the shell, if it exists.
    pub(super) fn directory(self, settings: &Settings) -> Option<PathBuf> {
        let from_variable =
            |name| env::split_paths(&env::var_os(name)?).find(|dir| dir.is_absolute());
        let in_home = |path| Some(env::home_dir()?.join(path));
        let in_cache = |path| {
            let cache = from_variable("XDG_CACHE_HOME").or_else(|| in_home(".cache"))?;
            Some(cache.join(path))
        };

        let dir = match self {
            Self::Cargo => from_variable("CARGO_HOME").or_else(|| in_home(".cargo")),
            Self::Corepack => from_variable("COREPACK_HOME").or_else(|| in_cache("node/corepack")),
            Self::Go => go_module_cache(settings),
            Self::GoBuild => go_build_cache(settings),
            Self::Maven => in_home(".m2/repository"),
            Self::Poetry => from_variable("POETRY_VIRTUALENVS_PATH")
                .or_else(|| Some(from_variable("POETRY_CACHE_DIR")?.join("virtualenvs")))
                .or_else(|| in_cache("pypoetry/virtualenvs")),
            Self::Uv => from_variable("UV_CACHE_DIR").or_else(|| in_cache("uv")),
        };
        dir.filter(|dir| dir.is_dir())
    }
}
