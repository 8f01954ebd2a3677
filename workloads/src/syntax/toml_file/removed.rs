//! Recognizes files in a format that no longer exists.

use std::ops::Range;

use toml::de::{DeTable, DeValue};

use super::{FileError, FileErrors, SpannedValue};

/// Fails with a single error if `text` has one of the `removed` keys, so that the user sees the
/// cause rather than its consequences.
///
/// Each entry is a key and the advice for replacing it. A key is a dotted path, which may end in
/// `=VALUE` to match only that string. `page` is the reference page of the format.
pub(crate) fn reject_removed_keys(
    text: &str,
    removed: &[(&str, &str)],
    page: &str,
) -> Result<(), FileErrors> {
    let (root, _) = DeTable::parse_recoverable(text);
    let root = SpannedValue::new(root.span(), DeValue::Table(root.into_inner()));
    let found = removed
        .iter()
        .filter_map(|(key, advice)| Some((find(&root, key)?, key, advice)));
    let Some((span, key, advice)) = found.min_by_key(|(span, ..)| span.start) else {
        return Ok(());
    };
    let name = key.rsplit('.').next().unwrap_or(key);
    let name = name
        .split_once('=')
        .map_or(name.to_owned(), |(key, it)| format!("{key} = \"{it}\""));
    let message = format!("`{name}` is no longer part of this format: {advice}. See {page}");
    Err(FileErrors {
        errors: vec![FileError::new(text, &span, message)],
    })
}

/// Returns the position of the first value at `path`, looking into every table of an array.
fn find(value: &SpannedValue<'_>, path: &str) -> Option<Range<usize>> {
    if let DeValue::Array(tables) = value.get_ref() {
        return tables.iter().find_map(|table| find(table, path));
    }
    match (path.split_once('.'), path.split_once('=')) {
        (Some((key, rest)), _) => find(value.get_ref().get(key)?, rest),
        (None, Some((key, wanted))) => {
            let found = value.get_ref().get(key)?;
            (found.get_ref().as_str() == Some(wanted)).then(|| found.span())
        }
        (None, None) => Some(value.get_ref().get(path)?.span()),
    }
}
