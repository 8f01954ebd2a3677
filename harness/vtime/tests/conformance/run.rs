//! Helpers that compile the programs in `programs/` and run them in a world.

use std::env::consts::ARCH;
use std::ffi::CString;
use std::path::{Path, PathBuf};
use std::process;
use std::sync::{Mutex, MutexGuard, PoisonError};

use support::{Skip, host, require};
use tempfile::TempDir;
use vtime::{Command, Event, EventKind, ExitStatus, Progress, SchedulingPolicy, Settings, World};

/// Virtual time limit for a test program: two hours.
pub(crate) const MAX_DURATION_NS: u64 = 7_200_000_000_000;

/// Number of `Progress::Unfinished` results after which a world is considered hung. This is about
/// 30 seconds of real time.
const MAX_UNFINISHED_RUNS: u32 = 600;

/// Nanoseconds per millisecond.
pub(crate) const NS_PER_MS: u64 = 1_000_000;

/// Keeps the other tests of this process waiting until this one ends. A child that they fork can
/// hold the sockets of this test's world open until its `exec`. Only `cargo test` shares a process.
pub(crate) fn take_turn() {
    static TURN: Mutex<()> = Mutex::new(());
    thread_local! {
        static GUARD: MutexGuard<'static, ()> = TURN.lock().unwrap_or_else(PoisonError::into_inner);
    }
    GUARD.with(|_| ());
}

/// A compiled test program in its own temporary directory.
pub(crate) struct Program {
    directory: TempDir,
}

impl Program {
    /// Compiles `programs/NAME.c`. Requires a C compiler and virtual time.
    pub(crate) fn compile(name: &str) -> Result<Self, Skip> {
        let headers = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/arch");
        Self::build("cc", |cc, executable| {
            cc.args(["-O1", "-w", "-pthread", "-I"])
                .arg(headers.join(ARCH))
                .arg("-o")
                .arg(executable)
                .arg(programs_dir().join(format!("{name}.c")))
                .arg("-lrt");
        })
    }

    /// Compiles `programs/NAME.go`. Requires Go and virtual time.
    pub(crate) fn compile_go(name: &str) -> Result<Self, Skip> {
        Self::build("go", |go, executable| {
            go.args(["build", "-o"])
                .arg(executable)
                .arg(programs_dir().join(format!("{name}.go")));
        })
    }

    fn build(
        compiler: &str,
        add_args: impl FnOnce(&mut process::Command, &Path),
    ) -> Result<Self, Skip> {
        take_turn();
        host::virtual_time()?;

        let directory = tempfile::tempdir().expect("a directory");
        let mut command = host::program(compiler)?;
        add_args(&mut command, &directory.path().join("program"));
        let output = command.output().expect("failed to run the compiler");
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "{stderr}");
        Ok(Self { directory })
    }

    /// Removes a file from the program's directory, if it exists.
    pub(crate) fn remove_file(&self, file: &str) {
        let path = self.directory.path().join(file);
        if path.exists() {
            std::fs::remove_file(path).expect("the file can be removed");
        }
    }

    /// Returns a command that runs the program in its directory with `args`.
    pub(crate) fn command(&self, args: &[&str]) -> Command {
        let path = self.directory.path().join("program");
        let mut command = command(&path.to_string_lossy(), args);
        command.directory = self.directory.path().to_owned();
        command
    }
}

/// Returns a command that runs the executable at `path` with `args`.
pub(crate) fn command(path: &str, args: &[&str]) -> Command {
    let c_string = |text: &str| CString::new(text).expect("the string has no NUL bytes");
    let mut argv = vec![c_string(path)];
    argv.extend(args.iter().copied().map(c_string));
    Command {
        program: c_string(path),
        args: argv,
        env: vec![c_string("PATH=/usr/bin:/bin")],
        directory: "/".into(),
        stderr: None,
        sandbox: None,
        root: None,
        shm_parent: None,
    }
}

fn programs_dir() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/conformance/programs")
}

/// Returns the expected output of a program, from `programs/NAME.txt`.
pub(crate) fn expected_stdout(name: &str) -> String {
    std::fs::read_to_string(programs_dir().join(format!("{name}.txt")))
        .expect("the expected output exists")
}

/// The events and diagnostics of one run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RunOutput {
    pub(crate) events: Vec<Event>,
    /// Messages of the diagnostics about nodes. Diagnostics about limitations of the host are
    /// excluded.
    pub(crate) diagnostics: Vec<String>,
    /// Whether any of those diagnostics is a source of nondeterminism.
    pub(crate) is_nondeterministic: bool,
}

impl RunOutput {
    /// Returns everything that a node wrote to stdout.
    pub(crate) fn stdout(&self, node: usize) -> String {
        let mut text = String::new();
        for event in &self.events {
            if event.node == node
                && let EventKind::Stdout(bytes) = &event.kind
            {
                text += &String::from_utf8_lossy(bytes);
            }
        }
        text
    }

    /// Returns the exit time in milliseconds and the exit status of a node's main process. The time
    /// is rounded down, because C libraries differ by a few microseconds in the clock reads that
    /// they make at startup.
    pub(crate) fn exit_time_and_status(&self, node: usize) -> Option<(u64, ExitStatus)> {
        for event in &self.events {
            if event.node == node
                && let EventKind::Exited(status) = event.kind
            {
                return Some((event.time_ns / NS_PER_MS, status));
            }
        }
        None
    }

    /// Returns the exit status of a node's main process.
    pub(crate) fn exit_status(&self, node: usize) -> Option<ExitStatus> {
        let (_, status) = self.exit_time_and_status(node)?;
        Some(status)
    }
}

/// Creates a world and starts one node for each command.
pub(crate) fn start_world(settings: &Settings, nodes: &[Command]) -> World {
    let mut world = World::new(settings.clone(), nodes.len()).expect("virtual time");
    for (node, command) in nodes.iter().enumerate() {
        world.start(node, command).expect("the node starts");
    }
    world
}

/// Runs the world until it is quiescent and no timer is due by `end_ns`. Then advances the clock to
/// `end_ns` if that is below `MAX_DURATION_NS`.
pub(crate) fn run_until(world: &mut World, events: &mut Vec<Event>, end_ns: u64) {
    let mut unfinished = 0;
    loop {
        while world.run(events) == Progress::Unfinished {
            unfinished += 1;
            assert!(
                unfinished < MAX_UNFINISHED_RUNS,
                "the world hangs: {:?}",
                events.last()
            );
        }
        match world.next_deadline_ns() {
            Some(deadline_ns) if deadline_ns <= end_ns => world.advance_to(deadline_ns),
            _ => break,
        }
    }

    if end_ns < MAX_DURATION_NS {
        world.advance_to(end_ns);
    }
}

/// Combines `events` with the world's diagnostics about nodes.
pub(crate) fn collect_output(world: &World, events: Vec<Event>) -> RunOutput {
    let mut output = RunOutput {
        events,
        diagnostics: Vec::new(),
        is_nondeterministic: false,
    };
    for diagnostic in world.diagnostics().iter() {
        if diagnostic.node.is_some() {
            output.is_nondeterministic |= diagnostic.impact == vtime::Impact::Nondeterminism;
            output.diagnostics.push(diagnostic.message);
        }
    }
    output
}

/// Runs a command to completion twice as the only node, and asserts that the runs are identical.
pub(crate) fn run_twice(settings: &Settings, command: &Command) -> RunOutput {
    let run_once = || {
        let mut world = start_world(settings, std::slice::from_ref(command));
        let mut events = Vec::new();
        run_until(&mut world, &mut events, MAX_DURATION_NS);
        collect_output(&world, events)
    };

    let first = run_once();
    let second = run_once();
    assert_eq!(first, second, "two runs differ");
    first
}

/// Runs a program with the default settings, with `force_injected_polls` and with two random
/// schedules, and asserts that the results agree. Returns the output under the default settings.
pub(crate) fn run_in_all_modes(name: &str, args: &[&str]) -> Result<RunOutput, Skip> {
    let program = Program::compile(name)?;
    let command = program.command(args);
    let output = run_twice(&Settings::default(), &command);

    let injected = Settings {
        force_injected_polls: true,
        ..Settings::default()
    };
    assert_eq!(
        run_twice(&injected, &command),
        output,
        "with injected polls"
    );

    for seed in 1..=2 {
        let schedule = SchedulingPolicy::Explore {
            seed,
            yield_one_in: 4,
        };
        let settings = Settings {
            schedule,
            ..Settings::default()
        };
        let explored = run_twice(&settings, &command);
        assert_eq!(explored.stdout(0), output.stdout(0), "schedule {seed}");
        assert_eq!(
            explored.exit_status(0),
            output.exit_status(0),
            "schedule {seed}"
        );
        assert_eq!(explored.diagnostics, output.diagnostics, "schedule {seed}");

        // Stalls change the measured times, but must neither break a program nor its replay.
        let stalling = Settings {
            stall_budget_ns: Some(0),
            ..settings
        };
        assert_eq!(
            run_twice(&stalling, &command).exit_status(0),
            output.exit_status(0),
            "stalls {seed}"
        );
    }
    Ok(output)
}

/// Asserts that a program writes its expected output in all modes, exits with code 0 and causes no
/// nondeterminism.
pub(crate) fn assert_conforms(name: &str) {
    let output = require!(run_in_all_modes(name, &[]));
    assert_eq!(output.stdout(0), expected_stdout(name), "{output:?}");
    assert_eq!(output.exit_status(0), Some(ExitStatus::Code(0)));
    assert!(!output.is_nondeterministic, "{:?}", output.diagnostics);
}
