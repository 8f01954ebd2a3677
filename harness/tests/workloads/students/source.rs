//! The source code of the student programs. Most are stored as patches to another program.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::LazyLock;

use serde::Deserialize;

/// An entry of `patches.toml`.
#[derive(Deserialize)]
struct PatchedProgram {
    /// The name of the program to patch.
    base: String,
    /// The `(old, new)` text replacements.
    patch: Vec<(String, String)>,
}

static PATCHED_PROGRAMS: LazyLock<BTreeMap<String, PatchedProgram>> = LazyLock::new(|| {
    toml::from_str(include_str!("../../fixtures/students/patches.toml")).expect("valid TOML")
});

/// Returns the source code of `program`, which is a key of `patches.toml` or a file in
/// `fixtures/students`.
pub(super) fn source_code(program: &str) -> String {
    let Some(PatchedProgram { base, patch }) = PATCHED_PROGRAMS.get(program) else {
        let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/students");
        return std::fs::read_to_string(dir.join(program)).expect(program);
    };

    let mut text = source_code(base);
    for (old, new) in patch {
        let count = text.matches(old).count();
        assert_eq!(count, 1, "{program}: occurrences of `{old}` in {base}");
        text = text.replace(old, new);
    }
    text
}
