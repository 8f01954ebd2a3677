//! Tests of run directories on a real file system: name collisions, truncated files, hashes and
//! evidence lookup.

use super::journal::JournalWriter;
use super::*;
use crate::document::fixtures;

fn now() -> jiff::ZonedDateTime {
    "2026-11-21T03:17:45+00:00[UTC]"
        .parse()
        .expect("valid timestamp")
}

#[test]
fn colliding_names_get_numeric_suffix() {
    let root = tempfile::tempdir().expect("create directory");
    let mut names = Vec::new();
    for _ in 0..3 {
        let dir =
            RunDir::create(root.path(), "g-counter", &now(), "0x2a").expect("create directory");
        let path = dir
            .path()
            .strip_prefix(root.path())
            .expect("below the root");
        names.push(path.display().to_string());
    }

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
    dir.write_plan(&serde_json::json!({"schema": RUN_FORMAT}))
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
        serde_json::from_slice::<VerdictDocument>(text.as_bytes())
            .expect("the old verdict is intact"),
        fixtures::valid_verdict()
    );

    let dir = RunDir::open(root.path()).expect("open run directory");
    assert_eq!(
        dir.read_verdict().expect("read verdict").checks,
        fixtures::invalid_verdict().checks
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

#[test]
fn open_rejects_other_formats() {
    let root = tempfile::tempdir().expect("create directory");
    let dir = RunDir::create_at(root.path()).expect("create directory");
    for found in [Some("splitbrain/run/0"), None] {
        dir.write_plan(&serde_json::json!({"schema": found}))
            .expect("write succeeds");
        let error = RunDir::open(root.path()).expect_err("another format");
        assert_eq!(error.exit_code(), crate::Exit::BadData);
        let RunDirError::UnsupportedFormat { format, .. } = error else {
            panic!("unexpected error: {error}");
        };
        assert_eq!(format.as_deref(), found);
    }
}

fn line(seq: u64, time_ns: u64) -> Vec<u8> {
    let fields = r#""event":"deliver","src":"n0","dest":"n1""#;
    format!("{{\"seq\":{seq},\"time\":{time_ns},\"id\":{seq},{fields}}}\n").into_bytes()
}

fn create_journal(dir: &RunDir) -> JournalWriter {
    JournalWriter::create(&dir.path().join(JOURNAL_FILE)).expect("create file")
}

fn append(journal: &mut JournalWriter, line: &[u8]) {
    let JournalLine { seq, event } = JournalLine::parse(line).expect("valid journal line");
    journal.write(seq, &event).expect("write succeeds");
}

/// The readable part of a journal.
#[derive(Debug, PartialEq)]
struct JournalContents {
    /// The complete lines, with their newlines.
    lines: Vec<Vec<u8>>,
    is_truncated: bool,
}

fn read_contents(dir: &RunDir) -> JournalContents {
    let mut reader = dir.read_journal().expect("open file");
    let mut lines = Vec::new();
    while let Some(line) = reader.next_line().expect("read succeeds") {
        lines.push([line, b"\n"].concat());
    }
    JournalContents {
        lines,
        is_truncated: reader.is_truncated(),
    }
}

#[test]
fn hash_covers_uncompressed_journal() {
    let root = tempfile::tempdir().expect("create directory");
    let dir = RunDir::create_at(root.path()).expect("create directory");
    let mut journal = create_journal(&dir);
    let mut expected = Vec::new();
    for seq in 0..5000 {
        expected.extend(line(seq, seq * 1_000_000));
        append(&mut journal, &line(seq, seq * 1_000_000));
    }

    let hash = journal.finish().expect("finish journal");
    assert_eq!(hash, format!("blake3:{}", blake3::hash(&expected).to_hex()));
    assert_eq!(
        hash,
        hash_journal(&root.path().join(JOURNAL_FILE)).expect("read succeeds")
    );

    let contents = read_contents(&dir);
    assert_eq!(contents.lines.concat(), expected);
    assert!(!contents.is_truncated);
}

#[test]
fn truncated_journal_is_readable_up_to_cut() {
    let root = tempfile::tempdir().expect("create directory");
    let dir = RunDir::create_at(root.path()).expect("create directory");
    let mut journal = create_journal(&dir);
    let mut expected = Vec::new();
    for seq in 0..200 {
        expected.extend(line(seq, 0));
        append(&mut journal, &line(seq, 0));
        if seq % 50 == 49 {
            journal.flush().expect("flush succeeds");
        }
    }

    // The journal is not finished yet, so the file looks as if the process had been killed here.
    let path = root.path().join(JOURNAL_FILE);
    let bytes = std::fs::read(&path).expect("read succeeds");
    let contents = read_contents(&dir);
    assert_eq!(contents.lines.len(), 200);
    assert!(contents.is_truncated);

    journal.finish().expect("finish journal");
    for cut in 0..bytes.len() {
        std::fs::write(&path, &bytes[..cut]).expect("write succeeds");
        let lines = read_contents(&dir).lines.concat();
        assert!(expected.starts_with(&lines), "cut at {cut}");
    }
}

#[test]
fn journal_flushes_after_interval() {
    let root = tempfile::tempdir().expect("create directory");
    let dir = RunDir::create_at(root.path()).expect("create directory");
    let mut journal = create_journal(&dir);
    append(&mut journal, &line(1, 1));
    assert_eq!(read_contents(&dir).lines.len(), 0);
    append(&mut journal, &line(2, 200_000_001));
    assert_eq!(read_contents(&dir).lines.len(), 2);
    drop(journal);
}

/// Creates a run in which events of the history and the journal have equal times.
fn sample_run(path: &Path) -> RunDir {
    let dir = RunDir::create_at(path).expect("create directory");
    let history = include_str!("sample_history.jsonl");
    std::fs::write(path.join(HISTORY_FILE), history).expect("write succeeds");
    let mut journal = create_journal(&dir);
    for line in include_str!("sample_journal.jsonl").lines() {
        append(&mut journal, line.as_bytes());
    }
    journal.finish().expect("finish journal");
    dir
}

fn read_events(dir: &RunDir) -> Result<Vec<workloads::Event>, RunDirError> {
    EventReader::open(dir)?.collect()
}

#[test]
fn events_are_read_in_the_order_in_which_they_were_written() {
    let root = tempfile::tempdir().expect("create directory");
    let original = sample_run(&root.path().join("original"));
    let events = read_events(&original).expect("valid events");
    let workloads::Event::Message(dropped) = &events[5] else {
        panic!("expected the drop: {events:?}");
    };
    assert_eq!(dropped.body.get(), r#"{"x":1}"#);
    assert!(dropped.is_internal);

    let copy = RunDir::create_at(&root.path().join("copy")).expect("create directory");
    let mut writer = EventWriter::create(&copy).expect("create files");
    for event in &events {
        writer.on_event(event);
    }
    assert!(writer.finish().first_error.is_none());
    let history = |dir: &RunDir| read_text(&dir.path().join(HISTORY_FILE)).expect("read file");
    assert_eq!(history(&copy), history(&original));
    assert_eq!(read_contents(&copy), read_contents(&original));
}

#[test]
fn completion_without_invocation_is_rejected() {
    let root = tempfile::tempdir().expect("create directory");
    let dir = sample_run(root.path());
    let path = root.path().join(HISTORY_FILE);
    let history = read_text(&path).expect("read file");
    std::fs::write(&path, history.replacen("invoke", "ok", 1)).expect("write succeeds");
    assert!(matches!(
        read_events(&dir),
        Err(RunDirError::ParseLine { line: 1, .. })
    ));
}

#[test]
fn collects_ops_and_messages_as_evidence() {
    let root = tempfile::tempdir().expect("create directory");
    let dir = sample_run(root.path());
    let query = EvidenceQuery {
        ops: [0, 1].into(),
        messages: [3].into(),
        ..EvidenceQuery::default()
    };
    let evidence = dir.collect_evidence(&query).expect("collect evidence");
    insta::assert_json_snapshot!(evidence);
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
