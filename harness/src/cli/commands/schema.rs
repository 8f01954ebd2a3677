//! `splitbrain schema`: prints the JSON Schema of a result document or an input file.

use clap::ValueEnum;
use results::Exit;
use results::schema::schema_by_name;

use crate::cli::CliError;
use crate::cli::output::Output;

/// The document or file type whose JSON Schema `splitbrain schema` prints.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum SchemaName {
    /// `verdict.json` and `test --format json`.
    Verdict,
    /// `test --test-count N --format json`.
    Tests,
    /// `grade --format json`.
    Grade,
    /// `environment.json`.
    Environment,
    /// `check --format json`.
    Check,
    /// `grade --all --format json`.
    Class,
    /// `campaign.json` and `campaign --format json`.
    CampaignResult,
    /// A campaign file.
    Campaign,
    /// A suite file.
    Suite,
    /// A scenario file.
    Scenario,
    /// A scenario file with an `[adapter]`.
    ServerScenario,
    /// A workload file.
    Workload,
}

/// Runs `splitbrain schema`.
pub(crate) fn run(name: SchemaName, output: &Output) -> Result<Exit, CliError> {
    let published = |name| schema_by_name(name).unwrap_or_default();
    let text = match name {
        SchemaName::Verdict => published("verdict"),
        SchemaName::Tests => published("tests"),
        SchemaName::Grade => published("grade"),
        SchemaName::Environment => published("environment"),
        SchemaName::Check => published("check"),
        SchemaName::Class => published("class"),
        SchemaName::CampaignResult => published("campaign-result"),
        SchemaName::Campaign => to_pretty_json(&workloads::campaign::schema()),
        SchemaName::Suite => to_pretty_json(&workloads::suite::schema()),
        SchemaName::Scenario => to_pretty_json(&workloads::scenario::schema()),
        SchemaName::ServerScenario => to_pretty_json(&workloads::scenario::deployment::schema()),
        SchemaName::Workload => to_pretty_json(&workloads::loader::schema()),
    };
    output.print(&text)?;
    Ok(Exit::Valid)
}

fn to_pretty_json(schema: &serde_json::Value) -> String {
    serde_json::to_string_pretty(schema).unwrap_or_default() + "\n"
}
