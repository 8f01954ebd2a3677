//! The flags that make checks stricter or more lenient, shared by `test`, `grade` and `campaign`.

use std::collections::BTreeSet;

use clap::Args;
use results::quote::shell_quote;
use serde::{Deserialize, Serialize};
use workloads::options::{Flag, argument_name, unknown_name_message};
use workloads::scenario::IgnoredOption;
use workloads::{RunOptions, resolve_scenario};

use super::option_flags::{OptionFlags, STRICTNESS_GROUP};
use crate::cli::FatalError;

/// Overrides for the options of a workload, a suite or a campaign.
#[derive(Debug, Clone, Default, Args, Serialize, Deserialize)]
pub(crate) struct Strictness {
    #[command(flatten)]
    pub(super) options: OptionFlags<true>,

    /// Treat every problem as a failure, even if the suite, campaign or workload file is lenient.
    #[arg(long, conflicts_with = "lenient", group = STRICTNESS_GROUP)]
    strict: bool,
}

impl Strictness {
    /// Returns whether a flag sets the option with this key.
    pub(crate) fn sets(&self, key: &str) -> bool {
        self.options.sets(key) || (self.strict && key == "lenient")
    }

    /// Overrides the options of one run. Unknown checks are rejected when the run starts.
    pub(crate) fn apply(&self, options: &mut RunOptions) {
        // `--without` adds to the checks that are skipped anyway.
        let skipped = std::mem::take(&mut options.without);
        self.options.apply(options);
        options.without.splice(..0, skipped);
        options.lenient &= !self.strict;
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
            ignored_by_run.push(scenario.ignored_options(options, |key| self.options.sets(key)));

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
        let mut given = RunOptions::default();
        self.options.apply(&mut given);
        for name in &given.without {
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
        for (key, flag, text) in self.options.given() {
            flags += &format!(" {}", argument_name(key));
            if flag != Flag::Switch {
                flags += &format!(" {}", shell_quote(text));
            }
        }
        if self.strict {
            flags += " --strict";
        }
        flags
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
