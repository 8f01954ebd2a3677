//! Tests the errors for unknown node and bug names.

use crate::reference::build;
use crate::runtime::instance::InstanceConfig;

#[test]
fn unknown_names_are_reported() {
    let message = |name, bug| {
        let built = build(name, bug, InstanceConfig::default());
        built.err().map(|error| error.to_string())
    };
    let node = message("ecko", None);
    insta::assert_snapshot!(node.unwrap(), @r#"there is no node named "ecko""#);
    let bug = message("echo", Some("no-echo"));
    insta::assert_snapshot!(bug.unwrap(), @r#"there is no bug named "no-echo""#);
}
