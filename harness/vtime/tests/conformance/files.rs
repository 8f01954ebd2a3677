//! Tests for file metadata and shared memory names.

use std::path::Path;

use crate::run::assert_conforms;

#[test]
fn file_timestamps_use_virtual_time() {
    assert_conforms("files");
}

#[test]
fn shared_memory_names_are_private_to_node() {
    assert_conforms("names");
    assert!(!Path::new("/dev/shm/splitbrain-names").exists());
}
