//! The steps that check the version of Python, and install the packages of a program.
//!
//! The project's own tool writes a list of requirements, without a network. pip then installs that
//! list. All of this is left out for a program that imports only the standard library.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use workloads::language::Language;

use super::needs::{Needs, Packages};
use crate::prepare::build::{Dependencies, Step};
use crate::prepare::project::python_top_level_imports;
use crate::prepare::recipe::{Target, output_dir};
use crate::program::Program;

const CHECK_SCRIPT: &str = include_str!("../scripts/python_check.sh");
const EXPORT_SCRIPT: &str = include_str!("../scripts/python_export.sh");
const POETRY_SCRIPT: &str = include_str!("../scripts/python_poetry.sh");
const LIST_SCRIPT: &str = r#"printf '%s\n' "$@" >"$REQUIREMENTS""#;
const INSTALLED_SCRIPT: &str = include_str!("../scripts/python_installed.sh");
const INSTALL_SCRIPT: &str = include_str!("../scripts/python_install.sh");
const LINK_SCRIPT: &str = include_str!("../scripts/python_link.sh");

/// A lock file, and the tool that reads it.
struct Lock {
    file: &'static str,
    tool: &'static str,
    /// The packages with which the tool can export the versions.
    installation: &'static str,
}

const LOCKS: [Lock; 2] = [
    Lock {
        file: "uv.lock",
        tool: "uv",
        installation: "uv",
    },
    Lock {
        file: "poetry.lock",
        tool: "poetry",
        installation: "poetry and poetry-plugin-export",
    },
];

/// The installation of one declaration, which all programs that it applies to share.
struct Installation<'a> {
    target: Target<'a>,
    needs: Needs<'a>,
    python: String,
    /// The modules that the project imports but does not contain, separated by spaces.
    imports: String,
    /// The absolute path of the directory with the results.
    shared: PathBuf,
}

/// Returns the steps that meet the needs of `target` for the interpreter of `program`. The packages
/// appear in the directory `base`.
pub(super) fn steps(target: Target<'_>, program: &Program, base: &Path) -> Vec<Step> {
    let Some(needs) = Needs::find(target.project, target.entry) else {
        return Vec::new();
    };
    // The imports of a test are not among those of the project.
    let is_private = matches!(needs.packages, Packages::Inline(_)) || target.entry.is_auxiliary();
    let owner = if is_private {
        &target.entry.path
    } else {
        needs.dir
    };
    let installation = Installation {
        target,
        python: program.bin.display().to_string(),
        imports: external_imports(target),
        shared: output_dir(&target.project.root, owner),
        needs,
    };

    let mut steps = vec![Step {
        remedy: "Put a newer Python first in PATH".to_owned(),
        skip_if_exists: Vec::new(),
        ..installation.step(CHECK_SCRIPT, Vec::new(), "")
    }];
    if installation.needs.packages != Packages::None {
        steps.extend(installation.export_step());
        steps.extend(installation.list_step());
        steps.extend(installation.install_steps(base));
    }
    steps
}

fn external_imports(Target { project, entry, .. }: Target<'_>) -> String {
    let imports: BTreeSet<&str> = project
        .files
        .iter()
        .filter(|file| file.language == Language::Python && !file.is_auxiliary())
        .chain([entry])
        .flat_map(|file| python_top_level_imports(&file.text))
        .filter(|name| !project.has_module(name))
        .collect();
    Vec::from_iter(imports).join(" ")
}

impl Installation<'_> {
    /// Returns the step that lets the tool of a lock file list the requirements, if there is one.
    fn export_step(&self) -> Option<Step> {
        if !matches!(self.needs.packages, Packages::Project(_) | Packages::Poetry) {
            return None;
        }
        let Target { project, entry, .. } = self.target;
        let has_file = |lock: &&Lock| project.find_manifest(&entry.path, lock.file).is_some();
        let lock = LOCKS.iter().find(has_file)?;

        Some(Step {
            tools: vec![lock.tool],
            remedy: format!(
                "The versions may therefore differ from those in {}. To use those, install {}",
                lock.file, lock.installation
            ),
            ..self.step(EXPORT_SCRIPT, vec![lock.tool.to_owned()], "exported")
        })
    }

    /// Returns the step that lists the requirements of the manifest, unless it is such a list.
    fn list_step(&self) -> Option<Step> {
        match &self.needs.packages {
            Packages::None | Packages::Requirements(_) => None,
            Packages::Inline(list) | Packages::Project(list) => {
                Some(self.step(LIST_SCRIPT, list.clone(), "requirements.txt"))
            }
            Packages::Poetry => Some(Step {
                dependencies: Some(Dependencies::PoetryCore(self.python.clone())),
                ..self.step(POETRY_SCRIPT, Vec::new(), "requirements.txt")
            }),
        }
    }

    fn install_steps(&self, base: &Path) -> [Step; 3] {
        let dependencies = Dependencies::Pip {
            python: self.python.clone(),
            requirements: self.requirements(),
        };
        [
            self.step(INSTALLED_SCRIPT, Vec::new(), "packages"),
            Step {
                dependencies: Some(dependencies),
                is_self_contained: true,
                ..self.step(INSTALL_SCRIPT, Vec::new(), "packages")
            },
            self.step(LINK_SCRIPT, vec![self.target.absolute(base)], "unneeded"),
        ]
    }

    fn requirements(&self) -> PathBuf {
        match &self.needs.packages {
            Packages::Requirements(file) => self.target.project.root.join(file),
            _ => self.shared.join("requirements.txt"),
        }
    }

    /// Returns an optional step that is left out if no packages are needed, or if its `result`
    /// exists in the shared directory.
    fn step(&self, script: &str, args: Vec<String>, result: &str) -> Step {
        let in_shared = |name| self.shared.join(name).display().to_string();
        let env = [
            ("PYTHON", &*self.python),
            ("MIN_MINOR", &self.needs.min_minor.to_string()),
            ("IMPORTS", &self.imports),
            ("REQUIREMENTS", &self.requirements().display().to_string()),
            ("EXPORTED", &in_shared("exported")),
            ("PACKAGES", &in_shared("packages")),
            ("UNNEEDED", &in_shared("unneeded")),
        ];
        let script = format!("mkdir -p \"${{PACKAGES%/*}}\" || exit\n{script}");
        Step {
            tools: vec!["python3"],
            is_optional: true,
            skip_if_exists: vec![self.shared.join("unneeded"), self.shared.join(result)],
            ..self.target.step(&script, self.needs.dir, args, &env)
        }
    }
}
