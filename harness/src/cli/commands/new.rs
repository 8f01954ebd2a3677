//! `splitbrain new`: generates a starter node.

use std::path::Path;

use nodes::starters::{self, WorkloadDocs};
use results::Exit;
use workloads::options::unknown_name_message;

use crate::cli::output::Output;
use crate::cli::{CliError, workload};

/// Runs `splitbrain new`. Writes the starter files and prints the next steps.
pub(crate) fn run(
    language: &str,
    workload: &str,
    dir: Option<&Path>,
    output: &Output,
) -> Result<Exit, CliError> {
    let names = starters::all()
        .flat_map(|l| std::iter::once(&l.name).chain(l.aliases))
        .copied();
    let language = starters::find_language(language)
        .ok_or_else(|| CliError::usage(unknown_name_message("language", language, names)))?;
    let workload = workload::from_argument(workload)?;
    let name_or_path = workload.options.workload.as_str();
    let (messages, description) = (
        workload::format_messages(workload, output),
        workload::format_spec(workload, output),
    );
    let docs = WorkloadDocs {
        messages: &messages,
        description: &description,
    };
    let dir = dir.unwrap_or(Path::new(workload.name));
    // If the workload is a TOML file, copy it into the new directory next to the starter node.
    let file = Path::new(name_or_path)
        .file_name()
        .filter(|_| name_or_path.ends_with(".toml"));
    let workload_arg = file.map_or_else(
        || name_or_path.to_owned(),
        |file| format!("./{}", file.display()),
    );
    let mut files =
        starters::write(language, &workload_arg, docs, dir).map_err(|e| match e.kind() {
            std::io::ErrorKind::AlreadyExists => CliError::new(
                Exit::CannotCreate,
                format!("{e}. No files were written. Choose another directory."),
            ),
            _ => CliError::new(Exit::CannotCreate, format!("{}: {e}", dir.display())),
        })?;
    if let Some(file) = file {
        let copy = dir.join(file);
        if !copy.exists() {
            std::fs::write(&copy, workload.text)?;
            files.push(copy);
        }
    }
    let mut text = String::new();
    for file in files {
        text.push_str(&format!("{}\n", file.display()));
    }
    output.print(&text)?;
    output.info("\nNext steps:");
    output.info(&format!("  cd {}", dir.display()));
    if let Some(build) = language.build {
        output.info(&format!("  {build}"));
    }
    output.info(&format!(
        "  splitbrain test -w {workload_arg} --bin {}{}",
        language.bin,
        // Suggest a shorter run if the workload's default (60 s in Maelstrom) is too long for a
        // first test.
        if workload.options.time_limit < 60.0 {
            ""
        } else {
            " --time-limit 5 --rate 100"
        }
    ));
    Ok(Exit::Valid)
}
