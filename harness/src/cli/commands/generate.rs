//! `splitbrain generate`: prints a JSON Schema, a completion script or the man page, or writes an
//! autograder.

use clap::{Command, Subcommand, ValueEnum};
use clap_complete::Shell;
use results::Exit;
use results::schema::schema_by_name;

use super::autograder::{self, AutograderArgs};
use crate::cli::FatalError;
use crate::cli::output::{Output, help};
use crate::program::Settings;

/// The file that `splitbrain generate` makes.
#[derive(Debug, Subcommand)]
pub(crate) enum GenerateKind {
    /// The JSON Schema of a result document or an input file.
    Schema {
        /// The document or file type.
        #[arg(value_enum)]
        name: SchemaName,
    },
    /// A shell completion script.
    Completions {
        /// The target shell.
        #[arg(value_enum)]
        shell: Shell,
    },
    /// The man page, in roff format.
    Man,
    /// The zip file of an autograder for Gradescope.
    Gradescope(AutograderArgs),
}

/// The document or file type whose JSON Schema is printed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum SchemaName {
    /// `verdict.json` and `test --format json`.
    Verdict,
    /// `test --seeds N --format json`.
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
    /// A workload file.
    Workload,
}

/// Runs `splitbrain generate`. `root` describes the whole command line.
pub(crate) fn run(
    kind: &GenerateKind,
    mut root: Command,
    output: &Output,
    settings: &Settings,
) -> Result<Exit, FatalError> {
    let mut text = Vec::new();
    match kind {
        GenerateKind::Schema { name } => text = schema(*name).into_bytes(),
        GenerateKind::Completions { shell } => {
            clap_complete::generate(*shell, &mut root, "splitbrain", &mut text);
        }
        GenerateKind::Man => help::write_man_pages(root, &mut text)?,
        GenerateKind::Gradescope(args) => return autograder::run(args, output, settings),
    }
    Output::write_stdout(&String::from_utf8_lossy(&text))?;
    Ok(Exit::Valid)
}

fn schema(name: SchemaName) -> String {
    let published = |name| schema_by_name(name).expect("every result document has a schema");
    match name {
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
        SchemaName::Workload => to_pretty_json(&workloads::loader::schema()),
    }
}

fn to_pretty_json(schema: &serde_json::Value) -> String {
    format!("{schema:#}\n")
}
