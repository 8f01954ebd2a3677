//! A directory in which a teacher writes files and runs the binary.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use serde_json::Value;

const BINARY: &str = env!("CARGO_BIN_EXE_splitbrain");

pub(crate) struct Desk {
    dir: tempfile::TempDir,
    /// With the binary, and with Python itself instead of a slow wrapper script.
    path: String,
}

impl Desk {
    /// None, and the test is skipped, without Python or virtual time: in real time its runs would
    /// take minutes, and not repeat.
    pub(crate) fn new() -> Option<Self> {
        if !vtime::EXISTS {
            super::skip::note("this build has no virtual time");
            return None;
        }
        Self::in_any_time()
    }

    /// The same, for a test that can do without virtual time.
    pub(crate) fn in_any_time() -> Option<Self> {
        let asked = Command::new("python3")
            .args(["-c", "import sys; print(sys.executable)"])
            .output();
        let python = asked
            .map_err(|_| super::skip::note("python3 is not installed"))
            .ok()?;
        let python = String::from_utf8_lossy(&python.stdout);
        let [own, python] =
            [BINARY, &python].map(|file| Path::new(file).parent().expect("a directory").display());
        let path = format!(
            "{own}:{python}:{}",
            std::env::var("PATH").unwrap_or_default()
        );
        Some(Self {
            dir: tempfile::tempdir().expect("a directory"),
            path,
        })
    }

    /// As [`Self::new`], for a test that needs further programs.
    pub(crate) fn with(programs: &[&str]) -> Option<Self> {
        let desk = Self::new()?;
        let is_missing = |name: &&&str| !desk.shell(&format!("command -v {name}")).status.success();
        let missing = programs.iter().find(is_missing);
        missing
            .inspect(|name| super::skip::note(&format!("{name} is not installed")))
            .is_none()
            .then_some(desk)
    }

    /// What a command prints on stdout.
    pub(crate) fn text(&self, line: &str) -> String {
        String::from_utf8_lossy(&self.shell(line).stdout).into_owned()
    }

    pub(crate) fn file(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    pub(crate) fn write(&self, name: &str, text: &str) {
        let file = self.file(name);
        std::fs::create_dir_all(file.parent().expect("a directory")).expect("a directory");
        std::fs::write(&file, text).expect("written");
        std::fs::set_permissions(&file, PermissionsExt::from_mode(0o755)).expect("permissions");
    }

    /// A command line of the shell; `$ROOT` is the repository.
    pub(crate) fn command(&self, line: &str) -> Command {
        let mut command = Command::new("sh");
        command
            .args(["-c", line])
            .current_dir(&self.dir)
            .env("PATH", &self.path);
        command
            .env("ROOT", concat!(env!("CARGO_MANIFEST_DIR"), "/.."))
            .env("COLUMNS", "80");
        command
    }

    pub(crate) fn shell(&self, line: &str) -> Output {
        self.command(line).output().expect("a shell")
    }

    /// The document that a command of the binary prints.
    pub(crate) fn json(&self, args: &str) -> Value {
        let output = self.shell(&format!(
            "splitbrain {}",
            args.replacen(' ', " --format json ", 1)
        ));
        serde_json::from_slice(&output.stdout)
            .unwrap_or_else(|_| panic!("{args}: {}", String::from_utf8_lossy(&output.stderr)))
    }

    /// Does what a page says. A block with a comment `# NAME.ENDING` is that file. In a `console`
    /// block each command must print the lines below it, in which `...` stands for anything.
    pub(crate) fn follow(&self, page: &str) {
        let page = Path::new(env!("CARGO_MANIFEST_DIR"))
            .join("../docs")
            .join(page);
        let page = std::fs::read_to_string(page).expect("the page");
        let mut commands = 0;
        for block in page.split("\n```").skip(1).step_by(2) {
            let (language, text) = block.split_once('\n').expect("a block");
            let mut comments = text
                .lines()
                .take(2)
                .filter_map(|line| line.strip_prefix("# "));
            if let Some(name) = comments.find(|name| name.contains('.') && !name.contains(' ')) {
                self.write(name, &format!("{text}\n"));
            }
            for step in block
                .split("\n$ ")
                .skip(1)
                .filter(|_| language == "console")
            {
                let (command, expected) = step.split_once('\n').unwrap_or((step, ""));
                self.assert_prints(command, expected);
                commands += 1;
            }
        }
        assert!(commands > 0, "the page has commands");
    }

    /// A command prints these lines in this order; one that is to print nothing must succeed.
    pub(crate) fn assert_prints(&self, command: &str, expected: &str) {
        let output = self.shell(&format!("({command}\n) 2>&1"));
        let printed = String::from_utf8_lossy(&output.stdout);
        assert!(
            output.status.success() || !expected.is_empty(),
            "{command}:\n{printed}"
        );
        let words = |text: &str| {
            text.split_whitespace()
                .map(|word| format!(" {word}"))
                .collect::<String>()
        };
        let mut rest = &*words(&printed);
        for part in expected
            .lines()
            .flat_map(|line| line.split("..."))
            .map(words)
        {
            let after = rest.split_once(&part).map(|(_, after)| after);
            rest = after.unwrap_or_else(|| panic!("{command} does not print `{part}`:\n{printed}"));
        }
    }
}
