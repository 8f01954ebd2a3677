//! The test programs for deterministic replay, and the steps that build them.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use support::{CommandExt, Skip, binary, host};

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

/// All test programs, grouped by language.
pub(crate) const PROGRAMS: &[Program] = &[
    Program {
        language: "C",
        file: "c/poll.c",
        style: "loop",
        features: "`poll` with a timeout",
    },
    Program {
        language: "C",
        file: "c/threads.c",
        style: "threads",
        features: "condition variables with timeouts, `timerfd`, `eventfd`, signals",
    },
    Program {
        language: "Rust",
        file: "rust/threads.rs",
        style: "threads",
        features: "channels with timeouts, one thread per job",
    },
    Program {
        language: "Rust",
        file: "rust/tokio_pool.rs",
        style: "async, threads",
        features: "Tokio with four threads, intervals, the blocking thread pool",
    },
    Program {
        language: "Rust",
        file: "rust/tokio_loop.rs",
        style: "async",
        features: "Tokio on one thread, `select!`, canceled timers",
    },
    Program {
        language: "Python",
        file: "python/blocking.py",
        style: "loop",
        features: "`select` with a timeout",
    },
    Program {
        language: "Python",
        file: "python/threads.py",
        style: "threads",
        features: "queues with timeouts, a `threading.Timer` per gossip message",
    },
    Program {
        language: "Python",
        file: "python/async.py",
        style: "async",
        features: "asyncio, its thread pool, timeouts",
    },
    Program {
        language: "Python",
        file: "python/processes.py",
        style: "timers",
        features: "`setitimer` and its signal, a shell with child processes",
    },
    Program {
        language: "Go",
        file: "go/goroutines",
        style: "threads",
        features: "one goroutine per message, four threads, a ticker, garbage collection",
    },
    Program {
        language: "Go",
        file: "go/loop",
        style: "loop",
        features: "`select` on channels and timers",
    },
    Program {
        language: "Node.js",
        file: "javascript/lines.mjs",
        style: "events",
        features: "readline, an interval, thread pool jobs",
    },
    Program {
        language: "Node.js",
        file: "javascript/workers.mjs",
        style: "async, threads",
        features: "workers that wait for each other, shared memory, zlib",
    },
    Program {
        language: "Ruby",
        file: "ruby/threads.rb",
        style: "threads",
        features: "condition variables with timeouts, `sleep`",
    },
    Program {
        language: "Ruby",
        file: "ruby/select.rb",
        style: "loop",
        features: "`IO.select` with a timeout",
    },
    Program {
        language: "Java",
        file: "java/Scheduled.java",
        style: "timers",
        features: "a scheduled thread pool",
    },
    Program {
        language: "Java",
        file: "java/Monitors.java",
        style: "threads",
        features: "`wait` and `notifyAll`, futures, garbage collection",
    },
    Program {
        language: "C#",
        file: "csharp/Tasks.cs",
        style: "async",
        features: "the thread pool, `Task.Delay`",
    },
    Program {
        language: "C#",
        file: "csharp/Threads.cs",
        style: "threads",
        features: "`Thread.Sleep`, garbage collection",
    },
    Program {
        language: "Bun",
        file: "javascript/bun_lines.mjs",
        style: "events",
        features: "readline, an interval, thread pool jobs",
    },
    Program {
        language: "Bun",
        file: "javascript/bun_stream.mjs",
        style: "async",
        features: "an iterator over stdin, `Bun.sleep`",
    },
];

/// The binary and arguments that start a built program.
pub(crate) struct Executable {
    pub(crate) bin: PathBuf,
    pub(crate) args: Vec<String>,
}

impl Executable {
    /// Creates an executable that takes no arguments.
    pub(crate) fn new(bin: PathBuf) -> Self {
        Self {
            bin,
            args: Vec::new(),
        }
    }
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
    pub(crate) fn prepare(&self, scratch: &Path, quiet: bool) -> Result<Executable, Skip> {
        let build_dir = scratch.join(self.dir());
        copy_dir(&programs_dir().join(self.dir()), &build_dir);

        let mut executable = match self.language {
            "C" => Executable::new(self.compile_c(&build_dir)?),
            "Rust" => Executable::new(self.compile_rust()?),
            "Go" => Executable::new(self.compile_go(&build_dir)?),
            "Java" => self.compile_java(&build_dir)?,
            "C#" => self.compile_c_sharp(&build_dir)?,
            "Bun" => {
                self.interpreter_command("bun", "console.log(process.execPath)", &build_dir)?
            }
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
        if quiet {
            executable.args.push("quiet".to_owned());
        }
        Ok(executable)
    }

    fn compile_c(&self, build_dir: &Path) -> Result<PathBuf, Skip> {
        let main = format!("{}.c", self.stem());
        let mut cc = host::program("cc")?;
        cc.args(["-O2", "-pthread", "-D_GNU_SOURCE", "-o", self.stem()])
            .args([&main, "node.c", "chance.c"])
            .current_dir(build_dir);
        assert_success(&mut cc);

        Ok(build_dir.join(self.stem()))
    }

    /// Builds the program as a member of this workspace, so that `Cargo.lock` pins its
    /// dependencies.
    fn compile_rust(&self) -> Result<PathBuf, Skip> {
        nix::unistd::access(binary(), nix::unistd::AccessFlags::W_OK)
            .map_err(|_| Skip::new("the build directory belongs to another user"))?;

        let name = format!("rust-{}", self.stem().replace('_', "-"));
        let mut build = Command::new(env!("CARGO"));
        build.args(["build", "--quiet", "--locked", "--bin", &name]);
        // Selecting a small test enables the same features of dependencies as for the tests, so
        // Cargo does not build them again.
        build.args(["--workspace", "--test", "skip_list"]);
        if !cfg!(debug_assertions) {
            build.arg("--release");
        }
        assert_success(build.current_dir(env!("CARGO_MANIFEST_DIR")));

        Ok(Path::new(binary()).with_file_name(name))
    }

    fn compile_go(&self, build_dir: &Path) -> Result<PathBuf, Skip> {
        let package = format!("./{}", self.stem());
        let output = format!("{}.bin", self.stem());
        let mut go = host::program("go")?;
        // The build directory is inside an unrelated repository, so disable VCS stamping.
        go.env("GOFLAGS", "-buildvcs=false")
            .args(["build", "-o", &output, &package])
            .current_dir(build_dir);
        assert_success(&mut go);

        Ok(build_dir.join(output))
    }

    fn compile_java(&self, build_dir: &Path) -> Result<Executable, Skip> {
        let main = format!("{}.java", self.stem());
        let mut javac = host::program("javac")?;
        javac
            .args([&main, "Node.java", "Chance.java"])
            .current_dir(build_dir);
        assert_success(&mut javac);

        let output = Command::new("java")
            .args(["-XshowSettings:properties", "-version"])
            .output()
            .expect("failed to run java");
        let settings = String::from_utf8_lossy(&output.stderr);
        let home = settings
            .lines()
            .find_map(|line| line.trim().strip_prefix("java.home = "))
            .expect("java prints its home");

        let class_path = build_dir.to_string_lossy().into_owned();
        Ok(Executable {
            bin: Path::new(home).join("bin/java"),
            args: vec!["-cp".to_owned(), class_path, self.stem().to_owned()],
        })
    }

    fn compile_c_sharp(&self, build_dir: &Path) -> Result<Executable, Skip> {
        let mut dotnet = host::program("dotnet")?;
        // With this directory as its only source of packages, the build needs no network.
        dotnet
            .args(["build", "--disable-build-servers", "--source", "."])
            .args(["--configuration", "Release", "--output", self.stem()])
            .arg(format!("-p:StartupObject={}", self.stem()))
            .env("DOTNET_CLI_TELEMETRY_OPTOUT", "1")
            .env("DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE", "1")
            .env("DOTNET_SYSTEM_GLOBALIZATION_INVARIANT", "1")
            .current_dir(build_dir);
        assert_success(&mut dotnet);

        Ok(Executable::new(build_dir.join(self.stem()).join("Node")))
    }

    fn interpreter_command(
        &self,
        name: &str,
        print_path_code: &str,
        build_dir: &Path,
    ) -> Result<Executable, Skip> {
        let flag = if name == "python3" { "-c" } else { "-e" };
        let output = host::program(name)?.args([flag, print_path_code]).capture();
        assert!(output.is_success(), "{name}: {output}");

        let file_name = self.file.rsplit('/').next().unwrap_or(self.file);
        let script = build_dir.join(file_name);
        Ok(Executable {
            bin: output.stdout.trim().into(),
            args: vec![script.to_string_lossy().into_owned()],
        })
    }
}

fn programs_dir() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/languages")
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
