//! Test fixtures: the documents of a counter run that lost an add, and related examples.

use checker::report::{Anomaly, AnomalyKind, CheckResult};
use checker::testing::passed_check;
use checker::{EventKind, Verdict};
use serde_json::json;
use workloads::event::TrafficCounts;

use super::*;

/// Returns the verdict of a run that found a lost add.
pub(crate) fn invalid_verdict() -> VerdictDocument {
    let anomaly = Anomaly {
        ops: vec![12, 40],
        messages: vec![113, 114, 240, 241],
        nodes: vec!["n2".to_owned(), "n0".to_owned()],
        ..Anomaly::new(
            AnomalyKind::LostAdd,
            "Lost updates: n0's final read (op 41) returned 14, expected 17 (the sum of \
             acknowledged adds).",
        )
    };
    let checks = vec![
        passed_check("protocol", "All messages were well formed."),
        CheckResult::from_anomaly("counter", anomaly)
            .with_stat("acknowledged", 17)
            .with_stat("final_reads", json!([14, 17, 17])),
        passed_check("crash", "No crashes."),
        CheckResult::unknown("limits", "Too few operations to check."),
    ];
    VerdictDocument {
        schema: VerdictDocument::SCHEMA.to_owned(),
        verdict: Verdict::Invalid,
        summary: VerdictDocument::summarize(&checks),
        workload: "g-counter".to_owned(),
        bin: vec!["./node.py".to_owned()],
        seed: "0x2a".to_owned(),
        time_mode: TimeMode::Real,
        determinism: DeterminismLevel::Real,
        confinement: Default::default(),
        determinism_reasons: vec!["requested with --time real".to_owned()],
        warnings: Vec::new(),
        replayable: false,
        journal_hash: format!("blake3:{}", "0123456789abcdef".repeat(4)),
        replay: "splitbrain test -w g-counter --bin ./node.py --seed 0x2a".to_owned(),
        options: json!({"node_count": 3, "rate": 5}),
        checks,
        stats: stats(),
        nodes: nodes(),
        evidence: evidence(),
        reduction: None,
        circumstances: Default::default(),
        run_dir: "runs/g-counter/20261121T031745-0x2a".to_owned(),
    }
}

/// Returns the verdict of a run in which every check passed.
pub(crate) fn valid_verdict() -> VerdictDocument {
    let checks = vec![
        passed_check("protocol", "All messages were well formed."),
        passed_check("counter", "Every final read returned the sum of all adds."),
    ];
    let mut nodes = nodes();
    for node in &mut nodes {
        node.exit = None;
        node.stderr_tail.clear();
    }
    VerdictDocument {
        verdict: Verdict::Valid,
        summary: VerdictDocument::summarize(&checks),
        checks,
        nodes,
        evidence: Evidence::default(),
        ..invalid_verdict()
    }
}

/// Returns the verdict of a client-server cluster run with a truncated download.
pub(crate) fn cluster_verdict() -> VerdictDocument {
    let description = "client/large.txt: found 65536 bytes, expected the 340000 bytes of \
                 server/files/large.txt: the last 274464 are missing.";
    let anomaly = Anomaly::new(AnomalyKind::WrongFile, description);
    let checks = vec![
        passed_check("start", "All programs were ready."),
        passed_check("crash", "No program ended too early."),
        CheckResult::invalid(
            "the large file was downloaded whole",
            description,
            vec![anomaly],
        )
        .with_stat("points", 0)
        .with_stat("max_points", 5),
    ];

    let node = |id: &str, exit| NodeReport {
        id: id.to_owned(),
        exit,
        starts: 1,
        stderr: format!("nodes/{id}.stderr.log"),
        ..NodeReport::default()
    };
    let clean_exit = NodeExit {
        code: Some(0),
        signal: None,
    };

    VerdictDocument {
        summary: VerdictDocument::summarize(&checks),
        workload: "static-files".to_owned(),
        bin: vec!["work".to_owned()],
        determinism_reasons: vec!["clusters do not support virtual time".to_owned()],
        replay: "splitbrain test runs/static-files/20261121T031745-0x2a/scenario.toml --dir \
                 work --seed 0x2a"
            .to_owned(),
        options: serde_json::Value::Null,
        checks,
        stats: Stats {
            links: Some(TrafficCounts {
                datagrams: 0,
                dropped_datagrams: 0,
                unreceived_datagrams: Default::default(),
                connections: 6,
                broken: 1,
                requests: 6,
                responses: 5,
                lost: 1,
                bytes: 440_912,
            }),
            wall_s: 0.7,
            ..Stats::default()
        },
        nodes: vec![node("server", None), node("client", Some(clean_exit))],
        evidence: Evidence::default(),
        run_dir: "runs/static-files/20261121T031745-0x2a".to_owned(),
        ..invalid_verdict()
    }
}

fn stats() -> Stats {
    let reads = OpCounts {
        invoked: 60,
        ok: 60,
        ..OpCounts::default()
    };
    let adds = OpCounts {
        invoked: 41,
        ok: 38,
        fail: 1,
        info: 2,
    };
    Stats {
        rounds: None,
        round_starts_s: Vec::new(),
        syncs: None,
        during_faults: 40,
        ops: OpCounts {
            invoked: 101,
            ok: 98,
            fail: 1,
            info: 2,
        },
        by_f: [("add".to_owned(), adds), ("read".to_owned(), reads)].into(),
        messages: MessageCounts {
            all: 640,
            clients: 202,
            servers: 438,
            dropped: 31,
            per_op: 4.336,
        },
        links: None,
        latency_ms: LatencyMs {
            p50: 1.25,
            p95: 8.0,
            p99: 21.5,
            max: 130.75,
        },
        virtual_s: None,
        wall_s: 21.3,
    }
}

fn nodes() -> Vec<NodeReport> {
    let node = |id: &str| NodeReport {
        id: id.to_owned(),
        starts: 1,
        stderr: format!("nodes/{id}.stderr.log"),
        ..NodeReport::default()
    };
    let failed = NodeReport {
        exit: Some(NodeExit {
            code: Some(1),
            signal: None,
        }),
        starts: 2,
        stderr_tail: vec![
            "Traceback (most recent call last):".to_owned(),
            "  File \"node.py\", line 31, in <module>".to_owned(),
            "KeyError: 'delta'".to_owned(),
        ],
        ..node("n2")
    };
    vec![node("n0"), node("n1"), failed]
}

fn evidence() -> Evidence {
    let add = EvidenceOp {
        index: 12,
        time: 1_250_000_000,
        process: 2,
        node: Some("n2".to_owned()),
        f: "add".to_owned(),
        key: None,
        value: "3".to_owned(),
        message: Some(113),
        is_final: false,
        end: Some(EvidenceCompletion {
            time: 1_252_500_000,
            kind: EventKind::Ok,
            value: "3".to_owned(),
            message: Some(114),
            error: None,
        }),
    };
    let read = EvidenceOp {
        index: 40,
        time: 20_250_000_000,
        process: 0,
        node: Some("n0".to_owned()),
        f: "read".to_owned(),
        value: "null".to_owned(),
        message: Some(240),
        is_final: true,
        end: Some(EvidenceCompletion {
            time: 20_251_000_000,
            kind: EventKind::Ok,
            value: "14".to_owned(),
            message: Some(241),
            error: None,
        }),
        ..add.clone()
    };
    Evidence {
        faults: None,
        setup: None,
        sequence: Vec::new(),
        sequence_note: String::new(),
        stacks: None,
        switches: None,
        uncaught: None,
        traffic: None,
        stderr: None,
        ops: vec![add, read],
        messages: vec![
            message(113, "c2", "n2", r#"{"type":"add","delta":3,"msg_id":9}"#),
            message(114, "n2", "c2", r#"{"type":"add_ok","in_reply_to":9}"#),
            message(240, "c0", "n0", r#"{"type":"read","msg_id":31}"#),
            message(
                241,
                "n0",
                "c0",
                r#"{"type":"read_ok","value":14,"in_reply_to":31}"#,
            ),
        ],
    }
}

fn message(id: u64, src: &str, dest: &str, body: &str) -> EvidenceMessage {
    let step = |time, event: &str| EvidenceEvent {
        time,
        event: event.to_owned(),
        note: None,
    };
    EvidenceMessage {
        id,
        src: src.to_owned(),
        dest: dest.to_owned(),
        body: body.to_owned(),
        steps: vec![step(1_250_000_000, "send"), step(1_250_400_000, "deliver")],
    }
}

/// Returns a grade with three items: a passed transcript that is marked as `weak`, a failed
/// transcript and a failed run.
pub(crate) fn grade() -> GradeDocument {
    let bin = ["./node.py".to_owned()];
    let weak = ItemResult {
        weak: true,
        time_s: 0.041,
        ..ItemResult::new("write-read", "Write and read back", Verdict::Valid, 1)
    };

    let expected = concat!(
        r#"{"src": "n1", "dest": "c1", "body": "#,
        r#"{"type": "error", "code": 20, "text": "Key not found", "in_reply_to": 2}}"#,
    );
    let actual = concat!(
        r#"{"src": "n1", "dest": "c1", "body": "#,
        r#"{"type": "kv_read_ok", "value": null, "in_reply_to": 2}}"#,
    );
    let failed = ItemResult {
        time_s: 5.002,
        note: "Unexpected response to kv_read.".to_owned(),
        mismatches: vec![Mismatch {
            expected: expected.to_owned(),
            actual: Some(actual.to_owned()),
            difference: "type is \"kv_read_ok\", expected \"error\"".to_owned(),
        }],
        details: vec![
            "            expected line 2        line 2 of stdout".to_owned(),
            "! body.type \"error\"                \"kv_read_ok\"".to_owned(),
        ],
        stderr_tail: vec!["kv_read of missing".to_owned()],
        ..ItemResult::new(
            "missing-key",
            "Reading a missing key is error 20",
            Verdict::Invalid,
            5,
        )
    };

    let run = ItemResult {
        time_s: 21.3,
        note: invalid_verdict().summary,
        runs: vec![valid_verdict(), invalid_verdict()],
        ..ItemResult::new(
            "partition",
            "Three nodes under partitions",
            Verdict::Invalid,
            20,
        )
    };

    GradeDocument {
        replay: "splitbrain grade counter --bin ./node.py --seed 0x2a".to_owned(),
        ..GradeDocument::new(
            "counter",
            "Grow-only counter",
            &bin,
            vec![weak, failed, run],
        )
    }
}

/// Returns the environment of the run that lost an add.
pub(crate) fn environment() -> EnvironmentDocument {
    let file = |role, path: &str, bytes, digits: &str| ProgramFile {
        role,
        path: path.to_owned(),
        bytes,
        hash: format!("blake3:{}", digits.repeat(32)),
    };
    let owned = |words: &[&str]| words.iter().map(|&word| word.to_owned()).collect();
    EnvironmentDocument {
        project_path: None,
        parent_dir: None,
        auth_tag: None,
        schema: EnvironmentDocument::SCHEMA.to_owned(),
        harness: BuildInfo {
            version: "0.1.0".to_owned(),
            hash: format!("blake3:{}", "0f".repeat(32)),
        },
        time: "vtime/1".to_owned(),
        kernel: "Linux 6.18.44".to_owned(),
        processor: CpuInfo {
            model: "AMD EPYC".to_owned(),
            features: owned(&["avx2", "sha_ni"]),
        },
        sources: [("logic.py".to_owned(), "ab".to_owned())].into(),
        aliases: [].into(),
        libraries: [("/lib/libc.so.6".to_owned(), "ab".to_owned())].into(),
        visible_cpus: 1,
        rights: owned(&["root"]),
        directory: "/home/ada".to_owned(),
        program: vec![
            file(FileRole::Program, "/home/ada/node.py", 1234, "1a"),
            file(FileRole::Interpreter, "/usr/bin/python3", 6_831_736, "2b"),
            file(FileRole::Argument, "/home/ada/config.json", 77, "3c"),
        ],
        variables: [("PATH", "/usr/bin:/bin"), ("LANG", "C.UTF-8")]
            .map(|(name, value)| (name.to_owned(), value.to_owned()))
            .into(),
    }
}
