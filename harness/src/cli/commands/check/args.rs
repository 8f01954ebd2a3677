//! The arguments of `splitbrain check`.

use std::path::PathBuf;
use std::time::Duration;

use checker::{AnomalyKind, Guarantee, Level, ModelKind};
use clap::Args;
use workloads::options::duration::Seconds;
use workloads::options::parse_level;

use crate::cli::flags::format::Format;
use crate::cli::flags::model_name::{ModelName, ModelNameParser};
use crate::error::FatalError;

const DEFAULT_TIMEOUT: Duration = Duration::from_secs(30);
const DEFAULT_SEARCH_MEMORY_MIB: usize = 1024;

/// Arguments for `splitbrain check`.
#[derive(Debug, Clone, Args)]
pub(crate) struct CheckArgs {
    /// A history in JSON or Jepsen's EDN (`-` for stdin), a Jepsen store directory, or a run
    /// directory.
    ///
    /// A run directory is rechecked with all of its workload's checks.
    pub(super) file: PathBuf,

    /// Data type to check the history against (see `splitbrain list models`), or the path of a
    /// custom model.
    ///
    /// If you omit this option, the model is detected from the functions in the history.
    #[arg(long, value_parser = ModelNameParser, hide_possible_values = true)]
    pub(super) model: Option<ModelName>,

    /// Consistency or isolation levels that must hold [default: the model's strongest]
    ///
    /// If you omit this option and the history is invalid, the report shows which weaker levels
    /// hold. See `splitbrain list models` for the levels that each model supports.
    #[arg(long, alias = "consistency-models", value_delimiter = ',')]
    #[arg(value_parser = |name: &str| parse_level(name, &Level::ALL))]
    pub(super) level: Vec<Level>,

    /// Let the checks of the other levels use the full time and memory limits.
    #[arg(long)]
    pub(super) all_levels: bool,

    /// Allow one anomaly of transactions or of Kafka, such as `internal`.
    #[arg(long, value_name = "ANOMALY")]
    pub(super) allow: Option<String>,

    /// Whether to read values as Jepsen's independent [key, value] pairs [default: detected]
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true)]
    #[arg(default_missing_value = "true", hide_possible_values = true)]
    pub(super) independent: Option<bool>,

    /// Keep the order of the file, even if `time` contradicts it.
    #[arg(long)]
    pub(super) ignore_time: bool,

    /// Allow the accounts of a bank to be overdrawn.
    #[arg(long)]
    pub(super) allow_negative: bool,

    /// Initial value of each register, or the initial balances or total of a bank, as JSON
    /// [default: null]
    #[arg(long, value_name = "VALUE")]
    pub(super) initial: Option<String>,

    /// Assume that a cas fails only if the register does not hold the expected value. By default, a
    /// failed cas means only that the register was not changed.
    #[arg(long)]
    pub(super) failed_cas_found_another: bool,

    /// Check the history as it streams in, and stop at the first violation. This is useful when
    /// reading from a pipe that stays open.
    #[arg(long, conflicts_with_all = ["independent", "level"], requires = "model")]
    pub(super) stop_on_violation: bool,

    /// Number of permits in a semaphore [default: 1]
    #[arg(long, value_name = "N")]
    pub(super) permits: Option<u32>,

    /// Maximum number of values in a queue, stack or deque. Without it, refusals are not checked.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub(super) capacity: Option<u32>,

    /// Expect a priority queue to return its smallest value first, instead of its greatest.
    #[arg(long)]
    pub(super) smallest_first: bool,

    /// Report UNKNOWN if the search takes longer than this (bare number: s) [default: 30s, but none
    /// for a stream]
    #[arg(long, value_name = "DURATION", value_parser = Seconds::<Duration>::parse)]
    pub(super) timeout: Option<Duration>,

    /// Memory limit for the search, in MiB.
    #[arg(long, value_name = "MIB")]
    #[arg(default_value_t = DEFAULT_SEARCH_MEMORY_MIB)]
    pub(super) search_memory: usize,

    /// Write an HTML report that visualizes the violation.
    #[arg(long, value_name = "FILE")]
    pub(super) html: Option<PathBuf>,

    /// Write the dependency cycles in Graphviz's DOT language.
    #[arg(long, value_name = "FILE")]
    pub(super) dot: Option<PathBuf>,

    /// Write a valid operation order for each linearizable object, as a list of op numbers.
    #[arg(long, value_name = "FILE")]
    pub(super) order: Option<PathBuf>,

    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(super) format: Format,
}

/// The specification that the input is checked against.
#[derive(Clone, Copy)]
pub(super) enum Subject {
    /// The checks of a recorded run's workload.
    Run,
    /// A model that a program implements.
    CustomModel,
    /// A built-in model at one level.
    BuiltIn(Guarantee),
}

impl CheckArgs {
    /// Returns the time limit. A stream has none by default, because it may be endless.
    pub(super) fn timeout(&self) -> Option<Duration> {
        if self.stop_on_violation {
            self.timeout
        } else {
            Some(self.timeout.unwrap_or(DEFAULT_TIMEOUT))
        }
    }

    /// Returns the first value of `--level`.
    pub(super) fn level(&self) -> Option<Level> {
        self.levels().next()
    }

    /// Returns all values of `--level`.
    pub(super) fn levels(&self) -> impl Iterator<Item = Level> {
        self.level.iter().copied()
    }

    /// Returns the anomaly of `--allow`, or a usage error if `model` cannot allow it.
    pub(super) fn allowed_anomaly(
        &self,
        model: ModelKind,
    ) -> Result<Option<AnomalyKind>, FatalError> {
        let Some(name) = &self.allow else {
            return Ok(None);
        };
        let allowable = model.allowable_anomalies();
        if let Some(&kind) = allowable.iter().find(|kind| kind.as_str() == name) {
            return Ok(Some(kind));
        }

        let names: Vec<&str> = allowable.iter().map(|kind| kind.as_str()).collect();
        let mut message = format!(
            "--allow: cannot allow `{name}`, expected one of {}",
            names.join(", ")
        );
        if model.is_transactional() {
            message += ". For other anomalies, choose a weaker --level";
        }
        Err(FatalError::usage(message))
    }

    /// Returns a usage error if one of the given flags would have no effect on `subject`.
    pub(super) fn validate(&self, subject: Subject) -> Result<(), FatalError> {
        let Some(flag) = self.find_ignored_flag(subject) else {
            return Ok(());
        };

        let message = match subject {
            Subject::Run => format!(
                "{flag} does not apply to a run, which is checked as it was recorded. To check \
                 only its history, add --model."
            ),
            Subject::CustomModel => format!("{flag} does not apply to a custom model"),
            Subject::BuiltIn(Guarantee { model, level }) => {
                let model = model.as_str();
                let level = level.as_str();
                format!("{flag} does not apply to the model {model} at the level {level}")
            }
        };
        Err(FatalError::usage(message))
    }

    fn find_ignored_flag(&self, subject: Subject) -> Option<&'static str> {
        let (model, level) = match subject {
            Subject::Run => (None, None),
            Subject::CustomModel => (None, Some(Level::Linearizable)),
            Subject::BuiltIn(guarantee) => (Some(guarantee.model), Some(guarantee.level)),
        };

        let is_file = level.is_some();
        let is_built_in = model.is_some();
        let is_bank = model == Some(ModelKind::Bank);
        let is_transactional = model.is_some_and(ModelKind::is_transactional);
        let has_order = level == Some(Level::Linearizable) && !is_transactional;
        let has_default_level = is_built_in && level == model.map(ModelKind::default_level);
        let has_initial = model.is_some_and(ModelKind::has_initial_value);
        let has_allowable_anomalies =
            model.is_some_and(|model| !model.allowable_anomalies().is_empty());
        let has_permits = model.is_some_and(ModelKind::has_permits);
        let has_capacity = model
            .zip(level)
            .is_some_and(|(model, level)| model.has_capacity(level));
        let has_priorities = model == Some(ModelKind::PriorityQueue);
        let has_cas = matches!(model, Some(ModelKind::CasRegister | ModelKind::Kv));
        let has_search_memory = self.search_memory != DEFAULT_SEARCH_MEMORY_MIB;
        let has_other_level = self.levels().any(|given_level| Some(given_level) != level);

        // Each row has a flag, whether it is given, and whether it applies.
        let flags = [
            ("--level", has_other_level, is_built_in),
            ("--allow", self.allow.is_some(), has_allowable_anomalies),
            ("--all-levels", self.all_levels, is_built_in),
            ("--independent", self.independent.is_some(), is_file),
            ("--ignore-time", self.ignore_time, is_file),
            ("--allow-negative", self.allow_negative, is_bank),
            ("--initial", self.initial.is_some(), has_initial),
            (
                "--failed-cas-found-another",
                self.failed_cas_found_another,
                has_cas,
            ),
            (
                "--stop-on-violation",
                self.stop_on_violation,
                has_default_level,
            ),
            ("--permits", self.permits.is_some(), has_permits),
            ("--capacity", self.capacity.is_some(), has_capacity),
            ("--smallest-first", self.smallest_first, has_priorities),
            ("--timeout", self.timeout.is_some(), is_file),
            ("--search-memory", has_search_memory, is_file),
            ("--html", self.html.is_some(), is_file),
            ("--dot", self.dot.is_some(), is_file),
            ("--order", self.order.is_some(), has_order),
        ];
        for (flag, is_given, applies) in flags {
            if is_given && !applies {
                return Some(flag);
            }
        }
        None
    }
}
