//! `splitbrain new`: generates a starter node, exercise, model or server scenario.

mod task;

use std::io::Write;
use std::path::{Component, Path, PathBuf};

use nodes::starters::{self, WorkloadDocs};
use results::Exit;
use results::quote::shell_quote;
use workloads::loader::find_programs;
use workloads::options::unknown_name_message;
use workloads::scenario::built_in;

use crate::cli::FatalError;
use crate::cli::output::{Output, cannot_create};
use crate::program::Settings;
use task::Task;

/// The suite whose starter is a replica and a client.
const QUORUM_SUITE: &str = "quorum-kv";

/// Runs `splitbrain new`. Writes the starter files and prints the next steps.
pub(crate) fn run(
    language: &str,
    workload: &str,
    dir: Option<&Path>,
    output: &Output,
    settings: &Settings,
) -> Result<Exit, FatalError> {
    let language = find_language(language)?;
    if workload == "model" {
        return write_model(language, dir.unwrap_or(Path::new("")), output);
    }
    if workload == QUORUM_SUITE {
        return write_quorum(language, dir.unwrap_or(Path::new(workload)), output);
    }

    let set_dir = dir.unwrap_or(Path::new(workload));
    if workload == "exercise" {
        let suite = write_set(language, &starters::EXERCISE, set_dir, output)?;
        let solution = shell_quote(&set_dir.join("solution.py").to_string_lossy());
        output.info(&format!(
            "\nNext step:\n  splitbrain check-suite {suite} --bin {solution}"
        ));
    } else if let Some(files) = server_files(workload) {
        let scenario = write_set(language, &files, set_dir, output)?;
        output.info(&format!("\nNext step:\n  splitbrain test {scenario}"));
    } else {
        let task = Task::load(workload, output, settings)?;
        write_node(
            language,
            &task,
            dir.unwrap_or(Path::new(&task.name)),
            output,
        )?;
    }
    Ok(Exit::Valid)
}

/// Returns the language with this name or alias, or an error that suggests similar ones.
fn find_language(name: &str) -> Result<&'static starters::Language, FatalError> {
    if let Some(language) = starters::find_language(name) {
        return Ok(language);
    }

    let mut known_names = Vec::new();
    for language in starters::all() {
        known_names.push(language.name);
        known_names.extend_from_slice(language.aliases);
    }

    let message = unknown_name_message("language", name, known_names.into_iter());
    Err(FatalError::usage(message))
}

/// Writes the starter node for a workload or a suite.
fn write_node(
    language: &starters::Language,
    task: &Task,
    dir: &Path,
    output: &Output,
) -> Result<(), FatalError> {
    let starter = match language.for_http() {
        _ if !task.is_http => *language,
        Some(starter) => starter,
        None => {
            return Err(FatalError::usage(format!(
                "{} uses HTTP, for which there is no starter in {}. Choose python, go, java or \
                 javascript.",
                task.name, language.name
            )));
        }
    };

    let argument = shell_quote(&task.argument_in(dir)?);
    let docs = WorkloadDocs {
        name: &task.name,
        suite: &argument,
        is_workload: task.workload.is_some(),
        messages: &task.messages,
        description: &task.description,
    };
    let mut files = write_starter(&starter, docs, dir)?;
    if let Some(file) = task.workload_file() {
        files.extend(copy_workload(file, dir)?);
    }

    announce(&files, dir, output)?;
    if let Some(build) = starter.build {
        output.info(&format!("  {build}"));
    }

    let target = format!("{argument} --bin {}", starter.bin);
    output.info(&match &task.workload {
        None => format!("  splitbrain grade {target}"),
        // Maelstrom's default of 60 s is too long for a first test.
        Some(workload) if workload.is_from_maelstrom() && workload.options.time_limit >= 60.0 => {
            format!("  splitbrain test -w {target} --time-limit 5 --rate 100")
        }
        Some(_) => format!("  splitbrain test -w {target}"),
    });
    Ok(())
}

/// Writes the replica and the client of the quorum exercise.
fn write_quorum(
    language: &starters::Language,
    dir: &Path,
    output: &Output,
) -> Result<Exit, FatalError> {
    let starter = &starters::QUORUM_KV;
    if language.name != starter.name {
        return Err(FatalError::usage(format!(
            "the exercise {QUORUM_SUITE} is in Go: use `splitbrain new go {QUORUM_SUITE}`"
        )));
    }

    let suite = workloads::suite::built_in(QUORUM_SUITE).expect("the suite is built in");
    let suite = suite.parse().expect("built-in suites are valid");
    let docs = WorkloadDocs {
        name: QUORUM_SUITE,
        suite: QUORUM_SUITE,
        is_workload: false,
        messages: "",
        description: &suite.notes.unwrap_or_default(),
    };
    let files = write_starter(starter, docs, dir)?;

    announce(&files, dir, output)?;
    output.info(&format!(
        "  splitbrain grade {QUORUM_SUITE} --dir {}",
        starter.bin
    ));
    Ok(Exit::Valid)
}

/// Writes the files of a starter, and returns their paths.
fn write_starter(
    starter: &starters::Language,
    docs: WorkloadDocs<'_>,
    dir: &Path,
) -> Result<Vec<PathBuf>, FatalError> {
    starters::write(starter, docs, dir).map_err(|error| {
        if error.kind() != std::io::ErrorKind::AlreadyExists {
            return cannot_create(dir, &error);
        }
        let message = format!("{error}. No files were written. Choose another directory.");
        FatalError::new(Exit::CannotCreate, message)
    })
}

/// Prints the new files, and the first of the next steps.
fn announce(files: &[PathBuf], dir: &Path, output: &Output) -> Result<(), FatalError> {
    let mut text = String::new();
    for file in files {
        text += &format!("{}\n", file.display());
    }
    output.print(&text)?;

    output.info("\nNext steps:");
    output.info(&format!("  cd {}", dir.display()));
    Ok(())
}

/// Copies a workload file into `dir`, with the programs of its checks that are files in or below
/// its directory. Returns the new files.
fn copy_workload(original: &Path, dir: &Path) -> std::io::Result<Vec<PathBuf>> {
    let mut names = Vec::from_iter(original.file_name().map(PathBuf::from));
    for program in find_programs(&crate::os::read_text(original)?) {
        names.push(program.path.trim_start_matches("./").into());
    }

    let mut new_files = Vec::new();
    for name in names {
        let from = original.with_file_name(&name);
        let to = dir.join(&name);
        let is_below = name
            .components()
            .all(|part| matches!(part, Component::Normal(_)));
        if is_below && from.is_file() && !to.exists() {
            std::fs::create_dir_all(to.with_file_name(""))?;
            std::fs::copy(from, &to)?;
            new_files.push(to);
        }
    }
    Ok(new_files)
}

/// Returns the files of the starter `server`, or of a built-in server scenario. The scenario comes
/// first.
fn server_files(name: &str) -> Option<Vec<(&'static str, &'static str)>> {
    if name == "server" {
        return Some(starters::SERVER.to_vec());
    }

    let scenario = built_in(name)?;
    if scenario.files.is_empty() {
        return None;
    }

    let mut files = vec![("scenario.toml", scenario.text)];
    files.extend_from_slice(scenario.files);
    Some(files)
}

/// Writes a set of files whose programs are in Python, unless one of them exists. Returns the path
/// of the first, quoted for a shell.
fn write_set(
    language: &starters::Language,
    files: &[(&str, &str)],
    dir: &Path,
    output: &Output,
) -> Result<String, FatalError> {
    if language.name != "python" {
        let message = "the starters for servers and exercises are in Python: use `splitbrain new \
                       python`. You can port their programs to any language";
        return Err(FatalError::usage(message));
    }

    let paths: Vec<PathBuf> = files.iter().map(|(name, _)| dir.join(name)).collect();
    if let Some(path) = paths.iter().find(|path| path.exists()) {
        let message = format!(
            "{} already exists. Choose another directory.",
            path.display()
        );
        return Err(FatalError::new(Exit::CannotCreate, message));
    }

    for (path, (_, text)) in paths.iter().zip(files) {
        std::fs::create_dir_all(dir)
            .and_then(|()| std::fs::write(path, text))
            .map_err(|error| cannot_create(path, &error))?;
        output.print(&format!("{}\n", path.display()))?;
    }

    Ok(shell_quote(&paths[0].to_string_lossy()))
}

/// Writes the starter for a custom model.
fn write_model(
    language: &starters::Language,
    dir: &Path,
    output: &Output,
) -> Result<Exit, FatalError> {
    if language.name != "python" {
        let message = "the starter for a custom model is in Python: use `splitbrain new python \
                       model`. You can port it to any language";
        return Err(FatalError::usage(message));
    }

    let path = dir.join("model.py");
    std::fs::create_dir_all(dir)
        .and_then(|()| std::fs::File::create_new(&path))
        .and_then(|mut file| file.write_all(starters::MODEL.as_bytes()))
        .map_err(|error| cannot_create(&path, &error))?;

    output.print(&format!("{}\n", path.display()))?;
    output.info("\nEdit `step`, then check a history:");
    output.info(&format!(
        "  splitbrain check history.jsonl --model {}",
        path.display()
    ));
    Ok(Exit::Valid)
}
