//! The flags `--program`, `--build` and `--build-limit`.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use clap::Args;
use sandbox::lookup;
use serde::{Deserialize, Serialize};
use workloads::options::duration::Seconds;

use super::is_archive;
use super::pattern::{PathPattern, PatternError};
use crate::program::fingerprint::Fingerprint;
use crate::program::{Grant, Program, Settings, has_placeholder};

/// Default of `--build-limit`. A Rust program with Tokio needs about 100 s.
const DEFAULT_BUILD_LIMIT_S: u32 = 600;

/// Options for finding and building a program.
#[derive(Debug, Clone, Args, Serialize, Deserialize)]
pub struct BuildOptions {
    /// A glob for the program inside each submission, such as '{item}/*.py' [default: detect it]
    #[arg(long = "program", value_name = "PATTERN", value_parser = parse_pattern)]
    pub pattern: Option<String>,

    /// The globs that `--overrides` gives for items, workloads or suites. They outrank `pattern`.
    #[arg(skip)]
    pub(crate) item_patterns: BTreeMap<String, String>,

    /// Shell command that builds each submission. It runs in a copy of the submission.
    /// Go, Rust, Java, C and C++ programs are built automatically.
    #[arg(long, value_name = "COMMAND")]
    pub build: Option<String>,

    /// CPU time limit for each build (bare number: s) [default: 10m]
    #[arg(long, value_name = "DURATION", value_parser = Seconds::<u32>::parse_limit)]
    #[arg(default_value_t = DEFAULT_BUILD_LIMIT_S, hide_default_value = true)]
    pub(super) build_limit: u32,

    /// Whether to build with the race detector.
    #[arg(skip)]
    #[serde(skip)]
    pub(super) detects_races: bool,
}

/// Validates the argument of `--program`.
fn parse_pattern(text: &str) -> Result<String, PatternError> {
    PathPattern::new(text)?;
    Ok(text.to_owned())
}

/// Returns whether `--bin` names a project or a file that cannot be started as it is.
fn needs_preparation(bin: &Path, settings: &Settings) -> bool {
    if lookup::is_dir(bin) || is_archive(bin) {
        return true;
    }
    let program = Program::new(Path::new(".").join(bin), &[]);
    lookup::exists(bin) && program.validate(settings).is_err()
}

impl Default for BuildOptions {
    fn default() -> Self {
        Self {
            pattern: None,
            item_patterns: BTreeMap::new(),
            build: None,
            build_limit: DEFAULT_BUILD_LIMIT_S,
            detects_races: false,
        }
    }
}

impl BuildOptions {
    /// Returns whether both the entry point and the build command are detected.
    pub(crate) fn is_automatic(&self) -> bool {
        self.pattern.is_none() && self.build.is_none()
    }

    /// Returns these options without `--program` and `--build`.
    pub(crate) fn limit_only(&self) -> Self {
        Self {
            build_limit: self.build_limit,
            ..Self::default()
        }
    }

    /// Returns the limit on the CPU time of one build.
    pub(crate) fn cpu_limit(&self) -> Duration {
        Duration::from_secs(self.build_limit.into())
    }

    /// Returns the grant for the script that `--build` runs. A project's own command has none.
    pub(crate) fn grants(&self) -> Vec<Grant> {
        let words = self.build.as_deref().and_then(shlex::split);
        match words.as_deref() {
            Some([script, ..]) => Grant::from_user_word(script),
            _ => Vec::new(),
        }
    }

    /// Adds the command of `--build`, and the files that it names, to `fingerprint`.
    pub(crate) fn add_command_to(&self, fingerprint: &mut Fingerprint) {
        fingerprint.add_value(&self.build);
        if let Some(command) = &self.build {
            fingerprint.add_command_text(command);
            fingerprint.add_program(&Program {
                grants: self.grants(),
                ..Program::default()
            });
        }
    }

    /// Returns whether `--program` differs between the items of a suite.
    pub(crate) fn has_placeholder(&self) -> bool {
        self.pattern.as_deref().is_some_and(has_placeholder)
    }

    /// Returns options that select `entry`, unless these options already choose differently.
    pub(super) fn with_entry(&self, entry: &Path) -> Self {
        let mut options = self.clone();
        if self.is_automatic() {
            options.pattern = Some(globset::escape(&super::decode_name(entry.as_os_str())));
        }
        options
    }

    /// Returns a given flag that [`super::prepare_program`] would not use for the program `bin`.
    pub(crate) fn find_ignored_flag(
        &self,
        bin: Option<&Path>,
        settings: &Settings,
    ) -> Option<&'static str> {
        if self.is_automatic() || bin.is_some_and(|bin| needs_preparation(bin, settings)) {
            None
        } else if self.build.is_some() {
            Some("--build")
        } else {
            Some("--program")
        }
    }
}
