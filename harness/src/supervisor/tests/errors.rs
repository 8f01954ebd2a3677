//! Tests for programs that cannot be started.

use super::*;
use crate::program::Settings;

/// Tries to start `bin` in `dir`, and returns the error and its hint.
async fn start_error(dir: &Path, bin: impl Into<PathBuf>) -> (StartError, String) {
    let (sender, mut events) = mpsc::channel(64);
    let nodes = dir.join("nodes");
    let mut supervisor = Supervisor::new(
        &[program(bin)],
        &nodes,
        &nodes,
        &["n0".into()],
        NodeLimits::default(),
        sender,
        &Settings::unsandboxed(),
    )
    .unwrap();
    assert!(supervisor.start(0));

    let event = events.recv().await.unwrap();
    let NodeEventKind::StartFailed(error) = event.kind else {
        panic!("{event:?}")
    };
    assert_eq!(supervisor.process_state(0), Some(ProcessState::Exited));
    let hint = error.hint().unwrap_or_default();
    (error, hint)
}

#[tokio::test]
async fn missing_file_suggests_similar_names() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("node.py"), "").unwrap();
    fs::write(dir.path().join("unrelated"), "").unwrap();
    let file = dir.path().join("nod.py");
    let (error, hint) = start_error(dir.path(), &file).await;
    let suggestions = vec!["node.py".to_owned()];
    assert_eq!(error, StartError::NotFound { file, suggestions });
    insta::assert_snapshot!(hint, @"did you mean node.py?");
}

#[tokio::test]
async fn reports_name_not_in_path() {
    let dir = tempfile::tempdir().unwrap();
    let (error, hint) = start_error(dir.path(), "no-such-node").await;
    insta::assert_snapshot!(
        error.to_string(),
        @"no-such-node was not found in PATH"
    );
    insta::assert_snapshot!(
        hint,
        @"install no-such-node, or give the path of a file, such as ./no-such-node"
    );
}

#[tokio::test]
async fn rejects_directory() {
    let dir = tempfile::tempdir().unwrap();
    let (error, _) = start_error(dir.path(), dir.path()).await;
    assert_eq!(
        error,
        StartError::IsDirectory {
            file: dir.path().into()
        }
    );
}

#[tokio::test]
async fn rejects_non_executable_file() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("node.py");
    fs::write(&file, "#!/usr/bin/env python3\n").unwrap();
    let (error, hint) = start_error(dir.path(), &file).await;
    assert_eq!(error, StartError::NotExecutable { file: file.clone() });
    assert_eq!(hint, format!("chmod +x {}", file.display()));
}

#[tokio::test]
async fn reports_misspelled_interpreter() {
    let dir = tempfile::tempdir().unwrap();
    for (line, name) in [
        ("#!/usr/bin/env pyhton", "pyhton"),
        ("#!/bin/pyhton3 -u", "/bin/pyhton3"),
    ] {
        let file = write_script(dir.path(), "node.py", &format!("{line}\nprint(1)\n"));
        let (error, hint) = start_error(dir.path(), &file).await;
        assert_eq!(
            error,
            StartError::MissingInterpreter {
                file,
                interpreter: name.into()
            }
        );
        assert!(hint.contains(name), "{hint}");
    }
}

#[tokio::test]
async fn reports_crlf_line_endings() {
    let dir = tempfile::tempdir().unwrap();
    let file = write_script(
        dir.path(),
        "node.py",
        "#!/usr/bin/env python3\r\nprint(1)\r\n",
    );
    let (error, hint) = start_error(dir.path(), &file).await;
    assert_eq!(error, StartError::CrlfLineEndings { file });
    assert!(hint.starts_with("sed -i 's/\\r$//' /"), "{hint}");
}

#[tokio::test]
async fn suggests_missing_shebang() {
    let dir = tempfile::tempdir().unwrap();
    let table = [
        ("node.py", "#!/usr/bin/env python3"),
        ("node.js", "#!/usr/bin/env node"),
        ("node.rb", "#!/usr/bin/env ruby"),
        ("node.sh", "#!/usr/bin/env sh"),
    ];

    for (name, shebang) in table {
        let file = write_script(dir.path(), name, "print(1)\n");
        let (error, hint) = start_error(dir.path(), &file).await;
        assert_eq!(
            error,
            StartError::UnknownFormat {
                file,
                suggested_shebang: Some(shebang.to_owned())
            }
        );
        assert_eq!(
            hint,
            format!("the first line of the file must be: {shebang}")
        );
    }
}

#[tokio::test]
async fn rejects_unknown_binary_format() {
    let dir = tempfile::tempdir().unwrap();
    let file = write_script(
        dir.path(),
        "node",
        "\u{1}\0\0\0\0 no format that a kernel knows",
    );
    let (error, _) = start_error(dir.path(), &file).await;
    assert_eq!(
        error,
        StartError::UnknownFormat {
            file,
            suggested_shebang: None
        }
    );
}
