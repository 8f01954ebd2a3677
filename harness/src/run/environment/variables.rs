//! Records the environment variables of a program, without the secrets among them.

use std::collections::BTreeMap;
use std::ffi::OsStr;

use results::document::{ValueFingerprint, WithheldValue};

use crate::program::sandbox_policy::{may_be_secret, program_environment};
use crate::program::{Program, Settings};
use crate::run::auth_tag::secret_key;

/// The length of a hash and of the ID of a key, in hexadecimal digits.
const DIGITS: usize = 12;
/// Keeps these hashes apart from the tags of plans, which have the same secret.
const KEY_CONTEXT: &str = "Splitbrain: hashes of environment variables";

/// Returns the environment to store with a run, which may be shared.
pub(in crate::run) fn recorded_environment(
    program: &Program,
    settings: &Settings,
) -> BTreeMap<String, String> {
    let mut vars = BTreeMap::new();
    for (name, value) in program_environment(program, vtime::NODES_ROOT.as_ref(), true, settings) {
        let text = if may_be_secret(&name, &value, program, settings) {
            withhold(&name, &value, settings)
        } else {
            value.to_string_lossy().into_owned()
        };
        vars.insert(name, text);
    }
    vars
}

fn withhold(name: &str, value: &OsStr, settings: &Settings) -> String {
    let Some(secret) = secret_key(settings) else {
        return WithheldValue { fingerprint: None }.to_string();
    };

    let key = blake3::derive_key(KEY_CONTEXT, &secret);
    let assignment = [name.as_bytes(), b"=", value.as_encoded_bytes()].concat();
    let key_id = blake3::keyed_hash(&key, b"").to_hex();
    let hash = blake3::keyed_hash(&key, &assignment).to_hex();
    let fingerprint = Some(ValueFingerprint {
        key_id: &key_id[..DIGITS],
        hash: &hash[..DIGITS],
    });
    WithheldValue { fingerprint }.to_string()
}
