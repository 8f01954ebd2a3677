//! Checks that every anomaly kind in the source code is documented.

use std::collections::BTreeSet;

use workloads::anomaly;
use workloads::event::Problem;

use super::sources::rust_sources;

/// Source fragments that precede the quoted kind wherever an anomaly or a violation is constructed.
const CONSTRUCTOR_PREFIXES: [&str; 2] = ["Anomaly::new(", " kind: "];
/// Files that map anomaly kinds to their names in `match` arms.
const KIND_TABLE_FILES: [&str; 3] = [
    "checker/src/judge/transactions/kinds.rs",
    "checker/src/rules/mod.rs",
    "checker/src/levels/witness.rs",
];

/// Returns the string literals in `text` that directly follow `prefix`.
fn literals_after<'a>(text: &'a str, prefix: &str) -> impl Iterator<Item = &'a str> {
    let after = text.split(prefix).skip(1);
    let quoted = after.filter_map(|rest| rest.trim_start().strip_prefix('"'));
    quoted.filter_map(|rest| rest.split_once('"').map(|(name, _)| name))
}

#[test]
fn every_anomaly_kind_is_documented() {
    let problems = Problem::ALL.iter().map(|problem| problem.def().name);
    let known: BTreeSet<&str> = anomaly::all().map(|def| def.name).chain(problems).collect();
    let (mut kind_count, mut violations) = (0, Vec::new());
    for source in rust_sources().iter().filter(|source| !source.is_test()) {
        if !["checker/src/", "workloads/src/"]
            .iter()
            .any(|dir| source.path.starts_with(dir))
        {
            continue;
        }
        let is_list = KIND_TABLE_FILES.contains(&source.path.as_str());
        let prefixes = CONSTRUCTOR_PREFIXES
            .into_iter()
            .chain(is_list.then_some("=> "));
        for name in prefixes.flat_map(|prefix| literals_after(source.without_tests(), prefix)) {
            kind_count += 1;
            if !known.contains(name) {
                violations.push(format!("{}: nobody explains {name}", source.path));
            }
        }
    }
    assert!(
        kind_count > 50,
        "found only {kind_count} anomaly kinds in the sources"
    );
    super::assert_no_violations(&violations);
}
