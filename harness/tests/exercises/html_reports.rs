//! Tests HTML reports, both in a real browser and through `splitbrain serve`.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::Stdio;

use crate::support::test_env::TestEnv;

/// Follows the links of an HTML file recursively and asserts that every target exists.
pub(crate) fn assert_links_resolve(page: &Path) {
    let text = std::fs::read_to_string(page).unwrap_or_else(|_| panic!("no {}", page.display()));
    for (link, _) in text
        .split("<a href=\"")
        .skip(1)
        .filter_map(|rest| rest.split_once('"'))
    {
        assert_links_resolve(&page.with_file_name(link));
    }
}

#[test]
fn reports_work_in_browser() {
    let Some(env) = TestEnv::with_tools(&["node", "chromium"]) else {
        return;
    };
    env.run_shell("sh $ROOT/harness/tests/exercises/browser/results.sh");
    for result in ["campaign", "grade"] {
        assert_links_resolve(&env.file_path(result).join("report.html"));
    }
    env.assert_prints(
        "timeout 300 node $ROOT/harness/tests/exercises/browser/pages.mjs",
        "",
    );
}

#[test]
fn server_exposes_only_reports() {
    let Some(env) = TestEnv::with_any_clock() else {
        return;
    };
    for out in ["", "--out elsewhere"] {
        env.run_json(&format!(
            "test -w echo --time-limit 1 {out} --bin splitbrain -- node echo"
        ));
    }
    let mut server = env
        .command("exec splitbrain serve --port 0")
        .stdout(Stdio::piped())
        .spawn()
        .expect("failed to spawn the server");
    let mut address = String::new();
    BufReader::new(server.stdout.take().expect("a pipe"))
        .read_line(&mut address)
        .expect("failed to read the server's address");
    let get = |path: &str, host: &str| {
        let mut stream =
            TcpStream::connect(address.split('/').nth(2).expect("a host")).expect("connected");
        let mut response = String::new();
        write!(stream, "GET {path} HTTP/1.0\r\nHost: {host}\r\n\r\n")
            .and_then(|()| stream.read_to_string(&mut response))
            .expect("the HTTP request failed");
        response
    };
    let _in_progress =
        results::run_dir::DirLock::acquire(&env.file_path("runs/grade-echo/20260101T000000-0x1"))
            .expect("failed to lock the run directory");
    let responses = [
        (get("/", "localhost"), "href=\"echo/"),
        (get("/", "localhost"), "refresh: 2"),
        (get("/latest/report.html", "localhost"), "checks passed"),
        (get("/latest/plan.json", "localhost"), "404 Not Found"),
        (
            get("/%2e%2e/elsewhere/report.html", "localhost"),
            "404 Not Found",
        ),
        (get("/", "example.org"), "403 Forbidden"),
    ];
    server.kill().expect("failed to kill the server");
    server.wait().expect("failed to wait for the server");
    for (response, expected) in responses {
        assert!(response.contains(expected), "{expected}: {response}");
    }
}
