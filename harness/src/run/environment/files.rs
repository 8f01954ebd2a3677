//! Finds and hashes the files that make up a node's program.

use std::fs::{self, File};
use std::io::{self, Read};
use std::path::Path;

use results::document::{FileRole, ProgramFile};

use crate::supervisor::prepare::hash_sources;
use crate::supervisor::{Program, shebang_interpreters};

/// Maximum number of scripts in a chain of interpreters, as in the kernel.
const MAX_INTERPRETERS: usize = 5;

/// The start of an executable, which holds the sizes of its segments and the linker's build ID.
const HEADER_BYTES: u64 = 1 << 20;

/// Lists and hashes the executable, its interpreters, any arguments that name files, and the
/// sources of a cluster.
pub(super) fn program_files(program: &Program) -> Vec<ProgramFile> {
    let mut files = Vec::from_iter(
        program
            .has_bin()
            .then(|| describe_file(FileRole::Program, &program.bin)),
    );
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
    files.extend(program.cluster_dir.iter().map(|dir| ProgramFile {
        role: FileRole::Argument,
        path: dir.to_string_lossy().into_owned(),
        bytes: 0,
        hash: format!("blake3:{}", hash_sources(dir).trim_start_matches("blake3:")),
    }));
    files
}

pub(super) fn describe_file(role: FileRole, path: &Path) -> ProgramFile {
    ProgramFile {
        role,
        path: path.to_string_lossy().into_owned(),
        bytes: fs::metadata(path).map_or(0, |m| m.len()),
        hash: hash_file(path, u64::MAX),
    }
}

/// Returns a hash that identifies this build of Splitbrain, or an empty string if the executable
/// cannot be read. Hashing all of it would take longer than a short run.
pub(super) fn current_exe_hash() -> String {
    let path = std::env::current_exe();
    path.map_or_else(|_| String::new(), |path| hash_file(&path, HEADER_BYTES))
}

/// Returns the hash of a file's first `max_bytes` as `blake3:<hex>`, or an empty string if the file
/// cannot be read.
fn hash_file(path: &Path, max_bytes: u64) -> String {
    if !path.is_file() {
        // Reading a FIFO or a device might never finish.
        return String::new();
    }
    let read = || -> io::Result<String> {
        let mut hasher = blake3::Hasher::new();
        hasher.update_reader(File::open(path)?.take(max_bytes))?;
        Ok(format!("blake3:{}", hasher.finalize().to_hex()))
    };
    read().unwrap_or_default()
}
