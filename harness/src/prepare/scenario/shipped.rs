//! Gives a process the files that its scenario ships, in a directory that no other process sees.

use std::collections::BTreeMap;
use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use results::untrusted::UntrustedDir;
use workloads::scenario::FileUser;

use crate::program::environment::env_var;
use crate::program::{Grant, Program, Settings, program_argv};

/// The copies for one process.
pub(super) struct ShippedFiles<'a> {
    user: FileUser<'a>,
    pub(super) dir: PathBuf,
    /// A writable directory that replaces the project as the home of the process.
    home: PathBuf,
}

impl<'a> ShippedFiles<'a> {
    /// Writes `files` below the new directory `top`.
    pub(super) fn write(
        user: FileUser<'a>,
        files: &BTreeMap<String, String>,
        top: &Path,
    ) -> io::Result<Self> {
        // Where links are followed, a submission must at least not guess a path to link to.
        let secret = blake3::hash(format!("{files:?}").as_bytes()).to_hex();
        let shipped = Self {
            user,
            dir: top.join(&secret[..16]),
            home: top.join("home"),
        };
        fs::create_dir_all(&shipped.dir)?;
        fs::create_dir_all(&shipped.home)?;

        let handle = UntrustedDir::open(&shipped.dir)?;
        for (name, text) in files {
            handle.write(name, text.as_bytes())?;
            fs::set_permissions(shipped.dir.join(name), Permissions::from_mode(0o555))?;
        }
        Ok(shipped)
    }

    /// Returns whether the code of the process is among the files, or in its command.
    pub(super) fn has_code(&self) -> bool {
        self.user.runs_shipped_code()
    }

    /// Returns the copy that a word of the command names, if any.
    pub(super) fn resolve(&self, word: &str) -> Option<PathBuf> {
        self.user
            .lists(word)
            .then(|| self.dir.join(word).components().collect())
    }

    /// Lets `program` read the copies. If it runs them, also keeps it from loading the project's.
    pub(super) fn apply_to(&self, program: &mut Program, settings: &Settings) {
        program.grants.push(Grant::Read(self.dir.clone()));
        if self.has_code() || self.user.is_judge {
            program.private_dir = Some(self.home.clone());
        }
        if !self.has_code() {
            return;
        }

        // Runtimes load code from the home directory, Python and Java also from the current one.
        let home = self.home.display().to_string();
        let variables = [
            ("HOME", home.clone()),
            ("TMPDIR", home),
            ("PYTHONSAFEPATH", "1".to_owned()),
            (
                "PYTHONPATH",
                self.search_path("PYTHONPATH", program, settings),
            ),
            (
                "CLASSPATH",
                self.search_path("CLASSPATH", program, settings),
            ),
        ];

        // The scenario's own variables come later, and take precedence.
        program
            .env
            .splice(..0, variables.map(|(name, value)| (name.to_owned(), value)));
    }

    /// Returns the directories of the copies, followed by those of the inherited `variable`.
    fn search_path(&self, variable: &str, program: &Program, settings: &Settings) -> String {
        let mut dirs = Vec::new();
        for word in program_argv(program) {
            if let Some(dir) = Path::new(&word).parent()
                && dir.starts_with(&self.dir)
            {
                dirs.push(dir.display().to_string());
            }
        }
        dirs.push(self.dir.display().to_string());

        // `PYTHONSAFEPATH` also removes the directory of a script that has an absolute path.
        for grant in &program.grants {
            if let Grant::Named(script) = grant
                && script.extension() == Some("py".as_ref())
                && let Some(dir) = script.parent()
            {
                dirs.push(dir.display().to_string());
            }
        }

        let inherited_path = env_var(variable, settings).unwrap_or_default();
        for dir in std::env::split_paths(&inherited_path) {
            // A relative entry would refer to the project.
            if dir.is_absolute() {
                dirs.push(dir.display().to_string());
            }
        }

        dirs.dedup();
        dirs.join(":")
    }
}
