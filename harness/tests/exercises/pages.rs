//! Pages in a real browser, and from `serve`.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::Stdio;

use super::desk::Desk;

/// Follows all links of a page, and theirs.
pub(crate) fn assert_links_lead_somewhere(page: &Path) {
    let text = std::fs::read_to_string(page).unwrap_or_else(|_| panic!("no {}", page.display()));
    for (link, _) in text
        .split("<a href=\"")
        .skip(1)
        .filter_map(|rest| rest.split_once('"'))
    {
        assert_links_lead_somewhere(&page.with_file_name(link));
    }
}

#[test]
fn pages_work_in_a_browser() {
    let Some(desk) = Desk::with(&["node", "chromium"]) else {
        return;
    };
    desk.shell("sh $ROOT/harness/tests/exercises/browser/results.sh");
    for result in ["campaign", "grade"] {
        assert_links_lead_somewhere(&desk.file(result).join("report.html"));
    }
    desk.assert_prints(
        "timeout 300 node $ROOT/harness/tests/exercises/browser/pages.mjs",
        "",
    );
}

#[test]
fn the_server_shows_results_and_nothing_else() {
    let Some(desk) = Desk::in_any_time() else {
        return;
    };
    for out in ["", "--out elsewhere"] {
        desk.json(&format!(
            "test -w echo --time-limit 1 {out} --bin splitbrain -- node echo"
        ));
    }
    let mut server = desk
        .command("exec splitbrain serve --port 0")
        .stdout(Stdio::piped())
        .spawn()
        .expect("started");
    let mut address = String::new();
    BufReader::new(server.stdout.take().expect("a pipe"))
        .read_line(&mut address)
        .expect("its address");
    let get = |path: &str, host: &str| {
        let mut stream =
            TcpStream::connect(address.split('/').nth(2).expect("a host")).expect("connected");
        let mut answer = String::new();
        write!(stream, "GET {path} HTTP/1.0\r\nHost: {host}\r\n\r\n")
            .and_then(|()| stream.read_to_string(&mut answer))
            .expect("an answer");
        answer
    };
    let _under_way =
        results::run_dir::Hold::take(&desk.file("runs/grade-echo/20260101T000000-0x1"))
            .expect("held");
    let answers = [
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
    server.kill().expect("killed");
    server.wait().expect("ended");
    for (answer, expected) in answers {
        assert!(answer.contains(expected), "{expected}: {answer}");
    }
}
