//! `splitbrain schema`: prints the JSON Schema of a result document or an input file.

use results::Exit;
use results::document::schema::schema_by_name;

use super::CliError;
use super::args::SchemaName;
use super::output::Output;

/// Runs `splitbrain schema`.
pub(super) fn run(name: SchemaName, output: &Output) -> Result<Exit, CliError> {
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
        SchemaName::Workload => to_pretty_json(&workloads::workload_file::schema()),
    };
    output.print(&text)?;
    Ok(Exit::Valid)
}

fn to_pretty_json(schema: &serde_json::Value) -> String {
    serde_json::to_string_pretty(schema).unwrap_or_default() + "\n"
}
