//! Tests for file metadata, file owners and shared memory names.

use std::path::Path;

use sandbox::Layers;
use support::host::{self, Feature};
use support::require;
use vtime::{Settings, World};

use crate::run::{MAX_DURATION_NS, assert_conforms, collect_output, command, run_until};
use crate::sockets::confine;

#[test]
fn file_timestamps_use_virtual_time() {
    assert_conforms("files");
}

#[test]
fn shared_memory_names_are_private_to_node() {
    assert_conforms("names");
    assert!(!Path::new("/dev/shm/splitbrain-names").exists());
}

#[test]
fn program_is_not_root_and_owns_its_files() {
    crate::run::take_turn();
    require!(host::virtual_time());
    require!(host::feature(Feature::Namespaces));
    // The tracer emulates the `stat` of the shell, and the kernel executes the `statx` of `stat`.
    let script = r#"touch file; [ "$(id -u)" != 0 ] && [ -O file ] && [ -G . ] &&
        [ "$(stat -c %u file)" = "$(id -u)" ] && echo ok"#;
    for is_confined in [true, false] {
        let directory = tempfile::tempdir().unwrap();
        let mut world = World::new(Settings::default(), 1).expect("virtual time");
        let mut command = command("/bin/sh", &["-c", script]);
        command.directory = directory.path().to_owned();
        if is_confined {
            command.sandbox = Some(confine(&mut world, directory.path(), Layers::probe()));
        }

        world.start(0, &command).expect("the node starts");
        let mut events = Vec::new();
        run_until(&mut world, &mut events, MAX_DURATION_NS);
        let output = collect_output(&world, events);
        assert_eq!(output.stdout(0), "ok\n", "{output:?}");
    }
}

#[test]
fn asynchronous_io_behaves_as_on_linux() {
    assert_conforms("asynchronous");
}
