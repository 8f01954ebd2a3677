//! Names for file operations that are the same in every run and on every node.

use std::path::Path;

const MAX_PATH_CHARS: usize = 100;

/// Returns a name such as `rename wal/*.tmp`. Counters and random words become `*`.
pub(crate) fn event_name(verb: &str, path: &Path) -> String {
    let path: String = path
        .to_string_lossy()
        .chars()
        .take(MAX_PATH_CHARS)
        .collect();
    let is_separator = |character: char| !character.is_ascii_alphanumeric() && character != '_';

    let mut name = format!("{verb} ");
    for part in path.split_inclusive(is_separator) {
        let word = part.trim_end_matches(is_separator);
        let is_temporary = word.starts_with("tmp") && word != "tmp";
        if is_temporary || word.contains(|character: char| character.is_ascii_digit()) {
            name.push('*');
        } else {
            name.push_str(word);
        }
        name.extend(
            part[word.len()..]
                .chars()
                .filter(|separator| !separator.is_control()),
        );
    }
    name
}

#[cfg(test)]
mod tests {
    use super::event_name;

    #[test]
    fn hides_the_parts_that_vary() {
        for (path, expected) in [
            ("wal/0000000a-0001.wal", "sync wal/*-*.wal"),
            ("dump.tmp", "sync dump.tmp"),
            ("data/tmpqzxk", "sync data/*"),
            ("a\nb", "sync ab"),
        ] {
            assert_eq!(event_name("sync", path.as_ref()), expected);
        }
    }
}
