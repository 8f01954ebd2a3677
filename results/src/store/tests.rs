//! Tests of index freshness, retention and untrusted bundles.

use std::fs;
use std::path::Path;

use super::*;
use crate::campaign::CampaignDir;
use crate::campaign::tests::sample_records;
use crate::document::fixtures;
use crate::run_dir::write_json;

/// Returns the sorted paths of the failed runs in a store.
fn list_invalid_runs(store: &Path, cache: &Path) -> Vec<String> {
    let filter = RunFilter {
        verdict: Some("invalid".to_owned()),
        limit: 9,
        ..RunFilter::default()
    };
    let (runs, _) = list_runs(store, Some(cache), &filter).expect("list runs");
    let mut paths: Vec<_> = runs.into_iter().map(|run| run.path).collect();
    paths.sort();
    paths
}

#[test]
fn index_tracks_files_and_survives_corruption() {
    let store = tempfile::tempdir().expect("create directory");
    let cache = tempfile::tempdir().expect("create directory");
    let run = store.path().join("a/1");
    let campaign = store.path().join("b/2");
    fs::create_dir_all(&run).expect("create directory");
    fs::create_dir_all(&campaign).expect("create directory");
    let invalid = || list_invalid_runs(store.path(), cache.path());

    write_json(&run.join("verdict.json"), &fixtures::invalid_verdict()).expect("write succeeds");
    CampaignDir(&campaign)
        .write(&sample_records(["vi", "i", "v"]))
        .expect("write succeeds");
    assert_eq!(invalid(), ["a/1", "b/2/runs/01"]);
    write_json(&run.join("verdict.json"), &fixtures::valid_verdict()).expect("write succeeds");
    assert_eq!(invalid(), ["b/2/runs/01"]);
    assert_eq!(fs::read_dir(&store).unwrap().count(), 2, "only results");
    let mut indexes = fs::read_dir(cache.path().join("index")).unwrap();
    fs::write(indexes.next().unwrap().unwrap().path(), "no database").expect("write succeeds");
    assert_eq!(invalid(), ["b/2/runs/01"]);
    fs::remove_dir_all(campaign).expect("remove succeeds");
    assert_eq!(invalid(), Vec::<String>::new());
}

#[test]
fn retention_expires_oldest_and_skips_user_named() {
    let store = tempfile::tempdir().expect("create directory");
    for name in [
        "a/20260101T000000-0x1",
        "b/20260102T000000-0x1",
        "a/20260103T000000-7",
        "a/20250101T000000-keep",
        "a/mine",
    ] {
        fs::create_dir_all(store.path().join(name)).expect("create directory");
    }
    let entries = list_entries(store.path());

    let unlimited = RetentionPolicy::default();
    assert_eq!(unlimited.expired_entries(&entries, |_| 10), []);
    for limit in [
        RetentionPolicy {
            max_count: Some(2),
            ..unlimited
        },
        RetentionPolicy {
            max_bytes: Some(29),
            ..unlimited
        },
        RetentionPolicy {
            since_s: Some(entries[1].time_s),
            ..unlimited
        },
    ] {
        let [only] = limit.expired_entries(&entries, |_| 10) else {
            panic!("{limit:?}")
        };
        assert!(only.path.ends_with("20260101T000000-0x1"));
    }
}

#[test]
fn unpack_rejects_path_traversal_and_symlinks() {
    use tar::EntryType::{Regular, Symlink};
    for (name, kind, is_accepted) in [
        ("plan.json", Regular, true),
        ("../x", Regular, false),
        ("nodes/..", Regular, false),
        ("plan.json", Symlink, false),
    ] {
        let temp = tempfile::tempdir().expect("create directory");
        let mut header = tar::Header::new_gnu();
        header.as_old_mut().name[..name.len()].copy_from_slice(name.as_bytes());
        header.set_entry_type(kind);
        header.set_size(0);
        header.set_cksum();
        let file = temp.path().join("run.tar.zst");
        fs::write(
            &file,
            zstd::encode_all(&header.as_bytes()[..], 0).expect("compress"),
        )
        .expect("write succeeds");
        assert_eq!(
            unpack(&file, &temp.path().join("run")).is_ok(),
            is_accepted,
            "{name}"
        );
    }
}
