//! The dependencies that package managers have downloaded to the user's home directory.

use std::ffi::OsStr;
use std::path::PathBuf;
use std::{env, fs};

use crate::program::{Grant, Program, Settings, go_module_cache};

/// A tool that keeps the dependencies of a project outside of it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum PackageManager {
    Cargo,
    Go,
    Maven,
}

impl PackageManager {
    /// Returns the tool that reads a file of this name.
    pub(super) fn of_manifest(name: &OsStr) -> Option<Self> {
        match name.to_str()? {
            "Cargo.toml" => Some(Self::Cargo),
            "go.mod" => Some(Self::Go),
            "pom.xml" => Some(Self::Maven),
            _ => None,
        }
    }

    /// Lets `program` read the downloads, but not the credentials next to them.
    pub(super) fn expose_downloads(self, program: &mut Program, settings: &Settings) {
        let Some(dir) = self.directory(settings).filter(|dir| dir.is_dir()) else {
            return;
        };
        let path = dir.display().to_string();
        let (name, value) = match self {
            Self::Cargo => ("CARGO_HOME", path),
            Self::Go => ("GOMODCACHE", path),
            Self::Maven => ("MAVEN_OPTS", format!("-Dmaven.repo.local={path}")),
        };
        // Later entries take precedence.
        program.env.insert(0, (name.to_owned(), value));

        if self != Self::Cargo {
            program.grants.push(Grant::Read(dir));
            return;
        }
        program
            .grants
            .extend(["registry", "git"].map(|name| Grant::Read(dir.join(name))));
        // This file may name a mirror, under which the downloads are stored.
        let config = dir.join("config.toml");
        if fs::read_to_string(&config)
            .is_ok_and(|text| !text.contains("token") && !text.contains('@'))
        {
            program.grants.push(Grant::Read(config));
        }
    }

    fn directory(self, settings: &Settings) -> Option<PathBuf> {
        let from_variable =
            |name| env::split_paths(&env::var_os(name)?).find(|dir| dir.is_absolute());
        let in_home = |path| Some(env::home_dir()?.join(path));
        match self {
            Self::Cargo => from_variable("CARGO_HOME").or_else(|| in_home(".cargo")),
            Self::Go => go_module_cache(settings),
            Self::Maven => in_home(".m2/repository"),
        }
    }
}
