//! Names for file operations that are the same in every run and on every node.

use std::path::Path;

const MAX_PATH_CHARS: usize = 100;

/// The form of a UUID. Its short parts often have no digit.
const UUID_SHAPE: &[u8] = b"00000000-0000-0000-0000-000000000000";

/// Returns a name such as `rename wal/*.tmp`. Counters and random words become `*`.
pub(crate) fn event_name(verb: &str, path: &Path) -> String {
    let path: String = with_blank_uuids(path)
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

fn with_blank_uuids(path: &Path) -> String {
    let fits = |(byte, shape): (&u8, &u8)| match shape {
        b'-' => *byte == b'-',
        _ => byte.is_ascii_hexdigit(),
    };

    let mut bytes = path.as_os_str().as_encoded_bytes().to_vec();
    for start in 0..bytes.len() {
        if let Some(window) = bytes.get_mut(start..start + UUID_SHAPE.len())
            && window.iter().zip(UUID_SHAPE).all(fits)
        {
            window.copy_from_slice(UUID_SHAPE);
        }
    }
    String::from_utf8_lossy(&bytes).into_owned()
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
            (
                "feed/123e4567-face-42d3-BEEF-426614174000.a",
                "sync feed/*-*-*-*-*.a",
            ),
            ("a\nb", "sync ab"),
        ] {
            assert_eq!(event_name("sync", path.as_ref()), expected);
        }
    }
}
