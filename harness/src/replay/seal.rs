//! The seal of a run: a keyed hash which shows that this user has run its program before.

use std::collections::BTreeMap;
use std::fs::{self, DirBuilder, File};
use std::io::{self, Read};
use std::os::unix::fs::DirBuilderExt;
use std::path::Path;

use crate::confine::state_dir;
use crate::run::program_words;
use crate::supervisor::Program;

/// Returns the seal of a program with its arguments, as they are found from the current directory,
/// and of its environment variables. There is none for a user without a state directory.
pub(crate) fn seal(program: &Program, variables: &BTreeMap<String, String>) -> Option<String> {
    let words = program_words(&program.anchored(&std::env::current_dir().ok()?));
    let key = key(&state_dir()?).ok()?.try_into().ok()?;
    Some(blake3::keyed_hash(&key, &serde_json::to_vec(&(words, variables)).ok()?).to_string())
}

/// The user's key, drawn at its first use.
fn key(dir: &Path) -> io::Result<Vec<u8>> {
    let path = dir.join("key");
    if !path.exists() {
        DirBuilder::new().recursive(true).mode(0o700).create(dir)?;
        let mut new = tempfile::NamedTempFile::new_in(dir)?;
        io::copy(
            &mut File::open("/dev/urandom")?.take(blake3::KEY_LEN as u64),
            &mut new,
        )?;
        // Another run may have been first.
        let _ = new.persist_noclobber(&path);
    }
    fs::read(path)
}
