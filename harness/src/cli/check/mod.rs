//! `splitbrain check`: a recorded history, judged.

mod args;
mod document;
mod input;
mod levels;
mod needed;
mod online;

use std::cell::Cell;
use std::path::Path;
use std::time::{Duration, Instant};

use checker::Verdict;
use checker::judge::{
    FailedCas, Guarantee, Judgement, ModelKind, Settings, UnsupportedOp, Violation, level_report,
};
use checker::recorded::{History, Read, Val, Values};
use checker::search::Budget;
use results::Exit;
use serde_json::json;

use super::Failure;
use super::args::Format;
use super::output::{Output, write_file};
use crate::replay::Recorded;
use crate::run::recheck;
pub(super) use args::CheckArgs;
use document::document;

pub(super) fn run(args: &CheckArgs, output: &Output) -> Result<Exit, Failure> {
    match args.model {
        Some(model) => judge_file(args, model.0, output),
        None if args.file.is_dir() => judge_run(args, output),
        None => {
            let models = ModelKind::ALL.map(ModelKind::word).join(", ");
            Err(Failure::usage(format!(
                "--model is required to check a history file. Available models: {models}"
            )))
        }
    }
}

/// Judges a recorded run by the checks of its workload.
fn judge_run(args: &CheckArgs, output: &Output) -> Result<Exit, Failure> {
    let recorded = Recorded::open(&args.file)?;
    let Some(verdict) = &recorded.verdict else {
        let why = "the run has no verdict.json, so it may not have finished. Pass `--model` to \
                   check the recorded history";
        return Err(bad_data(args, why));
    };
    let verdict = recheck(&recorded, verdict)?;
    match args.format {
        Format::Human => output.print(&output.report(&verdict))?,
        Format::Json => output.print(&results::render::to_json(&verdict)?)?,
    }
    Ok(Exit::from_verdict(verdict.verdict))
}

#[expect(clippy::disallowed_methods, reason = "how long it took")]
fn judge_file(args: &CheckArgs, model: ModelKind, output: &Output) -> Result<Exit, Failure> {
    let (begun, limits) = (Instant::now(), Limits::new(args));
    let guarantee = Guarantee {
        model,
        level: args.level.map(|level| level.0).unwrap_or_default(),
    };
    let known = guarantee.check();
    known.map_err(|error| Failure::usage(format!("--level: {error}")))?;
    let (mut history, mut end, violation) = recorded(args, model, &limits)?;
    let settings = settings(args, &mut history.values)?;
    let read_s = begun.elapsed().as_secs_f64();

    let judging = Instant::now();
    let is_stopped = violation.is_some();
    let judgement = match violation {
        Some(violation) => online::judgement(violation, &history),
        None => judge(args, guarantee, &settings, &mut history, &limits, &mut end)?,
    };
    let mut document = document(args, model, &history, &judgement);
    if is_stopped {
        document.summary += " Checking stopped at the first violation.";
    }
    if let Some(report) = &judgement.levels {
        levels::add(&mut document, report);
    } else if document.verdict == Verdict::Invalid
        && args.level.is_none()
        && !args.stop_on_violation
        && guarantee.model.has_levels()
    {
        // Which weaker levels hold.
        let report = limits.within(|budget| level_report(&history, &settings, None, budget));
        levels::add(
            &mut document,
            &report.map_err(|misfit| bad_data(args, misfit))?,
        );
    }
    if let Some(end) = end {
        document::limit(&mut document, end);
    }
    document.read_s = read_s;
    document.check_s = judging.elapsed().as_secs_f64();
    if let Some(file) = &args.order {
        write_file(file, orders(&history, &judgement))?;
    }
    if let Some(file) = &args.html {
        let linearized =
            (guarantee.level == checker::Level::Linearizable).then_some((model, &settings));
        write_file(
            file,
            crate::report::history_page(&document, &history, linearized),
        )?;
    }
    match args.format {
        Format::Human => output.print(&output.history(&document, args.level.is_some()))?,
        Format::Json => output.print(&results::render::to_json(&document)?)?,
    }
    let is_whole = document.broken_off.is_none();
    Ok(match document.verdict {
        Verdict::Invalid => Exit::Invalid,
        _ if !is_whole => Exit::BadData,
        verdict => Exit::from_verdict(verdict),
    })
}

/// What may be used for all judging together; time that passes while a history is read, or waited
/// for, does not count.
struct Limits {
    time: Option<Duration>,
    memory_bytes: usize,
    spent: Cell<Duration>,
}

impl Limits {
    fn new(args: &CheckArgs) -> Self {
        Self {
            time: args.timeout.map(Duration::from_secs),
            memory_bytes: args.memory.saturating_mul(1 << 20),
            spent: Cell::default(),
        }
    }

    /// Judges with what is left.
    #[expect(clippy::disallowed_methods, reason = "the limit")]
    fn within<T>(&self, judge: impl FnOnce(&Budget<'_>) -> T) -> T {
        let begun = Instant::now();
        let left = self.time.map(|time| time.saturating_sub(self.spent.get()));
        let is_over = || left.is_some_and(|left| begun.elapsed() >= left);
        let judged = judge(&Budget::new(self.memory_bytes, &is_over));
        self.spent.set(self.spent.get() + begun.elapsed());
        judged
    }
}

/// Why not all of a file was judged.
struct End {
    /// The first line that was not.
    line: u32,
    why: String,
}

impl End {
    fn new(line: u32, why: &impl ToString) -> Self {
        let why = why.to_string();
        Self { line, why }
    }
}

/// The operations of the file, why they are not all, and what was found wrong on the way.
fn recorded(
    args: &CheckArgs,
    model: ModelKind,
    limits: &Limits,
) -> Result<(History, Option<End>, Option<Violation>), Failure> {
    let online::ReadOutcome {
        read: (mut history, error),
        violation,
    } = came(args, model, limits)?;
    let mut end = error.map(|error| End::new(error.line, &error));
    if args.independent
        && let Err(error) = history.untuple()
    {
        end = Some(End::new(error.line, &error));
    }
    if history.ops().is_empty() {
        let why = end.map_or_else(
            || "the history contains no operations".to_owned(),
            |end| end.why,
        );
        return Err(bad_data(args, why));
    }
    Ok((history, end, violation))
}

/// Judges what stands before the first operation that the model does not have.
fn judge(
    args: &CheckArgs,
    guarantee: Guarantee,
    settings: &Settings,
    history: &mut History,
    limits: &Limits,
    end: &mut Option<End>,
) -> Result<Judgement, Failure> {
    let mut refused: Option<UnsupportedOp> = None;
    loop {
        let misfit = match limits.within(|budget| guarantee.judge(settings, history, budget)) {
            Ok(judgement) => return Ok(judgement),
            Err(misfit) => misfit,
        };
        let line = misfit.line;
        *history = history.before(line);
        // Without its answer, which came later, another one may be refused as well.
        let refused = refused.get_or_insert(misfit);
        if history.ops().is_empty() {
            return Err(bad_data(args, refused));
        }
        *end = Some(End::new(line, refused));
    }
}

fn bad_data(args: &CheckArgs, why: impl std::fmt::Display) -> Failure {
    Failure::new(Exit::BadData, format!("{}: {why}", args.file.display()))
}

/// All of the history, or what of it came before its first violation was there.
fn came(
    args: &CheckArgs,
    model: ModelKind,
    limits: &Limits,
) -> Result<online::ReadOutcome, Failure> {
    if args.stop_on_violation {
        return online::read(args, model, limits);
    }
    Ok(online::ReadOutcome {
        read: history(&args.file)?,
        violation: None,
    })
}

/// The history in a file, or in the directory of a run.
fn history(file: &Path) -> Result<Read, Failure> {
    let history = checker::recorded::read(input::open(file)?);
    history.map_err(|error| input::unreadable(file, error))
}

fn settings(args: &CheckArgs, values: &mut Values) -> Result<Settings, Failure> {
    let initial = serde_json::from_str(&args.initial)
        .map_err(|error| Failure::usage(format!("--initial {}: {error}", args.initial)))?;
    Ok(Settings {
        initial: values.number(&initial),
        failed_cas: if args.failed_cas_found_another {
            FailedCas::FoundAnother
        } else {
            FailedCas::DidNothing
        },
        permits: args.permits,
        with_orders: args.order.is_some(),
    })
}

/// A line for each object that has a linearization: its operations by the lines in which they
/// begin.
fn orders(history: &History, judgement: &Judgement) -> String {
    let line = |op: &u32| history.ops()[*op as usize].call_line;
    let of_object = |(key, order): &(Val, Vec<u32>)| {
        let lines: Vec<u32> = order.iter().map(line).collect();
        let key = history.values.whole(*key);
        format!("{{\"key\":{key},\"lines\":{}}}\n", json!(lines))
    };
    judgement.orders.iter().map(of_object).collect()
}
