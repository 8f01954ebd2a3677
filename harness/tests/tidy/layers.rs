//! Checks that the top-level modules of each crate form layers, and therefore have no import
//! cycles.

use std::sync::LazyLock;

use regex::Regex;

use super::assert_no_violations;
use super::sources::{SourceFile, rust_sources};

/// Pairs of a crate's directory and its top-level modules, separated by spaces, lowest layer first.
/// A module may import only from the modules before it. Tests may import from any module.
const LAYERS: &[(&str, &str)] = &[
    (
        "checker",
        "formatting text budget delta_debug level interface history report linearizability \
         custom eventual models consistency txn guarantee testing",
    ),
    (
        "workloads",
        "random language fault options event timeline syntax client monitor rules workload checks \
         builtin loader suite campaign",
    ),
    (
        "harness",
        "os program supervisor prepare driver run error workers rerun campaign grade dashboard cli",
    ),
    (
        "nodes",
        "bugs runtime state_machine services reference stdio quorum starters",
    ),
    (
        "results",
        "json quote message_body untrusted seed exit document run_dir campaign schema outcome \
         progress store writing timeline trace render",
    ),
    (
        "harness/vtime",
        "layer aliases capabilities debuggee failure host command switch host_time stubs sys \
         memory arch model image overlay time_slice tracer probe unsupported",
    ),
];

fn regex(pattern: &str) -> Regex {
    Regex::new(pattern).expect("the pattern is valid")
}

/// Returns whether `file` or one of its ancestors is declared with `#[cfg(test)]`.
fn is_test_only(file: &SourceFile, sources: &[SourceFile]) -> bool {
    let Some(declaration) = file.mod_declaration() else {
        return false;
    };

    let test_declaration = regex(&format!(r"#\[cfg\(test\)\]\n(pub\S* )?{declaration}"));
    file.possible_parents(sources)
        .iter()
        .any(|parent| test_declaration.is_match(&parent.text) || is_test_only(parent, sources))
}

/// Returns the names that `code` takes from the crate root. `depth` is the number of `super::`
/// segments that lead from its module to the root.
fn root_imports(code: &str, depth: usize) -> Vec<String> {
    // Compiling a regex is slow, so they are shared by all files.
    static COMMENT: LazyLock<Regex> = LazyLock::new(|| regex("//.*"));
    static IMPORT: LazyLock<Regex> =
        LazyLock::new(|| regex(r"(crate::|(?:super::)+)(\w+|\{[^;]*)"));
    static PATH: LazyLock<Regex> =
        LazyLock::new(|| regex(r"(\w+)(?:::(?:\w+|\{[^}]*\}))*(?: as \w+)?"));

    let code = COMMENT.replace_all(code, "");
    let to_root = "super::".repeat(depth);
    let mut names = Vec::new();
    for import in IMPORT.captures_iter(&code) {
        let prefix = &import[1];
        if prefix == "crate::" || prefix == to_root {
            for path in PATH.captures_iter(&import[2]) {
                names.push(path[1].to_owned());
            }
        }
    }
    names
}

#[test]
fn modules_import_only_from_lower_layers() {
    let sources = rust_sources();

    let mut violations = Vec::new();
    for (dir, layers) in LAYERS {
        let layers: Vec<&str> = layers.split(' ').collect();
        let rank = |name: &str| layers.iter().position(|layer| *layer == name);
        for file in &sources {
            let Some(path) = file.path.strip_prefix(&format!("{dir}/src/")) else {
                continue;
            };
            let module = path.trim_end_matches(".rs").trim_end_matches("/mod");
            let top = module.split('/').next().unwrap();
            if ["lib", "main"].contains(&top) || file.is_test() {
                continue;
            }
            let Some(own_rank) = rank(top) else {
                violations.push(format!("{}: add `{top}` to LAYERS", file.path));
                continue;
            };

            // Also reject names that are not in `LAYERS`. They are re-exports from the crate root,
            // which would hide the layer that an item comes from.
            let mut imports = root_imports(file.without_tests(), module.split('/').count());
            imports.retain(|name| rank(name).is_none_or(|imported_rank| imported_rank > own_rank));
            if !imports.is_empty() && !is_test_only(file, &sources) {
                let path = &file.path;
                violations.push(format!("{path}: {imports:?} must be modules below `{top}`"));
            }
        }
    }

    assert_no_violations(&violations);
}

#[test]
fn finds_imports_in_every_form() {
    let code = "use crate::a::B; // crate::comment\n\
                use crate::{c::{D, E}, F};\n\
                use super::sibling;\n\
                fn f() { super::super::g::h() }";

    assert_eq!(root_imports(code, 2), ["a", "c", "F", "g"]);
}
