//! `splitbrain check`: checks a recorded history against a consistency model.

mod args;
mod budget_hint;
mod document;
mod input;
mod levels;
mod limits;
mod load;
mod online;

use std::path::Path;
use std::time::{Duration, Instant};

use checker::history::{History, Val, ValueTable};
use checker::models::{FailedCas, ModelKind, Settings};
use checker::report::{Report, UnsupportedOp, to_dot};
use checker::{Budget, Guarantee, Level, Verdict};
use results::Exit;
use results::document::CheckDocument;
use results::run_dir::{PLAN_FILE, VERDICT_FILE};
use serde_json::json;

use crate::cli::FatalError;
use crate::cli::flags::format::Format;
use crate::cli::flags::model_name::ModelName;
use crate::cli::output::{Output, write_file};
use crate::custom_model::{MODEL_TIMEOUT, start_model};
use crate::run::recheck;
use crate::run::recorded_run::RecordedRun;
use crate::run::report::{Linearizer, render_history_html};
pub(crate) use args::CheckArgs;
use args::Subject;
use document::build_document;
use limits::CheckLimits;
use load::{LoadedHistory, Truncation};

/// In a longer history, the weaker levels would noticeably delay the verdict.
const MAX_OPS_FOR_LEVELS: usize = 50_000;

/// Runs `splitbrain check` on a history file, a store directory or a run directory.
pub(crate) fn run(args: &CheckArgs, output: &Output) -> Result<Exit, FatalError> {
    let has = |name| args.file.join(name).exists();
    let is_run = has(PLAN_FILE) || has(VERDICT_FILE) || input::find_history(&args.file).is_none();
    match args.model.is_none() && args.file.is_dir() && is_run {
        true => check_run(args, output),
        false => check_file(args, output),
    }
}

/// Rechecks a run directory with the checks of its workload.
fn check_run(args: &CheckArgs, output: &Output) -> Result<Exit, FatalError> {
    let recorded = RecordedRun::open(&args.file)?;
    args.validate(Subject::Run)?;
    let Some(verdict) = &recorded.verdict else {
        let message = "the run has no verdict.json, so it may not have finished. Pass `--model` to \
                   check the recorded history";
        return Err(bad_data_error(args, message));
    };
    let verdict = recheck(&recorded, verdict)?;
    match args.format {
        Format::Human => output.print(&output.render_run_report(&verdict))?,
        Format::Json => output.print(&results::render::run_to_json(&verdict)?)?,
    }
    Ok(Exit::from_verdict(verdict.verdict))
}

#[expect(
    clippy::disallowed_methods,
    reason = "measures the elapsed time for the report"
)]
fn check_file(args: &CheckArgs, output: &Output) -> Result<Exit, FatalError> {
    let (read_start, limits) = (Instant::now(), CheckLimits::new(args, *output));
    let requested = requested_guarantee(args)?;
    let online_model = requested
        .filter(|_| args.stop_on_violation)
        .map(|it| it.model);
    let mut loaded = load::load(args, online_model, &limits)?;
    crate::os::release_free_memory();
    let read_s = read_start.elapsed().as_secs_f64();

    let check_start = Instant::now();
    let (name, report, linearizer) = match (&args.model, requested) {
        (Some(ModelName::Program(path)), _) => check_custom(args, path, &loaded.history, &limits),
        (_, Some(guarantee)) => check_built_in(args, guarantee, &mut loaded, &limits)?,
        (_, None) => check_built_in(
            args,
            detect_guarantee(args, &mut loaded)?,
            &mut loaded,
            &limits,
        )?,
    };
    let LoadedHistory {
        history,
        truncation,
        violation,
        notes,
    } = loaded;
    let mut document = build_document(args, &name, &history, &report);
    document.notes.splice(..0, notes);
    if report.verdict() == Verdict::Unknown && report.undecided.is_empty() {
        document.notes.extend(limits.advice(report.level));
    }
    if violation.is_some() {
        document.summary += " Checking stopped at the first violation.";
    }
    if let Some(by_level) = &report.levels {
        levels::add_level_results(&mut document, by_level);
    }
    if let Some(truncation) = truncation {
        document::mark_truncated(&mut document, truncation);
    }
    document.read_s = read_s;
    document.check_s = check_start.elapsed().as_secs_f64();
    if let Some(file) = &args.order {
        write_file(file, format_linearizations(&history, &report))?;
    }
    if let Some(file) = &args.dot {
        write_file(
            file,
            to_dot(&report.violations, |op| document::label_op(&history, op)),
        )?;
    }
    if let Some(file) = &args.html {
        let page =
            render_history_html(&document, &report.violations, &history, linearizer.as_ref());
        write_file(file, page)?;
    }
    let is_isolation = report.level.is_isolation();
    let shows_levels = args.all_levels || args.level().is_some() && !is_isolation;
    match args.format {
        Format::Human => output.print(&output.render_history_report(&document, shows_levels))?,
        Format::Json => output.print(&results::render::to_json(&document)?)?,
    }
    Ok(exit_code(&document))
}

/// Returns the guarantee that the flags name, unless the model is custom or must be detected.
fn requested_guarantee(args: &CheckArgs) -> Result<Option<Guarantee>, FatalError> {
    match &args.model {
        Some(ModelName::BuiltIn(model, level)) => with_level(args, *model, *level).map(Some),
        Some(ModelName::Program(path)) if !path.exists() => {
            Err(input::read_error(path, "no such model"))
        }
        Some(ModelName::Program(_)) => args.validate(Subject::CustomModel).map(|()| None),
        None => Ok(None),
    }
}

fn with_level(args: &CheckArgs, model: ModelKind, default: Level) -> Result<Guarantee, FatalError> {
    for level in &args.level {
        Guarantee::new(model, level.0)
            .map_err(|error| FatalError::usage(format!("--level: {error}")))?;
    }
    let guarantee = Guarantee {
        model,
        level: args.level().unwrap_or(default),
    };
    args.validate(Subject::BuiltIn(guarantee))?;
    Ok(guarantee)
}

fn detect_guarantee(args: &CheckArgs, loaded: &mut LoadedHistory) -> Result<Guarantee, FatalError> {
    let Some(Guarantee { model, level }) = Guarantee::detect(&loaded.history) else {
        let models: Vec<_> = ModelKind::ALL.iter().map(|model| model.as_str()).collect();
        return Err(FatalError::usage(format!(
            "--model is required, because the functions in this history do not determine one. \
             Available models: {}",
            models.join(", ")
        )));
    };
    let guarantee = with_level(args, model, level)?;
    let others = String::from_iter(
        args.level
            .iter()
            .skip(1)
            .map(|it| format!(",{}", it.0.as_str())),
    );
    let (model, level) = (
        model.as_str(),
        guarantee.level.as_str().to_owned() + &others,
    );
    loaded.notes.insert(
        0,
        format!("Detected the model, and checked with --model {model} --level {level}."),
    );
    Ok(guarantee)
}

/// The name of the model, the report, and the means to show a linearization.
type Checked = (String, Report, Option<Linearizer>);

fn check_custom(args: &CheckArgs, path: &Path, history: &History, limits: &CheckLimits) -> Checked {
    let name = path.display().to_string();
    let timeout = limits.timeout.map_or(MODEL_TIMEOUT, |limit| {
        limit.clamp(Duration::from_secs(1), MODEL_TIMEOUT)
    });
    match start_model(path, timeout) {
        Ok(model) => {
            let report =
                limits.with_budget(|budget| model.check(history, budget, args.order.is_some()));
            (name, report, Some(Linearizer::Custom(Box::new(model))))
        }
        Err(error) => (
            name,
            Report {
                unknown_reason: Some(error.to_string()),
                ..Report::default()
            },
            None,
        ),
    }
}

fn check_built_in(
    args: &CheckArgs,
    guarantee: Guarantee,
    loaded: &mut LoadedHistory,
    limits: &CheckLimits,
) -> Result<Checked, FatalError> {
    let mut settings = build_settings(args, &mut loaded.history.values)?;
    let mut report = match loaded.violation.clone() {
        Some(violation) => online::violation_report(violation, &loaded.history),
        None => check_supported_prefix(args, guarantee, &mut settings, loaded, limits)?,
    };
    for level in args.level.iter().skip(1).map(|it| it.0) {
        if report.verdict() == Verdict::Invalid {
            break;
        }
        let mut other = check_supported_prefix(
            args,
            Guarantee { level, ..guarantee },
            &mut settings,
            loaded,
            limits,
        )?;
        if other.verdict() != Verdict::Valid {
            std::mem::swap(&mut report, &mut other);
        }
        loaded.notes.push(other.summary());
    }
    let guarantee = Guarantee {
        level: report.level,
        ..guarantee
    };
    let is_default_level =
        args.level().is_none() && guarantee.level == guarantee.model.default_level();
    if let (Some(violation), None) = (report.violations.first(), &report.levels)
        && (is_default_level && !args.stop_on_violation || args.all_levels)
    {
        let check = |budget: &Budget<'_>| {
            guarantee.check_other_levels(violation, &settings, &loaded.history, budget)
        };
        match loaded.history.ops().len() <= MAX_OPS_FOR_LEVELS || args.all_levels {
            true => report.levels = limits.with_budget(check),
            false => loaded.notes.extend(
                (Guarantee::supported_levels(guarantee.model).len() > 1)
                    .then(|| "Pass --all-levels to see which weaker levels hold.".to_owned()),
            ),
        }
    }
    let is_linearized =
        guarantee.level == Level::Linearizable && !guarantee.model.is_transactional();
    let linearizer = is_linearized.then_some(Linearizer::BuiltIn(guarantee.model, settings));
    Ok((guarantee.model.as_str().to_owned(), report, linearizer))
}

fn exit_code(document: &CheckDocument) -> Exit {
    match document.verdict {
        Verdict::Invalid => Exit::Invalid,
        _ if document.broken_off.is_some() => Exit::BadData,
        verdict => Exit::from_verdict(verdict),
    }
}

/// Checks the history. If the model does not support an operation, truncates the history before
/// that operation and checks the prefix.
fn check_supported_prefix(
    args: &CheckArgs,
    guarantee: Guarantee,
    settings: &mut Settings,
    LoadedHistory {
        history,
        truncation,
        ..
    }: &mut LoadedHistory,
    limits: &CheckLimits,
) -> Result<Report, FatalError> {
    let mut first_error: Option<UnsupportedOp> = None;
    loop {
        settings.is_complete = truncation.is_none();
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

fn bad_data_error(args: &CheckArgs, reason: impl std::fmt::Display) -> FatalError {
    FatalError::new(Exit::BadData, format!("{}: {reason}", args.file.display()))
}

fn build_settings(args: &CheckArgs, values: &mut ValueTable) -> Result<Settings, FatalError> {
    let text = args.initial.as_deref().unwrap_or("null");
    let initial = serde_json::from_str(text)
        .map_err(|error| FatalError::usage(format!("--initial {text}: {error}")))?;
    Ok(Settings {
        initial: values.intern(&initial),
        failed_cas: if args.failed_cas_found_another {
            FailedCas::Mismatch
        } else {
            FailedCas::NoEffect
        },
        permits: args.permits.unwrap_or(1),
        with_linearizations: args.order.is_some(),
        allows_negative_balances: args.allow_negative,
        decides_all_levels: args.all_levels,
        ..Settings::default()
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
