//! The fingerprint of a run: this program, the machine, and the files that nodes are started from.
//!
//! Unknown properties are left empty: an incomplete fingerprint is better than a refused run.

mod files;
mod machine;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use results::document::{EnvironmentDocument, Harness};

use crate::confine::recorded_environment;
use crate::supervisor::Program;

pub(crate) use files::interpreters_of;

/// Properties that depend on how the nodes are run.
#[derive(Debug, Clone, Copy)]
pub struct NodeEnvironment<'a> {
    /// Clock of the nodes: `real`, or the name and version of the virtual clock.
    pub time: &'a str,
    /// Number of processors that the nodes see.
    pub visible_cpus: u32,
    /// Environment variables of all nodes.
    pub variables: &'a BTreeMap<String, String>,
    /// Directory in which relative paths of the program are resolved.
    pub directory: &'a Path,
    /// Directory of the nodes' directories, if it differs from run to run.
    pub nodes_dir: Option<&'a Path>,
}

/// Fingerprint of a run in real time.
#[must_use]
pub fn of_real_run(program: &Program, nodes_dir: &Path) -> EnvironmentDocument {
    let cpus = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    let nodes = NodeEnvironment {
        time: "real",
        visible_cpus: u32::try_from(cpus).unwrap_or(u32::MAX),
        variables: &recorded_environment(program),
        directory: &std::env::current_dir().unwrap_or_default(),
        nodes_dir: Some(nodes_dir),
    };
    observe(program, nodes)
}

/// Name and version of the virtual clock. The version changes when the same seed and program no
/// longer give the same bytes.
const VIRTUAL_CLOCK: &str = "vtime/3";

/// Fingerprint of a run in virtual time. Nodes get a small environment, and directories with
/// constant paths.
#[must_use]
pub fn of_virtual_run(program: &Program) -> EnvironmentDocument {
    let here = std::env::current_dir().unwrap_or_default();
    let nodes = NodeEnvironment {
        time: VIRTUAL_CLOCK,
        visible_cpus: vtime::Settings::default().visible_cpus,
        variables: &recorded_environment(program),
        directory: &here,
        nodes_dir: None,
    };
    observe(program, nodes)
}

/// Fingerprint of a run of this program, here and now.
#[must_use]
pub fn observe(program: &Program, nodes: NodeEnvironment<'_>) -> EnvironmentDocument {
    EnvironmentDocument {
        schema: EnvironmentDocument::SCHEMA.to_owned(),
        harness: Harness {
            version: env!("CARGO_PKG_VERSION").to_owned(),
            hash: files::hash_of_this_program(),
        },
        time: nodes.time.to_owned(),
        kernel: machine::kernel(),
        processor: machine::processor(),
        visible_cpus: nodes.visible_cpus,
        rights: machine::rights(),
        directory: nodes.directory.to_string_lossy().into_owned(),
        program: files::files_of(&program.anchored(nodes.directory)),
        seal: crate::replay::seal(program, nodes.variables),
        variables: nodes.variables.clone(),
        nodes_dir: nodes
            .nodes_dir
            .map(|path| full(path).to_string_lossy().into_owned()),
    }
}

fn full(path: &Path) -> PathBuf {
    std::path::absolute(path).unwrap_or_else(|_| path.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use results::document::FileRole;
    use std::os::unix::fs::PermissionsExt;

    #[test]
    fn a_script_is_known_with_its_interpreters_and_files() {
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
        let seen = || {
            let nodes = NodeEnvironment {
                time: "real",
                visible_cpus: 2,
                variables: &BTreeMap::new(),
                directory: dir.path(),
                nodes_dir: Some(dir.path()),
            };
            observe(&program, nodes)
        };
        let before = seen();
        let roles: Vec<FileRole> = before.program.iter().map(|f| f.role).collect();
        use FileRole::{Argument, Interpreter, Program as Itself};
        assert_eq!(roles, [Itself, Interpreter, Interpreter, Argument]);
        assert!(before.program[1].path.ends_with("/env"));
        assert!(before.program[2].path.ends_with("/sh"));
        assert!(before.program.iter().all(|f| f.hash.starts_with("blake3:")));
        assert!(!before.kernel.is_empty() && !before.harness.hash.is_empty());
        assert_eq!(before, seen());

        std::fs::write(&script, "#!/usr/bin/env sh\necho 2\n").expect("written");
        let changes = before.changes_to(&seen());
        assert_eq!(changes.len(), 1, "{changes:?}");
        assert!(
            changes[0].starts_with("the program changed: "),
            "{changes:?}"
        );
    }
}
