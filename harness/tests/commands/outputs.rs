//! Tests that a run keeps only the files that it has changed, and that they disturb no other tool.

use std::process::Stdio;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use support::proc::wait_until;
use support::require;
use support::test_env::TestEnv;

use super::TEST;

/// Lists what a run has kept of its working directories, and every link in it.
fn kept_files(env: &TestEnv, run: &str) -> String {
    env.stdout(&format!(
        "cd {run} && find . -type l -o ! -type d \
         \\( -path './programs/*' -o -path './nodes/*/*' \\) | sort"
    ))
}

#[test]
fn keeps_only_changed_regular_files_under_harmless_names() {
    let env = require!(TestEnv::new());
    env.write("secrets/deploy.pem", "canary");
    env.write("notes", "old");
    env.write(
        "test.sh",
        "set -e
        cat secrets/deploy.pem > $TMPDIR/copy
        touch secrets/deploy.pem
        echo new > notes
        echo 'raise SystemExit' > test_generated.py
        mkdir 10:30 empty && echo > '10:30/a?'
        ln -s /etc link && mkfifo pipe",
    );

    for time in ["virtual", "real"] {
        env.assert_succeeds(&format!("{TEST} --time {time} -- sh test.sh"));

        assert_eq!(
            kept_files(&env, "runs/latest"),
            "./programs/10%3A30/a%3F.saved\n./programs/notes.saved\n\
             ./programs/test_generated.py.saved\n"
        );
    }
    env.assert_exits("grep -R canary runs", 1);
}

#[test]
fn tests_still_run_in_the_shell() {
    let env = require!(TestEnv::with_tools(&["pytest-3"]));
    env.write(
        "test_order.py",
        "import shutil, unittest
class Order(unittest.TestCase):
    def test_generates_a_test(self):
        shutil.copytree('templates', 'generated')
        shutil.copy(__file__, 'generated')",
    );
    env.write("templates/readme", "");

    env.assert_succeeds(&format!("{TEST} -- python3 -m unittest"));

    env.assert_prints("pytest-3 -q --collect-only", 0, "1 test collected");
}

#[test]
fn no_link_of_a_node_leads_out_of_a_result() {
    let env = require!(TestEnv::new());
    env.write(
        "node",
        "#!/bin/sh\nln -s /etc data; echo > state; exec splitbrain node echo",
    );

    for time in ["virtual", "real"] {
        env.assert_succeeds(&format!(
            "{TEST} -w echo --node-count 1 --time-limit 0.5 --rate 50 --time {time} --bin ./node"
        ));

        assert_eq!(kept_files(&env, "runs/latest"), "./nodes/n0/state.saved\n");
    }
}

#[test]
fn interrupted_run_leaves_no_copy_of_the_project() {
    let env = require!(TestEnv::new());
    env.write("app/test.sh", "echo > new; echo started; exec sleep 1000");

    for (signal, expected) in [
        (Signal::SIGINT, "./programs/new.saved\n"),
        (Signal::SIGKILL, ""),
    ] {
        // Without namespaces, a killed run would leave its program behind.
        if signal == Signal::SIGKILL {
            require!(support::host::full_sandbox());
        }
        let command = format!("exec {TEST} --time real --dir app --out {signal} -- sh test.sh");
        let mut run = env.command(&command).stdout(Stdio::null()).spawn().unwrap();
        let log = env.file_path(&format!("{signal}/nodes/test.stdout.log"));
        wait_until("the test", || log.metadata().is_ok_and(|log| log.len() > 0));

        kill(Pid::from_raw(run.id().cast_signed()), signal).unwrap();
        run.wait().unwrap();

        assert_eq!(kept_files(&env, signal.as_str()), expected);
    }
}
