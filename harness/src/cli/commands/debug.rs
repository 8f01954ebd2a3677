//! `splitbrain debug`: replays a run up to a point, and opens a debugger there.

use std::path::PathBuf;

use clap::Args;
use results::Exit;
use results::render::render_stacks;

use super::log::{find_name, parse_time_ns};
use crate::cli::flags::rerun_program::RerunProgram;
use crate::cli::output::Output;
use crate::cli::{FatalError, store};
use crate::driver::virtual_time::debugger::{Point, Request, Tool};
use crate::program::Settings;
use crate::rerun::debug::{RunEvents, debug};
use crate::run::recorded_run::RecordedRun;
use crate::workers::{Executor, LimitFlags};

/// The default of `--wall-limit`, which also counts the time at a prompt.
const WALL_LIMIT_S: u64 = 7 * 24 * 3600;

/// Arguments for `splitbrain debug`.
#[derive(Debug, Args)]
pub(crate) struct DebugArgs {
    /// The run to debug [default: runs/latest]
    ///
    /// By default, the replay stops at the failed assertion, or at the request of the first
    /// anomaly.
    run: Option<PathBuf>,

    /// Stop when the request of op N arrives.
    #[arg(long, value_name = "N", group = "point")]
    op: Option<u64>,

    /// Stop when this message arrives, or before it is sent if it reaches no process.
    #[arg(long, value_name = "ID", group = "point")]
    message: Option<u64>,

    /// Stop at this virtual time (bare number: s).
    #[arg(long, value_name = "DURATION", group = "point", value_parser = parse_time_ns)]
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
        let events = RunEvents::read(recorded)?;
        let ids = &recorded.plan.layout.ids;
        let wants_result = matches!(self.with, Some(Tool::Stacks | Tool::Shell));
        let anomaly = events.at_anomaly(wants_result);

        let place = if let Some(number) = self.op {
            events.at_op(number)?
        } else if let Some(id) = self.message {
            events.at_message(id)?
        } else if let Some(time_ns) = self.at {
            events.at_time(time_ns)?
        } else if let Some(failure) = events.at_python_failure()
            && matches!(self.with, None | Some(Tool::Pdb))
            && (self.node.is_none() || self.node == failure.process)
        {
            failure
        } else {
            anomaly.clone()
        };

        let index_of = |name: &str| ids.iter().position(|id| id == name);
        let node_at_point = place.process.as_deref().and_then(index_of);
        let node_at_anomaly = anomaly.process.as_deref().and_then(index_of);
        let node = match &self.node {
            Some(name) => find_name(name, ids)?,
            None => node_at_point.or(node_at_anomaly).unwrap_or(0),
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
pub(crate) fn run(
    args: &DebugArgs,
    output: &Output,
    settings: &Settings,
) -> Result<Exit, FatalError> {
    let run = store::run_or_latest(args.run.as_deref(), "debug", output)?;
    let recorded = args
        .program
        .open_run(&run, Some(&args.limits), output, settings)?;
    if recorded.is_real_time() {
        let error = "cannot debug a run in real time, because it does not replay exactly";
        return Err(FatalError::new(Exit::BadData, error).with_hint(
            "Read it with `splitbrain log`, or find a seed that fails with --time virtual.",
        ));
    }

    let request = args.to_request(&recorded)?;
    let awaits_failure = matches!(request.point, Point::Failure(_));
    let mut limits = args.limits.clone();
    limits.wall_limit.get_or_insert(WALL_LIMIT_S);
    let (program, settings) = args.program.resolve(&recorded, "debug", &run, settings)?;
    let mut executor = Executor::new(limits.to_run_limits(), None, *output, &settings)?;
    let (session, verdict) = debug(&recorded, &program, request, &mut executor)?;
    drop(executor);

    for stacks in &session.stacks {
        let text = render_stacks(stacks, output.style());
        output.print(&format!("\n{text}"))?;
    }

    let has_used_gdb = matches!(session.started, Some(Ok(Tool::Gdb)));
    if !verdict.is_interrupted() && (!session.is_over || has_used_gdb) {
        let summary = output.wrap(&format!("{}: {}", verdict.verdict.label(), verdict.summary));
        output.print(&format!("\nThe replay ended.\n{summary}"))?;
    }

    let problem = match session.started {
        Some(Err(error)) => error.to_string(),
        _ if session.pdb_prompt_count > 0 => return Ok(Exit::Valid),
        None => "the replay ended before it reached the point".to_owned(),
        Some(Ok(Tool::Pdb)) if awaits_failure => {
            "pdb saw no failed test and no uncaught exception. \
            It needs Python 3.9 or later, without -E, -I and -S. Try --at or --with stacks"
                .to_owned()
        }
        Some(Ok(Tool::Pdb)) => "the node ran none of its own code for this request. If it hangs, \
            use --with stacks. pdb also needs Python 3.9 or later, without -E, -I and -S"
            .to_owned(),
        Some(Ok(_)) => return Ok(Exit::Valid),
    };
    Err(FatalError::new(Exit::Unknown, problem))
}
