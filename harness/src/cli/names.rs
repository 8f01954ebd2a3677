//! Resolves the names of built-in workloads, suites and scenarios, and reports when one kind is
//! mistaken for another.

use workloads::options::unknown_name_message;
use workloads::scenario;
use workloads::{suite, workload_by_name};

use super::FatalError;

/// Returns the kind of a built-in name (`workload`, `suite` or `scenario`) and the command line
/// that runs it.
pub(crate) fn kind_and_command(name: &str) -> Option<(&'static str, String)> {
    let (kind, command) = if workload_by_name(name).is_ok() {
        ("workload", "test -w")
    } else if suite::built_in(name).is_some() {
        ("suite", "grade")
    } else if scenario::built_in(name).is_some() {
        ("scenario", "test")
    } else {
        return None;
    };
    Some((kind, format!("splitbrain {command} {name}")))
}

/// Returns an error that names the correct command, if `name` is not of the `expected` kind.
pub(crate) fn wrong_kind_error(name: &str, expected: &str) -> Option<FatalError> {
    let (kind, command) = kind_and_command(name)?;
    if kind == expected {
        return None;
    }
    Some(FatalError::usage(format!(
        "`{name}` is a {kind}, not a {expected}. Run it with `{command}`."
    )))
}

/// Returns the error for a suite or scenario that is neither built in nor a file.
pub(crate) fn not_found_error<'a>(
    name: &str,
    kind: &str,
    known: impl Iterator<Item = &'a str>,
) -> FatalError {
    if let Some(error) = wrong_kind_error(name, kind) {
        return error;
    }

    let hint = format!("To use a {kind} file, specify its path: ./{name}.toml");
    FatalError::usage(unknown_name_message(kind, name, known)).with_hint(&hint)
}

#[cfg(test)]
mod tests {
    use super::*;
    use workloads::suite::ItemKind;

    /// Catches a new suite that is named differently from its only workload, without an alias.
    #[test]
    fn single_workload_suites_resolve_to_their_workload() {
        for built_in in suite::BUILT_IN {
            let items = built_in.parse().expect("a valid suite").items;
            let mut workload_names: Vec<_> = items
                .iter()
                .filter_map(|item| match &item.kind {
                    ItemKind::Run(run) => Some(run.options.workload.as_str()),
                    _ => None,
                })
                .collect();
            workload_names.dedup();
            if let [workload] = &workload_names[..] {
                assert_eq!(workloads::canonical_workload_name(built_in.name), *workload);
                assert_eq!(
                    suite::built_in(workload).map(|suite| suite.name),
                    Some(built_in.name)
                );
            }
        }
    }
}
