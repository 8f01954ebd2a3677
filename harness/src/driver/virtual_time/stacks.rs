//! Takes the stack traces of a node, from its runtime or with gdb.

use std::io::{self, Read, Seek};
use std::time::Duration;

use checker::report::{Anomaly, AnomalyKind, CheckResult};
use results::document::NodeStacks;
use results::quote::escape_and_truncate_middle;
use vtime::{Debuggee, Runtime};

use super::backend::VirtualBackend;
use super::gdb::kill_group;
use crate::diagnose::parse_stack_dump;
use crate::sandbox_policy::is_installed;

/// The time for which gdb may be silent while it unwinds, and the limit on its CPU time.
const UNWIND_TIMEOUT_S: u64 = 30;
const MAX_OUTPUT_BYTES: u64 = 4 << 20;

/// Returns the first anomaly that shows that a node was silent for too long.
pub(crate) fn find_hang(checks: &[CheckResult]) -> Option<&Anomaly> {
    use AnomalyKind::{
        EndlessLoop, NeverReady, NoAnswer, NoInitOk, NoSetupOk, Stuck, TimedOut, Unavailable,
    };
    checks
        .iter()
        .flat_map(|it| &it.anomalies)
        .find(|it| match it.kind {
            // These are also reported for responses with an error.
            NoAnswer | Unavailable => it.messages.len() < 2 * it.ops.len(),
            kind => [
                Stuck,
                EndlessLoop,
                NoInitOk,
                NoSetupOk,
                NeverReady,
                TimedOut,
            ]
            .contains(&kind),
        })
}

impl VirtualBackend<'_> {
    /// Returns the stacks of a node, or `None` if it is down. This may kill it, unless it has just
    /// crashed. gdb takes a while, so code without line numbers is unwound only if `is_thorough`.
    pub(super) fn take_stacks(&mut self, node: usize, is_thorough: bool) -> Option<NodeStacks> {
        let (debuggee, time) = (self.world.focus(node)?, self.world.now_ns());
        let runtime = if self.world.crashed_node() == Some(node) {
            Runtime::Native
        } else {
            debuggee.runtime
        };
        let lacks_lines = runtime == Runtime::Native && !debuggee.has_lines;
        let text = match runtime {
            _ if lacks_lines && !is_thorough => {
                let is_own = !is_installed(&debuggee.executable)
                    && !debuggee.executable.ends_with("splitbrain");
                Ok(is_own.then(String::new)?)
            }
            Runtime::Native => self.unwind(node, &debuggee),
            _ => Ok(self.world.dump_stacks(runtime)),
        };
        let threads = parse_stack_dump(text.as_deref().unwrap_or(""), runtime, &debuggee.threads);
        let note = match text {
            Err(error) => Some(format!("Native code could not be unwound: {error}.")),
            _ if lacks_lines => {
                Some("The executable has no debug information. Compile it with -g.".to_owned())
            }
            _ if !threads.is_empty() => None,
            _ if runtime == Runtime::Node => Some(
                "Node.js printed no stack. It has none while it awaits a promise or input."
                    .to_owned(),
            ),
            Ok(text) if runtime == Runtime::Native => Some(format!(
                "gdb printed no stacks: {}",
                escape_and_truncate_middle(text.trim(), 200)
            )),
            _ => Some("The runtime printed no stacks.".to_owned()),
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
        let mut child = { command }.spawn()?;
        self.world.attach_gdb(socket);
        // gdb has printed everything before it detaches, and may have exited.
        kill_group(&child);
        child.wait()?;
        output.rewind()?;
        io::read_to_string(output.take(MAX_OUTPUT_BYTES))
    }
}
