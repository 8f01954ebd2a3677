//! Tests for power loss on simulated disks.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use hardware::{FileSystem, LostChange};
use support::require;
use vtime::{EventKind, ExitStatus, Progress, Settings, World};

use crate::run::{Program, collect_output};

const FILES: &str = "synchronous write pwrite pwritev append replace ftruncate truncate sendfile \
                     punch mmap unlink dir/inner";

/// The contents of each file, the target of each symlink, and `None` for each directory.
type Tree = BTreeMap<PathBuf, Option<Vec<u8>>>;

fn read_tree(root: &Path) -> Tree {
    let mut tree = Tree::new();
    for entry in fs::read_dir(root).expect("readable").flatten() {
        let path = entry.path();
        let kind = entry.file_type().expect("a type");
        let contents = if kind.is_dir() {
            tree.extend(read_tree(&path));
            None
        } else if kind.is_file() {
            Some(fs::read(&path).expect("readable"))
        } else {
            Some(format!("{:?}", fs::read_link(&path)).into_bytes())
        };
        tree.insert(path, contents);
    }
    tree
}

/// Replaces `root` with the files that `disk.c` changes.
fn create_tree(root: &Path) {
    let _missing = fs::remove_dir_all(root);
    for directory in ["dir", "empty"] {
        fs::create_dir_all(root.join(directory)).expect("created");
    }
    std::os::unix::fs::symlink("dir", root.join("link")).expect("created");
    for name in FILES.split(' ') {
        fs::write(root.join(name), [b'x'; 6000]).expect("created");
    }
}

/// The files at each stage of a test, and the changes that the power loss reported.
struct Outcome {
    before_run: Tree,
    after_run: Tree,
    after_power_loss: Tree,
    lost_changes: Vec<LostChange>,
}

/// Runs `disk.c` and loses power.
fn lose_power(program: &Program, argument: &str, seed: u64) -> Outcome {
    let command = program.command(&[argument]);
    let root = command.directory.join("data");
    create_tree(&root);
    let before_run = read_tree(&root);

    let settings = Settings {
        seed,
        disks: Some(FileSystem::Ext4),
        ..Settings::default()
    };
    let mut world = World::new(settings, 1).expect("a world");
    let mut events = Vec::new();
    world.start(0, &command).expect("started");
    loop {
        while world.run(&mut events) == Progress::Unfinished {}
        match world.next_deadline_ns() {
            Some(deadline_ns) => world.advance_to(deadline_ns),
            None => break,
        }
    }

    let exit = EventKind::Exited(ExitStatus::Code(0));
    assert!(events.iter().any(|event| event.kind == exit), "{events:?}");
    assert!(world.now_ns() >= 100_000, "a synchronous write takes time");
    let after_run = read_tree(&root);

    let lost_changes = world.lose_power(0);
    assert_eq!(world.lose_power(0), []);
    assert_eq!(collect_output(&world, events).diagnostics, [""; 0]);
    Outcome {
        before_run,
        after_run,
        after_power_loss: read_tree(&root),
        lost_changes,
    }
}

#[test]
fn every_unsynced_change_can_be_undone() {
    let program = require!(Program::compile("disk"));
    let synchronous = program.command(&[]).directory.join("data/synchronous");

    let mut complete_rollbacks = 0;
    for seed in 0..12 {
        let outcome = lose_power(&program, "exit", seed);
        let synced_contents = &outcome.after_run[&synchronous];
        assert_eq!(&outcome.after_power_loss[&synchronous], synced_contents);

        let mut synced_tree = outcome.before_run;
        synced_tree.insert(synchronous.clone(), synced_contents.clone());
        if outcome.after_power_loss == synced_tree {
            complete_rollbacks += 1;
        }

        let rerun = lose_power(&program, "exit", seed);
        assert!(
            rerun.after_power_loss == outcome.after_power_loss,
            "seed {seed}"
        );
        assert_eq!(rerun.lost_changes, outcome.lost_changes, "seed {seed}");
    }
    assert!((1..12).contains(&complete_rollbacks));
}

#[test]
fn synced_changes_survive() {
    let program = require!(Program::compile("disk"));
    for seed in 0..4 {
        let outcome = lose_power(&program, "sync", seed);
        assert_eq!(outcome.lost_changes, []);
        assert!(outcome.after_power_loss == outcome.after_run, "seed {seed}");
    }
}
