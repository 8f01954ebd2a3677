//! Embeds the files that a scenario ships in its text, so that runs and workers need only that
//! text.

use std::io;
use std::path::Path;

use results::Exit;
use results::run_dir::walk_tree;
use sandbox::lookup;
use toml::{Table, Value, toml};
use workloads::scenario::escape_variables;
use workloads::suite::RunItem;
use workloads::{Scenario, extend_scenario, resolve_scenario};

use super::FatalError;
use crate::program::Settings;
use crate::program::files::classify_walked;
use crate::program::settings::Fact;

/// Maximum total size of the files of one scenario. Every run stores them.
const MAX_BYTES: u64 = 1 << 20;

/// Returns the text of `scenario` with the contents of its `files`, which are in `dir`.
///
/// If the scenario `is_in_suite`, the project is a student's, so `files` also gets its defaults.
pub(super) fn embed(
    scenario: &Scenario,
    dir: &Path,
    is_in_suite: bool,
    settings: &Settings,
) -> Result<String, FatalError> {
    let text = scenario.text.as_deref().unwrap_or_default();
    let original: Table = text.parse().expect("the scenario has been parsed");
    let mut root = original.clone();

    let is_beside = |name: &str| lookup::is_file(dir.join(name));
    let ambiguous = |error| {
        FatalError::new(
            Exit::Config,
            format!("{}: {error}", scenario.options.workload),
        )
    };

    if is_in_suite {
        scenario
            .validate_prepare_files(is_beside)
            .map_err(ambiguous)?;
    }

    let mut names = Vec::new();
    for user in scenario.file_users() {
        names.extend_from_slice(user.files.unwrap_or_default());
        if is_in_suite
            && let Some(default) = scenario
                .default_files(&user, is_beside)
                .map_err(ambiguous)?
        {
            let table = match user.table {
                Some(index) => &mut root["process"][index],
                None => &mut root["adapter"],
            };
            names.extend_from_slice(&default);
            as_table(table).insert("files".to_owned(), default.into());
        }
    }

    names.retain(|name| !scenario.contains_file(name));
    names.sort();
    names.dedup();

    let mut remaining_bytes = MAX_BYTES;
    for name in names {
        let files = read_tree(dir, &name, &mut remaining_bytes, settings).map_err(|error| {
            let message = format!(
                "{}: cannot ship {name} (`files`): {error}",
                scenario.options.workload
            );
            FatalError::new(Exit::NoInput, message)
        })?;
        let embedded = subtable(&mut root, "embedded");
        subtable(embedded, "shipped").extend(files);
    }

    // Formatting the table loses the comments.
    if root == original {
        Ok(text.to_owned())
    } else {
        Ok(root.to_string())
    }
}

/// Adds the `files` of an item, which are in `dir`, to its scenario as `[[file]]` tables.
pub(super) fn embed_in_item(
    item: &mut RunItem,
    dir: &Path,
    settings: &Settings,
) -> Result<(), FatalError> {
    if item.files.is_empty() {
        return Ok(());
    }

    let mut tables = Vec::new();
    for name in &item.files {
        let mut remaining_bytes = MAX_BYTES;
        let read =
            || read_tree(dir, name, &mut remaining_bytes, settings).map(|files| files.to_string());
        let listing = settings
            .sources
            .remember(&dir.join(name), Fact::SelfContainedText, read)
            .map_err(|error| {
                let message = format!("cannot read {name} next to the suite (`files`): {error}");
                FatalError::new(Exit::NoInput, message)
            })?;

        for (path, text) in listing.parse::<Table>().expect("a table was formatted") {
            let path = escape_variables(&path);
            let text = escape_variables(text.as_str().unwrap_or_default());
            tables.push(toml! {
                path = path
                text = text
            });
        }
    }

    let replaced = item.files.clone();
    let additions = toml! {
        file = tables
        embedded.replaced = replaced
    };
    let base = resolve_scenario(&item.options).expect("the suite has been loaded");
    let scenario = extend_scenario(base, None, additions)
        .map_err(|errors| FatalError::invalid_file("scenario", &base.name, &errors))?;
    item.options.workload_text = scenario.run_options().workload_text;
    Ok(())
}

/// Returns the text of each file at or below `dir/name`, by its path relative to `dir`.
fn read_tree(
    dir: &Path,
    name: &str,
    remaining_bytes: &mut u64,
    settings: &Settings,
) -> io::Result<Table> {
    let unsuitable = || {
        let limit_mib = MAX_BYTES >> 20;
        io::Error::other(format!(
            "expected text files of at most {limit_mib} MiB in total. Give the absolute path of \
             any other file in `command`."
        ))
    };

    let is_hidden =
        |entry: &walkdir::DirEntry| entry.file_name().as_encoded_bytes().starts_with(b".");
    let entries = walk_tree(dir.join(name))
        .follow_links(true)
        .into_iter()
        .filter_entry(|entry| {
            entry.depth() == 0 || (!is_hidden(entry) && classify_walked(entry).is_submitted())
        });

    let mut files = Table::new();
    for entry in entries {
        let entry = entry?;
        if !entry.file_type().is_file() {
            continue;
        }
        *remaining_bytes = remaining_bytes
            .checked_sub(entry.metadata()?.len())
            .ok_or_else(unsuitable)?;
        let text = match settings.sources.read_verbatim(entry.path()) {
            Err(error) if error.kind() == io::ErrorKind::InvalidData => return Err(unsuitable()),
            result => result?,
        };
        let path = entry.path().strip_prefix(dir).unwrap_or(entry.path());
        files.insert(path.display().to_string(), text.into());
    }
    Ok(files)
}

fn subtable<'a>(parent: &'a mut Table, key: &str) -> &'a mut Table {
    as_table(parent.entry(key).or_insert_with(|| Table::new().into()))
}

fn as_table(value: &mut Value) -> &mut Table {
    value
        .as_table_mut()
        .expect("the scenario has been validated")
}
