//! Tests the errors for unknown node and bug names.

use crate::reference::build;
use crate::runtime::instance::InstanceConfig;

#[test]
fn unknown_names_are_reported() {
    let error = build_error("ecko", None);
    insta::assert_snapshot!(error, @r#"there is no node named "ecko""#);

    let error = build_error("echo", Some("no-echo"));
    insta::assert_snapshot!(error, @r#"there is no bug named "no-echo""#);
}

/// Returns the message of the error from building a node.
fn build_error(name: &str, bug: Option<&str>) -> String {
    let result = build(name, bug, InstanceConfig::default());
    result.err().expect("a name is unknown").to_string()
}
