//! Runs the built-in scenarios against the real servers. `make nightly JOB=servers` installs those,
//! and also runs the ignored tests.

use std::process::Stdio;

use serde_json::Value;
use support::test_env::TestEnv;
use support::{Output, Skip, is_nightly, require, sample};

/// Runs a scenario. Requires its packages.
fn run(env: &TestEnv, scenario: &str, flags: &str) -> Result<Value, Skip> {
    let line = format!("splitbrain test {scenario} --format json {flags}");
    let output = env.run_shell(&line);
    if output.exit_code == Some(66) {
        let server = scenario.split('-').next().unwrap_or(scenario);
        return Err(Skip::not_installed(server));
    }
    Ok(output.json())
}

/// Returns the seed that the gallery gives for `scenario`: the one next to its name, or else the
/// one in the example at the top.
fn documented_seed(scenario: &str) -> u64 {
    const GALLERY: &str = include_str!("../../../docs/reference/findings.md");
    assert!(GALLERY.contains(scenario), "the gallery lacks {scenario}");

    let (_, rest) = GALLERY
        .split_once(&format!("{scenario} --seed "))
        .or(GALLERY.split_once("--seed "))
        .expect("the gallery names a seed");
    let digits: String = rest.chars().take_while(char::is_ascii_digit).collect();
    digits.parse().expect("a seed")
}

/// Asserts that `scenario` finds `anomaly` with its documented seed, and that the run is
/// reproducible.
fn assert_finds(scenario: &str, anomaly: &str, explanation: &str) {
    let env = require!(TestEnv::with_exact_replay());
    let flags = format!("--seed {}", documented_seed(scenario));
    let verdict = require!(run(&env, scenario, &flags));

    let checks = verdict["checks"].as_array().expect("checks");
    let found = checks
        .iter()
        .filter_map(|check| check["anomalies"].as_array())
        .flatten()
        .find(|candidate| candidate["type"] == anomaly);
    let Some(found) = found else {
        panic!("no {anomaly}: {verdict:#}");
    };
    assert!(
        found["steps"].to_string().contains(explanation),
        "{verdict:#}"
    );

    // MongoDB counts the iterations of its spin locks, so its replay is not guaranteed.
    assert!(
        verdict["replayable"] == true || scenario.starts_with("mongodb"),
        "{}",
        verdict["determinism_reasons"]
    );

    let mut reruns = Vec::new();
    for number in 0..rerun_count(scenario) {
        let line = format!("splitbrain test {scenario} --format json {flags} --out again-{number}");
        let rerun = env.command(&line).stdout(Stdio::piped()).spawn();
        reruns.push(rerun.expect("failed to start"));
    }
    for rerun in reruns {
        assert_eq!(
            Output::wait_for(rerun).json()["journal_hash"],
            verdict["journal_hash"]
        );
    }
}

/// Returns the number of concurrent runs that must reproduce the finding of `scenario`.
fn rerun_count(scenario: &str) -> usize {
    if is_nightly() {
        return sample::count(1, 1).min(4) as usize;
    }
    match scenario {
        // `etcd-lease-lock` and `virtual_time::elsewhere` already reproduce runs of these servers.
        "etcd-stale-reads" | "redis-sentinel" => 0,
        _ => 1,
    }
}

/// Asserts that `scenario` passes, and that it injected faults.
fn assert_passes(scenario: &str) {
    for seed in 1..=sample::count(1, 1) {
        let env = require!(TestEnv::new());
        let verdict = require!(run(&env, scenario, &format!("--seed {seed}")));

        assert_eq!(verdict["verdict"], "valid", "{verdict:#}");
        assert!(verdict["stats"]["during_faults"].as_u64() > Some(0));
    }
}

#[test]
fn etcd_serializable_reads_are_stale() {
    assert_finds("etcd-stale-reads", "stale-read", "serializable read");
}

#[test]
fn etcd_lease_lock_has_two_holders() {
    assert_finds("etcd-lease-lock", "too-many-holders", "fencing token");
}

#[test]
fn etcd_linearizable_reads_pass() {
    assert_passes("etcd-linearizable");
}

#[test]
fn redis_sentinel_loses_writes() {
    assert_finds(
        "redis-sentinel",
        "lost-element",
        "replicates asynchronously",
    );
}

#[test]
fn redis_with_appendfsync_always_passes() {
    assert_passes("redis-appendfsync");
}

#[test]
#[ignore = "needs PostgreSQL: run `make nightly JOB=servers`"]
fn postgres_pairs() {
    assert_finds("postgres-repeatable-read", "G2-item", "snapshot isolation");
    assert_finds("postgres-phantom", "phantom", "predicate locks");
    assert_passes("postgres-serializable");
    assert_finds(
        "postgres-async-commit",
        "lost-element",
        "synchronous_commit",
    );
    assert_passes("postgres-sync-commit");
}

/// The restrictions are those of Ubuntu 24.04, of Docker, and of a container without `ptrace`.
#[test]
#[ignore = "needs PostgreSQL: run `make nightly JOB=servers`"]
fn postgres_on_restricted_runners() {
    let env = require!(TestEnv::new().map(TestEnv::with_container));
    require!(run(&env, "postgres-repeatable-read", "--time-limit 0.1"));

    for (features, exit_code, expected) in [
        ("mount", 1, "G2-item"),
        ("namespaces,aslr-control", 1, "G2-item"),
        ("namespaces,ptrace", 2, "ptrace is not permitted"),
    ] {
        let line = format!(
            "XDG_CACHE_HOME=$PWD/{features} without {features} \
             splitbrain test postgres-repeatable-read --seed 1"
        );
        env.assert_prints(&line, exit_code, expected);
    }
}

#[test]
#[ignore = "needs ZooKeeper: run `make nightly JOB=servers`"]
fn zookeeper_pair() {
    assert_finds("zookeeper-stale-reads", "stale-read", "sync");
    assert_passes("zookeeper-sync-reads");
}

#[test]
#[ignore = "needs MariaDB: run `make nightly JOB=servers`"]
fn mariadb_pairs() {
    assert_finds("mariadb-async-commit", "lost-element", "once per second");
    assert_passes("mariadb-sync-commit");
    assert_finds(
        "mariadb-repeatable-read",
        "non-repeatable-read",
        "latest version",
    );
    assert_passes("mariadb-serializable");
}

#[test]
#[ignore = "needs MariaDB: run `make nightly JOB=servers`"]
fn galera_pair() {
    assert_finds("galera-lost-update", "lost-update", "another node");
    assert_passes("galera-single-writer");
}

#[test]
#[ignore = "needs MongoDB: run `make nightly JOB=servers`"]
fn mongodb_pair() {
    assert_finds("mongodb-rollback", "lost-element", "write concern");
    assert_passes("mongodb-majority");
}

#[test]
#[ignore = "needs NATS: run `make nightly JOB=servers`"]
fn nats_loses_messages() {
    assert_finds("nats-lazy-sync", "lost-element", "syncs its files");
    assert_finds("nats-corruption", "lost-element", "had a bit flipped");
}

#[test]
#[ignore = "needs Patroni: run `make nightly JOB=servers`"]
fn patroni_pair() {
    assert_finds("patroni-failover", "lost-element", "pg_rewind");
    assert_passes("patroni-synchronous");
}

#[test]
#[ignore = "needs Serf: run `make nightly JOB=servers`"]
fn serf_detects_a_partition_by_udp() {
    let env = require!(TestEnv::with_tools(&["serf"]));
    env.write(
        "s.toml",
        "scenario = { name = 'serf' }
        options = { node_count = 3 }
        fault = [{ kind = 'isolate', node = 'n2', at = 5, for = 30 }]

        [[process]]
        name = 'serf'
        command = [
            'serf',
            'agent',
            '-retry-join={n0}',
            '-retry-interval=1s',
            '-event-handler=member-failed=cat >failed',
        ]

        [[check]]
        name = 'detected'
        node = 'n0'
        file = 'failed'
        contains = 'n2'",
    );

    env.assert_prints("splitbrain test s.toml --seed 1 --verify", 0, "PASS: all");
}

/// Follows `docs/guides/test-raft.md`.
#[test]
#[ignore = "needs etcd's Raft library: run `make nightly JOB=servers`"]
fn campaign_finds_the_bug_in_the_etcd_raft_example() {
    let env = require!(TestEnv::with_tools(&["go"]));
    let example = concat!(env!("CARGO_MANIFEST_DIR"), "/../examples/etcd-raft");
    env.assert_prints(
        &format!(
            "cp '{example}'/* . && sed -i 's/^time_budget.*/time_budget = 60/' campaign.toml && \
             GO111MODULE=off GOPATH=/usr/share/gocode GOCACHE=$PWD/cache go build -o node . && \
             splitbrain test -w ./etcd-raft.toml --bin ./node --nemesis partition,power --seed 1"
        ),
        0,
        "PASS: all 8 checks passed",
    );

    let campaign = env.run_json("campaign campaign.toml --fail-fast --out search");

    let anomaly = &campaign["anomalies"][0];
    // The node syncs neither its vote nor its term, and the faults decide which loss shows first.
    let kind = anomaly["kind"].as_str().expect("a kind");
    assert!(
        ["double-vote", "forgotten-term"].contains(&kind),
        "{campaign:#}"
    );
}

#[test]
#[ignore = "needs LevelDB, LMDB and SQLite: run `make nightly JOB=servers`"]
fn embedded_database_pairs() {
    assert_finds("leveldb-full-disk", "lost-element", "partial record");
    assert_passes("leveldb-reopen");
    assert_finds("lmdb-nometasync", "lost-element", "meta page");
    assert_passes("lmdb-sync");
    assert_finds("sqlite-synchronous-full", "lost-element", "Versions: ");
    assert_passes("sqlite-synchronous-extra");
}

/// Small records fit into the log's last block for a while, so a short fault would miss the loss.
#[test]
#[ignore = "needs LevelDB: run `make nightly JOB=servers`"]
fn default_campaign_finds_the_loss_in_leveldb() {
    let env = require!(TestEnv::new());
    require!(run(&env, "leveldb-reopen", "--seed 1"));
    env.assert_succeeds(
        "cp $ROOT/workloads/scenarios/servers/final-set.toml . && \
         sed 's/^PADDING = .*/PADDING = \"x\" * 30/' \
         $ROOT/workloads/scenarios/servers/embedded_store.py > store.py",
    );
    env.write(
        "campaign.toml",
        "campaign = { name = 'leveldb', seeds = 10, vary = true }
        run = [{ workload = 'leveldb.toml' }]",
    );
    env.write(
        "leveldb.toml",
        "scenario = { name = 'leveldb', workload = 'final-set.toml' }
        options = { node_count = 1, rate = 40, time_limit = 6 }

        [[process]]
        name = 'store'
        command = ['/usr/bin/python3', 'store.py', 'leveldb', 'continue']",
    );

    let finding = assert_campaign_fails(&env, &["disk-error"]);

    assert_eq!(finding["kind"], "lost-element", "{finding:#}");
}

#[test]
#[ignore = "downloads ZODB: run `make nightly JOB=servers`"]
fn default_campaign_finds_the_loss_in_zodb() {
    let env = require!(set_up_store_example("zodb"));

    let finding = assert_campaign_fails(&env, &["kill", "power"]);

    assert_eq!(finding["category"], "safety", "{finding:#}");
}

#[test]
#[ignore = "downloads zvec: run `make nightly JOB=servers`"]
fn default_campaign_finds_the_loss_in_zvec() {
    let env = require!(set_up_store_example("zvec"));

    // The time of the power loss decides whether zvec loses writes, refuses to open, or crashes.
    assert_campaign_fails(&env, &["power"]);
}

/// Installs one store of `examples/stores`, and limits its campaign by runs instead of time.
fn set_up_store_example(store: &str) -> Result<TestEnv, Skip> {
    let env = TestEnv::with_tools(&["python3"])?;
    env.assert_succeeds(&format!(
        "cp $ROOT/examples/stores/*.* . && python3 -m venv .venv && \
         .venv/bin/pip install -q $(grep -i {store} requirements.txt) && \
         sed 's/^time_budget.*/seeds = 60\\nvary = true/' {store}-campaign.toml > campaign.toml"
    ));
    Ok(env)
}

/// Runs `campaign.toml` until it fails, and returns the finding. Asserts that one of `causes` is
/// among its faults.
fn assert_campaign_fails(env: &TestEnv, causes: &[&str]) -> Value {
    let campaign = env.run_json("campaign campaign.toml --fail-fast --jobs 1");
    assert_eq!(campaign["verdict"], "invalid", "{campaign:#}");

    let finding = &campaign["anomalies"][0];
    let faults = finding["triggers"][0]["faults"].as_array().expect("faults");
    let has_cause = causes.iter().any(|&cause| faults.contains(&cause.into()));
    assert!(has_cause, "{finding:#}");
    finding.clone()
}

#[test]
#[ignore = "needs nginx and dqlite: run `make nightly JOB=servers`"]
fn nginx_and_dqlite_replay_identically() {
    let env = require!(TestEnv::with_exact_replay());
    env.assert_succeeds("cp -r $FIXTURES/machine/servers/. .");

    for scenario in ["nginx.toml", "dqlite.toml"] {
        for seed in 1..=5 {
            let verdict = require!(run(&env, scenario, &format!("--seed {seed} --verify")));

            assert_eq!(verdict["verdict"], "valid", "{verdict:#}");
            assert_eq!(verdict["determinism"], "exact", "{verdict:#}");
        }
    }
}
