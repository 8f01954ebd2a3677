//! Tests of the `static-files` and `gossip-max` suites. The programs in `nodes/programs` pass every
//! item, and mutated versions fail exactly the expected checks.

use crate::scenarios::fixture::{ClusterFixture, check_summaries, suite_scenarios};

const SERVER: &str = include_str!("../../../nodes/programs/static-files/server/main.py");
const CLIENT: &str = include_str!("../../../nodes/programs/static-files/client/main.py");
const PEERS: [&str; 4] = [
    include_str!("../../../nodes/programs/gossip-max/peer0/main.py"),
    include_str!("../../../nodes/programs/gossip-max/peer1/main.py"),
    include_str!("../../../nodes/programs/gossip-max/peer2/main.py"),
    include_str!("../../../nodes/programs/gossip-max/peer3/main.py"),
];

/// Source replacements that inject a bug, as (original, replacement) pairs.
type Mutations<'a> = &'a [(&'a str, &'a str)];

/// Applies `mutations` to the source of a program. Each original string must occur exactly once.
fn mutate(program: &str, mutations: Mutations<'_>) -> String {
    let mut text = program.to_owned();
    for (original, replacement) in mutations {
        assert_eq!(text.matches(original).count(), 1, "{original}");
        text = text.replace(original, replacement);
    }
    text
}

/// Returns `(item id, scenario TOML)` for each item in a suite.
fn items(suite: &str) -> Vec<(String, String)> {
    suite_scenarios(suite, |_| None)
}

/// Runs a suite item with `files`, given as `(path, contents)`, as the submission. Returns the
/// names of the failed checks.
fn failed_checks(suite: &str, item: &str, files: &[(&str, String)]) -> Vec<String> {
    let (_, scenario) = items(suite)
        .into_iter()
        .find(|(id, _)| id == item)
        .expect("an item");
    let mut fixture = ClusterFixture::from_scenario(item, &scenario);
    for (file, text) in files {
        fixture.write(file, text);
    }

    let verdict = fixture.run();

    let mut names = Vec::new();
    for summary in check_summaries(&verdict) {
        if !summary.contains(" valid") {
            let name_end = summary.find(" invalid").unwrap_or(summary.len());
            names.push(summary[..name_end].to_owned());
        }
    }
    names
}

fn static_files_failures(item: &str, server: Mutations<'_>, client: Mutations<'_>) -> Vec<String> {
    let files = [
        ("server/main.py", mutate(SERVER, server)),
        ("client/main.py", mutate(CLIENT, client)),
    ];
    failed_checks("static-files", item, &files)
}

fn gossip_failures(item: &str, mutations: Mutations<'_>) -> Vec<String> {
    let names = [
        "peer0/main.py",
        "peer1/main.py",
        "peer2/main.py",
        "peer3/main.py",
    ];
    let files: Vec<_> = names
        .into_iter()
        .zip(PEERS)
        .map(|(name, text)| (name, mutate(text, mutations)))
        .collect();
    failed_checks("gossip-max", item, &files)
}

const LARGE: &str = "the large file was downloaded completely";
const RESULT: &str = "result.txt lists the outcome of each download";
const SERVED: &str = "the server serves the large file";
const MISSING: &str = "a missing file returns 404";
const ESCAPES: [&str; 2] = [
    "path traversal is rejected",
    "percent-encoded path traversal is rejected",
];

#[test]
fn static_files_reference_passes_every_item() {
    for (item, _) in items("static-files") {
        assert_eq!(static_files_failures(&item, &[], &[]), [""; 0], "{item}");
    }
}

#[test]
fn gossip_reference_passes_every_item() {
    for (item, _) in items("gossip-max") {
        assert_eq!(gossip_failures(&item, &[]), [""; 0], "{item}");
    }
}

#[test]
fn detects_client_without_retries() {
    let no_retry = [("time.monotonic() > deadline", "True")];
    let clean_exit = "the client exited with code 0";

    for item in ["cut-off", "reset"] {
        let failing = static_files_failures(item, &[], &no_retry);
        assert_eq!(failing, [LARGE, RESULT, clean_exit], "{item}");
    }

    let failing = static_files_failures("server-dies", &[], &no_retry);
    assert!(failing.contains(&RESULT.to_owned()), "{failing:?}");
}

#[test]
fn detects_client_that_keeps_truncated_download() {
    // With a size argument, Python's `read` does not raise an error for a truncated body.
    let sized_read = [("response.read()", "response.read(1 << 20)")];

    let failing = static_files_failures("cut-off", &[], &sized_read);

    assert_eq!(failing, [LARGE, RESULT]);
}

#[test]
fn detects_buggy_servers() {
    let short_length = [("str(len(body))", "str(min(len(body), 65536))")];
    let failing = static_files_failures("slow", &short_length, &[]);
    assert_eq!(failing, [LARGE, RESULT, SERVED]);

    let no_path_check = [("file.is_relative_to(FILES) and ", "")];
    let failing = static_files_failures("cut-off", &no_path_check, &[]);
    assert_eq!(failing, ESCAPES);

    let always_ok = [("200 if file else 404", "200")];
    let failing = static_files_failures("cut-off", &always_ok, &[]);
    assert_eq!(failing, [RESULT, MISSING, ESCAPES[0], ESCAPES[1]]);
}

/// Returns the names of the checks that fail if these peers do not learn the maximum.
fn peer_check_names(peers: &[u8]) -> Vec<String> {
    peers
        .iter()
        .map(|peer| format!("peer{peer} knows the greatest number"))
        .collect()
}

#[test]
fn detects_gossip_that_stops() {
    let once = [(
        "            meet(host, port)",
        "            return meet(host, port)",
    )];

    assert_eq!(gossip_failures("chain", &once), peer_check_names(&[0]));
}

#[test]
fn detects_gossip_that_does_not_relay() {
    let own = "int(os.environ[\"NUMBER\"])";
    let request = format!("\"/max\", str({own})");
    let response = format!("GREATEST.hear(number)\n        self.answer(200, str({own}))");
    let mutations = [
        ("\"/max\", str(GREATEST.number)", request.as_str()),
        ("self.answer(200, str(GREATEST.hear(number)))", &response),
    ];

    assert_eq!(
        gossip_failures("chain", &mutations),
        peer_check_names(&[0, 1])
    );
}

#[test]
fn detects_one_way_gossip() {
    let push_only = [(
        "GREATEST.hear(int(connection.getresponse().read()))",
        "connection.getresponse().read()",
    )];
    assert_eq!(
        gossip_failures("cannot-call", &push_only),
        peer_check_names(&[0, 1, 2])
    );
    assert_eq!(gossip_failures("cannot-be-called", &push_only), [""; 0]);

    let pull_only = [("GREATEST.hear(number)", "GREATEST.number")];
    assert_eq!(
        gossip_failures("cannot-be-called", &pull_only),
        peer_check_names(&[0, 1, 2])
    );
    assert_eq!(gossip_failures("cannot-call", &pull_only), [""; 0]);
}
