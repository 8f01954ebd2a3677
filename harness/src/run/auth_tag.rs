//! A message authentication code (MAC) that shows that the current user has run a recorded program
//! before.

use std::collections::BTreeMap;
use std::fs::{self, DirBuilder, File};
use std::io::{self, Read};
use std::os::unix::fs::DirBuilderExt;
use std::path::Path;

use crate::supervisor::sandbox_policy::state_dir;
use crate::supervisor::{Program, program_argv};

/// Computes the keyed BLAKE3 hash of a program, its arguments and its environment variables, using
/// the user's secret key. For a cluster, it also covers the directory of the programs and the text
/// of the scenario, which contains commands.
///
/// Paths are resolved against the current directory. Returns `None` if the user has no state
/// directory or the key cannot be loaded.
pub(crate) fn program_mac(
    program: &Program,
    variables: &BTreeMap<String, String>,
    scenario: Option<&str>,
) -> Option<String> {
    let program = program
        .as_given()
        .to_absolute(&std::env::current_dir().ok()?);
    let mut message = serde_json::to_vec(&(program_argv(&program), variables)).ok()?;
    if let Some(text) = scenario {
        message.extend(serde_json::to_vec(&(&program.cluster_dir, text)).ok()?);
    }
    let key = load_or_create_key(&state_dir()?).ok()?.try_into().ok()?;
    Some(blake3::keyed_hash(&key, &message).to_string())
}

/// Reads the user's secret key from `dir`, generating it on first use.
fn load_or_create_key(dir: &Path) -> io::Result<Vec<u8>> {
    let path = dir.join("key");
    if !path.exists() {
        DirBuilder::new().recursive(true).mode(0o700).create(dir)?;
        let mut new = tempfile::NamedTempFile::new_in(dir)?;
        io::copy(
            &mut File::open("/dev/urandom")?.take(blake3::KEY_LEN as u64),
            &mut new,
        )?;
        // A concurrent run may have created the key first. In that case, use its key.
        let _ = new.persist_noclobber(&path);
    }
    fs::read(path)
}
