//! Tests the verdicts for stores whose behavior on a real machine is known. Each program in
//! `fixtures/machine` says in its first lines whether it is right or wrong.

use serde_json::Value;
use support::test_env::TestEnv;
use support::{Skip, require};

pub(super) const SET: &str = "test -w set.toml --seed 1";

pub(super) fn set_up() -> Result<TestEnv, Skip> {
    let env = TestEnv::new()?;
    env.assert_succeeds("cp -r $FIXTURES/machine/. .");
    Ok(env)
}

#[track_caller]
pub(super) fn assert_verdict(run: &Value, verdict: &str, in_summary: &str) {
    let summary = run["summary"].as_str().expect("a summary");
    assert_eq!(run["verdict"], verdict, "{summary}");
    assert!(summary.contains(in_summary), "{summary}");
}

#[test]
fn disk_errors_expose_careless_stores() {
    let env = require!(set_up());

    for (command, effect) in [
        ("test short-write.toml --seed 1", "(ENOSPC) for log"),
        ("test failed-sync.toml --seed 1", "EIO from a sync of log"),
        ("test bricked.toml --seed 1", "n1 exited before responding"),
        (
            &format!("{SET} --nemesis disk-error --bin swallows_errors.py"),
            "Lost element",
        ),
    ] {
        assert_verdict(&env.run_json(command), "invalid", effect);
    }
}

#[test]
fn failed_sync_loses_its_data_without_a_power_loss() {
    let env = require!(set_up());
    env.assert_succeeds("head -n 13 failed-sync.toml > s.toml");

    assert_verdict(
        &env.run_json("test s.toml --seed 1"),
        "invalid",
        "Lost element",
    );
    assert_verdict(
        &env.run_json("test s.toml --seed 1 --bin two_descriptors.py"),
        "valid",
        "",
    );
}

#[test]
fn full_disk_spares_reserved_space_but_not_holes() {
    let env = require!(set_up());
    let run = |setup| {
        env.run_json(&format!(
            "test short-write.toml --seed 1 --bin preallocates.py -- {setup}"
        ))
    };

    assert_verdict(&run("fallocate"), "valid", "");
    assert_verdict(&run("ftruncate"), "invalid", "ENOSPC");
}

#[test]
fn fault_that_hits_only_a_text_log_tests_nothing() {
    let env = require!(set_up());

    let run = env.run_json(&format!("{SET} --nemesis disk-error --bin only_logs.py"));

    assert_verdict(&run, "unknown", "only text logs");
}

#[test]
fn power_loss_spares_correct_stores() {
    let env = require!(set_up());

    for program in [
        "two_descriptors.py",
        "renames_without_sync.py",
        "trusts_boot_id.py",
    ] {
        let run = env.run_json(&format!("{SET} --nemesis power --bin {program}"));

        assert_verdict(&run, "valid", "");
    }
}

#[test]
fn power_loss_exposes_wrong_stores_and_names_the_lost_change() {
    let env = require!(set_up());

    for (program, change) in [
        ("two_descriptors.py -- skip", "in db"),
        ("overwrites_in_place.py -- dsync", "in state"),
        ("overwrites_in_place.py -- fsync", "in state"),
        ("no_directory_sync.py", "the rename of new to state"),
    ] {
        let run = env.run_json(&format!(
            "{SET} --time-limit 1 --crash-points --bin {program}"
        ));

        assert_verdict(&run, "invalid", change);
    }
}

#[test]
fn strict_file_system_finds_more_and_says_so() {
    let env = require!(set_up());

    let run = env.run_json(&format!(
        "{SET} --nemesis power --option file_system=strict --bin renames_without_sync.py"
    ));

    assert_verdict(&run, "invalid", "in state");
    assert!(run.to_string().contains("may be safe on ext4"), "{run:#}");
}

#[test]
fn asynchronous_io_replays_and_can_be_lost() {
    let env = require!(set_up());
    env.assert_succeeds(
        "cc -o synced aio_log.c && sed 's/ | O_DSYNC, /, /' aio_log.c | cc -o unsynced -xc -",
    );

    for flags in ["--verify", "--verify --nemesis power"] {
        let run = env.run_json(&format!("{SET} {flags} --bin ./synced"));

        assert_verdict(&run, "valid", "");
        assert!(run["stats"]["ops"]["ok"].as_u64() > Some(100), "{run:#}");
    }
    let run = env.run_json(&format!("{SET} --nemesis power --bin ./unsynced"));
    assert_verdict(&run, "invalid", "unsynced bytes in log");
}

#[test]
fn machine_without_power_is_silent_but_a_killed_process_is_not() {
    let env = require!(set_up());
    env.assert_succeeds(r#"sed 's/"power"/"kill"/' silent-power.toml > kill.toml"#);

    env.assert_exits("splitbrain test silent-power.toml --seed 1", 0);
    env.assert_exits("splitbrain test kill.toml --seed 1", 1);
}

#[test]
fn tmp_survives_a_kill_but_not_a_power_loss() {
    let env = require!(set_up().map(TestEnv::with_container));
    let host = sandbox::Layers::probe();

    for (is_confined, prefix) in [
        (host.namespaces, ""),
        (host.landlock_abi > 0, "without namespaces"),
    ] {
        let command = |fault| {
            format!("{prefix} splitbrain {SET} --nemesis {fault} --bin plain_log.py -- /tmp/log")
        };
        if is_confined {
            env.assert_exits(&command("kill"), 0);
            env.assert_prints(&command("power"), 1, "which a power loss empties");
        }
    }
}

#[test]
fn log_and_markdown_show_the_file_operations() {
    let env = require!(set_up());
    env.assert_exits(
        &format!("splitbrain {SET} --time-limit 1 --crash-points --bin no_directory_sync.py"),
        1,
    );

    let log = env.stdout("splitbrain log --type disk");
    let markdown = env.stdout("splitbrain report --markdown report.md >&2; cat report.md");

    for line in [
        r#"write "new""#,
        r#"fsync "new""#,
        r#"rename "new" to "state""#,
    ] {
        assert!(log.contains(line), "{log}");
        assert!(markdown.contains(line), "{markdown}");
    }
    for part in [
        "simulated as ext4",
        "n0: lost the rename",
        ": add {",
        "mount -o loop",
    ] {
        assert!(markdown.contains(part), "{markdown}");
    }
}

#[test]
fn pdb_stops_in_a_thread_of_a_restarted_node() {
    let env = require!(set_up());
    env.assert_exits(
        &format!("splitbrain {SET} --nemesis kill --bin recovers_in_thread.py"),
        1,
    );

    env.assert_prints(
        "splitbrain debug --at 0.6 --node n0 < break.txt",
        0,
        "-> elements.clear()",
    );
}

#[test]
fn eviction_reveals_what_a_failed_sync_has_lost() {
    let env = require!(set_up());

    let run = env.run_json("test failed-sync.toml --seed 1 --bin reads_back.py");

    assert_verdict(&run, "valid", "");
}
