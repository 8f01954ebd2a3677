//! Stops a replay at a chosen point, and hands the cluster to one of the user's tools.

use std::io;
use std::process::Command;

use checker::formatting::format_seconds;
use results::document::NodeStacks;
use results::quote::escape_and_truncate_end;
use results::run_dir::{JournalLine, JournalReader};
use vtime::{Debuggee, Runtime};
use workloads::Event;
use workloads::event::{MessageEvent, MessageEventKind};
use workloads::language::Language;
use workloads::scenario::Role;

use super::backend::VirtualBackend;
use super::gdb::InteractiveGdb;
use crate::os;
use crate::os::terminal;

/// Makes gdb stop before the crash of a Go program, which is no signal.
const GO_SETUP: [&str; 2] = [
    "-ex=break runtime.fatalpanic",
    "-ex=break runtime.fatalthrow",
];

/// The maximum length of a notice, which may quote a message.
const MAX_NOTICE_CHARS: usize = 300;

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
    /// The first failed test or uncaught exception of a task in Python, which starts at this time.
    Failure(u64),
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

/// Prints a line about the session to stderr.
pub(super) fn print_notice(text: &str) {
    terminal::eprintln(&escape_and_truncate_end(text, MAX_NOTICE_CHARS));
}

impl Session {
    /// Compares an event before the point with the original run.
    pub(super) fn on_event(&mut self, request: &mut Request, event: &Event, prompt_count: u64) {
        self.event_count += 1;
        let has_stopped = match request.point {
            Point::Failure(_) => prompt_count > 0 || self.is_over,
            _ => self.started.is_some(),
        };
        if has_stopped || matches!(event, Event::Invoke(_) | Event::Complete(_)) {
            return;
        }
        if !self.has_diverged {
            self.check_for_divergence(&mut request.recorded, event);
        }
        if let Event::Message(message) = event
            && request.point == Point::Message(message.id)
            && message.kind != MessageEventKind::Send
        {
            self.arrival = Some(message.clone());
        }
    }

    /// Warns if `event` is not the next line of the original journal.
    fn check_for_divergence(&mut self, journal: &mut JournalReader, event: &Event) {
        let is_same = match journal.next_line() {
            Ok(Some(line)) => JournalLine::is_line_of(line, self.event_count - 1, event),
            Ok(None) | Err(_) => false,
        };
        if !is_same {
            self.has_diverged = true;
            print_notice(&format!(
                "Warning: the replay diverged at {}, before the point, so what follows may differ \
                 from the run. `splitbrain replay` shows why.",
                format_seconds(event.time_ns())
            ));
        }
    }

    /// Starts the tool if the point is before `next_ns`, which is `u64::MAX` at the end of the run.
    pub(super) fn poll(
        &mut self,
        request: &Request,
        cluster: &mut VirtualBackend<'_>,
        next_ns: u64,
    ) {
        let has_run_ended = next_ns == u64::MAX;
        let due_ns = match request.point {
            Point::Time(time_ns) => (time_ns < next_ns).then_some(time_ns),
            Point::Failure(start_ns) => (start_ns <= next_ns
                && cluster.world.focus(request.node).is_some())
            .then_some(start_ns),
            Point::Message(_) => self.arrival.as_ref().map(|message| message.time_ns),
            Point::End => {
                let is_due = has_run_ended || cluster.world.crashed_node() == Some(request.node);
                is_due.then(|| cluster.world.now_ns())
            }
        };

        self.is_over |= cluster.world.has_user_quit();
        self.forward_interrupt(request.node, cluster);
        if self.started.is_some() || self.is_over {
            return;
        }

        let Some(due_ns) = due_ns else {
            return;
        };

        let needs_process = !matches!(request.tool, Some(Tool::Stacks | Tool::Shell));
        if needs_process && !has_run_ended && cluster.world.focus(request.node).is_none() {
            if !self.awaits_start {
                self.awaits_start = true;
                print_notice(&format!(
                    "{} is down at {}. Waiting for its next start.",
                    cluster.layout.ids[request.node],
                    format_seconds(due_ns)
                ));
            }
            return;
        }

        let stop_ns = if self.awaits_start {
            cluster.world.now_ns()
        } else {
            due_ns
        };
        self.stop_at(stop_ns, request, cluster);
    }

    /// Announces the stop, and starts the tool.
    fn stop_at(&mut self, stop_ns: u64, request: &Request, cluster: &mut VirtualBackend<'_>) {
        let time = format_seconds(stop_ns);
        let notice = match &self.arrival {
            Some(message) => format!("Stopped at {time}, as {message}: {}", message.body),
            None if matches!(request.point, Point::Failure(_)) => {
                format!("{} starts at {time}", cluster.layout.ids[request.node])
            }
            None => format!("Stopped at {time}"),
        };
        print_notice(&notice);

        self.started = Some(self.start_tool(request, cluster));
        for stacks in &mut self.stacks {
            stacks.time = stop_ns;
        }

        let has_debugger = matches!(self.started, Some(Ok(Tool::Gdb | Tool::Pdb)));
        self.is_over = cluster.world.has_user_quit() || !has_debugger;
    }

    /// Stops a running Python program after Ctrl-C. At the prompt, Ctrl-C only discards the line.
    fn forward_interrupt(&mut self, node: usize, cluster: &mut VirtualBackend<'_>) {
        let prompt_count = cluster.world.pdb_prompt_count();
        let was_at_prompt = prompt_count != self.pdb_prompt_count;
        self.pdb_prompt_count = prompt_count;

        let is_interrupted = os::take_interrupt();
        if is_interrupted
            && self.gdb.is_none()
            && !was_at_prompt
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
        let node = request.node;
        let id = &cluster.layout.ids[node];
        let debuggee = cluster.world.focus(node);
        let runtime = match cluster.sandboxes[node].program.language() {
            // The interpreter may be behind a launcher that has yet to run.
            Some(Language::Python) => Some(Runtime::Python),
            _ if matches!(request.point, Point::Failure(_)) => Some(Runtime::Python),
            _ => debuggee.as_ref().map(|debuggee| debuggee.runtime),
        };

        let default_tool = match runtime {
            Some(Runtime::Python) if request.point != Point::End => Tool::Pdb,
            Some(Runtime::Native | Runtime::Go) => Tool::Gdb,
            _ => Tool::Stacks,
        };
        let tool = request.tool.unwrap_or(default_tool);

        match (tool, debuggee) {
            (Tool::Shell, _) => run_shell(node, cluster)?,
            (Tool::Stacks, debuggee) if debuggee.is_some() || !request.is_node_chosen => {
                self.collect_stacks(request, cluster);
            }
            (Tool::Gdb, Some(debuggee)) => self.start_gdb(node, &debuggee, cluster)?,
            (Tool::Pdb, Some(_)) if runtime == Some(Runtime::Python) => {
                self.start_pdb(request, cluster);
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

    /// Takes the stacks of the requested node, and then of all others unless the user chose it.
    fn collect_stacks(&mut self, request: &Request, cluster: &mut VirtualBackend<'_>) {
        let mut nodes = vec![request.node];
        if !request.is_node_chosen {
            nodes.extend((0..cluster.layout.ids.len()).filter(|node| *node != request.node));
        }

        for node in nodes {
            if let Some(stacks) = cluster.take_stacks(node, true) {
                self.stacks.push(stacks);
            }
        }
    }

    /// Starts an interactive gdb, and attaches it to `node`.
    fn start_gdb(
        &mut self,
        node: usize,
        debuggee: &Debuggee,
        cluster: &mut VirtualBackend<'_>,
    ) -> io::Result<()> {
        let (mut command, socket) = cluster.gdb_command(node, debuggee, "")?;
        if debuggee.runtime == Runtime::Go {
            command.args(GO_SETUP);
        }

        let id = &cluster.layout.ids[node];
        let files = cluster.work_dir(node).display();
        print_notice(&format!(
            "Debugging {id}. Try `break FILE:LINE`, then `continue`. Files: {files}"
        ));

        self.gdb = Some(InteractiveGdb::spawn(command)?);
        cluster.world.attach_gdb(socket);
        Ok(())
    }

    /// Starts pdb in the node, and passes it the message that has just arrived there, if any.
    fn start_pdb(&self, request: &Request, cluster: &mut VirtualBackend<'_>) {
        let node = request.node;
        let id = cluster.layout.ids[node].as_str();
        let files = cluster.work_dir(node).display();
        print_notice(&format!("Debugging {id}. Files: {files}"));
        os::catch_interrupts();

        cluster.world.stop_at_failures(node);
        if let Point::Failure(_) = request.point {
            return;
        }

        let reads_json = cluster.layout.processes[node].role == Role::Node;
        if let Some(message) = &self.arrival
            && reads_json
            && &*message.dest == id
            && message.kind == MessageEventKind::Deliver
        {
            cluster.world.start_pdb(message.body.get());
        } else if self.arrival.is_none() && !reads_json {
            cluster.world.start_pdb("now");
        } else {
            cluster.world.start_pdb("null");
        }
    }
}

/// Runs the user's shell in the working directory of `node`, and waits for it to exit.
fn run_shell(node: usize, cluster: &VirtualBackend<'_>) -> io::Result<()> {
    let id = &cluster.layout.ids[node];
    print_notice(&format!(
        "This shell is in the working directory of {id}. Leave it with `exit`."
    ));

    let mut shell = Command::new(std::env::var_os("SHELL").unwrap_or("sh".into()));
    shell.current_dir(cluster.work_dir(node));
    os::spawn_in_foreground(&mut shell)?.wait()?;
    Ok(())
}
