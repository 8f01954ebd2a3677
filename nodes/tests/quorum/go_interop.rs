//! Tests that the Go replica and client pass linting, behave like the Rust ones and interoperate
//! with them.

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::cluster::{Cluster, Program, RUST_CLIENT, RUST_REPLICA};
use crate::skip;

const PROGRAMS_DIR: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/programs/quorum-go");

/// Runs a Go tool in a program's directory and returns its stdout.
fn run_go_tool(program: &str, tool: &str, arguments: &[&str]) -> String {
    let mut command = Command::new(tool);
    command
        .args(arguments)
        .current_dir(Path::new(PROGRAMS_DIR).join(program));
    let output = command.output().expect("Go is installed");
    assert!(output.status.success(), "{program}: {output:?}");
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// Compiles the Go program in the subdirectory `program` of `PROGRAMS_DIR`.
fn build_program(program: &str) -> Program {
    let to = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("quorum-go-{program}"));
    let path = to.to_str().expect("UTF-8");
    run_go_tool(program, "go", &["build", "-o", path, "."]);
    Program::External(PathBuf::from(path))
}

/// Returns `true` and records the test as skipped if Go is not installed.
fn skip_without_go() -> bool {
    if Command::new("go").arg("version").output().is_ok() {
        return false;
    }
    skip::report("go is not installed");
    true
}

#[test]
fn replica_sources_are_identical() {
    let text = |peer| std::fs::read_to_string(format!("{PROGRAMS_DIR}/{peer}/main.go"));
    let [a, b, c] =
        ["peer0", "peer1", "peer2"].map(|peer| text(peer).expect("read the source file"));
    assert!(
        a == b && b == c,
        "copy nodes/programs/quorum-go/peer0/main.go to the others"
    );
}

#[test]
fn go_programs_pass_gofmt_and_vet() {
    if skip_without_go() {
        return;
    }
    for program in ["peer0", "peer1", "peer2", "client"] {
        assert_eq!(run_go_tool(program, "gofmt", &["-l", "."]), "", "{program}");
        run_go_tool(program, "go", &["vet", "."]);
    }
}

#[test]
fn go_programs_interoperate_with_rust() {
    if skip_without_go() {
        return;
    }
    let (replica, client) = (build_program("peer0"), build_program("client"));
    let go_replica = || replica.clone();
    let combinations = [
        [go_replica(), go_replica(), go_replica()],
        [go_replica(), RUST_REPLICA, go_replica()],
        [RUST_REPLICA, go_replica(), RUST_REPLICA],
    ];
    for (number, programs) in (0..).zip(combinations) {
        for client in [&client, &RUST_CLIENT] {
            let mut cluster = Cluster::new(&format!("quorum-go-{number}"));
            cluster.programs = programs.clone();
            (0..3).for_each(|at| cluster.start(at));
            assert_eq!(cluster.run_client(client), "k1=alpha\nk2=beta\n");
            // Keys and values that need escaping must round-trip between the two languages.
            assert_eq!(cluster.put(2, "a%2Fb", "\"x\" <\n").0, 200);
            for at in 0..3 {
                assert_eq!(cluster.get(at, "a%2Fb"), (200, "\"x\" <\n".into()));
                assert_eq!(cluster.get(at, "none").0, 404);
            }
            cluster.kill(0);
            assert_eq!(cluster.put(1, "k1", "second"), (200, "2-peer1".into()));
            cluster.kill(2);
            assert_eq!(cluster.get(1, "k1").0, 503);
            cluster.kill(1);
            // Each replica recovers its storage, even if the other implementation wrote it.
            cluster.programs.rotate_left(1);
            (0..2).for_each(|at| cluster.start(at));
            assert_eq!(cluster.get(0, "k1"), (200, "second".into()));
        }
    }
}
