//! Tests HTML reports, both in a real browser and through `splitbrain serve`.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Stdio};

use support::require;
use support::test_env::TestEnv;

/// Returns the targets of the links in a page, without fragments.
fn links(page: &str) -> impl Iterator<Item = String> {
    page.split(" href=\"")
        .skip(1)
        .filter_map(|rest| rest.split(['"', '#']).next())
        .filter(|target| !target.is_empty() && !target.starts_with("data:"))
        .map(|target| target.replace("&amp;", "&"))
}

/// Returns the directory of a URL's path, including the final slash.
fn parent_dir(url: &str) -> &str {
    let path_end = url.find('?').unwrap_or(url.len());
    let last_slash = url[..path_end].rfind('/').expect("a path");
    &url[..=last_slash]
}

/// Follows the links of an HTML file recursively and asserts that every target exists.
pub(crate) fn assert_links_resolve(page: &Path) {
    let text = std::fs::read_to_string(page).unwrap_or_else(|_| panic!("no {}", page.display()));
    for link in links(&text) {
        assert_links_resolve(&page.with_file_name(link));
    }
}

/// A running `splitbrain serve`, which is killed when this is dropped.
pub(crate) struct Server {
    process: Child,
    url: String,
}

impl Server {
    pub(crate) fn start(env: &TestEnv, dir: &str) -> Self {
        let mut process = env
            .command(&format!("exec splitbrain serve {dir} --port 0"))
            .stdout(Stdio::piped())
            .spawn()
            .expect("failed to spawn");

        let mut url = String::new();
        let mut stdout = BufReader::new(process.stdout.take().expect("a pipe"));
        stdout
            .read_line(&mut url)
            .expect("failed to read the server's address");

        let server = Self { process, url };
        // Each request waits for the index for a while.
        while server.get("/").contains("Reading the results") {}
        server
    }

    /// Returns the whole response, including the status line.
    fn request(&self, path: &str, host: &str) -> String {
        let address = self.url.split('/').nth(2).expect("a host");
        let mut stream = TcpStream::connect(address).expect("connected");
        write!(stream, "GET {path} HTTP/1.0\r\nHost: {host}\r\n\r\n").expect("the request is sent");

        let mut response = String::new();
        stream.read_to_string(&mut response).expect("a response");
        response
    }

    /// Returns `path` with the token in front of it.
    fn with_token(&self, path: &str) -> String {
        let token = self.url.split('/').nth(3).expect("a token");
        format!("/{token}{path}")
    }

    pub(crate) fn get(&self, path: &str) -> String {
        self.request(&self.with_token(path), "localhost")
    }

    /// Fetches every page that can be reached from the front page, and asserts that none fails.
    fn crawl(&self) -> BTreeMap<String, String> {
        let mut pages = BTreeMap::new();
        let mut pending = vec!["/".to_owned()];
        while let Some(path) = pending.pop() {
            if pages.contains_key(&path) {
                continue;
            }

            let page = self.get(&path);
            assert!(page.starts_with("HTTP/1.0 200"), "{path}: {page:.100}");

            let dir = parent_dir(&path);
            // Sorted and filtered lists link to the same results.
            let targets = links(&page).filter(|link| path == "/" || !link.contains("sort="));
            for link in targets {
                pending.push(match link.strip_prefix(&self.with_token("/")) {
                    Some(rest) => format!("/{rest}"),
                    None if link.starts_with('/') => panic!("{path}: {link} lacks the token"),
                    None => format!("{dir}{link}"),
                });
            }
            pages.insert(path, page);
        }
        pages
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        if self.process.kill().is_ok() {
            let _ = self.process.wait();
        }
    }
}

#[test]
fn reports_work_in_browser() {
    let env = require!(TestEnv::with_tools(&["node", "chromium"])).with_shrinking();
    env.run_shell("sh $FIXTURES/browser/results.sh");
    for result in ["campaign", "grade", "class", "lossy/partition"] {
        assert_links_resolve(&env.file_path(result).join("report.html"));
    }

    let server = Server::start(&env, ".");
    let pages = server.crawl();
    let submission = &pages["/class/submissions/wrong/a/report.html"];
    for parent in ["/class/report.html", "/class/submissions/wrong/staff.html"] {
        let target = server.with_token(parent);
        assert!(links(submission).any(|link| link == target), "{parent}");
    }

    let script = "$FIXTURES/browser/pages.mjs";
    env.assert_succeeds(&format!("timeout 300 node {script} {}", server.url));
}

#[test]
fn server_exposes_only_reports() {
    let env = require!(TestEnv::with_any_clock());
    for out in ["", "--out elsewhere"] {
        env.run_json(&format!(
            "test -w echo --time-limit 1 --seed 1 {out} --bin splitbrain -- node echo"
        ));
    }

    let server = Server::start(&env, "runs");
    let before = server.get("/latest/report.html");
    assert!(before.contains("checks passed"), "{before:.100}");

    let linked = "cd runs/latest; mv nodes ../../../secret; ln -s ../../../secret nodes";
    env.assert_succeeds(linked);
    let without_logs = server.get("/latest/report.html");
    env.write("secret/n0.stderr.log", "a secret\n");
    assert_eq!(server.get("/latest/report.html").len(), without_logs.len());

    for path in [
        "/latest/plan.json",
        "/%2e%2e/elsewhere/report.html",
        "/x/../../elsewhere/report.html",
    ] {
        assert!(server.get(path).contains("404 Not Found"), "{path}");
    }

    let foreign_host = server.request(&server.with_token("/"), "example.org");
    assert!(foreign_host.contains("403 Forbidden"));

    assert!(
        server
            .get("/?page=abc")
            .contains("This address is not valid")
    );

    assert!(!server.get("/").contains("badge running"));
    let running = env.file_path("runs/grade-echo/20260101T000000-0x1");
    let _lock = results::run_dir::DirLock::acquire(&running).expect("failed to lock");
    assert!((0..50).any(|_| server.get("/").contains("badge running")));
}

#[test]
fn dashboard_of_a_new_project_says_what_to_run() {
    let env = require!(TestEnv::with_any_clock());
    let server = Server::start(&env, "runs");
    assert!(server.get("/").contains("No results yet"));

    env.run_json("test -w echo --time-limit 1 --seed 1 --bin splitbrain -- node echo");
    assert!((0..50).any(|_| server.get("/").contains("echo, seed 1")));
}

#[test]
fn dashboard_offers_only_the_commands_of_its_user() {
    let env = require!(TestEnv::with_any_clock());
    env.run_json("grade echo --out runs/g --bin splitbrain -- node echo");
    let server = Server::start(&env, "runs");
    assert!(
        server
            .get("/g/report.html")
            .contains("splitbrain grade echo")
    );

    env.assert_succeeds("sed -i 's/splitbrain grade echo/rm -r ./' runs/g/grade.json");
    assert!(!server.get("/g/report.html").contains("rm -r"));
}

#[test]
fn server_refuses_requests_without_its_token() {
    let env = require!(TestEnv::with_any_clock());
    env.run_json("test -w echo --time-limit 1 --seed 1 --bin splitbrain -- node echo");
    let server = Server::start(&env, "runs");
    let other = Server::start(&env, "runs");

    for path in ["/", "/?view=runs", "/latest/report.html"] {
        assert!(server.get(path).starts_with("HTTP/1.0 200"), "{path}");
        for attempt in [path, &format!("/{path}"), &other.with_token(path)] {
            let response = server.request(attempt, "localhost");
            assert!(response.starts_with("HTTP/1.0 403"), "{attempt}");
            assert!(!response.contains(&server.with_token("")), "{attempt}");
        }
    }

    let redirect = format!("location: {}", server.with_token("/"));
    assert!(server.get("").contains(&redirect));
}

#[test]
fn merged_and_damaged_campaigns_leave_no_dead_links() {
    let env = require!(TestEnv::new());
    env.write("c.toml", &crate::campaigns::counter_campaign("seeds = 2"));
    env.run_shell(
        "splitbrain campaign c.toml --out shard
        splitbrain campaign --merge shard --out store/merged
        cp -r shard store/pruned
        rm -r store/pruned/runs
        cp -r shard store/huge
        sed -i 's/\"planned\": 2/\"planned\": 4294967295/' store/huge/manifest.json",
    );

    for command in ["report store/huge", "campaign --merge store/huge"] {
        env.assert_exits(&format!("timeout 60 splitbrain {command}"), 65);
    }

    let server = Server::start(&env, "store");
    let pages = server.crawl();

    let merged_runs = pages
        .iter()
        .filter(|(path, page)| path.starts_with("/merged/runs/") && page.contains("id=\"checks\""));
    assert_eq!(merged_runs.count(), 4);
    let pruned_runs = pages
        .keys()
        .filter(|path| path.starts_with("/pruned/runs/"));
    assert_eq!(pruned_runs.count(), 4);
    assert!(pages["/"].contains("damaged"));
    assert!(pages["/"].contains("2 of 4 runs failed"));
    assert!(server.get("/huge/report.html").contains("422"));
}
