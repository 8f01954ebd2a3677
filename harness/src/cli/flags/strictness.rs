//! The flags that make checks stricter or more lenient, shared by `test`, `grade` and `campaign`.

use std::collections::BTreeSet;

use clap::Args;
use results::quote::shell_quote;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use workloads::options::duration::Seconds;
use workloads::options::{Availability, argument_name, unknown_name_message};
use workloads::scenario::IgnoredOption;
use workloads::{RunOptions, resolve_scenario};

use crate::cli::FatalError;

/// Overrides for the options of a workload, a suite or a campaign.
#[derive(Debug, Clone, Default, Args, Serialize, Deserialize)]
pub(crate) struct Strictness {
    /// Warn instead of failing on problems that Maelstrom tolerates. Lines on stdout that are not
    /// messages are ignored, and the latency defaults to Maelstrom's, which is 0.
    #[arg(long, conflicts_with = "strict")]
    lenient: bool,

    /// Treat every problem as a failure, even if the suite, campaign or workload file is lenient.
    #[arg(long)]
    strict: bool,

    /// Fraction of operations that must succeed, even during faults: a number from 0 to 1, or
    /// `total`. Overrides the workload's availability rule.
    #[arg(long, value_name = "FRACTION")]
    availability: Option<Availability>,

    /// Maximum time to wait for the nodes to converge after the last fault (bare number: s)
    /// [default: 10s, or 60s for servers]
    #[arg(long, value_name = "DURATION", value_parser = Seconds::<f64>::parse)]
    #[arg(allow_negative_numbers = true)]
    pub(crate) recovery: Option<f64>,

    /// Comma-separated checks to skip: progress, availability, side-channel, or any of the
    /// workload's own checks.
    #[arg(long, value_name = "CHECKS", value_delimiter = ',')]
    without: Vec<String>,
}

impl Strictness {
    /// Overrides the options of one run. Unknown checks are rejected when the run starts.
    pub(crate) fn apply(&self, options: &mut RunOptions) {
        options.lenient = (options.lenient || self.lenient) && !self.strict;
        options.availability = self.availability.or(options.availability);
        options.recovery = self.recovery.unwrap_or(options.recovery);
        options.without.extend(self.without.iter().cloned());
    }

    /// Overrides the options of runs that may have different workloads. Each run skips only those
    /// `--without` checks that its workload defines.
    ///
    /// # Errors
    ///
    /// Returns a usage error if no run has a check named in `--without`, if a flag affects no run,
    /// or if a value is out of range.
    pub(crate) fn apply_all(&self, runs: Vec<&mut RunOptions>) -> Result<(), FatalError> {
        let flags = self.to_flags();
        if runs.is_empty() && !flags.is_empty() {
            return Err(FatalError::ignored_flag(
                flags.trim(),
                "all items are transcripts",
            ));
        }

        let mut known_checks = BTreeSet::new();
        let mut ignored_by_run = Vec::new();
        for options in runs {
            self.apply(options);
            let scenario = resolve_scenario(options)?;
            ignored_by_run.push(scenario.ignored_options(options, |key| sets_field(self, key)));

            let checks: Vec<String> = scenario
                .workload
                .optional_checks()
                .map(str::to_owned)
                .collect();
            options.without.retain(|name| checks.contains(name));
            known_checks.extend(checks);
            options
                .validate()
                .map_err(|error| FatalError::usage(error.to_string()))?;
        }

        refuse_ignored(&IgnoredOption::common_to(ignored_by_run))?;
        for name in &self.without {
            if !known_checks.contains(name) {
                let message =
                    unknown_name_message("check", name, known_checks.iter().map(String::as_str));
                return Err(FatalError::usage(message));
            }
        }
        Ok(())
    }

    /// Returns the flags as they are typed in a shell, each with a leading space.
    pub(crate) fn to_flags(&self) -> String {
        let mut flags = String::new();
        if self.lenient {
            flags += " --lenient";
        }
        if self.strict {
            flags += " --strict";
        }
        if let Some(Availability(fraction)) = self.availability {
            flags += &format!(" --availability {fraction}");
        }
        if let Some(seconds) = self.recovery {
            flags += &format!(" --recovery {seconds}");
        }
        if !self.without.is_empty() {
            flags += &format!(" --without {}", shell_quote(&self.without.join(",")));
        }
        flags
    }
}

/// Returns whether the command line has given a value to the field `key` of `flags`.
pub(super) fn sets_field(flags: &impl Serialize, key: &str) -> bool {
    match &json!(flags)[key] {
        Value::Null | Value::Bool(false) => false,
        Value::Array(values) => !values.is_empty(),
        _ => true,
    }
}

/// Returns a usage error for the first of the options, if there is one.
pub(super) fn refuse_ignored(options: &[IgnoredOption]) -> Result<(), FatalError> {
    let Some(option) = options.first() else {
        return Ok(());
    };
    let flag = argument_name(&option.key);
    Err(FatalError::ignored_flag(&flag, &option.reason))
}
