//! The index follows the files; retention; archives of strangers.

use std::fs;

use super::*;
use crate::campaign::CampaignDir;
use crate::campaign::tests::records;
use crate::document::sample;
use crate::run_dir::write_json;

#[test]
fn the_index_is_never_the_truth() {
    let store = tempfile::tempdir().expect("a directory");
    let [run, campaign] = ["a/1", "b/2"].map(|name| store.path().join(name));
    [&run, &campaign]
        .iter()
        .try_for_each(fs::create_dir_all)
        .expect("made");
    let invalid = || {
        let filter = Filter {
            verdict: Some("invalid".to_owned()),
            limit: 9,
            ..Filter::default()
        };
        let (runs, _) = list(store.path(), &filter).expect("a list");
        runs.into_iter().map(|run| run.path).collect::<Vec<_>>()
    };
    write_json(&run.join("verdict.json"), &sample::invalid()).expect("written");
    CampaignDir(&campaign)
        .write(&records(["vi", "i", "v"]))
        .expect("written");
    assert_eq!(invalid(), ["a/1", "b/2/runs/01"]);
    write_json(&run.join("verdict.json"), &sample::valid()).expect("written");
    assert_eq!(invalid(), ["b/2/runs/01"]);
    fs::write(store.path().join("index.sqlite"), "no database").expect("written");
    assert_eq!(invalid(), ["b/2/runs/01"]);
    fs::remove_dir_all(campaign).expect("removed");
    assert_eq!(invalid(), [""; 0]);
}

#[test]
fn the_oldest_expire_and_what_people_named_never_does() {
    let store = tempfile::tempdir().expect("a directory");
    for name in [
        "a/20260101T000000-0x1",
        "b/20260102T000000-0x1",
        "a/20260103T000000-7",
        "a/20250101T000000-keep",
        "a/mine",
    ] {
        fs::create_dir_all(store.path().join(name)).expect("made");
    }
    let (all, none) = (entries(store.path()), Retention::default());
    assert_eq!(none.expired(&all, |_| 10), []);
    for limit in [
        Retention {
            count: Some(2),
            ..none
        },
        Retention {
            bytes: Some(29),
            ..none
        },
        Retention {
            since_s: Some(all[1].time_s),
            ..none
        },
    ] {
        let [only] = limit.expired(&all, |_| 10) else {
            panic!("{limit:?}")
        };
        assert!(only.path.ends_with("20260101T000000-0x1"));
    }
}

#[test]
fn an_archive_cannot_write_elsewhere() {
    use tar::EntryType::{Regular, Symlink};
    for (name, kind, is_taken) in [
        ("plan.json", Regular, true),
        ("../x", Regular, false),
        ("nodes/..", Regular, false),
        ("plan.json", Symlink, false),
    ] {
        let place = tempfile::tempdir().expect("a directory");
        let mut header = tar::Header::new_gnu();
        header.as_old_mut().name[..name.len()].copy_from_slice(name.as_bytes());
        header.set_entry_type(kind);
        header.set_size(0);
        header.set_cksum();
        let file = place.path().join("run.tar.zst");
        fs::write(
            &file,
            zstd::encode_all(&header.as_bytes()[..], 0).expect("packed"),
        )
        .expect("written");
        assert_eq!(
            unpack(&file, &place.path().join("run")).is_ok(),
            is_taken,
            "{name}"
        );
    }
}
