//! Conditions on the traffic that crossed the links of a scenario.

use std::fmt;

use checker::formatting::format_list;
use regex::Regex;
use schemars::JsonSchema;
use serde::Deserialize;

use super::Scenario;
use super::expected::ExpectedText;
use super::layout::Layout;
use super::target_error::TargetError;
use crate::syntax::toml_file::TableCursor;

/// A condition that traffic crossed at least one link from an endpoint in `from` to one in `to`.
#[derive(Debug, Clone, PartialEq)]
pub struct TrafficCondition {
    from: Vec<String>,
    to: Vec<String>,
    /// A pattern that must match a request with a 2xx response. If absent, any data in any protocol
    /// counts.
    pub request: Option<ExpectedText>,
}

impl TrafficCondition {
    /// Returns whether traffic on this link counts.
    #[must_use]
    pub fn includes(&self, (from, to): (&str, &str)) -> bool {
        self.has_sender(from) && self.to.iter().any(|name| name == to)
    }

    /// Returns whether the endpoint `name` is in `from`.
    #[must_use]
    pub fn has_sender(&self, name: &str) -> bool {
        self.from.iter().any(|sender| sender == name)
    }

    /// States that there was no such traffic. A redirected link has the name that its sender uses.
    pub(crate) fn describe_absence(&self, scenario: &Scenario) -> String {
        let is_single_link = self.from.len() == 1 && self.to.len() == 1;
        if !is_single_link || self.request.is_some() {
            return format!("No {self} was seen.");
        }

        let from = &self.from[0];
        let to = &self.to[0];
        let peer_name = scenario
            .redirects
            .iter()
            .find(|redirect| redirect.from == *from && redirect.to == *to)
            .map_or(to, |redirect| &redirect.name);
        format!("{from} never sent data to {peer_name}.")
    }

    /// Checks that a link of `layout` can carry such traffic.
    pub(super) fn validate(&self, layout: &Layout) -> Result<(), TargetError> {
        let find_endpoints = |names: &[String]| -> Result<Vec<usize>, _> {
            names
                .iter()
                .map(|name| layout.find_endpoint(name))
                .collect()
        };
        let sources = find_endpoints(&self.from)?;
        let destinations = find_endpoints(&self.to)?;

        let has_link = sources
            .iter()
            .any(|&from| destinations.iter().any(|&to| layout.has_link(from, to)));
        // Only HTTP has acknowledged requests.
        let fits_transport = self.request.is_none() || layout.has_network;
        if !has_link || !fits_transport {
            return Err(TargetError::NoLinkForTraffic(Box::new(self.clone())));
        }
        Ok(())
    }
}

impl fmt::Display for TrafficCondition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kind = match self.request {
            Some(_) => "successful (2xx) request",
            None => "data",
        };
        if self.from == self.to {
            return write!(f, "{kind} between {}", format_list(&self.from));
        }

        let from = self.from.join(" or ");
        let to = self.to.join(" or ");
        write!(f, "{kind} from {from} to {to}")
    }
}

/// Traffic on at least one of the links from `from` to `to`.
#[derive(Deserialize, JsonSchema)]
pub(super) struct RawTraffic {
    /// The nodes, foreground processes or clients that open the connections.
    #[schemars(length(min = 1), extend("examples" = [["peer0"]]))]
    from: Vec<String>,
    /// The nodes that accept the connections.
    #[schemars(length(min = 1), extend("examples" = [["peer1"]]))]
    to: Vec<String>,
    /// A regular expression that must match a request with a 2xx response. It is matched against
    /// "METHOD PATH", a newline and the body. If omitted, any data in any protocol counts.
    request: Option<String>,
}

impl RawTraffic {
    /// Converts the table to a traffic condition. Reports errors through `cursor`.
    pub(super) fn resolve(self, cursor: &mut TableCursor<'_, '_>) -> TrafficCondition {
        TrafficCondition {
            from: self.from,
            to: self.to,
            request: compile_request_pattern(cursor, "traffic", self.request.as_deref()),
        }
    }
}

/// Compiles the regular expression of a `request` key, and reports an invalid one at `key`.
pub(super) fn compile_request_pattern(
    cursor: &mut TableCursor<'_, '_>,
    key: &str,
    pattern: Option<&str>,
) -> Option<ExpectedText> {
    match Regex::new(pattern?) {
        Ok(regex) => Some(ExpectedText::Matches(regex)),
        Err(error) => {
            cursor.error(key, format!("invalid regular expression: {error}"));
            None
        }
    }
}
