//! Tests of the order in which entries are deleted, and of their guards.

use std::fs::File;

use super::*;
use crate::os::dir_entries;

const ENTRY_BYTES: u64 = 100 << 10;

/// Creates a built program that was last used at `time_s`.
fn add_build(cache: &Path, name: &str, time_s: u64) {
    let dir = cache.join(name);
    fs::create_dir_all(&dir).unwrap();
    fs::write(dir.join("program"), vec![1; ENTRY_BYTES as usize]).unwrap();
    fs::write(dir.with_extension("lock"), "").unwrap();
    drop(CacheGuard::acquire(&dir).unwrap());

    for extension in ["", "lock", "use"] {
        let file = File::open(dir.with_extension(extension)).unwrap();
        let time = UNIX_EPOCH + Duration::from_secs(time_s);
        file.set_modified(time).unwrap();
    }
}

/// Returns a cache with three builds, of which `a` is the oldest and `c` the newest.
fn filled_cache() -> tempfile::TempDir {
    let cache = tempfile::tempdir().unwrap();
    for (name, time_s) in [("a", 10), ("graded-1/b", 20), ("c", 30)] {
        add_build(cache.path(), name, time_s);
    }
    cache
}

/// Applies `limits`, and returns the names of the builds that remain.
fn remaining(cache: &Path, limits: RetentionPolicy) -> String {
    prune_entries(list_entries(cache), limits, false);
    let names = ["a", "graded-1/b", "c"].into_iter();
    let kept = names.filter(|name| cache.join(name).join("program").exists());
    kept.map(|name| name.replace("graded-1/", "")).collect()
}

fn size_limit(max_bytes: u64) -> RetentionPolicy {
    RetentionPolicy {
        max_bytes: Some(max_bytes),
        ..RetentionPolicy::default()
    }
}

#[test]
fn each_limit_deletes_the_least_recently_used_entries() {
    let by_age = RetentionPolicy {
        since_s: Some(20),
        ..RetentionPolicy::default()
    };
    let by_count = RetentionPolicy {
        max_count: Some(1),
        ..RetentionPolicy::default()
    };

    for (limits, expected) in [
        (size_limit(ENTRY_BYTES * 5 / 2), "bc"),
        (by_age, "bc"),
        (by_count, "c"),
    ] {
        let cache = filled_cache();
        // Measuring an entry is not a use.
        assert_eq!(remaining(cache.path(), size_limit(u64::MAX)), "abc");

        assert_eq!(remaining(cache.path(), limits), expected, "{limits:?}");
    }
}

#[test]
fn use_renews_an_entry_and_its_size() {
    let cache = filled_cache();
    let limits = size_limit(ENTRY_BYTES * 7 / 2);
    assert_eq!(remaining(cache.path(), limits), "abc");

    let oldest = cache.path().join("a");
    let guard = CacheGuard::acquire(&oldest).unwrap();
    fs::copy(oldest.join("program"), oldest.join("second")).unwrap();
    drop(guard);

    assert_eq!(remaining(cache.path(), limits), "ac");
}

#[test]
fn entry_stays_until_its_last_guard_is_dropped() {
    let cache = filled_cache();
    let entry = cache.path().join("graded-1/b");
    let mut guards = Vec::from([(); 2].map(|()| CacheGuard::acquire(&entry).unwrap()));

    while !guards.is_empty() {
        evict(&entry);
        assert_eq!(remaining(cache.path(), size_limit(0)), "b");
        guards.pop();
    }

    assert_eq!(remaining(cache.path(), size_limit(0)), "");
    // The second pass finds the empty directory of the submission.
    remaining(cache.path(), size_limit(0));
    assert_eq!(dir_entries(cache.path()).count(), 0);
}

#[test]
fn guard_of_a_private_cache_covers_its_entries() {
    let cache = filled_cache();
    let private_cache = cache.path().join("graded-1");
    fs::write(private_cache.join("hashes"), "text").unwrap();
    let entries = list_entries(cache.path());

    let _guard = CacheGuard::acquire(&private_cache).unwrap();
    prune_entries(entries, size_limit(0), false);

    assert_eq!(remaining(cache.path(), size_limit(0)), "b");
    assert!(private_cache.join("hashes").exists());
}
