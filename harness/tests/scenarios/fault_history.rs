//! Tests that the failure of a server lists the faults before it.

use support::require;
use support::test_env::TestEnv;

/// A set that appends to a file, and never syncs it.
const SERVER: &str = r#"
import json
from http.server import BaseHTTPRequestHandler, HTTPServer

class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        with open("values.log", "a+b") as log:
            body = self.rfile.read(int(self.headers["Content-Length"]))
            log.write(body + b"\n" if body else b"")
            log.seek(0)
            values = [int(line) for line in log if line.strip().isdigit()]
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(values).encode())

HTTPServer(("", 8000), Handler).serve_forever()
"#;

const WORKLOAD: &str = "
workload = { model = 'g-set', level = 'eventual', faults = ['pause', 'power'] }
op.add = { invoke = { method = 'POST', path = '/', body = '{value}' } }
op.read = { invoke = { method = 'POST', path = '/' }, ok.body = '{value}' }
";

const SCENARIO: &str = "
scenario = { name = 's', workload = 'set.toml' }
options = { node_count = 1, time_limit = 6, rate = 5, recovery = 2 }
process = [{ name = 'set', command = ['python3', 'server.py'], listen = [8000] }]
";

#[test]
fn long_list_is_reduced_to_the_faults_that_changed_files() {
    let env = require!(TestEnv::with_exact_replay());
    env.write("server.py", SERVER);
    env.write("set.toml", WORKLOAD);
    let mut scenario = format!("{SCENARIO}[[fault]]\nkind = 'power'\nat = 1\nfor = 0.2\n");
    for tenths in (20..50).step_by(3) {
        scenario += &format!("[[fault]]\nkind = 'pause'\nat = '{tenths}00ms'\nfor = 0.1\n");
    }
    env.write("s.toml", &scenario);

    env.assert_prints(
        "splitbrain test s.toml --seed 1",
        1,
        "... Faults before the failure: ... power: n0 ... values.log ... more faults. ...",
    );
    env.assert_succeeds("grep -q 'pause: n0' runs/latest/verdict.json");
}

#[test]
fn campaign_says_which_faults_are_needed() {
    let env = require!(TestEnv::with_exact_replay());
    env.write("server.py", SERVER);
    env.write("set.toml", WORKLOAD);
    env.write("s.toml", SCENARIO);
    env.write(
        "c.toml",
        "campaign = { name = 'c', seeds = 4 }
        program = [{ name = 'p', dir = '.' }]
        run = [{ workload = 's.toml', nemesis = ['pause', 'power'], nemesis_interval = 1 }]",
    );

    env.assert_exits("splitbrain campaign c.toml --seed 1 --out c", 1);
    env.assert_succeeds("grep -rq 'Reruns have shown that the failure needs power' c/runs");
}
