//! Tests that programs find the features of Linux that real servers rely on.

use support::require;
use support::test_env::TestEnv;

use super::composition::{run, set_up};
use super::coverage::run_set_server;

/// Returns a scenario in which two nodes run `code`, and n1 must write `expected` to `seen`.
fn scenario(code: &str, fault: &str, expected: &str) -> String {
    let program = format!("from linux_probes import *\n{code}\ntime.sleep(99)");
    format!(
        "[options]
        node_count = 2

        [[fault]]
        {fault}

        [[process]]
        name = 'p'
        env.PYTHONPATH = '{{project}}'
        command = ['python3', '-c', '''{program}''']

        [[check]]
        name = 'seen'
        node = 'n1'
        file = 'seen'
        equals = '{expected}'"
    )
}

#[test]
fn node_sees_its_own_machine() {
    let env = require!(set_up());
    let code = "
from linux_probes import *
machine()
interfaces()
processes()
datagrams()
options()
serve()";

    let verdict = run_set_server(&env, code, "");

    assert_eq!(verdict["verdict"], "valid", "{verdict:#}");
}

#[test]
fn faults_apply_to_datagrams() {
    let env = require!(set_up());

    for (fault, expected) in [
        ("'delay'", "intact"),
        ("'loss'", "lost"),
        ("'partition'", "lost"),
        ("'cut'\nfrom = 'n0'\nto = 'n1'", "lost"),
        ("'duplicate'", "duplicated"),
        ("'reorder'", "reordered"),
    ] {
        let fault_keys = format!("for = 1\nkind = {fault}");

        let verdict = run(&env, &scenario("exchange()", &fault_keys, expected), "");

        assert_eq!(verdict["verdict"], "valid", "{fault}: {verdict:#}");
    }
}

#[test]
fn timeout_during_a_pause_yields_to_data_that_has_arrived() {
    let env = require!(set_up());
    let pause = "kind = 'pause'\nnode = 'n1'\nat = 0.1\nfor = 1";

    for (sent_at_s, ready_count) in [(0.2, "1"), (0.8, "1"), (1.5, "0")] {
        let code = format!(
            "
import select as io
udp = socket(AF_INET, SOCK_DGRAM)
udp.bind(('', 7001))
if gethostname() == 'n1':
    ready = io.select([udp], [], [], 0.5)[0]
    open('seen', 'w').write(str(len(ready)))
time.sleep({sent_at_s})
udp.sendto(b'x', ('n1', 7001))"
        );

        let verdict = run(&env, &scenario(&code, pause, ready_count), "");

        assert_eq!(verdict["verdict"], "valid", "{sent_at_s}: {verdict:#}");
    }
}

#[test]
fn keepalive_ends_a_connection_during_a_partition() {
    let env = require!(set_up());
    let code = "
listener = create_server(('', 7001))
if gethostname() == 'n1':
    keepalive()
    open('seen', 'w').write('ok')";
    let partition = "kind = 'partition'\nat = 5\nfor = 9";

    let verdict = run(&env, &scenario(code, partition, "ok"), "");

    assert_eq!(verdict["verdict"], "valid", "{verdict:#}");
}

#[test]
fn random_device_of_cpp_depends_only_on_the_seed() {
    let env = require!(TestEnv::with_tools(&["c++"]));
    let program = r#"
        #include <cstdio>
        #include <random>
        int main() { std::printf("%u", std::random_device()()); }"#;
    env.write("r.cc", program);
    env.assert_succeeds("c++ r.cc -o r");
    env.write(
        "s.toml",
        "scenario.name = 's'
        process = [{ name = 'r', dir = '.', command = ['./r'] }]
        check = [{ name = 'ends', process = 'r', exit = 0 }]",
    );
    let random_number = |seed: u64, out: &str| {
        env.stdout(&format!(
            "splitbrain test s.toml --seed {seed} --out {out} >&2; cat {out}/nodes/r.stdout.log"
        ))
    };

    let first = random_number(1, "a");
    let same_seed = random_number(1, "b");
    let other_seed = random_number(2, "c");

    assert_eq!(first, same_seed);
    assert_ne!(first, other_seed);
}

#[test]
fn hand_offs_between_threads_form_no_lock_convoy() {
    const JOBS: usize = 2_000;

    let env = require!(set_up());
    let program = format!(
        "
from concurrent.futures import ThreadPoolExecutor
worker = ThreadPoolExecutor(1)
for _ in range({JOBS}):
    worker.submit(int).result()"
    );
    env.write("jobs.py", &program);
    env.write(
        "s.toml",
        "scenario.name = 's'
        check = [{ name = 'ends', process = 'p', exit = 0 }]
        process = [{ name = 'p', dir = '.', command = ['python3', 'jobs.py'] }]",
    );

    let log = env.stdout("SPLITBRAIN_LOG=trace splitbrain test s.toml --seed 1 2>&1");

    // Each thread waits once and wakes the other once. A convoy needs 14 calls.
    let calls = log.matches("name=\"futex\"").count();
    assert!((JOBS..5 * JOBS).contains(&calls), "{calls} futex calls");
}
