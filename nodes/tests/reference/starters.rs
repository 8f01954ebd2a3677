//! Generates and runs each starter whose toolchain is installed.

use std::io::{self, Write};
use std::path::PathBuf;
use std::process::{Command, Stdio};

use nodes::starters::{WorkloadDocs, find_language, write};
use serde_json::{Value, json};
use support::{host, require};

const MESSAGES: &str = r#"Answers with what was sent.
  request: {"type":"echo","echo":"hi"}
  reply:   {"type":"echo_ok","echo":"hi"}"#;
const DOCS: WorkloadDocs<'_> = WorkloadDocs {
    name: "echo",
    suite: "echo",
    is_workload: true,
    messages: MESSAGES,
    description: MESSAGES,
};

const INPUT: &str = concat!(
    r#"{"id":1,"src":"c0","dest":"n0","body":"#,
    r#"{"type":"init","msg_id":1,"node_id":"n0","node_ids":["n0","n1"]}}
{"id":2,"src":"c1","dest":"n0","body":{"type":"echo","msg_id":2,"echo":"hi"}}
{"id":3,"src":"n1","dest":"n0","body":{"type":"x_ok","in_reply_to":0}}
{"id":4,"src":"n1","dest":"n0","body":{"type":"gossip"}}

{"id":5,"src":"c1","dest":"n0","body":{"type":"echo","msg_id":7,"echo":"hi"}}
"#
);

/// A temporary directory, removed on drop.
struct TempDir(PathBuf);

impl TempDir {
    fn new(name: &str) -> Self {
        let name = format!("splitbrain-starter-{name}-{}", std::process::id());
        let dir = std::env::temp_dir().join(name);
        let _ = std::fs::remove_dir_all(&dir);
        Self(dir)
    }
}

impl Drop for TempDir {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.0);
    }
}

fn write_starter(name: &str) -> TempDir {
    let temp_dir = TempDir::new(name);
    let language = find_language(name).expect("a known language");
    let files = write(language, DOCS, &temp_dir.0).expect("failed to write the starter");
    assert!(files.iter().all(|file| file.is_file()));
    temp_dir
}

/// Sends `INPUT` to the node at `bin` and checks its output.
fn check_node(dir: &TempDir, bin: &str) {
    check_command(&mut Command::new(dir.0.join(bin)));
}

fn check_command(command: &mut Command) {
    let mut child = command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("failed to start the node");

    child
        .stdin
        .take()
        .expect("a pipe")
        .write_all(INPUT.as_bytes())
        .expect("failed to write to the node");
    let output = child.wait_with_output().expect("failed to wait");

    let log = String::from_utf8(output.stderr).expect("UTF-8");
    assert!(output.status.success(), "{log}");
    assert!(log.contains("Initialized n0, cluster: "), "{log}");

    let lines: Vec<Value> = String::from_utf8(output.stdout)
        .expect("UTF-8")
        .lines()
        .map(|line| serde_json::from_str(line).expect("JSON"))
        .collect();
    assert_eq!(
        lines.len(),
        3,
        "expected responses to init and two requests: {lines:?}"
    );

    let init_ok = json!({"src": "n0", "dest": "c0",
        "body": {"type": "init_ok", "in_reply_to": 1, "msg_id": 0}});
    assert_eq!(lines[0], init_ok);
    for (line, request_id) in [(&lines[1], 2), (&lines[2], 7)] {
        assert_eq!(line["dest"], "c1");
        assert_eq!(line["body"]["type"], "error");
        assert_eq!(line["body"]["code"], 10);
        assert_eq!(line["body"]["in_reply_to"], request_id);
        assert_eq!(line["body"]["text"], "this node does not know echo");
    }
}

#[test]
fn python_starter_handles_only_init() {
    require!(host::program("python3"));
    check_node(&write_starter("python"), "node.py");
}

#[test]
fn javascript_starter_handles_only_init() {
    require!(host::program("node"));
    check_node(&write_starter("javascript"), "node.mjs");
}

#[test]
fn go_starter_handles_only_init() {
    require!(host::program("go"));
    let dir = write_starter("go");
    build(&dir, "go", &["build", "-o", "node", "."]);
    check_node(&dir, "node");
}

#[test]
fn java_starter_handles_only_init() {
    require!(host::program("javac"));
    let dir = write_starter("java");
    build(&dir, "javac", &["Node.java"]);
    check_command(Command::new("java").arg("Node").current_dir(&dir.0));
}

#[test]
fn rust_starter_handles_only_init() {
    require!(host::program("cargo"));
    let dir = write_starter("rust");
    build(&dir, "cargo", &["build", "--offline"]);
    check_node(&dir, "target/debug/node");
}

fn build(dir: &TempDir, program: &str, args: &[&str]) {
    let status = Command::new(program)
        .args(args)
        .env_remove("CARGO_TARGET_DIR")
        .current_dir(&dir.0)
        .status();
    assert!(status.expect("failed to build").success());
}

#[test]
fn does_not_overwrite_existing_files() {
    let dir = write_starter("rust");
    let go = find_language("go").expect("a known language");
    let error = write(go, DOCS, &dir.0).expect_err("README.md");
    assert_eq!(error.kind(), io::ErrorKind::AlreadyExists);
    assert!(!dir.0.join("main.go").exists(), "nothing was written");
}
