//! A submission cannot choose whom the grader contacts.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::sync::mpsc::{Receiver, channel};

use serde_json::json;
use support::CommandExt;

use super::course::{Class, Course, GRADE_CLASS, node};

/// A web server that has these files, by path.
struct Server {
    url: String,
    /// The paths that were requested.
    requests: Receiver<String>,
}

impl Server {
    fn start(files: impl FnOnce(&str) -> Vec<(&'static str, Vec<u8>)>) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let files = files(&url);
        let (sender, requests) = channel();
        std::thread::spawn(move || {
            for mut stream in listener.incoming().flatten() {
                let lines = BufReader::new(&stream).lines().map_while(Result::ok);
                let head = Vec::from_iter(lines.take_while(|line| !line.is_empty())).concat();
                let path = head.split(' ').nth(1).unwrap_or_default();
                let _ = sender.send(path.to_owned());

                let (status, body) = match files.iter().find(|(name, _)| *name == path) {
                    Some((_, body)) => ("200 OK", &body[..]),
                    None => ("404 Not Found", &[][..]),
                };
                let head = format!("HTTP/1.1 {status}\r\nConnection: close\r\n\r\n");
                let _ = stream.write_all(&[head.as_bytes(), body].concat());
            }
        });
        Self { url, requests }
    }

    fn assert_unused(&self) {
        assert_eq!(Vec::from_iter(self.requests.try_iter()), [""; 0]);
    }
}

/// Returns the archive of an npm package without dependencies.
fn pack(course: &Course) -> Vec<u8> {
    course.write(
        "package/package.json",
        r#"{"name":"notes","version":"1.0.0"}"#,
    );
    course.command("tar czf notes.tgz package").capture();
    fs::read(course.path("notes.tgz")).unwrap()
}

fn write_student(course: &Course, name: &str, build: &str, file: &str, manifest: &str) {
    course.write(&format!("class/{name}/node.py"), &node(""));
    course.write(&format!("class/{name}/{file}"), manifest);
    let config = format!("build = {build:?}\nprogram.one = 'node.py'");
    course.write(&format!("class/{name}/splitbrain.toml"), &config);
}

fn grade(course: &Course, variables: &str, flags: &str) -> Class {
    let line =
        format!("{variables} splitbrain {GRADE_CLASS} --format json --csv points.csv {flags}");
    course.read_class(&course.command(&line).capture())
}

#[track_caller]
fn assert_refused(class: &Class, student: &str, address: &str) {
    class.assert_points(student, None);
    let grade = class.grade(student).to_string();
    assert!(grade.contains(&format!("dependency {address}")), "{grade}");
    assert!(grade.contains("--allow-url-dependencies"), "{grade}");
}

in_every_setup!(npm_needs_consent_for_a_url_even_behind_a_package, tools: &["npm", "tar"]);
fn npm_needs_consent_for_a_url_even_behind_a_package(course: &Course) {
    let archive = pack(course);
    let private = Server::start(|_| vec![("/notes.tgz", archive.clone())]);
    let address = format!("{}/notes.tgz", private.url);
    let registry = Server::start(|url| {
        let describe = |name: &str, dependencies| {
            let version = json!({
                "name": name,
                "version": "1.0.0",
                "dependencies": dependencies,
                "dist": {"tarball": format!("{url}/notes.tgz")},
            });
            let package = json!({"name": name, "versions": {"1.0.0": version}});
            package.to_string().into_bytes()
        };
        vec![
            ("/notes", describe("notes", json!({}))),
            ("/relay", describe("relay", json!({"other": address}))),
            ("/notes.tgz", archive),
        ]
    });
    // The build must have no network even with consent.
    let port = private.url.rsplit(':').next().unwrap();
    let connect = format!("import socket; socket.create_connection(('127.0.0.1', {port}))");
    let build = format!("npm install && ! python3 -c \"{connect}\"");
    for (student, name, source) in [
        ("amy", "notes", "1.0.0"),
        ("eve", "notes", &address),
        ("ida", "relay", "1.0.0"),
    ] {
        let manifest = json!({"dependencies": {name: source}}).to_string();
        write_student(course, student, &build, "package.json", &manifest);
    }
    let variable = format!("npm_config_registry={}", registry.url);

    let class = grade(course, &variable, "--env npm_config_registry");

    private.assert_unused();
    class.assert_points("amy", Some(10));
    assert_refused(&class, "eve", &address);
    assert_refused(&class, "ida", &address);

    let flags = "--env npm_config_registry --allow-url-dependencies";
    grade(course, &variable, flags).assert_points("eve", Some(10));
}

in_every_setup!(cargo_needs_consent_for_a_repository_or_an_index, tools: &["cargo"]);
fn cargo_needs_consent_for_a_repository_or_an_index(course: &Course) {
    let private = Server::start(|_| Vec::new());
    let url = &private.url;
    for (student, source) in [
        ("eve", format!("git = '{url}/repository'")),
        (
            "ida",
            format!("version = '1', registry-index = 'sparse+{url}/'"),
        ),
    ] {
        let manifest = format!(
            "package = {{ name = 'a', version = '0.1.0' }}\ndependencies.b = {{ {source} }}"
        );
        write_student(course, student, "cargo build", "Cargo.toml", &manifest);
        course.write(&format!("class/{student}/src/main.rs"), "fn main() {}");
    }

    let class = grade(course, "", "");

    private.assert_unused();
    assert_refused(&class, "eve", &format!("{url}/repository"));
    assert_refused(&class, "ida", &format!("sparse+{url}/"));
}

in_every_setup!(go_does_not_fall_back_to_the_host_of_a_module, tools: &["go"]);
fn go_does_not_fall_back_to_the_host_of_a_module(course: &Course) {
    let proxy = Server::start(|_| Vec::new());
    for (student, requirement) in [("eve", ""), ("ida", "require private.invalid/notes v1.0.0")] {
        let manifest = format!("module a\ngo 1.18\n{requirement}");
        write_student(course, student, "go build .", "go.mod", &manifest);
        let source = "package main\nimport _ \"private.invalid/notes\"\nfunc main() {}";
        course.write(&format!("class/{student}/main.go"), source);
    }

    // Any other request would also arrive at the server, as a `CONNECT` to a host.
    let url = &proxy.url;
    let variables = format!("GOPROXY={url},direct HTTPS_PROXY={url} GOSUMDB=off");
    let class = grade(
        course,
        &variables,
        "--env GOPROXY --env HTTPS_PROXY --env GOSUMDB",
    );

    let requests = Vec::from_iter(proxy.requests.try_iter());
    assert!(
        requests.iter().all(|path| path.starts_with('/')),
        "{requests:?}"
    );
    assert_refused(&class, "eve", "private.invalid/notes");
    assert_refused(&class, "ida", "private.invalid/notes");
}
