//! Tests that programs find the features of Linux that real servers rely on.

use support::test_env::TestEnv;

use super::composition::{run, set_up};
use super::coverage::run_set_server;

/// Returns a scenario in which two nodes run `code`, and n1 must write `expected` to `seen`.
fn scenario(code: &str, fault: &str, expected: &str) -> String {
    format!(
        "[options]\nnode_count = 2\n[[fault]]\n{fault}\n\
         [[process]]\nname = 'p'\nenv.PYTHONPATH = '{{project}}'\n\
         command = ['python3', '-c', '''from linux_probes import *\n{code}\ntime.sleep(99)''']\n\
         [[check]]\nname = 'seen'\nnode = 'n1'\nfile = 'seen'\nequals = '{expected}'"
    )
}

#[test]
fn node_sees_its_own_machine() {
    let Some(env) = set_up() else { return };
    let code = "from linux_probes import *\n\
        machine(), interfaces(), processes(), datagrams(), options(), serve()";
    let verdict = run_set_server(&env, code, "");
    assert_eq!(verdict["verdict"], "valid", "{verdict:#}");
}

#[test]
fn faults_apply_to_datagrams() {
    let Some(env) = set_up() else { return };
    for (fault, expected) in [
        ("'delay'", "intact"),
        ("'loss'", "lost"),
        ("'partition'", "lost"),
        ("'cut'\nfrom = 'n0'\nto = 'n1'", "lost"),
        ("'duplicate'", "duplicated"),
        ("'reorder'", "reordered"),
    ] {
        let verdict = run(
            &env,
            &scenario(
                "exchange()",
                &format!("for_s = 1\nkind = {fault}"),
                expected,
            ),
            "",
        );
        assert_eq!(verdict["verdict"], "valid", "{fault}: {verdict:#}");
    }
}

#[test]
fn keepalive_ends_a_connection_during_a_partition() {
    let Some(env) = set_up() else { return };
    let code = "listener = create_server(('', 7001))\n\
        if gethostname() == 'n1': keepalive(), open('seen', 'w').write('ok')";
    let verdict = run(
        &env,
        &scenario(code, "kind = 'partition'\nat_s = 5\nfor_s = 9", "ok"),
        "",
    );
    assert_eq!(verdict["verdict"], "valid", "{verdict:#}");
}

#[test]
fn random_device_of_cpp_depends_only_on_the_seed() {
    let (Some(_), Some(env)) = (set_up(), TestEnv::with_tools(&["c++"])) else {
        return;
    };
    env.write("r.cc", "#include <cstdio>\n#include <random>\nint main() { std::printf(\"%u\", std::random_device()()); }");
    env.assert_succeeds("c++ r.cc -o r");
    env.write(
        "s.toml",
        "scenario.name = 's'\nprocess = [{ name = 'r', dir = '.', command = ['./r'] }]\n\
         check = [{ name = 'ends', process = 'r', exit = 0 }]",
    );
    let [first, again, other] = [(1, "a"), (1, "b"), (2, "c")].map(|(seed, out)| {
        env.stdout(&format!(
            "splitbrain test s.toml --seed {seed} --out {out} >&2; cat {out}/nodes/r.stdout.log"
        ))
    });
    assert!(first == again && first != other, "{first} {again} {other}");
}

#[test]
fn hand_offs_between_threads_form_no_lock_convoy() {
    const JOBS: usize = 2_000;
    let Some(env) = set_up() else { return };
    env.write(
        "jobs.py",
        &format!(
            "from concurrent.futures import ThreadPoolExecutor\n\
             worker = ThreadPoolExecutor(1)\nfor _ in range({JOBS}): worker.submit(int).result()"
        ),
    );
    env.write(
        "s.toml",
        "scenario.name = 's'\ncheck = [{ name = 'ends', process = 'p', exit = 0 }]\n\
         process = [{ name = 'p', dir = '.', command = ['python3', 'jobs.py'] }]",
    );
    let log = env.stdout("SPLITBRAIN_LOG=trace splitbrain test s.toml --seed 1 2>&1");
    // Each thread waits once and wakes the other once. A convoy needs 14 calls.
    let calls = log.matches("name=\"futex\"").count();
    assert!((JOBS..5 * JOBS).contains(&calls), "{calls} futex calls");
}
