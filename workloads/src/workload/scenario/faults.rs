//! Deserialization and validation of `[[cut]]` and `[[fault]]` tables.

use schemars::JsonSchema;
use serde::Deserialize;

use super::names::validate_process_name;
use super::traffic::compile_request_pattern;
use super::{
    FailureMode, FaultTrigger, LinkFault, ResponseCount, Scenario, ScenarioFault, ScheduledFault,
};
use crate::options::MAX_DURATION_S;
use crate::syntax::toml_file::TableCursor;

/// Blocks all traffic on a link.
#[derive(Deserialize, JsonSchema)]
pub(super) struct RawCut {
    /// The process that opens the connections.
    #[schemars(example = &"peer0")]
    from: String,
    /// The process that accepts the connections. It must be listed in the `needs` of `from`.
    #[schemars(example = &"peer1")]
    to: String,
    /// Start time, in seconds after all background processes are ready. By default, the link is cut
    /// from the start.
    #[schemars(range(min = 0, max = MAX_DURATION_S))]
    at_s: Option<f64>,
    /// Time at which the link is healed, measured like `at_s`. By default, it is never healed.
    #[schemars(range(min = 0, max = MAX_DURATION_S))]
    heal_s: Option<f64>,
    #[serde(default)]
    how: FailureMode,
}

#[derive(Deserialize, JsonSchema)]
pub(super) struct RawFault {
    #[serde(flatten)]
    fault: ScenarioFault,
    /// Start time, in seconds after all background processes are ready. By default, the fault is
    /// active from the start.
    #[schemars(range(min = 0, max = MAX_DURATION_S))]
    at_s: Option<f64>,
    /// Starts the fault after a given number of HTTP responses on a link.
    after_responses: Option<ResponseCount>,
    /// Heals the fault after a given number of further HTTP responses on a link.
    until_responses: Option<ResponseCount>,
    /// Duration in seconds, after which a killed process restarts. By default, the fault lasts
    /// until the run ends.
    #[schemars(range(min = 0, max = MAX_DURATION_S))]
    for_s: Option<f64>,
}

impl RawCut {
    /// Validates the table and converts it to a scheduled fault. Reports errors through `at`.
    pub(super) fn resolve(
        self,
        at: &mut TableCursor<'_, '_>,
        scenario: &Scenario,
    ) -> ScheduledFault {
        let for_s = self.heal_s.map(|heal_s| heal_s - self.at_s.unwrap_or(0.0));
        if for_s.is_some_and(|for_s| for_s <= 0.0) {
            let message = "`heal_s` must be greater than `at_s` (both are measured from the \
                           start)";
            at.error("heal_s", message);
        }
        let fault = RawFault {
            fault: ScenarioFault::Link {
                from: self.from,
                to: self.to,
                flaw: LinkFault::Cut { how: self.how },
            },
            at_s: self.at_s,
            after_responses: None,
            until_responses: None,
            for_s,
        };
        fault.resolve(at, scenario)
    }
}

impl RawFault {
    /// Validates the table and converts it to a scheduled fault. Reports errors through `at`.
    pub(super) fn resolve(
        self,
        at: &mut TableCursor<'_, '_>,
        scenario: &Scenario,
    ) -> ScheduledFault {
        match &self.fault {
            ScenarioFault::Link { from, to, .. } => validate_link(at, "from", (from, to), scenario),
            ScenarioFault::Signal { process, .. } => {
                validate_process_name(at, "process", process, scenario);
            }
        }
        if self.at_s.is_some() && self.after_responses.is_some() {
            let message = "`at_s` and `after_responses` cannot be used together";
            at.error("after_responses", message);
        }
        if self.for_s.is_some() && self.until_responses.is_some() {
            let message = "`for_s` and `until_responses` cannot be used together";
            at.error("until_responses", message);
        }
        for (key, responses) in [
            ("after_responses", &self.after_responses),
            ("until_responses", &self.until_responses),
        ] {
            if let Some(responses) = responses {
                validate_link(at, key, (&responses.from, &responses.to), scenario);
                compile_request_pattern(at, key, responses.request.as_deref());
            }
        }
        let trigger = match (self.after_responses, self.at_s) {
            (Some(after), _) => FaultTrigger::AfterResponses(after),
            (None, Some(at_s)) => FaultTrigger::AfterSeconds(at_s),
            (None, None) => FaultTrigger::AtStart,
        };
        ScheduledFault {
            fault: self.fault,
            trigger,
            duration_s: self.for_s,
            until: self.until_responses,
        }
    }
}

fn validate_link(
    at: &mut TableCursor<'_, '_>,
    key: &str,
    (from, to): (&str, &str),
    scenario: &Scenario,
) {
    if !scenario.links().any(|link| link == (from, to)) {
        let is_client = scenario.clients().iter().any(|client| client.name == from);
        let list = if is_client { "to" } else { "needs" };
        let message = format!(
            "there is no link from `{from}` to `{to}`: `{from}` does not have `{to}` in its \
             `{list}`"
        );
        at.error(key, message);
    }
}
