//! Takes the stack traces of a node, from its runtime or with gdb.

use std::io::{self, Read, Seek};
use std::time::Duration;

use checker::report::{Anomaly, AnomalyKind, CheckResult};
use results::document::NodeStacks;
use results::quote::escape_and_truncate_middle;
use vtime::{Debuggee, Runtime};

use super::backend::VirtualBackend;
use super::gdb::kill_group;
use crate::program::diagnose::parse_stack_dump;
use crate::program::sandbox_policy::is_installed;

/// The time for which gdb may be silent while it unwinds, and the limit on its CPU time.
const UNWIND_TIMEOUT_S: u64 = 30;
const MAX_OUTPUT_BYTES: u64 = 4 << 20;
/// The maximum length of gdb's output in a note.
const MAX_QUOTE_CHARS: usize = 200;

/// Returns the first anomaly that shows that a node was silent for too long.
pub(crate) fn find_hang(checks: &[CheckResult]) -> Option<&Anomaly> {
    checks
        .iter()
        .flat_map(|check| &check.anomalies)
        .find(|anomaly| is_hang(anomaly))
}

fn is_hang(anomaly: &Anomaly) -> bool {
    use AnomalyKind::{
        EndlessLoop, NeverReady, NoAnswer, NoInitOk, NoSetupOk, Stuck, TimedOut, Unavailable,
    };

    match anomaly.kind {
        // These are also reported for responses with an error.
        NoAnswer | Unavailable => anomaly.messages.len() < 2 * anomaly.ops.len(),
        Stuck | EndlessLoop | NoInitOk | NoSetupOk | NeverReady | TimedOut => true,
        _ => false,
    }
}

/// Explains why `dump`, the output of gdb or of the runtime, has no stacks.
fn explain_missing_stacks(runtime: Runtime, dump: &str) -> String {
    match runtime {
        Runtime::Node => {
            "Node.js printed no stack. It has none while it awaits a promise or input.".to_owned()
        }
        Runtime::Native => format!(
            "gdb printed no stacks: {}",
            escape_and_truncate_middle(dump.trim(), MAX_QUOTE_CHARS)
        ),
        _ => "The runtime printed no stacks.".to_owned(),
    }
}

impl VirtualBackend<'_> {
    /// Returns the stacks of a node, or `None` if it is down. This may kill it, unless it has just
    /// crashed. gdb takes a while, so code without line numbers is unwound only if `is_thorough`.
    pub(super) fn take_stacks(&mut self, node: usize, is_thorough: bool) -> Option<NodeStacks> {
        let debuggee = self.world.focus(node)?;
        let time = self.world.now_ns();
        let runtime = if self.world.crashed_node() == Some(node) {
            Runtime::Native
        } else {
            debuggee.runtime
        };

        let lacks_lines = runtime == Runtime::Native && !debuggee.has_lines;
        let dump = if runtime != Runtime::Native {
            Ok(self.world.dump_stacks(runtime))
        } else if debuggee.has_lines || is_thorough {
            self.unwind(node, &debuggee)
        } else if is_installed(&debuggee.executable) || debuggee.executable.ends_with("splitbrain")
        {
            // The advice to compile with -g applies only to the user's own programs.
            return None;
        } else {
            Ok(String::new())
        };

        let threads = parse_stack_dump(dump.as_deref().unwrap_or(""), runtime, &debuggee.threads);
        let note = match dump {
            Err(error) => Some(format!("Native code could not be unwound: {error}.")),
            Ok(_) if lacks_lines => {
                Some("The executable has no debug information. Compile it with -g.".to_owned())
            }
            Ok(dump) if threads.is_empty() => Some(explain_missing_stacks(runtime, &dump)),
            Ok(_) => None,
        };

        Some(NodeStacks {
            node: self.layout.ids[node].clone(),
            time,
            threads,
            note,
        })
    }

    /// Returns the backtraces that gdb prints.
    fn unwind(&mut self, node: usize, debuggee: &Debuggee) -> io::Result<String> {
        let (mut command, socket) =
            self.gdb_command(node, debuggee, &format!("ulimit -t {UNWIND_TIMEOUT_S};"))?;
        command.arg("-batch");
        for line in [
            "set print frame-arguments presence",
            "set filename-display absolute",
            "thread apply all -c backtrace 60",
            // This flushes the output.
            "echo \\n",
        ] {
            command.args(["-ex", line]);
        }

        let mut output = tempfile::tempfile()?;
        command.stdout(output.try_clone()?);
        socket.set_read_timeout(Some(Duration::from_secs(UNWIND_TIMEOUT_S)))?;

        let mut child = command.spawn()?;
        // Close this process's copy of gdb's end of the socket, so that gdb's exit is noticed.
        drop(command);
        self.world.attach_gdb(socket);

        // gdb has printed everything before it detaches, and may have exited.
        kill_group(&child);
        child.wait()?;
        output.rewind()?;
        io::read_to_string(output.take(MAX_OUTPUT_BYTES))
    }
}
