//! Compares the undo log with an oracle that copies the whole file at every sync.

use std::collections::BTreeSet;
use std::convert::Infallible;

use proptest::prelude::*;

use super::file::SECTOR_BYTES;
use super::*;

const FILE: FileId = 7;

#[derive(Debug, Clone)]
enum Step {
    Write {
        offset: usize,
        count: usize,
    },
    Append(usize),
    SetLen(usize),
    /// A truncation that the kernel rejects.
    FailedSetLen(usize),
    Rename,
    /// Starts a sync that lasts for this many steps.
    Sync(u64),
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        3 => (0..14_000usize, 1..9_000usize)
            .prop_map(|(offset, count)| Step::Write { offset, count }),
        2 => (1..1_500usize).prop_map(Step::Append),
        1 => (0..14_000usize).prop_map(Step::SetLen),
        1 => (0..14_000usize).prop_map(Step::FailedSetLen),
        1 => Just(Step::Rename),
        2 => (0..4u64).prop_map(Step::Sync),
    ]
}

/// A disk with one file, and the file's contents after each step.
struct Machine {
    disk: Disk<usize>,
    versions: Vec<Vec<u8>>,
    /// The index in `versions` of the newest version that a completed sync covers.
    synced: usize,
    renames: Vec<usize>,
}

impl Machine {
    fn run(steps: &[Step]) -> Self {
        let mut machine = Self {
            disk: Disk::new(),
            versions: vec![vec![255; 6_000]],
            synced: 0,
            renames: Vec::new(),
        };
        for (time, step) in steps.iter().enumerate() {
            let mut data = machine.versions[time].clone();
            let byte = time as u8 + 1;
            match *step {
                Step::Write { offset, count } => machine.write(&mut data, offset, count, byte),
                Step::Append(count) => {
                    let len = data.len();
                    machine.write(&mut data, len, count, byte);
                }
                Step::SetLen(len) => {
                    machine.before_write(&data, len as u64..u64::MAX);
                    data.resize(len, 0);
                }
                Step::FailedSetLen(len) => machine.before_write(&data, len as u64..u64::MAX),
                Step::Rename => {
                    machine.disk.push_directory_change(0, time);
                    machine.renames.push(time);
                }
                Step::Sync(length) => {
                    let end = time as u64 + length;
                    machine.disk.begin_sync(SyncScope::File(FILE), end);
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

    /// Writes `count` copies of `byte` at `offset`.
    fn write(&mut self, data: &mut Vec<u8>, offset: usize, count: usize, byte: u8) {
        let end = offset + count;
        self.before_write(data, offset as u64..end as u64);
        data.resize(data.len().max(end), 0);
        data[offset..end].fill(byte);
    }

    fn before_write(&mut self, data: &[u8], range: Range<u64>) {
        let read = |offset: u64, block: &mut [u8]| {
            let rest = data.get(offset as usize..).unwrap_or_default();
            let count = rest.len().min(block.len());
            block[..count].copy_from_slice(&rest[..count]);
            Ok::<(), Infallible>(())
        };
        self.disk
            .before_write(0, FILE, data.len() as u64, range, read);
    }

    fn current(&self) -> &[u8] {
        self.versions.last().expect("the initial version")
    }

    fn after_power_loss(&self, survivors: Survivors, seed: u64) -> Vec<u8> {
        let mut data = self.current().to_vec();
        if let Some(log) = self.disk.files.get(&FILE) {
            let rollback = log.roll_back(data.len() as u64, survivors, &mut random(seed));
            data.resize(rollback.len as usize, 0);
            for (offset, bytes) in rollback.writes {
                data[offset as usize..][..bytes.len()].copy_from_slice(bytes);
            }
        }
        data
    }
}

fn random(seed: u64) -> Entropy {
    Entropy::new(seed, 0, 0, 0)
}

proptest! {
    #[test]
    fn power_loss_keeps_synced_or_current_sectors(
        steps in prop::collection::vec(step(), 0..12),
        seed: u64,
    ) {
        let mut machine = Machine::run(&steps);
        let synced = &machine.versions[machine.synced];
        let current = machine.current();
        prop_assert!(machine.after_power_loss(Survivors::Nothing, seed) == *synced);
        prop_assert!(machine.after_power_loss(Survivors::Everything, seed) == current);

        let since_sync = &machine.versions[machine.synced..];
        let base = since_sync.iter().map(Vec::len).min().expect("a version");
        for survivors in [Survivors::Prefix, Survivors::Blocks] {
            let data = machine.after_power_loss(survivors, seed);
            prop_assert!((base..=current.len()).contains(&data.len()));
            prop_assert!(data[base..] == current[base..data.len()]);
            for start in (0..base).step_by(SECTOR_BYTES as usize) {
                let sector = start..base.min(start + SECTOR_BYTES as usize);
                let equals = |other: &[u8]| data[sector.clone()] == other[sector.clone()];
                prop_assert!(equals(synced) || equals(current), "{:?} at {}", survivors, start);
            }
        }

        let mut unsynced = machine.renames.clone();
        unsynced.retain(|time| *time >= machine.synced);
        unsynced.reverse();
        let loss = machine.disk.lose_power(|_| false, &mut random(seed));
        prop_assert!(unsynced.starts_with(&loss.undone));
        prop_assert_eq!(machine.disk.memory_bytes, 0);
    }
}

#[test]
fn seeds_reach_torn_and_reordered_writes() {
    let overwrite = Step::Write {
        offset: 0,
        count: 6_000,
    };
    let machine = Machine::run(&[overwrite, Step::Append(1_000)]);
    let can_leave = |survivors, first_block: u8, second_block: u8, len: usize| {
        (0..100)
            .map(|seed| machine.after_power_loss(survivors, seed))
            .any(|data| data[0] == first_block && data[5_000] == second_block && data.len() == len)
    };

    let old = 255;
    let new = 1;
    assert!(can_leave(Survivors::Prefix, new, old, 6_000));
    assert!(can_leave(Survivors::Prefix, new, new, 6_656));
    assert!(can_leave(Survivors::Blocks, old, new, 6_144));
}

#[test]
fn changes_of_running_nodes_are_never_undone() {
    let mut undone = BTreeSet::new();
    for seed in 0..20 {
        let mut disk = Disk::new();
        for (index, node) in [0, 1, 0].into_iter().enumerate() {
            disk.push_directory_change(node, index);
        }
        for (node, file) in [(0, 10), (1, 11), (0, 12), (1, 12)] {
            disk.before_write(node, file, 0, 0..1, |_, _| Ok::<(), Infallible>(()));
        }

        let loss = disk.lose_power(|node| node == 1, &mut random(seed));
        assert_eq!(Vec::from_iter(loss.files.into_keys()), [10]);
        assert_eq!(Vec::from_iter(disk.files.into_keys()), [11]);
        undone.extend(loss.undone);
    }
    assert_eq!(undone, [2].into());
}

#[test]
fn oversized_changes_become_durable() {
    let mut disk = Disk::new();
    let read = |_, _: &mut [u8]| Ok::<(), Infallible>(());
    disk.before_write(0, FILE, 1 << 40, 0..1, read);
    disk.before_write(0, FILE, 1 << 40, 0..u64::MAX, read);
    assert!(disk.files.is_empty());
    assert_eq!(disk.memory_bytes, 0);

    for change in 0..MAX_DIRECTORY_CHANGES {
        assert_eq!(disk.push_directory_change(0, change), None);
    }
    let committed = disk.push_directory_change(0, MAX_DIRECTORY_CHANGES);
    assert_eq!(committed, Some(0));
}

#[test]
fn old_changes_are_written_back() {
    const SECOND_NS: TimeNs = 1_000_000_000;
    let mut disk = Disk::new();
    for (second, committed) in [
        (1, &[][..]),
        (16, &[]),
        (29, &[]),
        (30, &[1]),
        (99, &[16, 29, 30]),
    ] {
        assert_eq!(disk.advance_to(second * SECOND_NS), committed);
        disk.push_directory_change(0, second);
    }
}

#[test]
fn sync_of_another_file_covers_only_a_rewritten_file() {
    for (len, remains_unsynced) in [(0, false), (1, true)] {
        let mut machine = Machine::run(&[Step::SetLen(len), Step::Append(10)]);
        machine.disk.begin_sync(SyncScope::File(FILE + 1), 2);
        machine.disk.advance_to(2);
        assert_eq!(machine.disk.files.contains_key(&FILE), remains_unsynced);
    }
}
