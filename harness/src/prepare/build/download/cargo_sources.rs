//! Finds the dependencies of a Cargo project that have an address of their own.
//!
//! Cargo has no switch against them. A crate in a registry cannot have any, so the manifests and
//! the lock files of the project name them all.

use toml::{Table, Value};

/// The names of crates.io in a lock file.
const CRATES_IO: [&str; 2] = [
    "registry+https://github.com/rust-lang/crates.io-index",
    "sparse+https://index.crates.io/",
];
/// The keys with which a dependency names an address.
const ADDRESS_KEYS: [&str; 2] = ["git", "registry-index"];
/// The tables that Cargo does not take dependencies from, and whose keys a project can choose.
const FREE_FORM: [[&str; 2]; 2] = [["package", "metadata"], ["workspace", "metadata"]];

/// Returns the first address in a `Cargo.toml` or a `Cargo.lock`.
///
/// # Errors
///
/// Fails unless `text` is TOML.
pub(super) fn find_address(text: &str) -> Result<Option<String>, toml::de::Error> {
    let mut file: Table = text.parse()?;
    for [parent, name] in FREE_FORM {
        if let Some(Value::Table(table)) = file.get_mut(parent) {
            table.remove(name);
        }
    }
    Ok(find_in(&Value::Table(file)).map(str::to_owned))
}

fn find_in(value: &Value) -> Option<&str> {
    let table = match value {
        Value::Array(elements) => return elements.iter().find_map(find_in),
        Value::Table(table) => table,
        _ => return None,
    };

    table.iter().find_map(|(key, value)| match value.as_str() {
        Some(text) if is_foreign(text) => {
            (key == "source" || ADDRESS_KEYS.contains(&key.as_str())).then_some(text)
        }
        _ => find_in(value),
    })
}

/// The sandbox decides about local files. A crate can also be named like a key for an address, and
/// its value is then a version.
fn is_foreign(text: &str) -> bool {
    let is_local = text.trim_start_matches("git+").starts_with("file:///");
    text.contains(':') && !is_local && !CRATES_IO.contains(&text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_every_way_to_name_an_address() {
        for text in [
            "dependencies.a = { git = 'x://host' }",
            "target.'cfg(unix)'.dev-dependencies.a.git = 'x://host'",
            "workspace.dependencies.a = { version = '1', registry-index = 'x://host' }",
            "patch.crates-io.a.git = 'x://host'",
            "dependencies.metadata.git = 'x://host'",
            "package = [{ name = 'a' }, { name = 'b', source = 'x://host' }]",
        ] {
            assert_eq!(find_address(text).unwrap().unwrap(), "x://host", "{text}");
        }
    }

    #[test]
    fn other_links_are_no_dependencies() {
        let manifest = "dependencies = { git = '0.1', source = '1' }
            package = { repository = 'x://host', metadata.git = 'x://host' }";
        let lock = format!("package = [{{ source = '{}' }}]", CRATES_IO[0]);

        assert_eq!(find_address(manifest), Ok(None));
        assert_eq!(find_address(&lock), Ok(None));
    }
}
