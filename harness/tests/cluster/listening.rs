//! Tests of the diagnostics for programs that listen on the wrong port or address.

use crate::fixture::{ClusterFixture, has_procfs};

/// Runs `program` as a server, and returns the summary of the first anomaly and the fixture.
fn startup_failure(name: &str, program: &str) -> (String, ClusterFixture) {
    let scenario = format!(
        "[scenario]\nname = '{name}'\n\
         [[process]]\nname = 'server'\ncommand = ['python3', 'main.py']\nports = 1\nready_s = 2\n\
         [[check]]\nname = 'answers'\nprocess = 'server'\nget = '/'\nwithin_s = 0\n"
    );
    let mut scene = ClusterFixture::from_scenario(name, &scenario);
    scene.write("server/main.py", program);
    let verdict = scene.run();
    let summary = &verdict["checks"][0]["anomalies"][0]["summary"];
    (summary.as_str().expect("a summary").to_owned(), scene)
}

#[test]
fn reports_wrong_port() {
    if !has_procfs() {
        return;
    }
    // The listener is a child of the process that the harness started.
    let (summary, scene) = startup_failure(
        "other-port",
        "import os, socket, threading\n\
         server = socket.create_server(('0.0.0.0', 0))\n\
         open('ports.txt', 'w').write(f\"{os.environ['PORT']} {server.getsockname()[1]}\")\n\
         if os.fork():\n    server.close()\n\
         threading.Event().wait()\n",
    );
    let ports = scene.read("server/ports.txt");
    let (port, other) = ports.split_once(' ').expect("two ports");
    let expected = format!(
        "server did not accept a connection on port {port} (from PORT) within 2 s. The program \
         is listening on {other} instead. Check that it reads the PORT environment variable. It \
         produced no output."
    );
    assert_eq!(summary, expected);
}

#[test]
fn reports_wrong_address() {
    if !has_procfs() {
        return;
    }
    let (summary, scene) = startup_failure(
        "other-address",
        "import os, socket, threading\n\
         server = socket.create_server(('127.0.0.2', int(os.environ['PORT'])))\n\
         open('ports.txt', 'w').write(os.environ['PORT'])\n\
         print('listening', flush=True)\n\
         threading.Event().wait()\n",
    );
    let port = scene.read("server/ports.txt");
    let expected = format!(
        "server did not accept a connection on port {port} (from PORT) within 2 s. The program \
         is bound to 127.0.0.2 but must listen on 127.0.0.1. Last output: listening."
    );
    assert_eq!(summary, expected);
}
