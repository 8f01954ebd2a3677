//! The variables by which programs and runtimes are found: those of this process, or those of the
//! run that it replays.

use std::collections::BTreeMap;
use std::env;
use std::ffi::OsString;
use std::path::PathBuf;
use std::sync::LazyLock;

use results::document::WithheldValue;

use crate::program::Settings;

/// The `PATH` of this process, with its shims resolved.
static SEARCH_PATH: LazyLock<Option<OsString>> = LazyLock::new(|| {
    let cwd = env::current_dir().unwrap_or_default();
    let path = env::var_os("PATH")?;
    Some(super::shims::resolve_shims(&path, &cwd))
});

/// The environment of a recorded run.
#[derive(Debug, Clone, serde::Serialize, serde::Deserialize)]
pub(crate) struct RecordedVariables {
    pub(crate) values: BTreeMap<String, String>,
    /// Whether the current user recorded the run. Otherwise only programs in virtual time get the
    /// values. They then affect neither builds nor the sandbox, and pass on no other variable.
    pub(crate) is_own: bool,
    /// The directory that corresponds to the one in which the run was started.
    pub(crate) project_dir: PathBuf,
}

/// Returns the restored variables, if the current user recorded them.
pub(crate) fn own_recorded_values(settings: &Settings) -> Option<&BTreeMap<String, String>> {
    let recorded = settings.variables()?;
    recorded.is_own.then_some(&recorded.values)
}

/// Returns a variable from the restored environment if there is one, or else from this process.
pub(crate) fn env_var(name: &str, settings: &Settings) -> Option<OsString> {
    if let Some(values) = own_recorded_values(settings) {
        // A variable that the recorded run lacked stays unset.
        let value = values.get(name)?;
        if WithheldValue::parse(value).is_none() {
            return Some(value.into());
        }
    }

    if name == "PATH" {
        settings.search_path.clone().or_else(|| SEARCH_PATH.clone())
    } else {
        env::var_os(name)
    }
}
