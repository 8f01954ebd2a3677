//! Stops a replay at a chosen point, and hands the cluster to one of the user's tools.

use std::io;
use std::process::Command;

use checker::formatting::format_seconds;
use results::document::NodeStacks;
use results::quote::escape_and_truncate_end;
use results::run_dir::{JournalLine, JournalReader};
use vtime::Runtime;
use workloads::Event;
use workloads::event::{Language, MessageEvent, MessageEventKind};
use workloads::scenario::Role;

use super::backend::VirtualBackend;
use super::gdb::InteractiveGdb;
use crate::{os, terminal};

/// Makes gdb stop before the crash of a Go program, which is no signal.
const GO_SETUP: [&str; 2] = [
    "-ex=break runtime.fatalpanic",
    "-ex=break runtime.fatalthrow",
];

/// A tool for a stopped cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Tool {
    /// The debugger for C, C++, Go and Rust.
    Gdb,
    /// The debugger for Python.
    Pdb,
    /// Print the stacks of every process.
    Stacks,
    /// A shell in the node's working directory.
    Shell,
}

/// The moment at which a replay stops.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Point {
    /// This many nanoseconds after the start.
    Time(u64),
    /// The arrival of the message with this ID, before its recipient runs.
    Message(u64),
    /// The first crash of the node, or else the end of the run.
    End,
}

/// The stopping point, process and tool of a debugging session.
pub(crate) struct Request {
    pub(crate) point: Point,
    /// The index of the process to debug.
    pub(crate) node: usize,
    /// `None` selects the tool by the runtime of that process.
    pub(crate) tool: Option<Tool>,
    /// Whether the tool `stacks` is limited to that process.
    pub(crate) is_node_chosen: bool,
    /// The journal of the original run.
    pub(crate) recorded: JournalReader,
}

/// The progress and the results of a request.
#[derive(Default)]
pub(crate) struct Session {
    /// The tool, once the point has been reached, or the reason why it could not start.
    pub(crate) started: Option<io::Result<Tool>>,
    pub(crate) stacks: Vec<NodeStacks>,
    pub(crate) gdb: Option<InteractiveGdb>,
    pub(crate) pdb_prompt_count: u64,
    /// Whether the run is no longer needed.
    pub(crate) is_over: bool,
    event_count: u64,
    has_diverged: bool,
    /// Whether the process was down at the point, so that the debugger waits for its next start.
    awaits_start: bool,
    arrival: Option<MessageEvent>,
}

pub(super) fn say(text: &str) {
    terminal::eprintln(&escape_and_truncate_end(text, 300));
}

impl Session {
    /// Compares an event before the point with the original run.
    pub(super) fn on_event(&mut self, request: &mut Request, event: &Event) {
        self.event_count += 1;
        if self.started.is_some() || matches!(event, Event::Invoke(_) | Event::Complete(_)) {
            return;
        }
        let is_same = |line| JournalLine::is_line_of(line, self.event_count - 1, event);
        if !self.has_diverged
            && !request
                .recorded
                .next_line()
                .ok()
                .flatten()
                .is_some_and(is_same)
        {
            self.has_diverged = true;
            say(&format!(
                "Warning: the replay diverged at {}, before the point, so what follows may differ \
                 from the run. `splitbrain replay` shows why.",
                format_seconds(event.time_ns())
            ));
        }
        if let Event::Message(it) = event
            && request.point == Point::Message(it.id)
            && it.kind != MessageEventKind::Send
        {
            self.arrival = Some(it.clone());
        }
    }

    /// Starts the tool if the point is before `next_ns`, which is `u64::MAX` at the end of the run.
    pub(super) fn poll(
        &mut self,
        request: &Request,
        cluster: &mut VirtualBackend<'_>,
        next_ns: u64,
    ) {
        let due_ns = match request.point {
            Point::Time(ns) => (ns < next_ns).then_some(ns),
            Point::Message(_) => self.arrival.as_ref().map(|it| it.time_ns),
            Point::End => (next_ns == u64::MAX
                || cluster.world.crashed_node() == Some(request.node))
            .then(|| cluster.world.now_ns()),
        };
        self.is_over |= cluster.world.has_user_quit();
        self.forward_interrupt(request.node, cluster);
        if let Some(ns) = due_ns.filter(|_| self.started.is_none() && !self.is_over) {
            let needs_process = !matches!(request.tool, Some(Tool::Stacks | Tool::Shell));
            if needs_process && next_ns != u64::MAX && cluster.world.focus(request.node).is_none() {
                if !std::mem::replace(&mut self.awaits_start, true) {
                    say(&format!(
                        "{} is down at {}. Waiting for its next start.",
                        cluster.layout.ids[request.node],
                        format_seconds(ns)
                    ));
                }
                return;
            }
            let ns = if self.awaits_start {
                cluster.world.now_ns()
            } else {
                ns
            };
            let arrival = self
                .arrival
                .as_ref()
                .map(|it| format!(", as {it}: {}", it.body));
            say(&format!(
                "Stopped at {}{}",
                format_seconds(ns),
                arrival.unwrap_or_default()
            ));
            self.started = Some(self.start_tool(request, cluster));
            self.stacks.iter_mut().for_each(|it| it.time = ns);
            self.is_over = cluster.world.has_user_quit()
                || !matches!(self.started, Some(Ok(Tool::Gdb | Tool::Pdb)));
        }
    }

    /// Stops a running Python program after Ctrl-C. At the prompt, Ctrl-C only discards the line.
    fn forward_interrupt(&mut self, node: usize, cluster: &mut VirtualBackend<'_>) {
        let old_count =
            std::mem::replace(&mut self.pdb_prompt_count, cluster.world.pdb_prompt_count());
        if os::take_interrupt()
            && self.gdb.is_none()
            && old_count == self.pdb_prompt_count
            && cluster.world.focus(node).is_some()
        {
            cluster.world.start_pdb("null");
        }
    }

    fn start_tool(
        &mut self,
        request: &Request,
        cluster: &mut VirtualBackend<'_>,
    ) -> io::Result<Tool> {
        let (id, debuggee) = (
            &cluster.layout.ids[request.node],
            cluster.world.focus(request.node),
        );
        let runtime = match cluster.sandboxes[request.node].program.language() {
            // The interpreter may be behind a launcher that has yet to run.
            Some(Language::Python) => Some(Runtime::Python),
            _ => debuggee.as_ref().map(|it| it.runtime),
        };
        let tool = request.tool.unwrap_or(match runtime {
            Some(Runtime::Python) if request.point != Point::End => Tool::Pdb,
            Some(Runtime::Native | Runtime::Go) => Tool::Gdb,
            _ => Tool::Stacks,
        });
        let files = cluster
            .work_dirs
            .directory(cluster.layout.processes[request.node].host);
        match (tool, debuggee) {
            (Tool::Shell, _) => {
                say(&format!(
                    "This shell is in the working directory of {id}. Leave it with `exit`."
                ));
                let mut shell = Command::new(std::env::var_os("SHELL").unwrap_or("sh".into()));
                os::spawn_in_foreground(shell.current_dir(files))?.wait()?;
            }
            (Tool::Stacks, found) if found.is_some() || !request.is_node_chosen => {
                let others = (0..cluster.node_count())
                    .filter(|it| *it != request.node && !request.is_node_chosen);
                self.stacks.extend(
                    [request.node]
                        .into_iter()
                        .chain(others)
                        .filter_map(|it| cluster.take_stacks(it, true)),
                );
            }
            (Tool::Gdb, Some(debuggee)) => {
                let (mut command, socket) = cluster.gdb_command(request.node, &debuggee, "")?;
                if debuggee.runtime == Runtime::Go {
                    command.args(GO_SETUP);
                }
                say(&format!(
                    "Debugging {id}. Try `break FILE:LINE`, then `continue`. Files: {}",
                    files.display()
                ));
                self.gdb = Some(InteractiveGdb::spawn(command)?);
                cluster.world.attach_gdb(socket);
            }
            (Tool::Pdb, Some(_)) if runtime == Some(Runtime::Python) => {
                say(&format!("Debugging {id}. Files: {}", files.display()));
                os::catch_interrupts();
                let reads_json = cluster.layout.processes[request.node].role == Role::Node;
                let message = self.arrival.as_ref().filter(|it| {
                    reads_json && *it.dest == **id && it.kind == MessageEventKind::Deliver
                });
                cluster
                    .world
                    .start_pdb(message.map_or("null", |it| it.body.get()));
            }
            (_, Some(_)) => {
                return Err(io::Error::other(format!(
                    "pdb needs Python, which {id} does not run"
                )));
            }
            (_, None) => {
                return Err(io::Error::other(format!(
                    "{id} is not running at this point"
                )));
            }
        }
        Ok(tool)
    }
}
