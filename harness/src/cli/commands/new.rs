//! `splitbrain new`: generates a starter node, model or server scenario.

use std::io::Write;
use std::path::{Path, PathBuf};

use nodes::starters::{self, WorkloadDocs};
use results::Exit;
use workloads::loader::find_model_path;
use workloads::options::unknown_name_message;
use workloads::scenario::built_in;

use crate::cli::output::Output;
use crate::cli::{FatalError, workload};

/// Runs `splitbrain new`. Writes the starter files and prints the next steps.
pub(crate) fn run(
    language: &str,
    workload: &str,
    dir: Option<&Path>,
    output: &Output,
) -> Result<Exit, FatalError> {
    let names = starters::all()
        .flat_map(|l| std::iter::once(&l.name).chain(l.aliases))
        .copied();
    let language = starters::find_language(language)
        .ok_or_else(|| FatalError::usage(unknown_name_message("language", language, names)))?;
    if workload == "model" {
        return write_model(language, dir.unwrap_or(Path::new("")), output);
    }
    if let Some(files) = server_files(workload) {
        return write_server(language, &files, dir.unwrap_or(Path::new(workload)), output);
    }
    let workload = &workload::from_argument(workload)?;
    if workload.is_http() {
        return Err(FatalError::usage(format!(
            "{0} uses HTTP, but the starters use stdin and stdout. Run `splitbrain explain {0}` to \
             see the requests that your server must handle.",
            workload.name
        )));
    }
    let name_or_path = workload.options.workload.as_str();
    let (messages, description) = (
        workload::format_messages(workload, output),
        workload::format_spec(workload, output),
    );
    let docs = WorkloadDocs {
        messages: &messages,
        description: &description,
    };
    let dir = dir.unwrap_or(Path::new(&workload.name));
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
            std::io::ErrorKind::AlreadyExists => FatalError::new(
                Exit::CannotCreate,
                format!("{e}. No files were written. Choose another directory."),
            ),
            _ => FatalError::new(Exit::CannotCreate, format!("{}: {e}", dir.display())),
        })?;
    if let Some(file) = file {
        files.extend(copy_workload(Path::new(name_or_path), &dir.join(file))?);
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

/// Copies a workload file to `copy`, and its custom model if that is a file in the same directory.
/// Returns the new files.
fn copy_workload(original: &Path, copy: &Path) -> std::io::Result<Vec<PathBuf>> {
    let model = find_model_path(&std::fs::read_to_string(original)?);
    let model = model.map(|(path, _)| path.trim_start_matches("./").to_owned());
    let model = model.filter(|name| !name.contains('/'));
    let model = model.map(|name| (original.with_file_name(&name), copy.with_file_name(name)));
    let pairs = [(original.to_owned(), copy.to_owned())]
        .into_iter()
        .chain(model);
    let missing = pairs.filter(|(from, to)| from.is_file() && !to.exists());
    missing
        .map(|(from, to)| std::fs::copy(from, &to).map(|_| to))
        .collect()
}

/// Returns the files of the starter `server`, or of a built-in server scenario. The scenario comes
/// first.
fn server_files(name: &str) -> Option<Vec<(&'static str, &'static str)>> {
    if name == "server" {
        return Some(starters::SERVER.to_vec());
    }
    let scenario = built_in(name).filter(|it| !it.files.is_empty())?;
    Some([&[("scenario.toml", scenario.text)], scenario.files].concat())
}

/// Writes a server scenario and its adapter. Writes nothing if one of the files exists.
fn write_server(
    language: &starters::Language,
    files: &[(&str, &str)],
    dir: &Path,
    output: &Output,
) -> Result<Exit, FatalError> {
    if language.name != "python" {
        let message = "the starters for servers are in Python: use `splitbrain new python server`. \
                       You can port the adapter to any language";
        return Err(FatalError::usage(message));
    }
    let paths = Vec::from_iter(files.iter().map(|(name, _)| dir.join(name)));
    if let Some(path) = paths.iter().find(|path| path.exists()) {
        let message = format!(
            "{} already exists. Choose another directory.",
            path.display()
        );
        return Err(FatalError::new(Exit::CannotCreate, message));
    }
    for (path, (_, text)) in paths.iter().zip(files) {
        let written = std::fs::create_dir_all(dir).and_then(|()| std::fs::write(path, text));
        written
            .map_err(|e| FatalError::new(Exit::CannotCreate, format!("{}: {e}", path.display())))?;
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
        let message = "the starter for a custom model is in Python: use `splitbrain new python model`. \
                       You can port it to any language";
        return Err(FatalError::usage(message));
    }
    let path = dir.join("model.py");
    let write = || {
        std::fs::create_dir_all(dir)?;
        std::fs::File::create_new(&path)?.write_all(starters::MODEL.as_bytes())
    };
    write().map_err(|e| FatalError::new(Exit::CannotCreate, format!("{}: {e}", path.display())))?;
    output.print(&format!("{}\n", path.display()))?;
    output.info("\nEdit `step`, then check a history:");
    output.info(&format!(
        "  splitbrain check history.jsonl --model {}",
        path.display()
    ));
    Ok(Exit::Valid)
}
