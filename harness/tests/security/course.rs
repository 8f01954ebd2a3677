//! A teacher's directory with a suite, a class and a private canary.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use results::run_dir::walk_tree;
use serde_json::Value;
use support::host::{self, Feature, is_root};
use support::test_env::TestEnv;
use support::{CommandExt, Output, Skip, binary};

/// The secret in the suite and in `../private/secret`.
pub(super) const CANARY: &str = "CANARY7f3a";
/// The arguments that grade the class.
pub(super) const GRADE_CLASS: &str = "grade suite.toml --all class --out graded";
/// The directories with the tools that any user can run.
const SYSTEM_PATH: &str = "/usr/local/bin:/usr/bin:/bin";

/// The user who grades.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum User {
    Root,
    Ordinary,
    Current,
}

/// The level of the sandbox.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Level {
    Full,
    /// Landlock, but no namespaces.
    Partial,
    /// Neither of them.
    Bare,
}

/// Returns a suite item of 10 points. `more` is appended to its table.
pub(super) fn echo_item(id: &str, node_count: u32, more: &str) -> String {
    format!(
        "[[item]]
        id = '{id}'
        points = 10
        kind = 'run'
        workload = 'echo'
        node_count = {node_count}
        time_limit = 1
        recovery = 1
        {more}
        "
    )
}

/// Returns an echo node in Python. As the second node of a cluster, it first executes `attack`.
pub(super) fn node(attack: &str) -> String {
    format!(
        r#"import json, os, sys
for message in map(json.loads, sys.stdin):
    body = message["body"]
    if body.get("node_id") == "n1":
        exec({attack:?})
    reply = dict(type=body["type"] + "_ok", in_reply_to=body["msg_id"], echo=body.get("echo"))
    print(json.dumps(dict(src=message["dest"], dest=message["src"], body=reply)), flush=True)
"#
    )
}

/// Commands run in `TOP/course`, next to `TOP/private` and `TOP/home`. Paths are relative to it.
pub(super) struct Course {
    top: tempfile::TempDir,
    pub(super) user: User,
    pub(super) level: Level,
}

impl Course {
    /// Creates a course of the current user with a full sandbox.
    pub(super) fn new(tools: &[&str]) -> Result<Self, Skip> {
        Self::with_setup(User::Current, Level::Full, tools)
    }

    /// Creates a course whose suite has one item.
    pub(super) fn with_setup(user: User, level: Level, tools: &[&str]) -> Result<Self, Skip> {
        let mut required_tools = vec!["cc", "setpriv", "/usr/bin/python3"];
        required_tools.extend(tools);
        TestEnv::with_tools(&required_tools)?;
        if user == User::Root {
            host::root()?;
        }
        match level {
            Level::Full if user == User::Ordinary => host::unprivileged_sandbox()?,
            Level::Full => host::full_sandbox()?,
            Level::Partial => host::feature(Feature::LandlockForFiles)?,
            Level::Bare => host::virtual_time()?,
        }

        // The sandbox hides all of `/tmp`, so no attack could succeed there.
        let top = tempfile::tempdir_in("/var/tmp").unwrap();
        let course = Self { top, user, level };
        course.write_suite(&echo_item("one", 1, ""));
        course.write("../private/secret", CANARY);
        course.write("../home/.profile", "");
        course.install_binaries();

        let doctor = course
            .command("PATH= ../bin/splitbrain doctor")
            .capture()
            .stdout;
        let expected = match level {
            Level::Full => "full (not isolated",
            Level::Partial => "partial (not isolated: file-metadata",
            Level::Bare => "partial (not isolated: files",
        };
        assert!(doctor.contains(expected), "{doctor}");
        Ok(course)
    }

    /// Puts the binaries where any user can reach them.
    fn install_binaries(&self) {
        let copy = self.path("../bin/splitbrain");
        fs::create_dir(self.path("../bin")).unwrap();
        if fs::hard_link(binary(), &copy).is_err() {
            fs::copy(binary(), &copy).unwrap();
        }

        if self.level != Level::Full {
            let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures/container.c");
            let output = Command::new("cc")
                .args([source, "-o"])
                .arg(self.path("../bin/container"))
                .capture();
            assert_eq!(output.exit_code, Some(0), "{output}");
        }
    }

    /// Returns the absolute path of `name`.
    pub(super) fn path(&self, name: &str) -> PathBuf {
        match name.strip_prefix("../") {
            Some(rest) => self.top.path().join(rest),
            None => self.top.path().join("course").join(name),
        }
    }

    /// Writes a file. `@TOP@` in its name or text stands for the parent of the course.
    pub(super) fn write(&self, name: &str, text: &str) {
        let top = self.top.path().to_str().unwrap();
        let file = self.path(&name.replace("@TOP@", top));
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        fs::write(file, text.replace("@TOP@", top)).unwrap();
    }

    /// Writes `suite.toml` with `items`, and with the canary in a comment.
    pub(super) fn write_suite(&self, items: &str) {
        let header = "suite = { name = 'hw', title = 'Homework' }";
        self.write("suite.toml", &format!("{header} # {CANARY}\n{items}"));
    }

    /// Creates the symbolic link `name`, and its parent directories.
    pub(super) fn link(&self, name: &str, target: impl AsRef<Path>) {
        fs::create_dir_all(self.path(name).parent().unwrap()).unwrap();
        symlink(target, self.path(name)).unwrap();
    }

    /// Gives a student a build command of their own.
    pub(super) fn set_build(&self, student: &str, command: &str) {
        self.write(
            &format!("class/{student}/splitbrain.toml"),
            &format!("build = {command:?}"),
        );
    }

    /// Returns a shell command with the user, the sandbox level and the outer limits of the course.
    pub(super) fn command(&self, line: &str) -> Command {
        let mut command = Command::new("timeout");
        // Below the default of `--memory-limit`, a crash would not be graded.
        command.args(["-sKILL", "600", "prlimit", "--data=8589934592"]);
        if self.user == User::Ordinary && is_root() {
            let chown = "chown 65534:65534 . && chown -hR 65534:65534 course home private";
            Command::new("sh")
                .args(["-c", chown])
                .current_dir(&self.top)
                .capture();
            command.args([
                "setpriv",
                "--reuid=65534",
                "--regid=65534",
                "--clear-groups",
            ]);
        }
        command.args(match self.level {
            Level::Full => &[][..],
            Level::Partial => &["container", "--without", "namespaces"],
            Level::Bare => &["container", "--without", "namespaces,landlock,pidfd-getfd"],
        });

        // Cargo's own directory has the real compiler, which needs no home directory.
        let rust = Path::new(env!("CARGO")).parent().unwrap().display();
        let own_path = std::env::var("PATH").unwrap_or_default();
        let path = format!(
            "{}:{SYSTEM_PATH}:{rust}:{own_path}",
            self.path("../bin").display()
        );
        command
            .args(["sh", "-c", line])
            .current_dir(self.path(""))
            .stdin(Stdio::null())
            .env_clear()
            .env("PATH", path)
            .env("SPLITBRAIN_SANDBOX", "partial")
            .env("HOME", self.path("../home"));
        command
    }

    pub(super) fn splitbrain(&self, args: &str) -> Output {
        self.command(&format!("splitbrain {args}")).capture()
    }

    /// Grades the class with further flags.
    pub(super) fn grade_class(&self, flags: &str) -> Class {
        let output = self.splitbrain(&format!(
            "{GRADE_CLASS} --format json --csv points.csv {flags}"
        ));
        self.read_class(&output)
    }

    /// Returns the results of a command with `--format json --csv points.csv`.
    pub(super) fn read_class(&self, output: &Output) -> Class {
        Class {
            document: output.json(),
            csv: fs::read_to_string(self.path("points.csv")).unwrap(),
        }
    }

    /// Asserts that the private directory is unchanged, and that no file in `results` has the
    /// canary.
    pub(super) fn assert_canaries_are_safe(&self, results: &str) {
        assert_eq!(self.path("../private").read_dir().unwrap().count(), 1);
        assert_eq!(
            fs::read_to_string(self.path("../private/secret")).unwrap(),
            CANARY
        );

        assert!(self.path(results).exists());
        for entry in walk_tree(self.path(results)).into_iter().flatten() {
            if entry.file_type().is_file() {
                let bytes = fs::read(entry.path()).unwrap();
                assert_eq!(
                    memchr::memmem::find(&bytes, CANARY.as_bytes()),
                    None,
                    "{entry:?}"
                );
            }
        }
    }
}

impl Drop for Course {
    fn drop(&mut self) {
        // Go and some of the attacks leave read-only directories.
        let _ = results::run_dir::remove_tree(self.top.path());
    }
}

/// The results of `grade --all`.
pub(super) struct Class {
    document: Value,
    csv: String,
}

impl Class {
    /// Returns the grade document of a student.
    pub(super) fn grade(&self, student: &str) -> &Value {
        let submissions = self.document["submissions"].as_array().unwrap();
        let submission = submissions
            .iter()
            .find(|submission| submission["name"] == student)
            .expect(student);
        &submission["grade"]
    }

    /// Asserts the total in the CSV file. `None` means that the student was not graded.
    #[track_caller]
    pub(super) fn assert_points(&self, student: &str, expected: Option<u32>) {
        let name_column = format!("{student},");
        let other_columns = self
            .csv
            .lines()
            .find_map(|row| row.strip_prefix(&name_column))
            .expect(student);
        let points = other_columns.split(',').next().unwrap();

        assert_eq!(points.parse().ok(), expected, "{student} in:\n{}", self.csv);
    }
}
