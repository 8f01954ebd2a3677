//! Tests the behavior of the kernel and of the clock on which ordinary tests rely.

use support::test_env::TestEnv;
use support::{Skip, require};

use super::{TEST, write_go_module};

const KERNEL: &str = include_str!("../fixtures/commands/kernel.py");

#[test]
fn files_and_sockets_behave_as_on_linux() {
    let env = require!(TestEnv::new());
    env.write("kernel.py", KERNEL);

    env.assert_prints(
        &format!("{TEST} -- python3 kernel.py Files Writes Loopback Pipes Locks Watches Children"),
        0,
        "PASS: 18 tests passed ...",
    );
    env.assert_succeeds(&format!("{TEST} -- python3 kernel.py Urgent Runtimes"));
    env.assert_succeeds(&format!("{TEST} -- sh -c 'test $(date +%F) = 2027-01-01'"));
}

#[test]
fn random_socket_calls_have_the_results_of_the_kernel() {
    let env = require!(TestEnv::new());
    env.write(
        "calls.py",
        include_str!("../fixtures/commands/socket_calls.py"),
    );
    let count = if support::is_nightly() { 5000 } else { 300 };

    env.assert_succeeds(&format!("python3 calls.py record linux.json {count}"));
    let output = env.run_shell(&format!("{TEST} -- python3 calls.py compare linux.json"));
    let differences = env.stdout("cat runs/latest/nodes/test.stdout.log");
    assert_eq!(
        differences.trim(),
        format!("0 of {count} sequences differ"),
        "{output}"
    );
}

#[test]
fn refusal_excuses_only_the_test_that_met_it() {
    let env = require!(TestEnv::new());
    env.write(
        "test_two.py",
        "import fcntl, os, unittest
class Two(unittest.TestCase):
    def test_refused(self):
        fcntl.fcntl(os.open('.', os.O_RDONLY), fcntl.F_NOTIFY, fcntl.DN_CREATE)
    @unittest.expectedFailure
    def test_coping(self):
        self.test_refused()
    def test_wrong(self):
        self.assertEqual(1, 2)",
    );

    let run = |tests| format!("{TEST} -- python3 -m unittest {tests}");
    env.assert_prints(&run("-k refused"), 3, "UNKNOWN: ... EINVAL ...");
    env.assert_prints(&run("-k coping -k wrong"), 1, "FAIL: ...test_wrong ...");
    env.assert_exits(&run("-k refused -k wrong"), 1);
}

#[test]
fn modes_apply_even_if_root_runs_the_tests() {
    require!(support::host::full_sandbox());
    let env = require!(TestEnv::new());
    env.write("kernel.py", KERNEL);

    env.assert_succeeds(&format!("{TEST} -- python3 kernel.py Permissions"));
}

#[test]
fn failure_without_a_pseudo_terminal_is_unknown() {
    require!(support::host::full_sandbox());
    let env = require!(TestEnv::new());

    env.assert_prints(
        &format!("{TEST} -- python3 -c 'import os; os.openpty()'"),
        3,
        "UNKNOWN: ... pseudo-terminal...",
    );
}

#[test]
fn programs_in_their_own_directories_have_ordinary_files_too() {
    require!(support::host::full_sandbox());
    let env = require!(TestEnv::new());
    env.write("kernel.py", KERNEL);
    env.write(
        "s.toml",
        "scenario.name = 's'
        process = [{ name = 't', phase = 'test', command = ['python3', 'kernel.py', 'Files'] }]",
    );

    env.assert_succeeds(&format!("{TEST} s.toml"));
}

#[test]
fn grade_names_a_loop_that_never_sleeps() {
    let env = require!(TestEnv::with_tools(&["go"]));
    write_go_module(&env, "");
    env.write(
        "counter/counter_test.go",
        "package counter; import (`testing`; `time`)
        var spins int
        func TestSelect(t *testing.T) {
            inbox := make(chan int)
            time.AfterFunc(time.Millisecond, func() { close(inbox) })
            for { select { case <-inbox: return; default: spins++ } }
        }",
    );
    env.write(
        "s.toml",
        "suite = { name = 's', title = 't' }
        item = [{ id = 'a', kind = 'run', command = ['go', 'test', './...'] }]",
    );

    let grade = env.run_json("grade s.toml --dir .");

    assert!(
        grade["items"][0]["note"]
            .to_string()
            .contains("ran in a loop"),
        "{grade:#}"
    );
}

#[test]
fn failure_after_a_32_bit_program_is_unknown() {
    let env = require!(TestEnv::new());
    let source = include_str!("../../vtime/src/arch/x86_64/exit_32_bit.S");
    env.write("exit.S", source);
    let natively = env.run_shell("cc -m32 -nostdlib -static -o exit exit.S && ./exit");
    require!(Skip::unless(
        natively.is_success(),
        "it needs 32-bit x86 programs"
    ));

    env.assert_prints(&format!("{TEST} -- sh -c './exit || exit 1'"), 3, "32-bit");
}
