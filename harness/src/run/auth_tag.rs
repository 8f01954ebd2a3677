//! A message authentication code (MAC) that shows that the current user has run a recorded program
//! before.

use std::fs::{self, DirBuilder, File};
use std::io::{self, Read};
use std::os::unix::fs::DirBuilderExt;
use std::path::Path;
use std::sync::OnceLock;

use engine::plan::Plan;
use results::document::EnvironmentDocument;

use crate::program::Settings;
use crate::program::sandbox_policy::state_dir;
use crate::program::settings::SecretKey;

/// Returns the user's key, or `None` if it can be neither loaded nor created.
pub(crate) fn secret_key(settings: &Settings) -> Option<SecretKey> {
    static KEY: OnceLock<Option<SecretKey>> = OnceLock::new();

    if let Some(worker) = &settings.worker {
        return worker.key;
    }
    *KEY.get_or_init(|| {
        let dir = state_dir()?;
        let bytes = load_or_create_key(&dir).ok()?;
        SecretKey::try_from(bytes).ok()
    })
}

/// Returns the tag of a plan. It covers all other fields, including the text of the workload or
/// scenario. A relative path stays relative, so the tag survives moving the checkout.
pub(crate) fn plan_tag(plan: &Plan, settings: &Settings) -> Option<String> {
    keyed_hash(
        &Plan {
            auth_tag: None,
            ..plan.clone()
        },
        settings,
    )
}

/// Returns the tag that [`plan_tag`] will compute once the plan has been written and read again.
/// Parsing JSON can change the last digit of a floating-point number.
pub(crate) fn stored_plan_tag(plan: &Plan, settings: &Settings) -> Option<String> {
    let json = serde_json::to_vec(plan).ok()?;
    let stored_plan = serde_json::from_slice(&json).ok()?;
    plan_tag(&stored_plan, settings)
}

/// Returns the tag of an environment. It covers all other fields, and the tag of its plan.
pub(crate) fn environment_tag(
    plan_tag: Option<&str>,
    environment: &EnvironmentDocument,
    settings: &Settings,
) -> Option<String> {
    let untagged = EnvironmentDocument {
        auth_tag: None,
        ..environment.clone()
    };
    keyed_hash(&(plan_tag?, untagged), settings)
}

/// Computes a BLAKE3 hash with the user's secret key. Returns `None` if the user has no state
/// directory or the key cannot be loaded.
fn keyed_hash(message: &impl serde::Serialize, settings: &Settings) -> Option<String> {
    let key = secret_key(settings)?;
    let json = serde_json::to_vec(message).ok()?;
    Some(blake3::keyed_hash(&key, &json).to_string())
}

/// Reads the user's secret key from `dir`, generating it on first use.
fn load_or_create_key(dir: &Path) -> io::Result<Vec<u8>> {
    let path = dir.join("key");
    if !path.exists() {
        DirBuilder::new().recursive(true).mode(0o700).create(dir)?;
        let mut key_file = tempfile::NamedTempFile::new_in(dir)?;
        let mut random_bytes = File::open("/dev/urandom")?.take(blake3::KEY_LEN as u64);
        io::copy(&mut random_bytes, &mut key_file)?;
        // A concurrent run may have created the key first. In that case, use its key.
        let _ = key_file.persist_noclobber(&path);
    }
    fs::read(path)
}
