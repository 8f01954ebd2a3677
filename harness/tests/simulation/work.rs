//! Work takes about as long as it does on a slow real machine.

use support::{Skip, require};

use super::{assert_verdict, set_up};

/// At the price of the handovers alone, this would take 15,000 rounds.
const TIMED_THREADS: &str = "import json, queue, threading, time
requests, replies, stop = queue.Queue(), queue.Queue(), threading.Event()
def serve():
    while True:
        request = requests.get()
        json.dumps(list(range(20000)))
        replies.put(request)
def call():
    while not stop.is_set():
        requests.put(1)
        replies.get()
threading.Thread(target=serve, daemon=True).start()
client = threading.Thread(target=call)
client.start()
time.sleep(0.5)
stop.set()
client.join()";

#[test]
fn busy_python_tests_meet_their_deadlines() {
    let env = require!(set_up(&[]));
    assert_verdict(
        &env,
        "test --seed 1 -- python3 -m unittest test_handover test_work",
        "valid",
    );
}

#[test]
fn threads_that_compute_until_a_timer_ends_do_not_reach_the_cpu_limit() {
    let env = require!(set_up(&[]));
    env.write("stress.py", TIMED_THREADS);

    let command = "test --seed 1 --cpu-limit 6 -- python3 stress.py";
    let run = assert_verdict(&env, command, "valid");

    assert_eq!(run["determinism"], "virtual", "{run:#}");
    assert!(
        run.to_string().contains("neared its CPU time limit"),
        "{run:#}"
    );
}

#[test]
fn deadline_that_is_missed_near_the_cpu_limit_is_undecided() {
    let env = require!(set_up(&[]));
    let program = format!("{TIMED_THREADS}\nraise TimeoutError('too few rounds')");
    env.write("stress.py", &program);

    let command = "test --seed 1 --cpu-limit 6 -- python3 stress.py";
    let run = assert_verdict(&env, command, "unknown");

    assert!(run.to_string().contains("was slowed down"), "{run:#}");
}

#[test]
fn fake_clock_does_not_overtake_loopback() {
    let env = require!(set_up(&[]));
    assert_verdict(
        &env,
        "test --seed 1 --verify -- python3 -m unittest test_fake_clock",
        "valid",
    );
}

#[test]
fn busy_asyncio_node_works_off_its_backlog() {
    let env = require!(set_up(&[]));
    assert_verdict(
        &env,
        "grade backlog.toml --seed 1 --bin asyncio_backlog.py",
        "valid",
    );
}

#[test]
fn allocations_of_go_take_time_reproducibly() {
    require!(Skip::unless(
        std::env::consts::ARCH == "x86_64",
        "it needs x86-64"
    ));
    let env = require!(set_up(&["go"]));
    env.write("go.mod", "module lab\n\ngo 1.19\n");

    let run = assert_verdict(&env, "test --seed 1 --verify -- go test", "valid");

    assert_eq!(run["determinism"], "exact", "{run:#}");
}

#[test]
fn failure_says_how_much_time_was_charged() {
    let env = require!(set_up(&[]));
    env.write(
        "busy.py",
        "import time
end = time.time() + 0.3
while time.time() < end: pass
time.sleep(1)
exit(1)",
    );

    env.assert_prints(
        "splitbrain test --seed 1 -- python3 busy.py",
        1,
        "... test was charged 0.3 s of virtual time ... in a run of 1.3 s",
    );
}
