//! Captures the environment of a run: the harness version, the host, and the program's files.
//!
//! Properties that cannot be determined are left empty, so that capturing never fails a run.

mod files;
pub(crate) mod machine;
mod variables;

use std::collections::BTreeMap;
use std::path::Path;

use results::document::{BuildInfo, EnvironmentDocument};

use crate::program::{Program, Settings};
pub(crate) use files::current_exe_hash;
pub(super) use files::{add_opened_files, compiled_files};
pub(super) use variables::recorded_environment;

/// The parts of the environment that depend on how the nodes are run.
#[derive(Debug, Clone, Copy)]
pub struct NodeEnvironment<'a> {
    /// The nodes' clock: `real`, or the name and version of the virtual clock.
    pub clock: &'a str,
    /// Number of CPUs that the nodes see.
    pub visible_cpus: u32,
    /// Environment variables of all nodes.
    pub variables: &'a BTreeMap<String, String>,
    /// Directory in which relative paths of the program are resolved.
    pub directory: &'a Path,
}

/// Captures the environment of a run in real time.
#[must_use]
pub fn capture_real_time(program: &Program, settings: &Settings) -> EnvironmentDocument {
    let cpus = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    let nodes = NodeEnvironment {
        clock: "real",
        visible_cpus: u32::try_from(cpus).unwrap_or(u32::MAX),
        variables: &recorded_environment(program, settings),
        directory: &std::env::current_dir().unwrap_or_default(),
    };
    capture(program, nodes, settings)
}

/// Name and version of the virtual clock. Increase the version whenever the same seed and program
/// would produce a different run.
const VIRTUAL_CLOCK: &str = "vtime/13";

/// Captures the environment of a run in virtual time.
#[must_use]
pub fn capture_virtual_time(
    program: &Program,
    visible_cpus: u32,
    settings: &Settings,
) -> EnvironmentDocument {
    let current_dir = std::env::current_dir().unwrap_or_default();
    let nodes = NodeEnvironment {
        clock: VIRTUAL_CLOCK,
        visible_cpus,
        variables: &recorded_environment(program, settings),
        directory: &current_dir,
    };
    capture(program, nodes, settings)
}

/// Captures the environment in which `program` runs on this host, and hashes its files.
#[must_use]
pub fn capture(
    program: &Program,
    nodes: NodeEnvironment<'_>,
    settings: &Settings,
) -> EnvironmentDocument {
    EnvironmentDocument {
        schema: EnvironmentDocument::SCHEMA.to_owned(),
        harness: BuildInfo {
            version: env!("CARGO_PKG_VERSION").to_owned(),
            hash: files::current_exe_hash(settings),
        },
        time: nodes.clock.to_owned(),
        kernel: machine::kernel_version(),
        processor: machine::cpu_info(),
        visible_cpus: nodes.visible_cpus,
        rights: machine::privileges(settings),
        directory: nodes.directory.to_string_lossy().into_owned(),
        program: files::program_files(&program.to_absolute(nodes.directory, settings), settings),
        sources: compiled_files(&program.to_absolute(nodes.directory, settings), settings),
        libraries: BTreeMap::new(),
        aliases: BTreeMap::new(),
        project_path: None,
        parent_dir: None,
        auth_tag: None,
        variables: nodes.variables.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use results::document::FileRole;
    use std::os::unix::fs::PermissionsExt;

    #[test]
    fn captures_script_interpreters_and_file_arguments() {
        let dir = tempfile::tempdir().expect("a directory");
        let script = dir.path().join("node.sh");
        std::fs::write(&script, "#!/usr/bin/env sh\necho\n").expect("written");
        let executable = std::fs::Permissions::from_mode(0o755);
        std::fs::set_permissions(&script, executable).expect("executable");
        std::fs::write(dir.path().join("config"), "x=1").expect("written");
        let program = Program {
            bin: script.clone(),
            args: vec!["-v".to_owned(), "config".to_owned()],
            ..Default::default()
        };

        let snapshot = || {
            let nodes = NodeEnvironment {
                clock: "real",
                visible_cpus: 2,
                variables: &BTreeMap::new(),
                directory: dir.path(),
            };
            capture(&program, nodes, &Settings::unsandboxed())
        };

        let before = snapshot();
        let roles: Vec<FileRole> = before.program.iter().map(|file| file.role).collect();
        assert_eq!(
            roles,
            [
                FileRole::Program,
                FileRole::Interpreter,
                FileRole::Interpreter,
                FileRole::Argument
            ]
        );
        assert!(before.program[1].path.ends_with("/env"));
        assert!(before.program[2].path.ends_with("/sh"));

        for file in &before.program {
            assert!(file.hash.starts_with("blake3:"));
        }
        assert!(!before.kernel.is_empty());
        assert!(!before.harness.hash.is_empty());
        assert_eq!(before, snapshot());

        std::fs::write(&script, "#!/usr/bin/env sh\necho 2\n").expect("written");
        let changes = before.diff(&snapshot());
        assert_eq!(changes.len(), 1, "{changes:?}");
        assert!(
            changes[0].starts_with("the program changed: "),
            "{changes:?}"
        );
    }
}
