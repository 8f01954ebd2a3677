//! The file that lists the findings which a user has accepted.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::fault::Fault;
use crate::syntax::toml_file::{FileErrors, TomlFile};

#[derive(Deserialize, JsonSchema)]
struct AcceptedFile {
    #[serde(default)]
    finding: Vec<AcceptedFinding>,
}

/// A finding that does not fail a campaign.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AcceptedFinding {
    /// The anomaly id.
    pub anomaly: String,
    /// The test, the assertion, the rule or the error of a crash.
    pub subject: Option<String>,
    /// The file and the line.
    pub location: Option<String>,
    /// The kinds of fault that it needs.
    pub faults: Vec<Fault>,
    /// The only program that may have it.
    pub program: Option<String>,
    /// The only workload in which it may occur.
    pub workload: Option<String>,
    /// The reason why it is accepted.
    pub reason: String,
}

impl AcceptedFinding {
    /// Returns the name of the file for the campaign with this name.
    #[must_use]
    pub fn file_name(campaign_name: &str) -> String {
        let stem = campaign_name.replace(|c: char| !c.is_alphanumeric() && c != '_', "-");
        format!("{stem}.accepted.toml")
    }

    /// Parses such a file.
    ///
    /// # Errors
    ///
    /// Returns all errors in the file, ordered by line.
    pub fn parse_all(text: &str) -> Result<Vec<Self>, FileErrors> {
        TomlFile::parse(text, |file, raw: AcceptedFile| {
            for (index, finding) in raw.finding.iter().enumerate() {
                let cursor = &mut file.cursor(&format!("finding.{index}"));
                if cursor.contains_key("reason") && finding.reason.trim().is_empty() {
                    let message = "`reason` is empty: say why the finding is accepted, for example \
                                   with a link to its issue";
                    cursor.error("reason", message);
                }
            }
            raw.finding
        })
    }

    /// Returns whether the entry is about this program and this workload.
    #[must_use]
    pub fn applies_to(&self, program: &str, workload: &str) -> bool {
        self.program.as_ref().is_none_or(|name| name == program)
            && self.workload.as_ref().is_none_or(|name| name == workload)
    }

    /// Returns the lines of its `[[finding]]` table.
    #[must_use]
    pub fn to_lines(&self) -> Vec<String> {
        let mut lines = vec!["[[finding]]".to_owned()];
        for (key, text) in [
            ("program", self.program.as_deref()),
            ("workload", self.workload.as_deref()),
            ("anomaly", Some(self.anomaly.as_str())),
            ("subject", self.subject.as_deref()),
            ("location", self.location.as_deref()),
        ] {
            lines.extend(text.map(|text| format!("{key} = {}", toml::Value::from(text))));
        }

        let faults = Vec::from_iter(self.faults.iter().map(|fault| fault.as_str()));
        lines.push(format!("faults = {}", toml::Value::from(faults)));
        lines.push(format!("reason = {}", toml::Value::from(&*self.reason)));
        lines
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn printed_table_parses_once_it_has_a_reason() {
        let mut finding = AcceptedFinding {
            anomaly: "exited".to_owned(),
            subject: Some("KeyError: \"it's\" \\ gone".to_owned()),
            faults: vec![Fault::Kill, Fault::Power],
            ..AcceptedFinding::default()
        };
        let parse =
            |finding: &AcceptedFinding| AcceptedFinding::parse_all(&finding.to_lines().join("\n"));

        let error = parse(&finding).expect_err("it has no reason").to_string();
        assert!(error.contains("`reason` is empty"), "{error}");

        finding.reason = "Issue 7".to_owned();
        assert_eq!(parse(&finding), Ok(vec![finding]));
    }
}
