//! `splitbrain check`: checks a recorded history against a consistency model.

mod args;
mod budget_hint;
mod document;
mod input;
mod levels;
mod online;

use std::cell::Cell;
use std::path::Path;
use std::time::{Duration, Instant};

use checker::consistency::build_level_report;
use checker::history::{History, ParsedHistory, Val, ValueTable};
use checker::models::{FailedCas, ModelKind, Settings};
use checker::report::{Anomaly, Report, UnsupportedOp};
use checker::{Budget, Guarantee, Verdict};
use results::Exit;
use serde_json::json;

use crate::cli::CliError;
use crate::cli::flags::format::Format;
use crate::cli::output::{Output, write_file};
use crate::run::recheck;
use crate::run::recorded_run::RecordedRun;
pub(crate) use args::CheckArgs;
use document::build_document;

/// Runs `splitbrain check` on a history file or a run directory.
pub(crate) fn run(args: &CheckArgs, output: &Output) -> Result<Exit, CliError> {
    match args.model {
        Some(model) => check_file(args, model.0, output),
        None if args.file.is_dir() => check_run(args, output),
        None => {
            let names = ModelKind::ALL.iter().map(|model| model.as_str());
            let models = names.collect::<Vec<_>>().join(", ");
            Err(CliError::usage(format!(
                "--model is required to check a history file. Available models: {models}"
            )))
        }
    }
}

/// Rechecks a run directory with the checks of its workload.
fn check_run(args: &CheckArgs, output: &Output) -> Result<Exit, CliError> {
    let recorded = RecordedRun::open(&args.file)?;
    let Some(verdict) = &recorded.verdict else {
        let message = "the run has no verdict.json, so it may not have finished. Pass `--model` to \
                   check the recorded history";
        return Err(bad_data_error(args, message));
    };
    let verdict = recheck(&recorded, verdict)?;
    match args.format {
        Format::Human => output.print(&output.render_run_report(&verdict))?,
        Format::Json => output.print(&results::render::to_json(&verdict)?)?,
    }
    Ok(Exit::from_verdict(verdict.verdict))
}

#[expect(
    clippy::disallowed_methods,
    reason = "measures the elapsed time for the report"
)]
fn check_file(args: &CheckArgs, model: ModelKind, output: &Output) -> Result<Exit, CliError> {
    let (read_start, limits) = (Instant::now(), CheckLimits::new(args));
    let guarantee = Guarantee {
        model,
        level: args.level.map(|level| level.0).unwrap_or_default(),
    };
    let validation = guarantee.validate();
    validation.map_err(|error| CliError::usage(format!("--level: {error}")))?;
    let (mut history, mut truncation, violation) = load_history(args, model, &limits)?;
    let settings = build_settings(args, &mut history.values)?;
    let read_s = read_start.elapsed().as_secs_f64();

    let check_start = Instant::now();
    let stopped_early = violation.is_some();
    let report = match violation {
        Some(violation) => online::violation_report(violation, &history),
        None => check_supported_prefix(
            args,
            guarantee,
            &settings,
            &mut history,
            &limits,
            &mut truncation,
        )?,
    };
    let mut document = build_document(args, model, &history, &report);
    if stopped_early {
        document.summary += " Checking stopped at the first violation.";
    }
    if let Some(by_level) = &report.levels {
        levels::add_level_results(&mut document, by_level);
    } else if document.verdict == Verdict::Invalid
        && args.level.is_none()
        && !args.stop_on_violation
        && guarantee.model.is_plain_register()
    {
        // Determine which weaker levels still hold.
        let by_level =
            limits.with_budget(|budget| build_level_report(&history, &settings, None, budget));
        levels::add_level_results(
            &mut document,
            &by_level.map_err(|error| bad_data_error(args, error))?,
        );
    }
    if let Some(truncation) = truncation {
        document::mark_truncated(&mut document, truncation);
    }
    document.read_s = read_s;
    document.check_s = check_start.elapsed().as_secs_f64();
    if let Some(file) = &args.order {
        write_file(file, format_linearizations(&history, &report))?;
    }
    if let Some(file) = &args.html {
        let linearized =
            (guarantee.level == checker::Level::Linearizable).then_some((model, &settings));
        write_file(
            file,
            crate::run::report::render_history_html(
                &document,
                &report.violations,
                &history,
                linearized,
            ),
        )?;
    }
    match args.format {
        Format::Human => {
            output.print(&output.render_history_report(&document, args.level.is_some()))?;
        }
        Format::Json => output.print(&results::render::to_json(&document)?)?,
    }
    Ok(exit_code(&document))
}

fn exit_code(document: &results::document::CheckDocument) -> Exit {
    match document.verdict {
        Verdict::Invalid => Exit::Invalid,
        _ if document.broken_off.is_some() => Exit::BadData,
        verdict => Exit::from_verdict(verdict),
    }
}

/// The time and memory limits shared by all checks of one history. Time spent reading or waiting
/// for input does not count.
struct CheckLimits {
    timeout: Option<Duration>,
    memory_bytes: usize,
    spent: Cell<Duration>,
}

impl CheckLimits {
    fn new(args: &CheckArgs) -> Self {
        Self {
            timeout: args.timeout.map(Duration::from_secs),
            memory_bytes: args.memory.saturating_mul(1 << 20),
            spent: Cell::default(),
        }
    }

    /// Calls `check` with the remaining budget and adds its running time to the time spent.
    #[expect(
        clippy::disallowed_methods,
        reason = "the timeout is measured in real time"
    )]
    fn with_budget<T>(&self, check: impl FnOnce(&Budget<'_>) -> T) -> T {
        let start = Instant::now();
        let remaining = self
            .timeout
            .map(|time| time.saturating_sub(self.spent.get()));
        let is_expired = || remaining.is_some_and(|left| start.elapsed() >= left);
        let result = check(&Budget::new(self.memory_bytes, &is_expired));
        self.spent.set(self.spent.get() + start.elapsed());
        result
    }
}

/// The position at which checking stopped before the end of the file, and the reason.
struct Truncation {
    /// The first line that was not checked.
    line: u32,
    reason: String,
}

impl Truncation {
    fn new(line: u32, reason: &impl ToString) -> Self {
        let reason = reason.to_string();
        Self { line, reason }
    }
}

/// A history, the truncation caused by malformed input, and the violation found by
/// `--stop-on-violation`.
type LoadedHistory = (History, Option<Truncation>, Option<Anomaly<u32>>);

/// Loads the history and applies `--independent`.
fn load_history(
    args: &CheckArgs,
    model: ModelKind,
    limits: &CheckLimits,
) -> Result<LoadedHistory, CliError> {
    let online::ReadOutcome {
        parsed: (mut history, error),
        violation,
    } = read_input(args, model, limits)?;
    let mut truncation = error.map(|error| Truncation::new(error.line, &error));
    if args.independent
        && let Err(error) = history.split_key_tuples()
    {
        truncation = Some(Truncation::new(error.line, &error));
    }
    if history.ops().is_empty() {
        let message = truncation.map_or_else(
            || "the history contains no operations".to_owned(),
            |truncation| truncation.reason,
        );
        return Err(bad_data_error(args, message));
    }
    Ok((history, truncation, violation))
}

/// Checks the history. If the model does not support an operation, truncates the history before
/// that operation and checks the prefix.
fn check_supported_prefix(
    args: &CheckArgs,
    guarantee: Guarantee,
    settings: &Settings,
    history: &mut History,
    limits: &CheckLimits,
    truncation: &mut Option<Truncation>,
) -> Result<Report, CliError> {
    let mut first_error: Option<UnsupportedOp> = None;
    loop {
        let unsupported =
            match limits.with_budget(|budget| guarantee.check(settings, history, budget)) {
                Ok(report) => return Ok(report),
                Err(error) => error,
            };
        let line = unsupported.line;
        *history = history.prefix(line);
        // Truncation removes later responses, which can make another operation unsupported in the
        // next iteration. Always report the first error.
        let first_error = first_error.get_or_insert(unsupported);
        if history.ops().is_empty() {
            return Err(bad_data_error(args, first_error));
        }
        *truncation = Some(Truncation::new(line, first_error));
    }
}

fn bad_data_error(args: &CheckArgs, reason: impl std::fmt::Display) -> CliError {
    CliError::new(Exit::BadData, format!("{}: {reason}", args.file.display()))
}

/// Reads the whole history, or only up to the first violation with `--stop-on-violation`.
fn read_input(
    args: &CheckArgs,
    model: ModelKind,
    limits: &CheckLimits,
) -> Result<online::ReadOutcome, CliError> {
    if args.stop_on_violation {
        return online::read_until_violation(args, model, limits);
    }
    Ok(online::ReadOutcome {
        parsed: read_history(&args.file)?,
        violation: None,
    })
}

/// Reads the history from a file, a run directory or stdin.
fn read_history(file: &Path) -> Result<ParsedHistory, CliError> {
    let history = checker::history::read(input::open(file)?);
    history.map_err(|error| input::read_error(file, error))
}

fn build_settings(args: &CheckArgs, values: &mut ValueTable) -> Result<Settings, CliError> {
    let initial = serde_json::from_str(&args.initial)
        .map_err(|error| CliError::usage(format!("--initial {}: {error}", args.initial)))?;
    Ok(Settings {
        initial: values.intern(&initial),
        failed_cas: if args.failed_cas_found_another {
            FailedCas::Mismatch
        } else {
            FailedCas::NoEffect
        },
        permits: args.permits,
        with_linearizations: args.order.is_some(),
    })
}

/// Formats the `--order` file, which has one JSON line per linearized object. Each operation is
/// identified by the line number of its invocation.
fn format_linearizations(history: &History, report: &Report) -> String {
    let line = |op: &u32| history.ops()[*op as usize].call_line;
    let format_object = |(key, order): &(Val, Vec<u32>)| {
        let lines: Vec<u32> = order.iter().map(line).collect();
        let key = history.values.to_json(*key);
        format!("{{\"key\":{key},\"lines\":{}}}\n", json!(lines))
    };
    report.linearizations.iter().map(format_object).collect()
}
