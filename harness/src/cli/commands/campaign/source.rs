//! The campaign that a command line describes: a file, or what `splitbrain test` would run.
//!
//! The flags are translated to the text of a file, so that both routes make the same plan.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use clap::Args;
use workloads::Scenario;
use workloads::campaign::{ProgramSpec, write_file};
use workloads::loader::FileLoader;
use workloads::options::duration::Minutes;

use crate::cli::commands::test::DEFAULT_WORKLOAD;
use crate::cli::flags::run_flags::RunFlags;
use crate::cli::{FatalError, scenario};
use crate::program::{Program, Settings};

/// The time budget of a campaign without a file.
const DEFAULT_BUDGET_MINUTES: f64 = 5.0;

/// The arguments that say what to test.
#[derive(Debug, Args)]
pub(super) struct SourceArgs {
    /// A scenario name or file, or a campaign file.
    #[arg(value_name = "SCENARIO", conflicts_with = "workload")]
    file: Option<String>,

    /// The program to test, as for `splitbrain test`.
    #[arg(long, value_name = "PATH")]
    bin: Option<String>,

    /// The project directory, with the scenario's programs [default: that of the scenario file]
    #[arg(long, value_name = "DIR")]
    dir: Option<String>,

    /// Start only the runs that fit into this time (bare number: min) [default: 5m]
    #[arg(long, value_name = "DURATION", value_parser = parse_budget)]
    pub(super) time_budget: Option<f64>,

    #[command(flatten)]
    pub(super) run: RunFlags,

    /// Arguments for the program.
    #[arg(last = true, value_name = "ARGS", requires = "bin")]
    args: Vec<String>,
}

fn parse_budget(text: &str) -> Result<f64, String> {
    match Minutes::<f64>::parse(text) {
        Ok(minutes) if minutes > 0.0 && minutes <= 1e6 => Ok(minutes),
        Ok(_) => Err("expected a positive duration, such as 90s or 10m".to_owned()),
        Err(error) => Err(error.to_string()),
    }
}

/// The text of a campaign file.
pub(super) struct Source {
    /// The name for errors.
    pub(super) name: String,
    pub(super) text: String,
    /// The absolute directory from which its paths start.
    pub(super) base_dir: PathBuf,
    /// Whether the text has been generated from the flags, and therefore includes all of them.
    pub(super) has_flags: bool,
}

impl SourceArgs {
    /// Returns one of the given flags that cannot be combined with a campaign file.
    pub(super) fn find_flag_of_test(&self) -> Option<String> {
        let own_flags = [("--bin", &self.bin), ("--dir", &self.dir)];
        let own_flag = own_flags.iter().find(|(_, value)| value.is_some());
        own_flag
            .map(|(flag, _)| (*flag).to_owned())
            .or_else(|| self.run.find_flag_of_run())
    }

    /// Reads the campaign file, or writes one for the flags.
    pub(super) fn load(&self, settings: &Settings) -> Result<Source, FatalError> {
        let base = Path::new("");
        let Some(name) = self.file.as_deref() else {
            if self.bin.is_none() && self.run.workload().is_none() {
                let error =
                    "nothing to test: name a scenario or a campaign file, or pass -w and --bin";
                return Err(FatalError::usage(error));
            }
            let name = self.run.workload().unwrap_or(DEFAULT_WORKLOAD);
            let workload = scenario::load_workload(base, name, settings)?;
            return self.generate(name, &workload, settings);
        };

        match read_campaign_file(name)? {
            Some(_) if let Some(flag) = self.find_flag_of_test() => {
                let error = FatalError::ignored_flag(&flag, "a campaign file is given");
                Err(error.with_hint("Set it in the file's [[program]] or [[run]] instead."))
            }
            Some(text) => Ok(Source {
                name: name.to_owned(),
                text,
                base_dir: std::path::absolute(name)?.with_file_name(""),
                has_flags: false,
            }),
            None => {
                let scenario = scenario::load(&FileLoader::default(), base, name, settings)?;
                self.generate(name, &scenario, settings)
            }
        }
    }

    /// Writes the file for `scenario`, which the user has called `name`.
    fn generate(
        &self,
        name: &str,
        scenario: &Arc<Scenario>,
        settings: &Settings,
    ) -> Result<Source, FatalError> {
        // Mistakes get the same errors as with `splitbrain test`.
        let program = self.bin.as_ref().map(|bin| Program::new(bin, &self.args));
        let dir = self.dir.as_ref().map(PathBuf::from);
        scenario::select_programs(scenario, Path::new(""), program, dir, settings)?;
        let mut options = self.run.to_options(&scenario.run_options())?;
        // Flags such as `--nemesis-target` apply to the campaign's default faults.
        if options.nemesis.is_empty() && !self.run.sets("nemesis") {
            options.nemesis = scenario.default_faults(options.node_count);
        }
        self.run.validate(scenario, &options)?;

        let mut fields = options.to_fields();
        fields.retain(|key, value| self.run.sets(key) && !value.is_null());
        // The options store this fraction as text, but a file needs a number.
        if let Some(value) = fields.get_mut("availability")
            && let Some(Ok(fraction)) = value.as_str().map(str::parse::<f64>)
        {
            *value = fraction.into();
        }
        fields.insert("workload".to_owned(), name.into());

        let minutes = self.time_budget.unwrap_or(DEFAULT_BUDGET_MINUTES);
        let text = write_file(&scenario.name, minutes, self.to_program().as_ref(), fields);
        Ok(Source {
            name: "the command line".to_owned(),
            text: text.map_err(|error| FatalError::usage(error.to_string()))?,
            base_dir: std::env::current_dir()?,
            has_flags: true,
        })
    }

    fn to_program(&self) -> Option<ProgramSpec> {
        let path = self.bin.as_ref().or(self.dir.as_ref())?;
        let name = Path::new(path).file_name().and_then(|name| name.to_str());
        Some(ProgramSpec {
            name: name.unwrap_or(path).to_owned(),
            bin: self.bin.clone().unwrap_or_default(),
            dir: self.dir.clone(),
            args: self.args.clone(),
            ..ProgramSpec::default()
        })
    }
}

/// Returns the text of `name`, unless it names a scenario or a workload.
fn read_campaign_file(name: &str) -> Result<Option<String>, FatalError> {
    let path = Path::new(name);
    if !path.is_file() && path.extension().is_none() && !name.contains('/') {
        return Ok(None);
    }

    let text = crate::os::read_text(path).map_err(|error| FatalError::unreadable(name, &error))?;
    // A file with a syntax error is treated as a campaign, whose parser reports the error.
    let tables = text.parse::<toml::Table>().unwrap_or_default();
    let is_other_file = ["scenario", "workload", "process"]
        .iter()
        .any(|key| tables.contains_key(*key));
    Ok((tables.contains_key("campaign") || !is_other_file).then_some(text))
}

#[cfg(test)]
mod tests {
    use clap::FromArgMatches;

    use super::*;

    #[test]
    fn flags_without_a_budget_get_five_minutes() {
        let command = SourceArgs::augment_args(clap::Command::new("campaign"));
        let matches = command.get_matches_from(["campaign", "-w", "echo", "--bin", "node.py"]);
        let args = SourceArgs::from_arg_matches(&matches).unwrap();

        let source = args.load(&Settings::unsandboxed()).unwrap();

        let file: toml::Table = source.text.parse().unwrap();
        assert_eq!(file["campaign"]["time_budget"].as_float(), Some(5.0));
    }
}
