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
    assert_eq!(node.as_deref(), Some("there is no node named \"ecko\""));
    let bug = message("echo", Some("no-gossip"));
    assert_eq!(
        bug.as_deref(),
        Some("node echo has no bug named \"no-gossip\"")
    );
}
