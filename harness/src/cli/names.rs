//! Built-in names that are shared by workloads, suites and scenarios, or easily confused.

use workloads::options::unknown;
use workloads::{scenario, suite, workload_names};

use super::Failure;

/// Maps the name of a suite to its workload where the two differ (`counter` to `g-counter`).
/// Returns any other name unchanged.
pub(super) fn workload(name: &str) -> &str {
    let aliases = suite::built_in(name).map_or(&[][..], |suite| suite.aliases);
    let mut candidates = std::iter::once(name).chain(aliases.iter().copied());
    let found = candidates.find(|candidate| workload_names().any(|known| known == *candidate));
    found.unwrap_or(name)
}

/// Returns the kind of a built-in name, and the command that runs it.
pub(super) fn kind_and_command(name: &str) -> Option<(&'static str, String)> {
    let (kind, command) = if workload_names().any(|known| known == workload(name)) {
        ("workload", "test -w")
    } else if suite::built_in(name).is_some() {
        ("suite", "grade")
    } else {
        scenario::built_in(name).map(|_| ("scenario", "cluster"))?
    };
    Some((kind, format!("splitbrain {command} {name}")))
}

/// Returns an error that names the correct command, if `name` is not of the `expected` kind.
pub(super) fn wrong_kind(name: &str, expected: &str) -> Option<Failure> {
    let (kind, command) = kind_and_command(name).filter(|(kind, _)| *kind != expected)?;
    Some(Failure::usage(format!(
        "`{name}` is a {kind}, not a {expected}. Run it with `{command}`."
    )))
}

/// Returns the error for a suite or scenario that is neither built in nor a file.
pub(super) fn not_built_in<'a>(
    name: &str,
    kind: &str,
    known: impl Iterator<Item = &'a str>,
) -> Failure {
    wrong_kind(name, kind).unwrap_or_else(|| {
        let hint = format!("To use a {kind} file, specify its path: ./{name}.toml");
        Failure::usage(unknown(kind, name, known)).and(&hint)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use workloads::suite::ItemKind;

    /// Catches a new suite that is named differently from its only workload, without an alias.
    #[test]
    fn a_suite_of_one_workload_is_interchangeable_with_it() {
        for built_in in suite::BUILT_IN {
            let items = built_in.suite().expect("a valid suite").items;
            let mut used: Vec<_> = items
                .iter()
                .filter_map(|item| match &item.kind {
                    ItemKind::Run(run) => Some(run.options.workload.as_str()),
                    _ => None,
                })
                .collect();
            used.dedup();
            // This one is a part of a course, and shares its workload with other suites.
            if let ([only], false) = (&used[..], built_in.name == "gossip-glomers-txn") {
                assert_eq!(workload(built_in.name), *only);
                assert_eq!(suite::built_in(only).map(|s| s.name), Some(built_in.name));
            }
        }
    }
}
