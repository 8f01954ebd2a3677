//! Makes Python programs load `sitecustomize.py`, which loads the other files as it needs them.
//! The Node.js of a test command loads `node.cjs` from the same directory.
//!
//! The hook has no more privileges than the program, so its requests are untrusted.

use std::{fs, io};

use super::World;
use super::state::ThreadId;
use crate::aliases::HOOKS_ROOT;
use crate::model::runtimes::prepend_python_path;

const FILES: [(&str, &str); 7] = [
    ("sitecustomize.py", include_str!("sitecustomize.py")),
    ("bytecode.py", include_str!("bytecode.py")),
    ("runners.py", include_str!("runners.py")),
    ("debugger.py", include_str!("../debug/debugger.py")),
    ("switches.py", include_str!("../exploration/switches.py")),
    ("node.cjs", include_str!("node.cjs")),
    // Otherwise, the bytecode would be cached only without a sandbox.
    ("__pycache__", ""),
];

/// The limits on the records of tests that wait to be reported.
const MAX_PENDING_RECORDS: usize = 10_000;
const MAX_RECORD_BYTES: usize = 1000;

impl World {
    /// Makes a starting interpreter load the hook.
    pub(super) fn add_python_hook(&mut self, env: &mut Vec<Vec<u8>>) {
        let result = self.write_hooks();
        if self.failures.check_resources(result).is_some() {
            prepend_python_path(env, HOOKS_ROOT.as_bytes());
        }
    }

    /// Makes a starting Node.js load `node.cjs`, given the arguments that the tracer adds.
    pub(super) fn add_node_hook(&mut self, added_args: &mut Vec<Vec<u8>>) {
        let result = self.write_hooks();
        if self.failures.check_resources(result).is_some() {
            added_args.push(format!("--require={HOOKS_ROOT}/node.cjs").into());
        }
    }

    fn write_hooks(&mut self) -> io::Result<()> {
        if self.aliases().real_path(HOOKS_ROOT.as_bytes()).is_some() {
            return Ok(());
        }

        let dir = self
            .stub_directory()
            .ok_or(io::ErrorKind::NotFound)?
            .join("hooks");
        fs::create_dir(&dir)?;
        for (name, text) in FILES {
            fs::write(dir.join(name), text)?;
        }

        let mut aliases = self.aliases().clone();
        aliases.add_hooks(&dir);
        self.set_aliases(aliases);
        Ok(())
    }

    pub(super) fn on_test_record(&mut self, id: ThreadId, text: &str) {
        let node = self.node_index(id);
        let text = &text[..text.floor_char_boundary(MAX_RECORD_BYTES)];
        // A record starts with a process ID, a status and the name of a test.
        if let [_, status, name] = Vec::from_iter(text.split('\n').take(3))[..] {
            self.diagnostics
                .set_test_running(node, name, status == "running");
        }

        let records = &mut self.nodes[node].test_records;
        if records.len() < MAX_PENDING_RECORDS {
            records.push(text.to_owned());
        }
    }
}
