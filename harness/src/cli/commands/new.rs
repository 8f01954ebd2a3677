//! `splitbrain new`: generates a starter node, model or server scenario.

use std::io::Write;
use std::path::{Path, PathBuf};

use nodes::starters::{self, WorkloadDocs};
use results::Exit;
use workloads::Workload;
use workloads::loader::find_model_path;
use workloads::loader::is_toml_name;
use workloads::options::unknown_name_message;
use workloads::scenario::built_in;

use crate::cli::output::{Output, cannot_create};
use crate::cli::{FatalError, workload};
use crate::program::Settings;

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
    if let Some(files) = server_files(workload) {
        return write_server(language, &files, dir.unwrap_or(Path::new(workload)), output);
    }

    let workload = workload::from_argument(workload, settings)?;
    let dir = dir.unwrap_or(Path::new(&workload.name));
    write_node(language, &workload, dir, output)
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

/// Writes the starter node for a workload.
fn write_node(
    language: &starters::Language,
    workload: &Workload,
    dir: &Path,
    output: &Output,
) -> Result<Exit, FatalError> {
    if workload.is_http() {
        return Err(FatalError::usage(format!(
            "{0} uses HTTP, but the starters use stdin and stdout. Run `splitbrain explain {0}` to \
             see the requests that your server must handle.",
            workload.name
        )));
    }

    // If the workload is a TOML file, copy it into the new directory next to the starter node.
    let name_or_path = workload.options.workload.as_str();
    let file_name = if is_toml_name(name_or_path) {
        Path::new(name_or_path).file_name()
    } else {
        None
    };
    let workload_arg = match file_name {
        Some(name) => format!("./{}", name.display()),
        None => name_or_path.to_owned(),
    };

    let docs = WorkloadDocs {
        messages: &workload::format_messages(workload, output),
        description: &workload::format_spec(workload, output),
    };
    let mut files = write_starter(language, &workload_arg, docs, dir)?;
    if let Some(name) = file_name {
        files.extend(copy_workload(Path::new(name_or_path), &dir.join(name))?);
    }

    announce(&files, dir, output)?;
    if let Some(build) = language.build {
        output.info(&format!("  {build}"));
    }

    let mut command = format!("splitbrain test -w {workload_arg} --bin {}", language.bin);
    // Suggest a shorter run if the workload's default (60 s in Maelstrom) is too long for a first
    // test.
    if workload.options.time_limit >= 60.0 {
        command += " --time-limit 5 --rate 100";
    }

    output.info(&format!("  {command}"));
    Ok(Exit::Valid)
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
        messages: "",
        description: &suite.notes.unwrap_or_default(),
    };
    let files = write_starter(starter, QUORUM_SUITE, docs, dir)?;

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
    workload: &str,
    docs: WorkloadDocs<'_>,
    dir: &Path,
) -> Result<Vec<PathBuf>, FatalError> {
    starters::write(starter, workload, docs, dir).map_err(|error| {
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

/// Copies a workload file to `copy`, and its custom model if that is a file in the same directory.
/// Returns the new files.
fn copy_workload(original: &Path, copy: &Path) -> std::io::Result<Vec<PathBuf>> {
    let mut copies = vec![(original.to_owned(), copy.to_owned())];
    let text = crate::os::read_text(original)?;
    if let Some((model_path, _)) = find_model_path(&text) {
        let name = model_path.trim_start_matches("./");
        if !name.contains('/') {
            copies.push((original.with_file_name(name), copy.with_file_name(name)));
        }
    }

    let mut new_files = Vec::new();
    for (from, to) in copies {
        if from.is_file() && !to.exists() {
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

/// Writes a server scenario and its adapter. Writes nothing if one of the files exists.
fn write_server(
    language: &starters::Language,
    files: &[(&str, &str)],
    dir: &Path,
    output: &Output,
) -> Result<Exit, FatalError> {
    if language.name != "python" {
        let message = "the starters for servers are in Python: use `splitbrain new python \
                       server`. You can port the adapter to any language";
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

    output.info(&format!(
        "\nNext step:\n  splitbrain test {}",
        paths[0].display()
    ));
    Ok(Exit::Valid)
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
