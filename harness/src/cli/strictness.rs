//! The flags that make checks stricter or more lenient, shared by `test`, `grade` and `campaign`.

use clap::Args;
use serde::{Deserialize, Serialize};
use workloads::options::{Availability, unknown};
use workloads::{RunOptions, workload_of};

use super::Failure;
use crate::run::quoted;

/// Overrides for the options of a workload, a suite or a campaign.
#[derive(Debug, Clone, Default, Args, Serialize, Deserialize)]
pub(crate) struct Strictness {
    /// Warn instead of failing on problems that Maelstrom tolerates. Lines on stdout that are not
    /// messages are ignored.
    #[arg(long, conflicts_with = "strict")]
    lenient: bool,

    /// Treat every problem as a failure, even if the suite, campaign or workload file is lenient.
    #[arg(long)]
    strict: bool,

    /// Fraction of operations that must succeed, even during faults: a number from 0 to 1, or
    /// `total`. Overrides the workload's availability rule.
    #[arg(long, value_name = "FRACTION")]
    availability: Option<Availability>,

    /// Maximum time to wait for the nodes to converge after the last fault, in seconds
    /// [default: 10]
    #[arg(long, value_name = "S", allow_negative_numbers = true)]
    recovery: Option<f64>,

    /// Comma-separated checks to skip: progress, availability, side-channel, or any of the
    /// workload's own checks.
    #[arg(long, value_name = "CHECKS", value_delimiter = ',')]
    without: Vec<String>,
}

impl Strictness {
    /// Overrides the options of one run. Unknown checks are rejected when the run starts.
    pub(super) fn apply(&self, options: &mut RunOptions) {
        options.lenient = (options.lenient || self.lenient) && !self.strict;
        options.availability = self.availability.or(options.availability);
        options.recovery = self.recovery.unwrap_or(options.recovery);
        options.without.extend(self.without.iter().cloned());
    }

    /// Overrides the options of runs of several workloads. Each run skips the checks that it has.
    ///
    /// # Errors
    /// A usage error if no run has a check that is to be skipped, or a value is out of range.
    pub(super) fn apply_all<'a>(
        &self,
        runs: impl IntoIterator<Item = &'a mut RunOptions>,
    ) -> Result<(), Failure> {
        let mut known = std::collections::BTreeSet::new();
        for options in runs {
            let workload = workload_of(options).map_err(Failure::usage)?;
            self.apply(options);
            let checks = workload.optional_checks();
            options
                .without
                .retain(|name| checks.clone().any(|own| own == name));
            known.extend(checks);
            options
                .check()
                .map_err(|error| Failure::usage(error.to_string()))?;
        }
        match self
            .without
            .iter()
            .find(|name| !known.contains(name.as_str()))
        {
            Some(name) => Err(Failure::usage(unknown("check", name, known.into_iter()))),
            None => Ok(()),
        }
    }

    /// Returns the flags as they are typed in a shell, each with a leading space.
    pub(super) fn to_flags(&self) -> String {
        let without = (!self.without.is_empty()).then(|| quoted(&self.without.join(",")));
        let flags = [
            self.lenient.then(|| " --lenient".to_owned()),
            self.strict.then(|| " --strict".to_owned()),
            self.availability
                .map(|share| format!(" --availability {}", share.0)),
            self.recovery
                .map(|seconds| format!(" --recovery {seconds}")),
            without.map(|checks| format!(" --without {checks}")),
        ];
        flags.into_iter().flatten().collect()
    }
}
