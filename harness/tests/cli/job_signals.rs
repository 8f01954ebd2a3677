//! Tests that a signal from a job scheduler never becomes a result, whichever processes it reaches.

use std::fs;
use std::process::{Child, Stdio};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::Value;
use support::proc::{poll_until, process_state, wait_until};
use support::program::python_node;
use support::run::RunBuilder;
use support::test_env::TestEnv;
use support::{Skip, require};

const CAMPAIGN: &str = "campaign = { name = 'c', seeds = 1, shrink = false }
program = [{ name = 'right', bin = 'class/ada/node.py' }]
run = [{ workload = 'echo', node_count = 1, time_limit = 1, init_timeout = 600000 }]";

const SUITE: &str = r#"suite = { name = 's', title = 'S' }
[[item]]
id = 'init'
points = 1
kind = 'transcript'
timeout = '600s'
input = '{"src":"c0","dest":"n1","body":{"type":"init","msg_id":1}}'
output = '{"type":"init_ok"}'"#;

const GRADE_CLASS: &str = "grade suite.toml --all class --out out";

/// Returns a directory with a campaign, a suite and a class, whose program is `held.py`.
fn set_up() -> Result<TestEnv, Skip> {
    let env = TestEnv::new()?;
    env.write("campaign.toml", CAMPAIGN);
    env.write("suite.toml", SUITE);
    env.assert_succeeds("mkdir -p class/ada; cp $FIXTURES/nodes/held.py class/ada/node.py");
    Ok(env)
}

/// A running command of Splitbrain.
struct Job(Child);

impl Job {
    fn start(env: &TestEnv, args: &str) -> Self {
        let mut command = env.command(&format!("exec splitbrain {args}"));
        Self(command.stdout(Stdio::null()).spawn().expect("a shell"))
    }

    fn held_processes(&self) -> Vec<u32> {
        let mut pids = descendants(self.0.id());
        pids.retain(|pid| {
            fs::read(format!("/proc/{pid}/comm")).is_ok_and(|name| name == b"held\n")
        });
        pids
    }

    fn wait_for_held_process(&self) -> u32 {
        poll_until("a held process", || self.held_processes().pop())
    }

    /// Waits for a held process, and ends it with SIGTERM.
    fn terminate_held_process(&self) {
        let pid = self.wait_for_held_process();
        send(pid, Signal::SIGCONT);
        send(pid, Signal::SIGTERM);
        wait_until("its end", || !self.held_processes().contains(&pid));
    }

    /// Releases every process that is held from now on, and returns the exit code.
    fn finish(mut self) -> Option<i32> {
        poll_until("the end of the command", || {
            for pid in self.held_processes() {
                // The process may have exited.
                let _ = fs::write(format!("/proc/{pid}/cwd/go"), "");
            }
            let status = self.0.try_wait().expect("a child");
            status.map(|status| status.code())
        })
    }
}

fn descendants(pid: u32) -> Vec<u32> {
    let mut pids = Vec::new();
    let threads = fs::read_dir(format!("/proc/{pid}/task"));
    for thread in threads.into_iter().flatten().flatten() {
        let children = fs::read_to_string(thread.path().join("children")).unwrap_or_default();
        for child in children.split_whitespace().flat_map(str::parse) {
            pids.push(child);
            pids.extend(descendants(child));
        }
    }
    pids
}

fn tracer_of(pid: u32) -> u32 {
    let status = fs::read_to_string(format!("/proc/{pid}/status")).expect("a process");
    let mut lines = status.lines();
    let field = lines.find_map(|line| line.strip_prefix("TracerPid:"));
    let tracer = field.expect("a field").trim().parse().expect("a PID");
    assert_ne!(tracer, 0, "the process is not traced");
    tracer
}

fn send(pid: u32, signal: Signal) {
    kill(Pid::from_raw(pid.cast_signed()), signal).expect("the process exists");
}

#[test]
fn run_or_build_is_repeated_if_only_its_program_is_signaled() {
    let build = format!("{GRADE_CLASS} --build 'python3 node.py </dev/null' --program node.py");
    for args in ["campaign campaign.toml --out out", GRADE_CLASS, &build] {
        let env = require!(set_up());
        let job = Job::start(&env, args);

        job.terminate_held_process();

        assert_eq!(job.finish(), Some(0), "{args}");
    }
}

#[test]
fn submission_is_graded_again_if_only_its_worker_is_signaled() {
    let env = require!(set_up());
    let job = Job::start(&env, GRADE_CLASS);
    let node = job.wait_for_held_process();

    send(tracer_of(node), Signal::SIGTERM);
    wait_until("the end of the run", || process_state(node).is_none());

    assert_eq!(job.finish(), Some(0));
}

#[test]
fn resumed_campaign_repeats_a_failure_from_before_its_signal() {
    let env = require!(set_up());
    let args = "campaign campaign.toml --out out --time real";
    let mut job = Job::start(&env, args);
    job.terminate_held_process();
    // The failure is saved, and the worker checks whether it is flaky.
    job.wait_for_held_process();

    send(job.0.id(), Signal::SIGTERM);

    assert_eq!(job.0.wait().unwrap().code(), Some(143));
    assert_eq!(Job::start(&env, args).finish(), Some(0));
}

#[test]
fn signal_to_all_processes_interrupts_a_run_in_real_time() {
    let env = require!(set_up());
    let args = "test -w echo --bin class/ada/node.py --node-count 1 --seed 1 --time real \
                --init-timeout 600000 --out out";
    let job = Job::start(&env, args);
    let harness = job.0.id();
    let node = job.wait_for_held_process();

    // The harness finds the node dead at the moment at which it gets its own signal.
    send(harness, Signal::SIGSTOP);
    wait_until("the stop", || process_state(harness) == Some('T'));
    send(node, Signal::SIGTERM);
    wait_until("the end of the node", || {
        matches!(process_state(node), None | Some('Z'))
    });
    send(harness, Signal::SIGTERM);
    send(harness, Signal::SIGCONT);

    assert_eq!(job.finish(), Some(143));
    let verdict: Value = serde_json::from_str(&env.stdout("cat out/verdict.json")).unwrap();
    assert_eq!(verdict["verdict"], "unknown", "{verdict:#}");
    assert_eq!(verdict["stop_reason"]["kind"], "interrupt", "{verdict:#}");
    assert_eq!(verdict["may_share_signal"], true, "{verdict:#}");
}

#[test]
fn node_that_signals_its_own_group_fails_in_real_time() {
    let node = require!(python_node("def on(m): os.kill(0, signal.SIGTERM)"));

    let outcome = RunBuilder::echo(&node).flag("--time", "real").output();

    outcome.assert_invalid();
}
