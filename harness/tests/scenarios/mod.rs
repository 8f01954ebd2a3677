//! End-to-end tests of `splitbrain test` with real HTTP programs. They cover verdicts, link
//! faults and process cleanup.

mod adapters;
mod applications;
mod cleanup;
mod commands;
pub(crate) mod composition;
mod conformance;
pub(crate) mod coverage;
mod fault_history;
pub(crate) mod fixture;
mod leaders;
mod linux;
mod network;
mod replicas;
mod scripts;
mod self_reports;
mod servers;
mod sockets;
mod workload;

use support::{host, require};

use fixture::{ClusterFixture, check_summaries, read_journal};

#[test]
fn quorum_read_sees_writes_to_other_replicas() {
    let cluster = ClusterFixture::new("right", &[]);

    let verdict = cluster.run();

    assert_eq!(verdict["verdict"], "valid", "{verdict:#}");
    assert_eq!(
        check_summaries(&verdict),
        [
            "start valid",
            "crash valid",
            "both writes are read valid 10/10",
            "coverage valid"
        ]
    );

    // The run directory has a copy of the scenario that was run.
    let run_dir = verdict["run_dir"].as_str().expect("a directory");
    let text = std::fs::read_to_string(format!("{run_dir}/scenario.toml")).expect("a file");
    assert!(text.contains("[[fault]]"), "{text}");

    // The submission directory is not modified.
    assert!(!cluster.programs_dir().join("client/result.txt").exists());
}

#[test]
fn journal_shows_delivered_and_blocked_traffic() {
    let cluster = ClusterFixture::new("journal", &[]);

    let verdict = cluster.run();

    let lines = read_journal(&verdict);
    let sent = |src: &str, dest: &str, kind: &str| {
        lines
            .iter()
            .filter(|line| line["event"] == "send" && line["body"]["type"] == kind)
            .filter(|line| line["src"] == src && line["dest"] == dest)
            .count()
    };
    assert_eq!(sent("client", "peer0", "request"), 1);
    assert_eq!(sent("peer0", "client", "response"), 1);
    assert_eq!(sent("client", "peer2", "request"), 2);

    // Connections were attempted on the cut links, but no request got through.
    assert!(sent("peer0", "peer2", "connection") > 0);
    assert_eq!(sent("peer0", "peer2", "request"), 0);
    assert!(
        sent("peer2", "peer0", "request") > 0,
        "the other direction is open"
    );
    let fault_count = lines.iter().filter(|line| line["event"] == "fault").count();
    assert_eq!(fault_count, 2);
}

#[test]
fn detects_local_only_reads() {
    let verdict = ClusterFixture::new("read-one", &[("FLAW", "read-one")]).run();

    assert_eq!(verdict["verdict"], "invalid");
    assert_eq!(
        check_summaries(&verdict)[2],
        "both writes are read invalid 0/10"
    );
    assert_eq!(verdict["checks"][2]["anomalies"][0]["type"], "no-file");
}

#[test]
fn detects_unreplicated_write_after_kill() {
    let kill = "
        [[fault]]
        kind = 'kill'
        process = 'peer0'
        after_responses = { from = 'client', to = 'peer1', count = 1 }";
    // The cut ensures that only peer0 has k1 when it is killed, even if it tries to replicate it.
    let cut = "
        [[fault]]
        kind = 'cut'
        from = 'peer0'
        to = 'peer1'";

    let buggy = ClusterFixture::new("write-one", &[("FLAW", "write-one")])
        .with_toml(kill)
        .with_toml(cut);
    let verdict = buggy.run();
    assert_eq!(verdict["verdict"], "invalid", "{verdict:#}");

    let correct = ClusterFixture::new("killed", &[]).with_toml(kill).run();
    assert_eq!(correct["verdict"], "valid", "{correct:#}");
}

#[test]
fn untriggered_fault_makes_verdict_unknown() {
    let never = "
        [[fault]]
        kind = 'kill'
        process = 'peer0'
        after_responses = { from = 'client', to = 'peer0', count = 9 }";

    let verdict = ClusterFixture::new("never", &[]).with_toml(never).run();

    assert_eq!(verdict["verdict"], "unknown", "{verdict:#}");
    assert!(check_summaries(&verdict).contains(&"coverage unknown".to_owned()));
}

#[test]
fn startup_failure_is_reported_with_hint() {
    for (bug, kind, expected_text) in [
        (
            "no-port",
            "never-ready",
            "the port given by the PORT environment variable",
        ),
        ("syntax", "never-ready", "SyntaxError"),
        (
            "missing",
            "no-program",
            "The directory `peer2` for peer2 does not exist",
        ),
    ] {
        let mut cluster = ClusterFixture::new(bug, &[("FLAW", bug)]).with_init_timeout(1000);
        match bug {
            "syntax" => cluster.write("peer2/main.py", "def main(:\n"),
            "missing" => {
                std::fs::remove_dir_all(cluster.programs_dir().join("peer2")).expect("removed");
            }
            _ => {}
        }

        let verdict = cluster.run();

        assert_eq!(verdict["verdict"], "invalid", "{bug}");
        let start = &verdict["checks"][0];
        let anomalies = start["anomalies"].to_string();
        assert!(anomalies.contains(kind), "{bug}: {anomalies}");
        assert!(anomalies.contains(expected_text), "{bug}: {anomalies}");
        assert_eq!(
            check_summaries(&verdict)[2],
            "both writes are read invalid 0/10"
        );
    }
}

#[test]
fn reports_early_exit() {
    let verdict = ClusterFixture::new("exits", &[("FLAW", "exits")]).run();

    let crash = &verdict["checks"][1]["anomalies"][0];
    assert_eq!(crash["type"], "exited-early", "{verdict:#}");
    let summary = crash["summary"].as_str().expect("a summary");
    assert!(summary.contains("peer0 exited with code 3"), "{summary}");
}

#[test]
fn build_failure_quotes_output() {
    let cluster = ClusterFixture::new("build", &[]).with_toml(
        "[[process]]
        name = 'tool'
        dir = 'client'
        background = false
        build = ['sh', '-c', 'echo main.go:3: undefined: x >&2; exit 2']
        command = ['true']",
    );

    let verdict = cluster.run();

    let anomaly = verdict["checks"][0]["anomalies"][0].to_string();
    assert!(anomaly.contains("build-failed"), "{anomaly}");
    assert!(anomaly.contains("undefined: x"), "{anomaly}");
}

#[test]
fn failed_build_outside_the_project_names_dir() {
    let env = require!(support::test_env::TestEnv::with_any_clock());
    env.write("build.sh", "");
    env.write(
        "s.toml",
        "scenario = { name = 's', workload = 'echo' }
        process = [{ name = 'p', build = ['sh', '-c', '. ./build.sh'], command = ['cat'] }]",
    );

    env.assert_prints("splitbrain test s.toml", 1, "... set `dir = ...");
}

#[test]
fn concurrent_clusters_in_real_time_get_different_ports() {
    let clusters: Vec<ClusterFixture> = (0..4)
        .map(|index| ClusterFixture::new(&format!("four-{index}"), &[]).with_clock("real"))
        .collect();

    let runs: Vec<_> = clusters.iter().map(ClusterFixture::start).collect();

    for (cluster, run) in clusters.iter().zip(runs) {
        let verdict = cluster.wait(run);
        assert_eq!(verdict["verdict"], "valid", "{verdict:#}");
    }
}

#[test]
fn interrupted_cluster_leaves_no_processes() {
    require!(host::procfs());
    // This client blocks forever.
    let mut cluster = ClusterFixture::new("interrupted", &[]).with_clock("real");
    cluster.write(
        "client/main.py",
        "import threading\nthreading.Event().wait()\n",
    );

    let run = cluster.start();
    cluster.wait_for_client("client.stdout.log");
    let pids = cluster.processes();
    assert!(pids.len() >= 4, "too few processes are running: {pids:?}");

    fixture::interrupt(&run);
    let verdict = cluster.wait(run);

    assert_eq!(verdict["stop_reason"]["kind"], "interrupt");
    let leftovers = cluster.processes();
    assert!(leftovers.is_empty(), "processes are left: {leftovers:?}");
}
