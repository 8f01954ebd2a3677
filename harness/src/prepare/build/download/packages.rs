//! The downloads for Cargo, npm, pnpm and pip. Each belongs to one project, whose build may
//! change it.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use super::pnpm_lock::{PNPM_LOCK, registry_packages};
use super::{Download, Manifests, PendingBuild, cargo_sources};
use crate::prepare::project::static_regex;
use crate::program::Grant;
use crate::program::sandbox_policy::uses_only_registries;

const CARGO_SCRIPT: &str = include_str!("scripts/cargo.sh");
const NPM_SCRIPT: &str = include_str!("scripts/npm.sh");
const NPM_GUARD: &str = include_str!("scripts/npm_guard.cjs");
const PNPM_SCRIPT: &str = include_str!("scripts/pnpm.sh");
const PIP_SCRIPT: &str = include_str!("scripts/pip.sh");

/// The subdirectory of a download for the manifests, so that none can replace a file of the tool.
const PROJECT_DIR: &str = "project";

impl PendingBuild<'_> {
    pub(super) async fn provide_cargo(&mut self, manifests: &Manifests) -> io::Result<()> {
        let mut dirs = manifests.dirs_with("Cargo.toml");
        if dirs.is_empty() {
            return Ok(());
        }
        let mut files = manifests.read_all(Path::new(""), &["Cargo.toml", "Cargo.lock"]);
        if uses_only_registries(self.settings) {
            self.leave_out_addresses(&mut files);
            dirs.retain(|dir| files.contains_key(&dir.join("Cargo.toml")));
        }
        // Cargo rejects a package whose sources do not exist.
        for source in manifests.files_with_extension("rs") {
            files.insert(source.clone(), String::new());
        }

        let download = Download::of_manifests("cargo", CARGO_SCRIPT, &dirs, files);
        let dir = self.download(download).await?;
        self.set_var("CARGO_HOME", dir.join("cargo"));
        self.set_var("CARGO_NET_OFFLINE", "true");
        self.program.grants.push(Grant::Write(dir));
        Ok(())
    }

    /// Removes those of Cargo's `files` that name an address, or that cannot be checked.
    fn leave_out_addresses(&mut self, files: &mut BTreeMap<PathBuf, String>) {
        for (path, text) in std::mem::take(files) {
            match cargo_sources::find_address(&text) {
                Ok(None) => {
                    files.insert(path, text);
                }
                Ok(Some(address)) => {
                    self.refused_address.get_or_insert(address);
                }
                // The build reports the error.
                Err(_) => {}
            }
        }
    }

    pub(super) async fn provide_npm(
        &mut self,
        manifests: &Manifests,
        top: &Path,
    ) -> io::Result<()> {
        let mut dirs = manifests.dirs_with("package.json");
        dirs.retain(|dir| dir.starts_with(top));
        if dirs.is_empty() {
            return Ok(());
        }

        let names = [
            "package.json",
            "package-lock.json",
            "npm-shrinkwrap.json",
            "yarn.lock",
        ];
        let files = manifests.read_all(Path::new(""), &names);
        let key = format!("npm {top:?}");
        let mut download = Download::of_manifests(&key, NPM_SCRIPT, &dirs, files);
        let guard = NPM_GUARD.to_owned();
        download.files.insert("npm_guard.cjs".into(), guard);

        let dir = self.download(download).await?;
        self.set_var("npm_config_cache", dir.join("cache"));
        self.set_var("npm_config_offline", "true");
        self.program.grants.push(Grant::Write(dir));
        Ok(())
    }

    pub(super) async fn provide_pnpm(
        &mut self,
        manifests: &Manifests,
        dir: &Path,
    ) -> io::Result<()> {
        let lock = manifests.read(&dir.join(PNPM_LOCK));
        let packages = registry_packages(&lock).join("\n");
        let download = Download {
            key: format!("pnpm {packages}"),
            script: PNPM_SCRIPT,
            files: BTreeMap::from([("packages".into(), packages)]),
            ..Download::default()
        };

        let dir = self.download(download).await?;
        self.set_var("pnpm_config_store_dir", dir.join("store"));
        self.set_var("pnpm_config_offline", "true");
        // Otherwise pnpm asks the registry about the age of each version.
        self.set_var("pnpm_config_trust_lockfile", "true");
        // Otherwise it fetches the version of itself that the project names.
        self.set_var("pnpm_config_pm_on_fail", "ignore");
        self.program.grants.push(Grant::Write(dir));
        Ok(())
    }

    pub(super) async fn provide_pip(&mut self, python: &str, requirements: &str) -> io::Result<()> {
        let wanted = named_requirements(requirements).join("\n");
        if wanted.is_empty() {
            return Ok(());
        }

        let download = Download {
            key: format!("pip {python} {wanted}"),
            script: PIP_SCRIPT,
            args: vec![python.to_owned()],
            files: BTreeMap::from([("requirements.txt".into(), wanted)]),
            ..Download::default()
        };

        let dir = self.download(download).await?;
        self.set_var("PIP_FIND_LINKS", super::file_url(&dir.join("wheels")));
        self.set_var("PIP_NO_INDEX", "1");
        self.set_var("PIP_RETRIES", "0");
        self.program.grants.push(Grant::Read(dir));
        Ok(())
    }
}

impl Download {
    /// Returns a download whose script gets the directories of some manifests as its arguments.
    fn of_manifests(
        key: &str,
        script: &'static str,
        dirs: &[&Path],
        files: BTreeMap<PathBuf, String>,
    ) -> Self {
        let project = Path::new(PROJECT_DIR);
        Self {
            key: key.to_owned(),
            script,
            args: dirs
                .iter()
                .map(|dir| project.join(dir).display().to_string())
                .collect(),
            files: files
                .into_iter()
                .map(|(name, text)| (project.join(name), text))
                .collect(),
            ..Self::default()
        }
    }
}

/// Returns the requirements that name a package in the index. A path, a URL or an option could make
/// pip run a `setup.py`.
fn named_requirements(text: &str) -> Vec<&str> {
    let named = static_regex!(r#"^[A-Za-z0-9][A-Za-z0-9_.,;<>=!~*+()\[\]'" -]*$"#);
    let mut requirements = Vec::new();
    for line in text.lines() {
        if line.trim() == "--no-index" {
            return Vec::new();
        }
        // A comment, a continuation or options such as `--hash` may follow.
        let line = line.split(['#', '\\']).next().unwrap_or_default();
        let requirement = line.split(" -").next().unwrap_or_default().trim();
        if named.is_match(requirement) {
            requirements.push(requirement);
        }
    }
    requirements
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_named_requirements_are_downloaded() {
        let lines = [
            "six==1.16.0 \\",
            "    --hash=sha256:00",
            "attrs[tests] >=20, <30 ; python_version > '3.8'  # comment",
            "idna --no-binary :all:",
            "--index-url http://localhost/",
            "-e .",
            "./local",
            "remote @ http://localhost/remote.tar.gz",
            "git+http://localhost/repository",
            "split\u{c}--no-binary=split",
            "${VARIABLE}",
        ];
        let expected = [
            "six==1.16.0",
            "attrs[tests] >=20, <30 ; python_version > '3.8'",
            "idna",
        ];
        assert_eq!(named_requirements(&lines.join("\n")), expected);
    }
}
