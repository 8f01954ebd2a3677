//! Compares the model with an oracle that copies the whole file after every step. The conformance
//! tests compare it with the kernel.

use std::collections::BTreeSet;

use proptest::prelude::*;

use super::crash::SECTOR_BYTES;
use super::*;
use crate::model::entropy::Entropy;

const FILE: FileId = 7;
const OLD: u8 = 255;
const SECOND_NS: TimeNs = 1_000_000_000;

#[derive(Debug, Clone)]
enum Step {
    Write {
        offset: usize,
        count: usize,
    },
    Append(usize),
    SetLen(usize),
    /// An append that the kernel rejects.
    FailedAppend(usize),
    Rename,
    /// Starts an `fsync` that lasts for this many steps.
    Sync(u64),
    SyncDirectory,
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        4 => (0..14_000usize, 1..9_000usize)
            .prop_map(|(offset, count)| Step::Write { offset, count }),
        2 => (1..1_500usize).prop_map(Step::Append),
        1 => (0..14_000usize).prop_map(Step::SetLen),
        1 => (1..9_000usize).prop_map(Step::FailedAppend),
        1 => Just(Step::Rename),
        1 => Just(Step::SyncDirectory),
        2 => (0..4u64).prop_map(Step::Sync),
    ]
}

fn fsync(id: FileId) -> SyncScope {
    SyncScope::File {
        id,
        range: WHOLE_FILE,
        is_data_only: false,
    }
}

fn random(seed: u64) -> Entropy {
    Entropy::new(seed, 0, 0, 0)
}

/// A disk with one file, and the file's contents after each step.
struct Machine {
    disk: Disk<()>,
    versions: Vec<Vec<u8>>,
    /// The index in `versions` of the newest version that a completed sync covers.
    synced: usize,
}

impl Machine {
    fn run(file_system: FileSystem, steps: &[Step]) -> Self {
        let mut machine = Self {
            disk: Disk::new(file_system),
            versions: vec![vec![OLD; 6_000]],
            synced: 0,
        };
        for (time, step) in steps.iter().enumerate() {
            let mut data = machine.versions[time].clone();
            let len = data.len();
            let byte = time as u8 + 1;
            match *step {
                Step::Write { offset, count } => {
                    machine.write(&mut data, offset..offset + count, byte);
                }
                Step::Append(count) => machine.write(&mut data, len..len + count, byte),
                Step::FailedAppend(count) => {
                    machine.write(&mut data.clone(), len..len + count, byte);
                }
                Step::SetLen(len) => {
                    machine.record(&data, &Change::SetLen(len as u64));
                    data.resize(len, 0);
                }
                Step::Rename => machine.disk.push_directory_change(0, ()),
                Step::SyncDirectory => {
                    let scope = SyncScope::Directory(machine.disk.directory_changes().count());
                    machine.disk.begin_sync(scope, time as u64);
                }
                Step::Sync(length) => {
                    let end = time as u64 + length;
                    machine.disk.begin_sync(fsync(FILE), end);
                    if end < steps.len() as u64 {
                        machine.synced = time;
                    }
                }
            }
            machine.disk.advance_to(time as u64);
            machine.versions.push(data);
        }
        machine
    }

    fn write(&mut self, data: &mut Vec<u8>, range: Range<usize>, byte: u8) {
        self.record(data, &Change::Write(range.start as u64..range.end as u64));
        data.resize(data.len().max(range.end), 0);
        data[range].fill(byte);
    }

    fn record(&mut self, data: &[u8], change: &Change) {
        let mut read = |offset: u64, block: &mut [u8]| {
            let rest = data.get(offset as usize..).unwrap_or_default();
            let count = rest.len().min(block.len());
            block[..count].copy_from_slice(&rest[..count]);
        };
        let inode = Inode {
            id: FILE,
            len: data.len() as u64,
        };
        self.disk.record(0, inode, change, &mut read);
    }

    fn lose_power(&mut self, seed: u64) -> Vec<u8> {
        let random = &mut random(seed);
        let mut data = self.versions.last().expect("the initial version").clone();
        let mut loss = self.disk.lose_power(|_| false, random);
        if let Some(rollback) = self
            .disk
            .roll_back(&mut loss, FILE, data.len() as u64, random)
        {
            data.resize(rollback.len as usize, 0);
            for (offset, bytes) in rollback.writes {
                data[offset as usize..][..bytes.len()].copy_from_slice(&bytes);
            }
        }
        self.disk.recover(&loss);
        data
    }
}

fn outcomes(file_system: FileSystem, steps: &[Step]) -> BTreeSet<Vec<u8>> {
    (0..500)
        .map(|seed| Machine::run(file_system, steps).lose_power(seed))
        .collect()
}

proptest! {
    #[test]
    fn each_sector_is_from_a_version_since_the_last_sync(
        steps in prop::collection::vec(step(), 0..16),
        file_system in prop::sample::select(&[FileSystem::Ext4, FileSystem::Strict]),
        seed: u64,
    ) {
        let mut machine = Machine::run(file_system, &steps);

        let data = machine.lose_power(seed);

        let versions = &mut machine.versions[machine.synced..];
        prop_assert!(versions.iter().any(|version| version.len() <= data.len()));
        prop_assert!(versions.iter().any(|version| version.len() >= data.len()));
        for version in versions.iter_mut() {
            version.resize(data.len(), 0);
        }
        for start in (0..data.len()).step_by(SECTOR_BYTES as usize) {
            let sector = start..data.len().min(start + SECTOR_BYTES as usize);
            let matches = |version: &Vec<u8>| data[sector.clone()] == version[sector.clone()];
            prop_assert!(versions.iter().any(matches), "at {}", start);
        }
        prop_assert_eq!(machine.disk.memory_bytes, 0);
    }
}

#[test]
fn overwrites_are_torn_and_reordered() {
    let states = outcomes(
        FileSystem::Ext4,
        &[Step::Write {
            offset: 0,
            count: 6_000,
        }],
    );

    assert!(states.iter().any(|data| data[0] == 1 && data[4_095] == OLD));
    assert!(states.iter().any(|data| data[0] == OLD && data[4_096] == 1));
}

#[test]
fn ext4_cuts_an_append_only_at_a_block() {
    let states = outcomes(FileSystem::Ext4, &[Step::Append(3_000), Step::Sync(9)]);

    assert_eq!(
        Vec::from_iter(states.iter().map(Vec::len)),
        [6_000, 8_192, 9_000]
    );
    assert!(states.iter().all(|data| !data.contains(&0)));
}

#[test]
fn strict_file_system_can_leave_zeros_in_an_append() {
    let states = outcomes(FileSystem::Strict, &[Step::Append(3_000), Step::Sync(9)]);

    assert!(
        states
            .iter()
            .any(|data| data.len() == 9_000 && data[7_000] == 0 && data[8_500] == 1)
    );
}

#[test]
fn sync_of_a_changed_file_commits_renames_only_on_ext4() {
    for (file_system, at_risk) in [(FileSystem::Ext4, 0), (FileSystem::Strict, 1)] {
        let machine = Machine::run(file_system, &[Step::Rename, Step::Append(1), Step::Sync(0)]);

        assert_eq!(machine.disk.directory_changes().count(), at_risk);
    }
}

#[test]
fn failing_device_may_spare_only_the_block_of_a_committed_truncation() {
    use Step::{Append, SetLen, SyncDirectory};
    let overwrite = |offset| Step::Write { offset, count: 1 };

    for (steps, can_succeed) in [
        (vec![SetLen(5_000), SyncDirectory], true),
        (vec![SetLen(9_000), SyncDirectory], true),
        (vec![overwrite(4_500), SetLen(5_000), SyncDirectory], true),
        (vec![SetLen(5_000)], false),
        (vec![Append(1), SyncDirectory], false),
        (vec![overwrite(0), SetLen(5_000), SyncDirectory], false),
        (vec![SetLen(5_000), SyncDirectory, overwrite(4_500)], false),
        (
            vec![SetLen(4_096), Append(900), SetLen(4_500), SyncDirectory],
            false,
        ),
    ] {
        let disk = Machine::run(FileSystem::Ext4, &steps).disk;

        let failures = (0..100)
            .filter(|&seed| disk.sample_failure(&fsync(FILE), &mut random(seed)))
            .count();

        assert!(failures > 0, "{steps:?}");
        assert_eq!(failures < 100, can_succeed, "{steps:?}");
    }
}

#[test]
fn changes_of_running_nodes_are_never_undone() {
    let mut undone = BTreeSet::new();
    for seed in 0..20 {
        let mut disk = Disk::new(FileSystem::Ext4);
        for (index, node) in [0, 1, 0].into_iter().enumerate() {
            disk.push_directory_change(node, index);
        }
        for (node, id) in [(0, 10), (1, 11), (0, 12), (1, 12)] {
            disk.record(
                node,
                Inode { id, len: 1 },
                &Change::Write(0..1),
                &mut |_, _| (),
            );
        }

        let loss = disk.lose_power(|node| node == 1, &mut random(seed));

        assert_eq!(loss.files, [10].into());
        undone.extend(loss.undone);
    }
    assert_eq!(undone, [2].into());
}

#[test]
fn oversized_changes_become_durable() {
    let mut disk = Disk::new(FileSystem::Ext4);
    let inode = Inode {
        id: FILE,
        len: 1 << 40,
    };

    disk.record(0, inode, &Change::Write(0..1), &mut |_, _| ());
    disk.record(0, inode, &Change::SetLen(0), &mut |_, _| ());
    for change in 0..=MAX_DIRECTORY_CHANGES {
        disk.push_directory_change(0, change);
    }

    assert!(disk.has_overflowed);
    assert_eq!(disk.memory_bytes, 0);
    assert_eq!(disk.committed_changes, [0]);
}

#[test]
fn names_become_durable_after_5_s_and_data_within_35_s() {
    let mut disk = Machine::run(FileSystem::Ext4, &[Step::Rename, Step::Append(1)]).disk;

    for second in 1..40 {
        disk.advance_to(second * SECOND_NS);

        assert_eq!(disk.committed_changes.is_empty(), second < 5);
        assert_eq!(disk.memory_bytes > 0, second < 35);
    }
}
