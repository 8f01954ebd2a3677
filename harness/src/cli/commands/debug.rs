//! `splitbrain debug`: replays a run up to a point, and opens a debugger there.

use std::path::PathBuf;

use clap::Args;
use results::Exit;
use results::render::render_stacks;

use super::log::{find_name, parse_time_ns};
use crate::batch::executor::{Executor, LimitFlags};
use crate::batch::rerun::debug::{RunEvents, debug};
use crate::cli::flags::rerun_program::RerunProgram;
use crate::cli::output::Output;
use crate::cli::{FatalError, store};
use crate::driver::virtual_time::debugger::{Request, Tool};
use crate::run::recorded_run::RecordedRun;

/// The default of `--wall-limit`, which also counts the time at a prompt.
const WALL_LIMIT_S: u64 = 7 * 24 * 3600;

/// Arguments for `splitbrain debug`.
#[derive(Debug, Args)]
pub(crate) struct DebugArgs {
    /// The run to debug [default: runs/latest]
    ///
    /// By default, the replay stops at the node and the request of its first anomaly.
    run: Option<PathBuf>,

    /// Stop when the request of op N arrives.
    #[arg(long, value_name = "N", group = "point")]
    op: Option<u64>,

    /// Stop when this message arrives, or before it is sent if it reaches no process.
    #[arg(long, value_name = "ID", group = "point")]
    message: Option<u64>,

    /// Stop at this virtual time, in seconds.
    #[arg(long, value_name = "S", group = "point", value_parser = parse_time_ns)]
    at: Option<u64>,

    /// The process to debug, such as n1.
    #[arg(long, value_name = "ID")]
    node: Option<String>,

    /// The tool [default: the debugger for the language, or else stacks]
    #[arg(long, value_enum, value_name = "TOOL")]
    with: Option<Tool>,

    #[command(flatten)]
    program: RerunProgram,

    /// Time limits and sandbox options.
    #[command(flatten)]
    pub(crate) limits: LimitFlags,
}

impl DebugArgs {
    fn to_request(&self, recorded: &RecordedRun) -> Result<Request, FatalError> {
        let (events, ids) = (RunEvents::read(recorded)?, &recorded.plan.layout.ids);
        let first = events.at_anomaly(matches!(self.with, Some(Tool::Stacks | Tool::Shell)));
        let place = match (self.op, self.message, self.at) {
            (Some(number), ..) => events.at_op(number)?,
            (_, Some(id), _) => events.at_message(id)?,
            (.., Some(ns)) => events.at_time(ns)?,
            _ => first.clone(),
        };
        let node = match &self.node {
            Some(name) => find_name(name, ids)?,
            None => [place.process, first.process]
                .iter()
                .flatten()
                .find_map(|it| find_name(it, ids).ok())
                .unwrap_or(0),
        };
        Ok(Request {
            point: place.point,
            node,
            tool: self.with,
            is_node_chosen: self.node.is_some(),
            recorded: recorded.directory.read_journal()?,
        })
    }
}

/// Runs `splitbrain debug`.
pub(crate) fn run(args: &DebugArgs, output: &Output) -> Result<Exit, FatalError> {
    let run = store::run_or_latest(args.run.as_deref(), "debug", output)?;
    let recorded = RecordedRun::open(&store::unpack_if_bundle(&run)?)?;
    if recorded.is_real_time() {
        let error = "cannot debug a run in real time, because it does not replay exactly";
        return Err(FatalError::new(Exit::BadData, error).with_hint(
            "Read it with `splitbrain log`, or find a seed that fails with --time virtual.",
        ));
    }
    let (request, mut limits) = (args.to_request(&recorded)?, args.limits.clone());
    limits.wall_limit.get_or_insert(WALL_LIMIT_S);
    let program = args.program.resolve(&recorded, "debug", &run)?;
    let (session, verdict) = debug(
        &recorded,
        &program,
        request,
        &mut Executor::new(&limits, None, *output)?,
    )?;
    for stacks in &session.stacks {
        output.print(&format!(
            "\n{}",
            render_stacks(stacks, usize::MAX, output.style())
        ))?;
    }
    let has_used_gdb = matches!(session.started, Some(Ok(Tool::Gdb)));
    if !verdict.interrupted && (!session.is_over || has_used_gdb) {
        output.print(&format!(
            "\nThe replay ended.\n{}",
            output.wrap(&format!("{}: {}", verdict.verdict.label(), verdict.summary))
        ))?;
    }
    let problem = match session.started {
        Some(Err(error)) => error.to_string(),
        _ if session.pdb_prompt_count > 0 => return Ok(Exit::Valid),
        None => "the replay ended before it reached the point".to_owned(),
        Some(Ok(Tool::Pdb)) => "the node ran none of its own code for this request. If it hangs, \
            use --with stacks. pdb also needs Python 3.9 or later, without -E, -I and -S"
            .to_owned(),
        Some(Ok(_)) => return Ok(Exit::Valid),
    };
    Err(FatalError::new(Exit::Unknown, problem))
}
