//! A message authentication code (MAC) that shows that the current user has run a recorded program
//! before.

use std::fs::{self, DirBuilder, File};
use std::io::{self, Read};
use std::os::unix::fs::DirBuilderExt;
use std::path::Path;

use results::document::EnvironmentDocument;

use crate::plan::Plan;
use crate::supervisor::sandbox_policy::state_dir;

/// Returns the tag of a plan. It covers the program, its arguments, and the directory and the text
/// of a scenario. A relative path stays relative, so the tag survives moving the checkout.
pub(crate) fn plan_tag(plan: &Plan) -> Option<String> {
    let text = plan
        .options
        .workload_text
        .as_ref()
        .filter(|_| plan.has_commands());
    keyed_hash(&(&plan.bin, &plan.dir, text))
}

/// Returns the tag of the environment of `plan`, which covers everything that selects files to run.
pub(crate) fn environment_tag(plan: &Plan, environment: &EnvironmentDocument) -> Option<String> {
    let paths = Vec::from_iter(environment.program.iter().map(|it| (it.role, &it.path)));
    keyed_hash(&(
        plan_tag(plan)?,
        &environment.directory,
        &environment.variables,
        paths,
    ))
}

/// Computes a BLAKE3 hash with the user's secret key. Returns `None` if the user has no state
/// directory or the key cannot be loaded.
fn keyed_hash(message: &impl serde::Serialize) -> Option<String> {
    let key = load_or_create_key(&state_dir()?).ok()?.try_into().ok()?;
    Some(blake3::keyed_hash(&key, &serde_json::to_vec(message).ok()?).to_string())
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
