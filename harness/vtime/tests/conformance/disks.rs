//! Tests for power loss on simulated disks.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use hardware::LostChange;
use vtime::{EventKind, ExitStatus, Progress, Settings, World};

use crate::run::{Program, collect_output};

const FILES: &str = "synchronous write pwrite pwritev append replace ftruncate truncate sendfile \
                     punch mmap unlink dir/inner";

/// The contents of each file, the target of each symlink, and `None` for each directory.
type Tree = BTreeMap<PathBuf, Option<Vec<u8>>>;

fn read_tree(root: &Path) -> Tree {
    let mut tree = Tree::new();
    for entry in fs::read_dir(root).expect("readable").flatten() {
        let contents = match (entry.path(), entry.file_type().expect("a type")) {
            (path, kind) if kind.is_dir() => {
                tree.extend(read_tree(&path));
                None
            }
            (path, kind) if kind.is_file() => Some(fs::read(path).expect("readable")),
            (path, _) => Some(format!("{:?}", fs::read_link(path)).into_bytes()),
        };
        tree.insert(entry.path(), contents);
    }
    tree
}

/// Runs `disk.c` and loses power. Returns the tree before the run, after the run and after the
/// power loss, and the reported changes.
fn lose_power(program: &Program, argument: &str, seed: u64) -> ([Tree; 3], Vec<LostChange>) {
    let command = program.command(&[argument]);
    let root = command.directory.join("data");
    let _missing = fs::remove_dir_all(&root);
    for directory in ["dir", "empty"] {
        fs::create_dir_all(root.join(directory)).expect("created");
    }
    std::os::unix::fs::symlink("dir", root.join("link")).expect("created");
    for name in FILES.split(' ') {
        fs::write(root.join(name), [b'x'; 6000]).expect("created");
    }
    let before = read_tree(&root);
    let settings = Settings {
        seed,
        simulates_disks: true,
        ..Settings::default()
    };
    let (mut world, mut events) = (World::new(settings, 1).expect("a world"), Vec::new());
    world.start(0, &command).expect("started");
    loop {
        match (world.run(&mut events), world.next_deadline_ns()) {
            (Progress::Unfinished, _) => {}
            (Progress::Quiescent, Some(at_ns)) => world.advance_to(at_ns),
            (Progress::Quiescent, None) => break,
        }
    }
    let exit = EventKind::Exited(ExitStatus::Code(0));
    assert!(events.iter().any(|it| it.kind == exit), "{events:?}");
    assert!(world.now_ns() >= 100_000, "a synchronous write takes time");
    let (written, lost) = (read_tree(&root), world.lose_power(0));
    assert_eq!(world.lose_power(0), []);
    assert_eq!(collect_output(&world, events).diagnostics, [""; 0]);
    ([before, written, read_tree(&root)], lost)
}

#[test]
fn every_unsynced_change_can_be_undone() {
    let Some(program) = Program::compile("disk") else {
        return;
    };
    let mut complete_rollbacks = 0;
    for seed in 0..12 {
        let ([mut before, written, after], lost) = lose_power(&program, "exit", seed);
        let synchronous = program.command(&[]).directory.join("data/synchronous");
        assert_eq!(after[&synchronous], written[&synchronous]);
        before.insert(synchronous.clone(), written[&synchronous].clone());
        complete_rollbacks += usize::from(after == before);
        let ([.., repeated], repeated_lost) = lose_power(&program, "exit", seed);
        assert!(repeated == after && repeated_lost == lost, "seed {seed}");
    }
    assert!((1..12).contains(&complete_rollbacks));
}

#[test]
fn synced_changes_survive() {
    let Some(program) = Program::compile("disk") else {
        return;
    };
    for seed in 0..4 {
        let ([_, written, after], lost) = lose_power(&program, "sync", seed);
        assert!(after == written && lost.is_empty(), "{lost:?}");
    }
}
