//! Tests of run directories on a real file system: name collisions, truncated files, hashes and
//! evidence lookup.

use super::*;
use crate::document::fixtures;

fn now() -> jiff::Zoned {
    "2026-11-21T03:17:45+00:00[UTC]"
        .parse()
        .expect("valid timestamp")
}

#[test]
fn colliding_names_get_numeric_suffix() {
    let root = tempfile::tempdir().expect("create directory");
    let names: Vec<String> = (0..3)
        .map(|_| {
            let dir =
                RunDir::create(root.path(), "g-counter", &now(), "0x2a").expect("create directory");
            let path = dir
                .path()
                .strip_prefix(root.path())
                .expect("below the root");
            path.display().to_string()
        })
        .collect();
    assert_eq!(
        names,
        [
            "g-counter/20261121T031745-0x2a",
            "g-counter/20261121T031745-0x2a-2",
            "g-counter/20261121T031745-0x2a-3"
        ]
    );
    let latest =
        std::fs::read_link(root.path().join("latest")).expect("symlink operation succeeds");
    assert_eq!(latest.display().to_string(), names[2]);
    let others: Vec<_> = std::fs::read_dir(root.path())
        .expect("list directory")
        .collect();
    assert_eq!(others.len(), 2, "no temporary links are left: {others:?}");
}

#[test]
fn refuses_to_overwrite_unrelated_files() {
    let root = tempfile::tempdir().expect("create directory");
    std::fs::write(root.path().join("thesis.tex"), "all of it").expect("write succeeds");
    std::fs::write(root.path().join(PLAN_FILE), "{}").expect("write succeeds");
    let error = RunDir::create_at(root.path()).expect_err("occupied");
    assert_eq!(error.exit_code(), crate::Exit::CannotCreate);
    assert!(
        error.to_string().contains("refusing to overwrite"),
        "{error}"
    );
    assert!(root.path().join("thesis.tex").exists());
}

#[test]
fn replaces_previous_run() {
    let root = tempfile::tempdir().expect("create directory");
    let path = root.path().join("new/out");
    let dir = RunDir::create_at(&path).expect("create directory");
    dir.write_plan(&serde_json::json!({"seed": "0x1"}))
        .expect("write succeeds");
    dir.create_node_dir("n0").expect("create directory");
    dir.write_verdict(&fixtures::invalid_verdict())
        .expect("write succeeds");
    drop(dir);
    RunDir::create_at(&path).expect("reuse directory");
    assert_eq!(std::fs::read_dir(&path).expect("list directory").count(), 0);
}

#[test]
fn verdict_is_written_atomically() {
    let root = tempfile::tempdir().expect("create directory");
    let dir = RunDir::create_at(root.path()).expect("create directory");
    dir.write_plan(&serde_json::json!({}))
        .expect("write succeeds");
    dir.write_verdict(&fixtures::valid_verdict())
        .expect("write succeeds");
    // The new verdict is a different file, so a reader that has the old one open still sees all of
    // it.
    let mut old = std::fs::File::open(root.path().join(VERDICT_FILE)).expect("open file");
    dir.write_verdict(&fixtures::invalid_verdict())
        .expect("write succeeds");
    let mut text = String::new();
    std::io::Read::read_to_string(&mut old, &mut text).expect("read succeeds");
    assert_eq!(
        serde_json::from_str::<VerdictDocument>(&text).expect("the old verdict is intact"),
        fixtures::valid_verdict()
    );
    let dir = RunDir::open(root.path()).expect("open run directory");
    assert_eq!(
        dir.read_verdict().expect("read verdict"),
        fixtures::invalid_verdict()
    );
    let names: Vec<_> = std::fs::read_dir(root.path())
        .expect("list directory")
        .collect();
    assert_eq!(names.len(), 2, "no temporary files are left: {names:?}");
}

#[test]
fn open_rejects_directory_without_run() {
    let root = tempfile::tempdir().expect("create directory");
    let error = RunDir::open(root.path()).expect_err("no run");
    assert_eq!(error.exit_code(), crate::Exit::NoInput);
}

fn line(n: u64) -> Vec<u8> {
    let mut bytes = Vec::new();
    JournalLine {
        id: Some(n),
        src: Some("n0".into()),
        dest: Some("n1".into()),
        ..JournalLine::new(n * 1000, JournalEvent::Deliver)
    }
    .write_to(&mut bytes);
    bytes
}

/// Returns the complete lines of the journal, and whether it is truncated.
fn journal_lines(dir: &RunDir) -> (Vec<Vec<u8>>, bool) {
    let mut reader = dir.read_journal().expect("open file");
    let mut lines = Vec::new();
    while let Some(line) = reader.next_line().expect("read succeeds") {
        lines.push([line, b"\n"].concat());
    }
    (lines, reader.is_truncated())
}

#[test]
fn hash_covers_uncompressed_journal() {
    let root = tempfile::tempdir().expect("create directory");
    let dir = RunDir::create_at(root.path()).expect("create directory");
    let mut journal = dir.create_journal().expect("create file");
    let mut expected = Vec::new();
    for n in 0..5000 {
        expected.extend(line(n));
        journal
            .write_raw(n * 1_000_000, &line(n))
            .expect("write succeeds");
    }
    let hash = journal.finish().expect("finish journal");
    assert_eq!(hash, format!("blake3:{}", blake3::hash(&expected).to_hex()));
    assert_eq!(
        hash,
        hash_journal(&root.path().join(JOURNAL_FILE)).expect("read succeeds")
    );
    let (lines, truncated) = journal_lines(&dir);
    assert_eq!(lines.concat(), expected);
    assert!(!truncated);
}

#[test]
fn truncated_journal_is_readable_up_to_cut() {
    let root = tempfile::tempdir().expect("create directory");
    let dir = RunDir::create_at(root.path()).expect("create directory");
    let mut journal = dir.create_journal().expect("create file");
    let mut expected = Vec::new();
    for n in 0..200 {
        expected.extend(line(n));
        journal.write_raw(0, &line(n)).expect("write succeeds");
        if n % 50 == 49 {
            journal.flush().expect("flush succeeds");
        }
    }
    // The journal is not finished yet, so the file looks as if the process had been killed here.
    let path = root.path().join(JOURNAL_FILE);
    let bytes = std::fs::read(&path).expect("read succeeds");
    let (lines, truncated) = journal_lines(&dir);
    assert_eq!((lines.len(), truncated), (200, true));
    journal.finish().expect("finish journal");
    for cut in 0..bytes.len() {
        std::fs::write(&path, &bytes[..cut]).expect("write succeeds");
        let lines = journal_lines(&dir).0.concat();
        assert!(expected.starts_with(&lines), "cut at {cut}");
    }
}

#[test]
fn journal_flushes_after_interval() {
    let root = tempfile::tempdir().expect("create directory");
    let dir = RunDir::create_at(root.path()).expect("create directory");
    let mut journal = dir.create_journal().expect("create file");
    journal.write_raw(1, &line(1)).expect("write succeeds");
    assert_eq!(journal_lines(&dir).0.len(), 0);
    journal
        .write_raw(200_000_001, &line(2))
        .expect("write succeeds");
    assert_eq!(journal_lines(&dir).0.len(), 2);
    drop(journal);
}

fn history_line(text: &str) -> checker::history::HistoryLine {
    serde_json::from_str(text).expect("valid history line")
}

#[test]
fn collects_ops_and_messages_as_evidence() {
    let root = tempfile::tempdir().expect("create directory");
    let dir = RunDir::create_at(root.path()).expect("create directory");
    let mut history = dir.create_history().expect("create file");
    for text in [
        r#"{"index":0,"time":10,"process":0,"type":"invoke","f":"add","value":3,"node":"n0","message":1}"#,
        r#"{"index":1,"time":11,"process":1,"type":"invoke","f":"read","key":"k","value":null,"node":"n1","message":2}"#,
        r#"{"index":2,"time":20,"process":1,"type":"info","f":"read","key":"k","value":null,"error":{"name":"timeout"}}"#,
        r#"{"index":3,"time":30,"process":0,"type":"ok","f":"add","value":3,"message":4}"#,
    ] {
        history.write(&history_line(text)).expect("write succeeds");
    }
    history.flush().expect("flush succeeds");
    let mut journal = dir.create_journal().expect("create file");
    let lines = [
        r#"{"time":10,"id":1,"event":"send","src":"c0","dest":"n0","body":{"type":"add","delta":3}}"#,
        r#"{"time":12,"id":3,"event":"send","src":"n0","dest":"n1","body":{"x":1}}"#,
        r#"{"time":12,"id":3,"event":"drop","src":"n0","dest":"n1","why":"partition"}"#,
        r#"{"time":29,"id":4,"event":"send","src":"n0","dest":"c0","body":{"type":"add_ok"}}"#,
    ];
    for line in lines {
        journal
            .write_raw(0, format!("{line}\n").as_bytes())
            .expect("write succeeds");
    }
    journal.flush().expect("flush succeeds");

    let query = EvidenceQuery {
        ops: [0, 1].into(),
        messages: [3].into(),
        primary_anomaly: None,
    };
    let evidence = dir.collect_evidence(&query).expect("collect evidence");
    insta::assert_json_snapshot!(evidence);
}

#[test]
fn reads_tail_of_long_stderr() {
    let root = tempfile::tempdir().expect("create directory");
    let dir = RunDir::create_at(root.path()).expect("create directory");
    dir.create_node_dir("n0").expect("create directory");
    let text = format!("{}\nlast but one\r\n\nlast \u{1b}[31m", "x".repeat(100_000));
    std::fs::write(dir.stderr_path("n0"), text).expect("write succeeds");
    assert_eq!(
        dir.stderr_tail("n0", 2),
        ["last but one", "last \\u{1b}[31m"]
    );
    assert!(dir.stderr_tail("n1", 2).is_empty());
}

#[test]
fn rejects_oversized_journal_line() {
    let root = tempfile::tempdir().expect("create directory");
    let dir = RunDir::create_at(root.path()).expect("create directory");
    let line = std::io::Read::take(std::io::repeat(b'x'), 65 << 20);
    let compressed = zstd::encode_all(line, 1).expect("compress");
    std::fs::write(root.path().join(JOURNAL_FILE), compressed).expect("write succeeds");
    let mut journal = dir.read_journal().expect("open journal");
    let error = journal.next_line().expect_err("too long");
    assert!(error.to_string().contains("line longer than"), "{error}");
    assert_eq!(error.exit_code(), crate::Exit::BadData);
}

#[test]
fn rejects_oversized_history_line() {
    let root = tempfile::tempdir().expect("create directory");
    let dir = RunDir::create_at(root.path()).expect("create directory");
    let file = std::fs::File::create(root.path().join(HISTORY_FILE)).expect("create file");
    file.set_len(65 << 20).expect("extend file");
    let mut history = dir.read_history().expect("open history");
    let error = history.next_line().expect_err("too long");
    assert_eq!(error.exit_code(), crate::Exit::BadData);
}

#[test]
fn history_reset_discards_buffered_lines() {
    let root = tempfile::tempdir().expect("create directory");
    let dir = RunDir::create_at(root.path()).expect("create directory");
    let mut history = dir.create_history().expect("create file");
    let line = r#"{"index":0,"time":10,"process":0,"type":"invoke","f":"add","value":3}"#;
    history.write(&history_line(line)).expect("write succeeds");
    drop(history.reset().expect("reset succeeds"));
    let bytes = std::fs::read(root.path().join(HISTORY_FILE)).expect("read file");
    assert_eq!(bytes, b"");
}
