//! The points at which the threads of each language switch.

use support::host::{self, Feature};
use support::require;
use support::test_env::TestEnv;

use super::{assert_result, assert_verdict, set_up, set_up_native};

/// Asserts that only exploration fails `COMMAND racy`, and that `COMMAND correct` passes.
#[track_caller]
fn assert_exposes(env: &TestEnv, command: &str) {
    assert_exposes_with(env, command, "exact");
}

/// Like [`assert_exposes`], for runs with this determinism.
#[track_caller]
fn assert_exposes_with(env: &TestEnv, command: &str, determinism: &str) {
    env.assert_succeeds(&format!("splitbrain test --seed 1 -- {command} racy"));
    // Without long stalls, no thread sleeps through the work of the others.
    let racy = format!("--explore 2 --option max_stall=1 -- {command} racy");
    assert_result(env, &racy, "invalid", determinism);
    let correct = format!("--explore 2 -- {command} correct");
    assert_result(env, &correct, "valid", determinism);
}

#[test]
fn stripped_go_program_switches_at_mutexes_channels_and_atomics() {
    let env = require!(set_up_native("go"));
    env.assert_succeeds("go build -ldflags='-s -w' -o main primitives/main.go");
    for kind in ["mutex", "channel", "atomic"] {
        assert_exposes(&env, &format!("./main {kind}"));
    }
}

#[test]
fn cpp_switches_at_locks_however_it_is_linked() {
    let env = require!(set_up_native("c++"));
    env.assert_succeeds("c++ -O2 -g -c counter.cpp");
    for flags in ["-static", "-s -no-pie", ""] {
        env.assert_succeeds(&format!("c++ -pthread {flags} -o counter counter.o"));
        // A static libstdc++ includes `std::random_device`, which uses RDRAND if it can see it.
        let sees_rdrand = flags == "-static" && !host::has(Feature::CpuidFaulting);
        let determinism = if sees_rdrand { "virtual" } else { "exact" };
        assert_exposes_with(&env, "./counter", determinism);
    }
    env.assert_prints(
        "splitbrain test --explore 2 --seed 1 -- ./counter racy",
        1,
        " at counter.cpp:1",
    );
}

#[test]
fn rust_switches_at_inlined_locks() {
    let env = require!(set_up_native("rustc"));
    env.assert_succeeds("rustc -O -C strip=symbols counter.rs");
    assert_exposes(&env, "./counter");
}

/// The interpreter is the oracle: it loses updates natively in exactly the same functions.
#[test]
fn python_switches_only_where_the_interpreter_can() {
    let env = require!(set_up());
    let is_recent = env
        .run_shell("python3 -c 'import sys; assert sys.version_info >= (3, 11)'")
        .is_success();

    for (function, is_racy) in [
        ("plain", false),
        ("after_return", false),
        ("locked", false),
        ("python_call", true),
        ("c_call", true),
        ("loop", true),
    ] {
        let args = format!("--explore 2 --option max_stall=1 -- python3 bytecode.py {function} 60");
        assert_verdict(&env, &args, if is_racy { "invalid" } else { "valid" });

        let native = format!("python3 bytecode.py {function} 300000");
        if is_racy {
            assert!(
                (0..30).any(|_| !env.run_shell(&native).is_success()),
                "{function}"
            );
        } else if is_recent {
            env.assert_succeeds(&native);
        }
    }
}

#[test]
fn threads_that_cannot_be_explored_are_noted() {
    let env = require!(set_up());
    let run = env.run_json("test --explore --seed 1 -- python3 -I bytecode.py locked 10");
    assert_eq!(run["verdict"], "valid");
    assert!(run["warnings"].to_string().contains("only at system calls"));

    assert_verdict(&env, "--explore -- python3 -I -c pass", "valid");
}

#[test]
fn python_keeps_its_own_search_path_and_customization() {
    let env = require!(set_up());
    env.write(
        "own/sitecustomize.py",
        "import sys\nsys.is_customized = True\n",
    );
    env.write(
        "check.py",
        "import os, sys\nassert sys.is_customized and os.environ['PYTHONPATH'] == 'own'\n",
    );
    assert_verdict(
        &env,
        "--explore -- env PYTHONPATH=own python3 check.py",
        "valid",
    );
}

#[test]
fn forked_child_and_spin_loop_survive_breakpoints() {
    let env = require!(set_up_native("cc"));
    env.write(
        "fork.c",
        "#include <pthread.h>
        #include <sys/wait.h>
        #include <unistd.h>
        _Atomic int flag;
        void *work(void *unused) { usleep(500); flag = 1; return 0; }
        int main(void) {
            pthread_t thread;
            pthread_create(&thread, 0, work, 0);
            while (!__atomic_exchange_n(&flag, 0, __ATOMIC_SEQ_CST)) {}
            if (!fork()) { flag += 2; _exit(flag); }
            int status;
            wait(&status);
            return WEXITSTATUS(status) != 2;
        }",
    );
    env.assert_succeeds("cc -O2 -pthread -o fork fork.c");
    assert_verdict(&env, "--explore --option max_stall=1 -- ./fork", "valid");
}
