//! `splitbrain check`: checks a recorded history against a consistency model.

mod args;
mod budget_hint;
mod document;
mod input;
mod levels;
mod limits;
mod load;
mod maelstrom;
mod online;

use std::cmp::Reverse;
use std::path::Path;
use std::time::{Duration, Instant};

use checker::history::{History, ValueTable};
use checker::models::{FailedCas, ModelKind};
use checker::report::{Report, UnsupportedOp, to_dot};
use checker::{Guarantee, Level, Verdict};
use results::Exit;
use results::document::CheckDocument;
use results::quote::shell_quote;
use results::run_dir::{PLAN_FILE, VERDICT_FILE};
use results::writing::Export;
use serde_json::json;

use crate::cli::FatalError;
use crate::cli::flags::format::Format;
use crate::cli::flags::model_name::ModelName;
use crate::cli::output::Output;
use crate::prepare::check_program::{MODEL_TIMEOUT, start_model};
use crate::program::Settings;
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
pub(crate) fn run(
    args: &CheckArgs,
    output: &Output,
    settings: &Settings,
) -> Result<Exit, FatalError> {
    let has = |name| args.file.join(name).exists();
    let is_run = has(PLAN_FILE) || has(VERDICT_FILE) || input::find_history(&args.file).is_none();
    if args.model.is_none() && args.file.is_dir() && is_run {
        return check_run(args, output, settings);
    }

    let mut args = args.clone();
    if args.model.is_none() && args.level.is_empty() {
        args.level = maelstrom::stored_levels(&args.file)?;
    }
    check_file(&args, output, settings).map_err(|error| suggest_run_dir(error, &args.file))
}

/// Adds a hint if a model cannot read the history of a run. Not every workload has such a model.
fn suggest_run_dir(error: FatalError, file: &Path) -> FatalError {
    let dir = match file.parent() {
        _ if file.is_dir() => file,
        Some(dir) if !dir.as_os_str().is_empty() => dir,
        _ => Path::new("."),
    };
    if error.exit != Exit::BadData || !dir.join(VERDICT_FILE).exists() {
        return error;
    }

    let dir = shell_quote(&dir.to_string_lossy());
    error.with_hint(&format!(
        "This history belongs to a run. To use the checks of its workload: splitbrain check {dir}"
    ))
}

/// Rechecks a run directory with the checks of its workload.
fn check_run(args: &CheckArgs, output: &Output, settings: &Settings) -> Result<Exit, FatalError> {
    let recorded = RecordedRun::open(&args.file)?;
    args.validate(Subject::Run)?;
    let Some(verdict) = &recorded.verdict else {
        let message = "the run has no verdict.json, so it may not have finished. Pass `--model` to \
                   check the recorded history";
        return Err(bad_data_error(args, message));
    };

    let verdict = recheck(&recorded, verdict, settings)?;
    match args.format {
        Format::Human => output.print(&output.render_run_report(&verdict))?,
        Format::Json => output.print(&results::json::to_text(&verdict)?)?,
    }
    Ok(Exit::from_verdict(verdict.verdict))
}

#[expect(
    clippy::disallowed_methods,
    reason = "measures the elapsed time for the report"
)]
fn check_file(args: &CheckArgs, output: &Output, settings: &Settings) -> Result<Exit, FatalError> {
    let read_start = Instant::now();
    let limits = CheckLimits::new(args, *output);
    let requested = requested_guarantee(args)?;
    let online_model = match requested {
        Some(guarantee) if args.stop_on_violation => Some(guarantee.model),
        _ => None,
    };
    let mut loaded = load::load(args, online_model, &limits)?;
    crate::os::release_free_memory();
    let read_s = read_start.elapsed().as_secs_f64();

    let check_start = Instant::now();
    let outcome = if let Some(ModelName::Program(path)) = &args.model {
        check_custom(args, path, &loaded.history, &limits, settings)
    } else {
        let guarantee = match requested {
            Some(guarantee) => guarantee,
            None => detect_guarantee(args, &mut loaded)?,
        };
        check_built_in(args, guarantee, &mut loaded, &limits)?
    };

    let report = &outcome.report;
    let mut document = build_document(args, &outcome.model_name, &loaded.history, report);
    document.notes = [loaded.notes, document.notes].concat();
    if report.verdict() == Verdict::Unknown
        && report.undecided.is_empty()
        && let Some(advice) = limits.advice(report.level)
    {
        document.notes.push(advice);
    }
    if loaded.violation.is_some() {
        document.summary += " Checking stopped at the first violation.";
    }
    if let Some(by_level) = &report.levels {
        levels::add_level_results(&mut document, by_level);
    }
    if let Some(truncation) = loaded.truncation {
        document::mark_truncated(&mut document, truncation);
    }

    document.read_s = read_s;
    document.check_s = check_start.elapsed().as_secs_f64();

    write_requested_files(args, &loaded.history, &outcome, &document)?;
    let shows_levels = args.all_levels || (args.level().is_some() && !report.level.is_isolation());
    match args.format {
        Format::Human => output.print(&output.render_history_report(&document, shows_levels))?,
        Format::Json => output.print(&results::json::to_text(&document)?)?,
    }
    Ok(exit_code(&document))
}

/// Writes the files of `--order`, `--dot` and `--html`.
fn write_requested_files(
    args: &CheckArgs,
    history: &History,
    outcome: &CheckOutcome,
    document: &CheckDocument,
) -> Result<(), FatalError> {
    let violations = &outcome.report.violations;
    if let Some(file) = &args.order {
        let lines = format_linearizations(history, &outcome.report);
        Export::Order.write(file, lines.as_bytes())?;
    }
    if let Some(file) = &args.dot {
        let graph = to_dot(violations, |op| document::label_op(history, op));
        Export::Dot.write(file, graph.as_bytes())?;
    }
    if let Some(file) = &args.html {
        let page = render_history_html(document, violations, history, outcome.linearizer.as_ref());
        Export::Html.write(file, page.as_bytes())?;
    }
    Ok(())
}

/// Returns the guarantee that the flags name, unless the model is custom or must be detected.
fn requested_guarantee(args: &CheckArgs) -> Result<Option<Guarantee>, FatalError> {
    match &args.model {
        Some(ModelName::BuiltIn(model, level)) => with_level(args, *model, *level).map(Some),
        Some(ModelName::Program(path)) if !path.exists() => {
            Err(input::read_error(path, "no such model"))
        }
        Some(ModelName::Program(_)) => {
            args.validate(Subject::CustomModel)?;
            Ok(None)
        }
        None => Ok(None),
    }
}

fn with_level(args: &CheckArgs, model: ModelKind, default: Level) -> Result<Guarantee, FatalError> {
    for level in args.levels() {
        Guarantee::new(model, level)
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

    let mut flags = format!(
        "--model {} --level {}",
        model.as_str(),
        guarantee.level.as_str()
    );
    for other_level in args.levels().skip(1) {
        flags += &format!(",{}", other_level.as_str());
    }

    let note = format!("Detected the model, and checked with {flags}.");
    loaded.notes.insert(0, note);
    Ok(guarantee)
}

/// The result of checking a history against a model.
struct CheckOutcome {
    model_name: String,
    report: Report,
    /// The means to show a linearization.
    linearizer: Option<Linearizer>,
}

fn check_custom(
    args: &CheckArgs,
    path: &Path,
    history: &History,
    limits: &CheckLimits,
    settings: &Settings,
) -> CheckOutcome {
    let model_name = path.display().to_string();
    let timeout = match limits.timeout {
        Some(limit) => limit.clamp(Duration::from_secs(1), MODEL_TIMEOUT),
        None => MODEL_TIMEOUT,
    };

    match start_model(path, timeout, settings) {
        Ok(model) => {
            let report =
                limits.with_budget(|budget| model.check(history, budget, args.order.is_some()));
            CheckOutcome {
                model_name,
                report,
                linearizer: Some(Linearizer::Custom(Box::new(model))),
            }
        }
        Err(error) => {
            let mut report = Report::default();
            report.unknown_reason = Some(error.describe_for_model(&path.to_string_lossy()));
            CheckOutcome {
                model_name,
                report,
                linearizer: None,
            }
        }
    }
}

fn check_built_in(
    args: &CheckArgs,
    guarantee: Guarantee,
    loaded: &mut LoadedHistory,
    limits: &CheckLimits,
) -> Result<CheckOutcome, FatalError> {
    let mut check_settings = build_settings(args, guarantee.model, &mut loaded.history.values)?;
    let mut report = match loaded.violation.clone() {
        Some(violation) => online::violation_report(violation, guarantee, &loaded.history),
        None if args.level.len() > 1 => {
            check_levels(args, guarantee.model, &mut check_settings, loaded, limits)?
        }
        None => check_supported_prefix(args, guarantee, &mut check_settings, loaded, limits)?,
    };

    let model = guarantee.model;
    check_other_levels(args, model, &check_settings, loaded, limits, &mut report);

    let is_linearized = report.level == Level::Linearizable && !model.is_transactional();
    Ok(CheckOutcome {
        model_name: model.as_str().to_owned(),
        report,
        linearizer: is_linearized.then_some(Linearizer::BuiltIn(model, check_settings)),
    })
}

/// Checks several levels until one is violated. The one with the worst verdict gets the report, and
/// the others get a note.
fn check_levels(
    args: &CheckArgs,
    model: ModelKind,
    check_settings: &mut checker::Settings,
    loaded: &mut LoadedHistory,
    limits: &CheckLimits,
) -> Result<Report, FatalError> {
    let mut reports = limits.take_turns(args.levels(), Report::verdict, |level, share| {
        check_supported_prefix(
            args,
            Guarantee { model, level },
            check_settings,
            loaded,
            share,
        )
    })?;

    reports.sort_by_key(|report| Reverse(report.verdict()));
    let worst = reports.remove(0);
    loaded.notes.extend(reports.iter().map(Report::summary));
    Ok(worst)
}

/// Adds the results of the model's other levels to a report with a violation, if the flags call
/// for them.
fn check_other_levels(
    args: &CheckArgs,
    model: ModelKind,
    check_settings: &checker::Settings,
    loaded: &mut LoadedHistory,
    limits: &CheckLimits,
    report: &mut Report,
) {
    let Some(violation) = report.violations.first() else {
        return;
    };

    let level = report.level;
    let is_default_level = args.level().is_none() && level == model.default_level();
    let wants_levels = args.all_levels || (is_default_level && !args.stop_on_violation);
    if !wants_levels || report.levels.is_some() {
        return;
    }

    if args.all_levels || loaded.history.ops().len() <= MAX_OPS_FOR_LEVELS {
        let guarantee = Guarantee { model, level };
        report.levels = limits.with_budget(|budget| {
            guarantee.check_other_levels(violation, check_settings, &loaded.history, budget)
        });
    } else if Guarantee::supported_levels(model).len() > 1 {
        let note = "Pass --all-levels to see which weaker levels hold.";
        loaded.notes.push(note.to_owned());
    }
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
    check_settings: &mut checker::Settings,
    loaded: &mut LoadedHistory,
    limits: &CheckLimits,
) -> Result<Report, FatalError> {
    let mut first_error: Option<UnsupportedOp> = None;
    loop {
        check_settings.is_complete = loaded.truncation.is_none();
        let result =
            limits.with_budget(|budget| guarantee.check(check_settings, &loaded.history, budget));
        let unsupported = match result {
            Ok(report) => return Ok(report),
            Err(error) if loaded.is_sorted => return Err(bad_data_error(args, error)),
            Err(error) => error,
        };

        let line = unsupported.line;
        loaded.history = loaded.history.prefix(line);
        // Truncation removes later responses, which can make another operation unsupported in the
        // next iteration. Always report the first error.
        let first_error = first_error.get_or_insert(unsupported);
        if loaded.history.ops().is_empty() {
            return Err(bad_data_error(args, first_error));
        }
        loaded.truncation = Some(Truncation::new(line, first_error));
    }
}

fn bad_data_error(args: &CheckArgs, reason: impl std::fmt::Display) -> FatalError {
    FatalError::new(Exit::BadData, format!("{}: {reason}", args.file.display()))
}

fn build_settings(
    args: &CheckArgs,
    model: ModelKind,
    values: &mut ValueTable,
) -> Result<checker::Settings, FatalError> {
    let text = args.initial.as_deref().unwrap_or("null");
    let initial = serde_json::from_slice(text.as_bytes())
        .map_err(|error| FatalError::usage(format!("--initial {text}: {error}")))?;
    let mut settings = checker::Settings::default();
    settings.initial = values.intern(&initial);
    if args.failed_cas_found_another {
        settings.failed_cas = FailedCas::Mismatch;
    }
    settings.permits = args.permits.unwrap_or(1);
    settings.capacity = args.capacity;
    settings.is_smallest_first = args.smallest_first;
    settings.with_linearizations = args.order.is_some();
    settings.allows_negative_balances = args.allow_negative;
    settings.decides_all_levels = args.all_levels;
    settings.allowed_anomaly = args.allowed_anomaly(model)?;
    Ok(settings)
}

/// Formats the `--order` file, which has one JSON line per linearized object. Each operation is
/// identified by the line number of its invocation.
fn format_linearizations(history: &History, report: &Report) -> String {
    let mut text = String::new();
    for (key, order) in &report.linearizations {
        let key = history.values.to_json(*key);
        let lines: Vec<u32> = order
            .iter()
            .map(|&op| history.ops()[op as usize].call_line)
            .collect();
        text += &format!("{{\"key\":{key},\"lines\":{}}}\n", json!(lines));
    }
    text
}
