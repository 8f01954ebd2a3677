//! Escapes control characters in terminal output, apart from the renderers' own colours.

use std::hash::{BuildHasher, RandomState};
use std::sync::LazyLock;

use crate::quote::is_invisible;

const ESC: &str = "\u{1b}";

/// Stands for the ESC character of our own colour codes until the text is printed. It is random
/// and never leaves the process, so data cannot imitate it.
static OWN_ESC: LazyLock<String> = LazyLock::new(|| {
    let secret = RandomState::new().hash_one(());
    format!("{ESC}{secret:016x}")
});

/// Marks colour codes as our own, so that [`escape_for_terminal`] lets them through.
pub(super) fn mark_as_own(codes: &str) -> String {
    codes.replace(ESC, &OWN_ESC)
}

/// Returns the text to print. Newlines, tabs and the colours of the renderers keep their effect.
/// Other control characters are escaped as in JSON, so a JSON document keeps its value.
#[must_use]
pub fn escape_for_terminal(text: &str) -> String {
    let parts: Vec<String> = text.split(OWN_ESC.as_str()).map(escape).collect();
    parts.join(ESC)
}

fn escape(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for character in text.chars() {
        match character {
            '\n' | '\t' => escaped.push(character),
            // This is white space in JSON, and part of the line ending in files from Windows.
            '\r' => escaped.push(' '),
            _ if is_invisible(character) => escaped += &format!("\\u{:04x}", u32::from(character)),
            _ => escaped.push(character),
        }
    }
    escaped
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn data_cannot_imitate_our_colours() {
        let green = "\u{1b}[32m";
        let text = format!("{}ours {green}theirs", mark_as_own(green));
        assert_eq!(
            escape_for_terminal(&text),
            "\u{1b}[32mours \\u001b[32mtheirs"
        );
    }

    #[test]
    fn json_keeps_its_value() {
        let value = "\u{1b}\u{7f}\u{9b}\u{202e}";
        let json = serde_json::to_string(value).unwrap() + "\r";

        let printed = escape_for_terminal(&json);

        assert!(!printed.contains(is_invisible), "{printed:?}");
        assert_eq!(
            serde_json::from_slice::<String>(printed.as_bytes()).unwrap(),
            value
        );
    }
}
