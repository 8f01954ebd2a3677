//! Checks the files that a command line names for output, before the command starts.
//!
//! The arguments are examined by their names and types, so the check covers every command.

use std::path::{Path, PathBuf};

use clap::ArgMatches;
use results::Exit;
use results::run_dir::{LATEST_LINK, REPORT_FILE, ResultKind};
use results::writing::Export;

use super::FatalError;
use crate::run::store::{DEFAULT_STORE_DIR, keep_from_pruning};

/// The commands that read results, or write any file that the user names.
const COMMANDS: [&str; 4] = ["campaign", "check", "grade", "test"];
/// The further ones that take the latest result if none is named.
const COMMANDS_WITH_LATEST: [&str; 5] = ["debug", "log", "replay", "report", "shrink"];
/// The IDs of the arguments that name their results.
const RESULT_ARGS: [&str; 3] = ["results", "run", "runs"];
/// The inputs that may be in the directory of `--out`. A merge adds to an earlier one, and the
/// others are files of the user that no program reads.
const INPUTS_IN_OUT: [&str; 3] = ["merge", "overrides", "roster"];

/// A path on the command line.
struct NamedPath<'a> {
    /// The ID of its argument.
    arg: &'a str,
    given: PathBuf,
    /// The path without symbolic links, as far as it exists.
    real: PathBuf,
}

impl<'a> NamedPath<'a> {
    fn new(arg: &'a str, given: PathBuf) -> Self {
        let real = given.canonicalize().unwrap_or_else(|_| {
            let parent = given.with_file_name(".");
            let parent = parent
                .canonicalize()
                .or_else(|_| std::path::absolute(parent));
            parent
                .unwrap_or_default()
                .join(given.file_name().unwrap_or_default())
        });
        Self { arg, given, real }
    }

    fn refuse(&self, reason: &str) -> FatalError {
        let Self { arg, given, .. } = self;
        let message = format!(
            "--{arg} {}: {reason}. Choose another path.",
            given.display()
        );
        FatalError::new(Exit::CannotCreate, message)
    }
}

/// The paths of a command, by their roles.
#[derive(Default)]
struct CommandPaths<'a> {
    inputs: Vec<NamedPath<'a>>,
    exports: Vec<(Export, NamedPath<'a>)>,
    out: Option<NamedPath<'a>>,
}

/// Fails if an output would replace an input, another output or a file of the user. Also keeps the
/// inputs from being pruned.
pub(super) fn check(matches: &ArgMatches) -> Result<(), FatalError> {
    let Some((command, args)) = matches.subcommand() else {
        return Ok(());
    };
    if !COMMANDS.contains(&command) && !COMMANDS_WITH_LATEST.contains(&command) {
        return Ok(());
    }

    let mut paths = CommandPaths::from_args(args);
    let names_result = paths
        .inputs
        .iter()
        .any(|input| RESULT_ARGS.contains(&input.arg));
    if COMMANDS_WITH_LATEST.contains(&command) && !names_result {
        let latest = Path::new(DEFAULT_STORE_DIR).join(LATEST_LINK);
        paths.inputs.push(NamedPath::new("run", latest));
    }

    paths.check_out()?;
    for (index, (format, export)) in paths.exports.iter().enumerate() {
        paths.check_export(*format, export, &paths.exports[..index])?;
    }
    for input in &paths.inputs {
        keep_from_pruning(&input.real);
    }
    Ok(())
}

impl<'a> CommandPaths<'a> {
    fn from_args(args: &'a ArgMatches) -> Self {
        let mut paths = Self::default();
        for id in args.ids().map(clap::Id::as_str) {
            let is_path = args.try_get_many::<PathBuf>(id).is_ok();
            for value in args.get_raw(id).into_iter().flatten() {
                // A word such as a suite or an argument of the program may also name a file.
                if !is_path && !Path::new(value).is_file() {
                    continue;
                }

                let path = NamedPath::new(id, value.into());
                match id.parse() {
                    Ok(format) if is_path => paths.exports.push((format, path)),
                    _ if id == "out" => paths.out = Some(path),
                    _ => paths.inputs.push(path),
                }
            }
        }
        paths
    }

    fn check_out(&self) -> Result<(), FatalError> {
        let Some(out) = &self.out else {
            return Ok(());
        };
        for input in &self.inputs {
            if input.real.starts_with(&out.real) && !INPUTS_IN_OUT.contains(&input.arg) {
                let input = input.given.display();
                return Err(out.refuse(&format!("the command reads {input} from there")));
            }
        }
        Ok(())
    }

    fn check_export(
        &self,
        format: Export,
        export: &NamedPath<'_>,
        earlier_exports: &[(Export, NamedPath<'_>)],
    ) -> Result<(), FatalError> {
        let is_stream = export.real.exists() && !export.real.is_file();
        if is_stream || export.given.starts_with("/dev/stdout") {
            return Ok(());
        }

        if self.inputs.iter().any(|input| input.real == export.real) {
            return Err(export.refuse("the command reads this file"));
        }
        let mut earlier_paths = earlier_exports.iter().map(|(_, path)| path);
        if let Some(other) = earlier_paths.find(|other| other.real == export.real) {
            return Err(export.refuse(&format!("--{} writes this file too", other.arg)));
        }
        if format == Export::Html && self.is_own_page(&export.real) {
            return Ok(());
        }
        if self.is_part_of_result(&export.real)? {
            return Err(export.refuse("a result needs this name for a file of its own"));
        }
        Ok(format.check(&export.given)?)
    }

    /// Returns whether `file` is the page of the command's own result. A copy may take its place,
    /// because it is the same.
    fn is_own_page(&self, file: &Path) -> bool {
        let inputs = self.inputs.iter();
        let results = inputs.filter(|input| RESULT_ARGS.contains(&input.arg));
        let mut dirs = results.chain(&self.out);
        dirs.any(|dir| dir.real.join(REPORT_FILE) == file)
    }

    /// Returns whether `file` is, or will be, one of the files of a result.
    fn is_part_of_result(&self, file: &Path) -> Result<bool, FatalError> {
        use ResultKind::{Campaign, Class, Grade, Run};

        let Some((dir, name)) = file.parent().zip(file.file_name()) else {
            return Ok(false);
        };
        let kinds = [Run, Grade, Class, Campaign];
        if !kinds.iter().any(|kind| kind.uses_name(name)) {
            return Ok(false);
        }

        let is_out = self.out.as_ref().is_some_and(|out| out.real == dir);
        Ok(is_out || ResultKind::find(dir)?.is_some())
    }
}
