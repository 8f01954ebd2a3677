//! Finds and hashes the files that make up a node's program.

use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use results::document::{FileRole, ProgramFile};

use crate::supervisor::{Program, find_in_path};

/// Maximum number of scripts in a chain of interpreters, as in the kernel.
const MAX_INTERPRETERS: usize = 5;

/// Lists and hashes the executable, its interpreters, and any arguments that name files.
pub(super) fn program_files(program: &Program) -> Vec<ProgramFile> {
    let mut files = vec![describe_file(FileRole::Program, &program.bin)];
    let mut script = program.bin.clone();
    for _ in 0..MAX_INTERPRETERS {
        let found = shebang_interpreters(&script);
        files.extend(
            found
                .iter()
                .map(|path| describe_file(FileRole::Interpreter, path)),
        );
        match found.last() {
            Some(last) => script.clone_from(last),
            None => break,
        }
    }
    let arguments = program.args.iter().map(Path::new);
    let is_file = |path: &&Path| path.is_absolute() && path.is_file();
    files.extend(
        arguments
            .filter(is_file)
            .map(|path| describe_file(FileRole::Argument, path)),
    );
    files
}

fn describe_file(role: FileRole, path: &Path) -> ProgramFile {
    ProgramFile {
        role,
        path: path.to_string_lossy().into_owned(),
        bytes: fs::metadata(path).map_or(0, |m| m.len()),
        hash: hash_file(path),
    }
}

/// Returns the interpreter in a script's shebang line. For `env`, also returns the program it runs.
pub(crate) fn shebang_interpreters(script: &Path) -> Vec<PathBuf> {
    let Some(line) = read_shebang(script) else {
        return Vec::new();
    };
    let mut words = line.split_ascii_whitespace();
    let Some(interpreter) = words.next().map(PathBuf::from) else {
        return Vec::new();
    };
    let is_env = interpreter.file_name().is_some_and(|name| name == "env");
    // `env -S NAME=value program`: options and assignments come before the program.
    let command = words.find(|word| !word.starts_with('-') && !word.contains('='));
    let found = command
        .filter(|_| is_env)
        .and_then(|name| find_in_path(Path::new(name), Path::new("/")));
    [Some(interpreter), found].into_iter().flatten().collect()
}

/// Returns the rest of the first line, if the file starts with `#!`.
fn read_shebang(script: &Path) -> Option<String> {
    let mut head = Vec::new();
    let script = script.is_file().then(|| File::open(script))?;
    script.ok()?.take(256).read_to_end(&mut head).ok()?;
    let line = head.strip_prefix(b"#!")?.split(|b| *b == b'\n').next()?;
    String::from_utf8(line.to_vec()).ok()
}

/// Returns the hash of the running executable, or an empty string if it cannot be read.
pub(super) fn current_exe_hash() -> String {
    std::env::current_exe().map_or_else(|_| String::new(), |path| hash_file(&path))
}

/// Returns a file's hash as `blake3:<hex>`, or an empty string if the file cannot be read.
fn hash_file(path: &Path) -> String {
    if !path.is_file() {
        // Reading a FIFO or a device might never finish.
        return String::new();
    }
    let read = || -> io::Result<String> {
        let mut hasher = blake3::Hasher::new();
        hasher.update_reader(File::open(path)?)?;
        Ok(format!("blake3:{}", hasher.finalize().to_hex()))
    };
    read().unwrap_or_default()
}
