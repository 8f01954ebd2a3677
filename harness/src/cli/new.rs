//! `splitbrain new`: a starter node.

use std::path::Path;

use nodes::starters::{self, Task};
use results::Exit;
use workloads::options::unknown;

use super::Failure;
use super::output::Output;
use super::workload;

pub(super) fn run(
    language: &str,
    workload: &str,
    dir: Option<&Path>,
    output: &Output,
) -> Result<Exit, Failure> {
    let names = starters::all()
        .flat_map(|l| std::iter::once(&l.name).chain(l.aliases))
        .copied();
    let language = starters::language(language)
        .ok_or_else(|| Failure::usage(unknown("language", language, names)))?;
    let workload = workload::from_argument(workload)?;
    let named = workload.options.workload.as_str();
    let (messages, whole) = (
        workload::messages(workload, output),
        workload::task(workload, output),
    );
    let task = Task {
        messages: &messages,
        whole: &whole,
    };
    let dir = dir.unwrap_or(Path::new(workload.name));
    // The file goes with the program that is written for it.
    let file = Path::new(named)
        .file_name()
        .filter(|_| named.ends_with(".toml"));
    let called = file.map_or_else(|| named.to_owned(), |file| format!("./{}", file.display()));
    let mut files = starters::write(language, &called, task, dir).map_err(|e| match e.kind() {
        std::io::ErrorKind::AlreadyExists => Failure::new(
            Exit::CannotCreate,
            format!("{e}. No files were written. Choose another directory."),
        ),
        _ => Failure::new(Exit::CannotCreate, format!("{}: {e}", dir.display())),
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
    output.say("\nNext steps:");
    output.say(&format!("  cd {}", dir.display()));
    if let Some(build) = language.build {
        output.say(&format!("  {build}"));
    }
    output.say(&format!(
        "  splitbrain test -w {called} --bin {}{}",
        language.bin,
        // The minute of Maelstrom is long for a first try.
        if workload.options.time_limit < 60.0 {
            ""
        } else {
            " --time-limit 5 --rate 100"
        }
    ));
    Ok(Exit::Valid)
}
