//! `splitbrain test`: runs of one workload against one program.

use std::path::PathBuf;

use checker::Verdict;
use results::document::{TestsDocument, TimeMode};
use results::outcome::Outcome;
use results::run_dir::Hold;
use results::{Exit, VerdictDocument, render};
use workloads::Event;
use workloads::event::{MessageEvent, MessageStep};
use workloads::random::Seed;

use super::Failure;
use super::args::{Format, ProgramArgs, TestArgs};
use super::interrupt::Interrupts;
use super::output::Output;
use super::progress::Progress;
use super::store::RUNS;
use super::workload;
use crate::run::{self, Place, RunError, RunRequest};
use crate::supervisor::Program;

/// The workload when `-w` is omitted, as in Maelstrom.
const DEFAULT_WORKLOAD: &str = "lin-kv";

pub(super) fn run(args: &TestArgs, output: &Output) -> Result<Exit, Failure> {
    let workload = workload::from_argument(args.run.workload().unwrap_or(DEFAULT_WORKLOAD))?;
    let name = &workload.options.workload;
    let Some(program) = program(&args.program) else {
        return match workload.options.workload_text {
            Some(_) => workload::show(workload, output),
            None => Err(no_program().and(&format!(
                "Run `splitbrain explain {name}` to see the messages that it must handle."
            ))),
        };
    };
    if workload.is_http() {
        let error = format!(
            "{name} is an HTTP workload. Run it with `splitbrain cluster {name} --bin PATH`."
        );
        return Err(Failure::usage(error));
    }
    if args.run.workload().is_none() {
        output.say(&format!(
            "Note: testing the default workload, {name}. Use -w to choose another."
        ));
    }
    let options = args.run.options(Some(&workload.options));
    let first = args.program.seed.unwrap_or_else(draw_seed);
    // A single run takes its directory itself.
    let several = args.program.out.as_deref().filter(|_| args.test_count > 1);
    let _hold = several.map(Hold::take).transpose()?;
    let runtime = crate::cli::runtime()?;
    runtime.block_on(async {
        let mut interrupts = Interrupts::listen(args.program.limits.budget())?;
        let mut exit = Exit::Valid;
        let mut done = Vec::new();
        for number in 0..args.test_count {
            let request = RunRequest {
                program: program.clone(),
                seed: first.nth(u64::from(number)),
                options: options.clone(),
                place: place(&args.program, number, args.test_count),
                verify: args.program.verify,
                clock: args.program.time.clock(),
            };
            let label = label(&request, number, args.test_count);
            let mut progress = Progress::new(output, &label);
            let mut watcher = |event: &Event| {
                log_message(args, &progress, event);
                progress.take(event);
            };
            let verdict = run::run(&request, &mut watcher, &mut interrupts.stops).await?;
            drop(progress);
            show(&verdict, args, output)?;
            for flag in without_effect(args, &verdict) {
                output.say(&format!("Note: {flag} has no effect in real time."));
            }
            exit = match interrupts.exit() {
                Some(signalled) => signalled,
                None if verdict.error.is_some() && verdict.verdict != Verdict::Invalid => Exit::Io,
                None => Exit::from_verdict(verdict.verdict),
            };
            done.push(verdict);
            if exit != Exit::Valid {
                break;
            }
        }
        if args.test_count > 1 {
            conclude(&TestsDocument::new(done), args, output)?;
        }
        Ok(exit)
    })
}

/// Flags that only virtual time knows, given to a run that had none.
fn without_effect(args: &TestArgs, verdict: &VerdictDocument) -> Vec<&'static str> {
    let given = [
        ("--verify", args.program.verify),
        ("--explore", args.run.options(None).explore.is_some()),
    ];
    let in_vain = |(_, is_given): &(&str, bool)| *is_given && verdict.time_mode == TimeMode::Real;
    given
        .into_iter()
        .filter(in_vain)
        .map(|(flag, _)| flag)
        .collect()
}

/// What there is to say of all runs together: the JSON document, or a line.
fn conclude(tests: &TestsDocument, args: &TestArgs, output: &Output) -> Result<(), Failure> {
    let done = tests.runs.len();
    let asked = args.test_count;
    match (args.program.format, &tests.failed[..]) {
        (Format::Json, _) => output.print(&render::to_json(tests)?),
        (_, []) => output.print(&format!("\n{done} of {asked} runs passed.\n")),
        (_, [seed, ..]) => {
            let seed = results::seed::display(seed);
            let verdict = tests.verdict.label();
            output.print(&format!(
                "\n{verdict}: stopped at run {done} of {asked} (--seed {seed}).\n"
            ))
        }
    }
}

fn show(verdict: &VerdictDocument, args: &TestArgs, output: &Output) -> Result<(), Failure> {
    match args.program.format {
        // Several runs are one document, at the end.
        Format::Json if args.test_count > 1 => {}
        Format::Json => output.print(&render::to_json(verdict)?)?,
        Format::Human => output.print(&output.report(verdict))?,
    }
    args.program
        .reports
        .publish(&Outcome::of_run(verdict), args.program.format, output)?;
    if args.log_stderr {
        for node in &verdict.nodes {
            for line in &node.stderr_tail {
                output.say(&format!("{} | {line}", node.id));
            }
        }
    }
    Ok(())
}

/// The program, if one is given.
pub(super) fn program(args: &ProgramArgs) -> Option<Program> {
    args.bin.as_ref().map(|bin| Program::new(bin, &args.args))
}

pub(super) fn no_program() -> Failure {
    Failure::usage("missing --bin PATH: specify the node program, such as --bin ./node.py")
}

fn place(args: &ProgramArgs, number: u32, count: u32) -> Place {
    match &args.out {
        Some(out) if count > 1 => Place::At(out.join((number + 1).to_string())),
        Some(out) => Place::At(out.clone()),
        None => Place::Below(PathBuf::from(RUNS)),
    }
}

fn label(request: &RunRequest, number: u32, count: u32) -> String {
    let workload = &request.options.workload;
    match count {
        1 => workload.clone(),
        _ => format!("{workload} {}/{count}", number + 1),
    }
}

/// A random seed. It is short, because people copy it.
pub(super) fn draw_seed() -> Seed {
    #[expect(clippy::disallowed_methods, reason = "a seed that nobody chose")]
    let now = jiff::Timestamp::now().as_nanosecond();
    let hash = blake3::hash(format!("{now} {}", std::process::id()).as_bytes());
    let bytes = hash.as_bytes();
    Seed(u64::from(u32::from_le_bytes([
        bytes[0], bytes[1], bytes[2], bytes[3],
    ])))
}

fn log_message(args: &TestArgs, progress: &Progress, event: &Event) {
    let Event::Message(message) = event else {
        return;
    };
    let MessageEvent {
        id,
        src,
        dest,
        body,
        ..
    } = message;
    match message.step {
        MessageStep::Send if args.log_net_send => {
            progress.say(&format!("send {id} {src} > {dest} {}", body.get()));
        }
        MessageStep::Deliver if args.log_net_recv => {
            progress.say(&format!("recv {id} {src} > {dest} {}", body.get()));
        }
        _ => {}
    }
}

impl From<RunError> for Failure {
    fn from(error: RunError) -> Self {
        let exit = match &error {
            RunError::Workload(_) | RunError::Plan(_) => Exit::Usage,
            RunError::Directory(error) => error.exit(),
            RunError::Clock(_) => Exit::Usage,
            RunError::Nodes(_) => Exit::CannotCreate,
        };
        let hint = match &error {
            RunError::Clock(vtime::Error::Unavailable { hint, .. }) => format!("\n{hint}"),
            _ => String::new(),
        };
        Self::new(exit, format!("{error}{hint}"))
    }
}
