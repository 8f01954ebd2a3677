//! `availability`: the share of operations that succeed is what was demanded.

use checker::run::{Anomaly, CheckResult};

use crate::Event;
use crate::monitor::Monitor;
use crate::options::Availability;

/// Compares the share of successful operations with the one demanded.
#[derive(Debug)]
pub(super) struct AvailabilityCheck {
    demanded: Availability,
    invoked: u64,
    ok: u64,
    /// Whether the run ended before its time: no node is to blame for what was open then.
    is_cut_short: bool,
}

impl AvailabilityCheck {
    const NAME: &str = "availability";

    pub(super) fn new(demanded: Availability) -> Self {
        Self {
            demanded,
            invoked: 0,
            ok: 0,
            is_cut_short: false,
        }
    }

    /// The share of operations that succeeded; all of them when there were none.
    fn share(&self) -> f64 {
        if self.invoked == 0 {
            1.0
        } else {
            self.ok as f64 / self.invoked as f64
        }
    }
}

impl Monitor for AvailabilityCheck {
    fn name(&self) -> &'static str {
        Self::NAME
    }

    fn on_event(&mut self, event: &Event) {
        let Event::Complete(operation) = event else {
            return;
        };
        match &operation.completion.error {
            Some(error) if error.name == "interrupted" => self.is_cut_short = true,
            _ => self.invoked += 1,
        }
        self.ok += u64::from(operation.is_ok());
    }

    fn interrupted(&mut self) {
        self.is_cut_short = true;
    }

    fn finish(&mut self) -> CheckResult {
        let demanded = self.demanded.0;
        let text = format!(
            "{} of {} operations succeeded ({:.1} %); {:.1} % are demanded.",
            self.ok,
            self.invoked,
            100.0 * self.share(),
            100.0 * demanded,
        );
        let is_certain = demanded == 1.0 && self.ok < self.invoked;
        let result = if self.is_cut_short && !is_certain {
            CheckResult::unknown(Self::NAME, format!("The run was stopped early. {text}"))
        } else if self.share() < demanded {
            let anomaly = Anomaly::new("unavailable", text.clone());
            CheckResult::invalid(Self::NAME, text, vec![anomaly])
        } else {
            CheckResult::valid(Self::NAME, text)
        };
        result
            .if_tested(self.invoked, "nothing was asked")
            .with_figure("ok_share", self.share())
    }
}
