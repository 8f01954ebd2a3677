//! Runs the same stores on a real file system and on the simulated one.

use support::{host, repo_root, require};

use super::machine::{SET, set_up};

#[test]
#[ignore = "needs root and loop devices: run `make nightly JOB=linux`"]
fn stores_lose_data_exactly_if_they_do_natively() {
    require!(host::root());
    let env = require!(set_up());
    let store = repo_root().join("workloads/scenarios/servers/embedded_store.py");
    std::fs::copy(store, env.file_path("store.py")).expect("copied");

    let power = "native_ext4.py power";
    let full = "native_full.py";
    for (native, program, loses_data) in [
        (power, "no_directory_sync.py", true),
        (power, "renames_without_sync.py", false),
        (power, "store.py sqlite OFF", true),
        (power, "store.py sqlite FULL", true),
        (power, "store.py sqlite EXTRA", false),
        (power, "store.py lmdb nometasync", true),
        (power, "store.py lmdb sync", false),
        (power, "store.py leveldb continue", false),
        (full, "ignores_short_write.py", true),
        (full, "store.py sqlite FULL", false),
        (full, "store.py lmdb sync", false),
        (full, "store.py leveldb continue", true),
        (full, "store.py leveldb reopen", false),
    ] {
        let line = format!("unshare --mount /usr/bin/python3 {native} /usr/bin/python3 {program}");
        let result = env.assert_exits(&line, 0).stdout;
        assert_eq!(!result.contains(" 0 lost"), loses_data, "{line}: {result}");

        let test = if native == full {
            "test short-write.toml --seed 1".to_owned()
        } else {
            format!("{SET} --nemesis power")
        };
        env.assert_exits(
            &format!("splitbrain {test} --seeds 10 --bin /usr/bin/python3 -- {program}"),
            loses_data.into(),
        );
    }
}
