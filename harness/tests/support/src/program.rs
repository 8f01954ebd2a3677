//! Test node programs, each in its own temporary directory.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use tempfile::TempDir;

use crate::{Skip, binary, host};

/// A node program and the temporary directory that holds it and its runs.
pub struct Program {
    dir: TempDir,
    /// The value of `--bin`.
    pub path: PathBuf,
    /// The arguments of the program.
    pub args: Vec<String>,
}

impl Program {
    /// Creates an executable file with the given name and contents.
    pub fn from_source(name: &str, text: &str) -> Self {
        let program = Self::missing(name);
        fs::write(&program.path, text).expect("failed to write the program");
        program.set_mode(0o755);
        program
    }

    /// Creates a program whose file does not exist.
    pub fn missing(name: &str) -> Self {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join(name);
        Self {
            dir,
            path,
            args: Vec::new(),
        }
    }

    /// Creates a program that runs the named reference node.
    pub fn reference(node: &str) -> Self {
        let mut program = Self::missing("unused");
        program.path = binary().into();
        program.args = vec!["node".to_owned(), node.to_owned()];
        program
    }

    /// Returns the program's temporary directory.
    pub fn dir(&self) -> &Path {
        self.dir.path()
    }

    /// Sets the permission bits of the program file.
    pub fn set_mode(&self, mode: u32) {
        fs::set_permissions(&self.path, fs::Permissions::from_mode(mode)).expect("permissions");
    }
}

/// The code at the start of every Python test node. The Python variable `count` is the number of
/// messages received so far, excluding `init`.
const PRELUDE: &str = r#"
import json, os, signal, sys, time
me, peers, count = None, [], 0

def write(text):
    sys.stdout.write(text)
    sys.stdout.flush()

def send(dest, body):
    write(json.dumps({"src": me, "dest": dest, "body": body}) + "\n")

def reply(m, body):
    send(m["src"], dict(body, in_reply_to=m["body"]["msg_id"]))

def echo(m):
    reply(m, {"type": "echo_ok", "echo": m["body"]["echo"]})

def on_init(m):
    reply(m, {"type": "init_ok"})
"#;

const MAIN_LOOP: &str = r#"
for line in sys.stdin:
    m = json.loads(line)
    if m["body"]["type"] == "init":
        me, peers = m["body"]["node_id"], m["body"]["node_ids"]
        on_init(m)
    else:
        count += 1
        on(m)
"#;

/// Creates a Python node that responds to `init` and passes other messages to the `on(m)` defined
/// in `functions`.
pub fn python_node(functions: &str) -> Result<Program, Skip> {
    python_script("node.py", &format!("{PRELUDE}\n{functions}\n{MAIN_LOOP}"))
}

/// Creates a Python program from `text`, adding only a shebang line.
pub fn python_script(name: &str, text: &str) -> Result<Program, Skip> {
    let interpreter = host::python()?;
    let source = format!("#!{interpreter}\n{text}");
    Ok(Program::from_source(name, &source))
}
