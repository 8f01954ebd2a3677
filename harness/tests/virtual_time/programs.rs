//! The test programs for deterministic replay, and the steps that build them.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use support::binary;

/// A test program in `fixtures/languages` that implements a broadcast node.
pub(crate) struct Program {
    pub(crate) language: &'static str,
    /// The path of the main file, relative to `fixtures/languages`.
    pub(crate) file: &'static str,
    /// The concurrency style, such as `threads` or `async`.
    pub(crate) style: &'static str,
    /// The sources of nondeterminism that it exercises, beyond those shared by all programs in its
    /// language.
    pub(crate) features: &'static str,
}

const fn program(
    language: &'static str,
    file: &'static str,
    style: &'static str,
    features: &'static str,
) -> Program {
    Program {
        language,
        file,
        style,
        features,
    }
}

/// All test programs, grouped by language.
pub(crate) const PROGRAMS: &[Program] = &[
    program("C", "c/poll.c", "loop", "`poll` with a timeout"),
    program(
        "C",
        "c/threads.c",
        "threads",
        "condition variables with timeouts, `timerfd`, `eventfd`, signals",
    ),
    program(
        "Rust",
        "rust/threads.rs",
        "threads",
        "channels with timeouts, one thread per job",
    ),
    program(
        "Rust",
        "rust/tokio_pool.rs",
        "async, threads",
        "Tokio with four threads, intervals, the blocking thread pool",
    ),
    program(
        "Rust",
        "rust/tokio_loop.rs",
        "async",
        "Tokio on one thread, `select!`, canceled timers",
    ),
    program(
        "Python",
        "python/blocking.py",
        "loop",
        "`select` with a timeout",
    ),
    program(
        "Python",
        "python/threads.py",
        "threads",
        "queues with timeouts, a `threading.Timer` per gossip message",
    ),
    program(
        "Python",
        "python/async.py",
        "async",
        "asyncio, its thread pool, timeouts",
    ),
    program(
        "Python",
        "python/processes.py",
        "timers",
        "`setitimer` and its signal, a shell with child processes",
    ),
    program(
        "Go",
        "go/goroutines",
        "threads",
        "one goroutine per message, four threads, a ticker, garbage collection",
    ),
    program("Go", "go/loop", "loop", "`select` on channels and timers"),
    program(
        "Node.js",
        "javascript/lines.mjs",
        "events",
        "readline, an interval, thread pool jobs",
    ),
    program(
        "Node.js",
        "javascript/workers.mjs",
        "async, threads",
        "workers that wait for each other, shared memory, zlib",
    ),
    program(
        "Ruby",
        "ruby/threads.rb",
        "threads",
        "condition variables with timeouts, `sleep`",
    ),
    program(
        "Ruby",
        "ruby/select.rb",
        "loop",
        "`IO.select` with a timeout",
    ),
    program(
        "Java",
        "java/Scheduled.java",
        "timers",
        "a scheduled thread pool",
    ),
    program(
        "Java",
        "java/Monitors.java",
        "threads",
        "`wait` and `notifyAll`, futures, garbage collection",
    ),
];

/// The binary and arguments that start a built program.
pub(crate) struct Executable {
    pub(crate) bin: PathBuf,
    pub(crate) args: Vec<String>,
}

impl Program {
    /// Returns the name shown in tables: the file path without its extension.
    pub(crate) fn name(&self) -> &'static str {
        self.file.split('.').next().unwrap_or(self.file)
    }

    fn dir(&self) -> &'static str {
        self.file.split('/').next().unwrap_or(self.file)
    }

    fn stem(&self) -> &'static str {
        self.name().rsplit('/').next().unwrap_or(self.file)
    }

    /// Copies the program into `scratch` and compiles it if necessary. With `quiet`, the program
    /// only gossips and does not sample nondeterministic values.
    ///
    /// Interpreters are resolved to their real path, because `PATH` may hold a wrapper script that
    /// is slow to start.
    ///
    /// # Errors
    ///
    /// Returns the reason if the language's toolchain is unavailable.
    pub(crate) fn prepare(&self, scratch: &Path, quiet: bool) -> Result<Executable, String> {
        let build_dir = scratch.join(self.dir());
        copy_dir(&programs_dir().join(self.dir()), &build_dir);
        let (bin, mut args) = match self.language {
            "C" => (self.compile_c(&build_dir)?, vec![]),
            "Rust" => (self.compile_rust()?, vec![]),
            "Go" => (self.compile_go(&build_dir)?, vec![]),
            "Java" => self.compile_java(&build_dir)?,
            "Python" => self.interpreter_command(
                "python3",
                "import sys; print(sys.executable)",
                &build_dir,
            )?,
            "Node.js" => {
                self.interpreter_command("node", "console.log(process.execPath)", &build_dir)?
            }
            _ => self.interpreter_command("ruby", "puts RbConfig.ruby", &build_dir)?,
        };
        args.extend(quiet.then(|| "quiet".to_owned()));
        Ok(Executable { bin, args })
    }

    fn compile_c(&self, build_dir: &Path) -> Result<PathBuf, String> {
        let main = format!("{}.c", self.stem());
        let cc = ["-O2", "-pthread", "-D_GNU_SOURCE", "-o", self.stem(), &main];
        assert_success(
            find_tool("cc", &["--version"])?
                .args(cc)
                .args(["node.c", "chance.c"])
                .current_dir(build_dir),
        );
        Ok(build_dir.join(self.stem()))
    }

    /// Builds the program as a member of this workspace, so that `Cargo.lock` pins its
    /// dependencies.
    fn compile_rust(&self) -> Result<PathBuf, String> {
        nix::unistd::access(binary(), nix::unistd::AccessFlags::W_OK)
            .map_err(|_| "the build directory belongs to another user")?;
        let name = format!("rust-{}", self.stem().replace('_', "-"));
        let mut build = Command::new(env!("CARGO"));
        build.args(["build", "--quiet", "--locked", "--bin", &name]);
        // Selecting a small test enables the same features of dependencies as for the tests, so
        // Cargo does not build them again.
        build.args(["--workspace", "--test", "fuzz_targets"]);
        build.args((!cfg!(debug_assertions)).then_some("--release"));
        assert_success(build.current_dir(env!("CARGO_MANIFEST_DIR")));
        Ok(Path::new(binary()).with_file_name(name))
    }

    fn compile_go(&self, build_dir: &Path) -> Result<PathBuf, String> {
        let package = format!("./{}", self.stem());
        let output = format!("{}.bin", self.stem());
        let mut go = find_tool("go", &["version"])?;
        // The build directory is inside an unrelated repository, so disable VCS stamping.
        go.env("GOFLAGS", "-buildvcs=false");
        assert_success(
            go.args(["build", "-o", &output, &package])
                .current_dir(build_dir),
        );
        Ok(build_dir.join(output))
    }

    fn compile_java(&self, build_dir: &Path) -> Result<(PathBuf, Vec<String>), String> {
        let sources = [format!("{}.java", self.stem())];
        let mut javac = find_tool("javac", &["-version"])?;
        assert_success(
            javac
                .args(sources)
                .args(["Node.java", "Chance.java"])
                .current_dir(build_dir),
        );
        let output = Command::new("java")
            .args(["-XshowSettings:properties", "-version"])
            .output();
        let settings =
            String::from_utf8_lossy(&output.expect("failed to run java").stderr).into_owned();
        let home = settings
            .lines()
            .find_map(|line| line.trim().strip_prefix("java.home = "));
        let java = Path::new(home.ok_or("cannot determine the path of java")?).join("bin/java");
        let class_path = build_dir.to_string_lossy().into_owned();
        Ok((
            java,
            vec!["-cp".to_owned(), class_path, self.stem().to_owned()],
        ))
    }

    fn interpreter_command(
        &self,
        name: &str,
        print_path_code: &str,
        build_dir: &Path,
    ) -> Result<(PathBuf, Vec<String>), String> {
        let flag = if name == "python3" { "-c" } else { "-e" };
        let output = find_tool(name, &["--version"])?
            .args([flag, print_path_code])
            .output();
        let path = output
            .ok()
            .and_then(|out| String::from_utf8(out.stdout).ok());
        let path = path.ok_or_else(|| format!("cannot determine the path of {name}"))?;
        let script = build_dir.join(self.file.rsplit('/').next().unwrap_or(self.file));
        let script = script.to_string_lossy().into_owned();
        Ok((path.trim().into(), vec![script]))
    }
}

fn programs_dir() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/languages")
}

/// Returns a command for the tool `name`, or an error if running it with `version_args` fails.
pub(crate) fn find_tool(name: &str, version_args: &[&str]) -> Result<Command, String> {
    let result = Command::new(name).args(version_args).output();
    let works = result.is_ok_and(|output| output.status.success());
    works
        .then(|| Command::new(name))
        .ok_or_else(|| format!("{name} is not installed"))
}

/// Runs `command` and panics with its stderr if it fails.
pub(crate) fn assert_success(command: &mut Command) {
    let output = command.output().expect("failed to run the command");
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{command:?}: {stderr}");
}

fn copy_dir(from: &Path, to: &Path) {
    fs::create_dir_all(to).expect("failed to create the target directory");
    for entry in fs::read_dir(from).expect("failed to list the source directory") {
        let path = entry.expect("failed to read a directory entry").path();
        let copy = to.join(path.file_name().expect("directory entries have a name"));
        if path.is_dir() {
            copy_dir(&path, &copy);
        } else {
            fs::copy(&path, &copy).expect("failed to copy a file");
        }
    }
}
