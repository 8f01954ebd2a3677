//! Checks that a failure of the machine is never a verdict, and that a node cannot fake one.

use std::fs;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::Value;
use support::proc::{find_pids_by_arg, poll_until};
use support::test_env::TestEnv;
use support::{CommandExt, host, require};
use vtime::HostFault;

use super::{attacker, limited_run, unprivileged_splitbrain};

fn assert_host_fault(document: &Value, fault: HostFault) {
    assert_eq!(document["verdict"], "unknown", "{document:#}");
    assert_eq!(
        document["stop_reason"]["kind"], "host-failure",
        "{document:#}"
    );
    let reason = document["stop_reason"]["message"]
        .as_str()
        .unwrap_or_default();
    assert!(reason.ends_with(&fault.to_string()), "{document:#}");
}

fn assert_kill_is_noticed(code: &str) {
    assert_signal_is_noticed(code, Signal::SIGKILL, HostFault::OutsideKill);
}

/// Runs a node, and sends `SIGCONT` and `signal` to its process that calls `offer()`.
fn assert_signal_is_noticed(code: &str, signal: Signal, fault: HostFault) {
    let code = format!("def offer(): libc.prctl(15, b'victim')\n{code}");
    let mut node = require!(attacker(&code));
    let marker = format!(
        "marker-{}",
        node.dir().file_name().expect("a name").display()
    );
    node.args.push(marker.clone());
    let run = limited_run(&node).flag("--time-limit", "100000").spawn();

    let is_victim =
        |pid: &u32| fs::read(format!("/proc/{pid}/comm")).is_ok_and(|name| name == b"victim\n");
    let pid = poll_until("the victim", || {
        find_pids_by_arg(&marker).into_iter().find(is_victim)
    });
    for signal in [Signal::SIGCONT, signal] {
        kill(Pid::from_raw(pid.cast_signed()), signal).expect("the victim exists");
    }

    assert_host_fault(&run.wait().document, fault);
}

#[test]
fn outside_signal_in_each_way_of_receiving_it() {
    let fault = HostFault::OutsideSignal(Signal::SIGTERM as i32);
    for code in [
        "offer()",
        "signal.signal(15, lambda *_: os._exit(1))\noffer()",
        "offer()\nwhile True: os.readlink('/proc/self/exe')",
        "
signal.pthread_sigmask(signal.SIG_BLOCK, [15])
offer()
def on(m):
    assert not signal.sigtimedwait([15], 0)
    echo(m)",
    ] {
        assert_signal_is_noticed(code, Signal::SIGTERM, fault);
    }
}

#[test]
fn outside_kill_of_a_node() {
    assert_kill_is_noticed("offer()");
}

#[test]
fn outside_kill_of_threads_during_injected_calls() {
    assert_kill_is_noticed(
        "
threading.Thread(target=signal.pause).start()
offer()
while True: os.readlink('/proc/self/exe')",
    );
}

#[test]
fn outside_kill_of_a_child_that_never_wakes() {
    assert_kill_is_noticed(
        "
import select
reader, writer = os.pipe()
if os.fork() == 0:
    offer()
    signal.pause()
os.close(writer)
def on(m):
    assert not select.select([reader], [], [], 0)[0]
    echo(m)",
    );
}

/// The ways in which a node can have one of its processes signaled, or a fork refused.
const SELF_INFLICTED: &[&str] = &[
    "os.fork() or os.kill(0, 15)",
    "
as_if_from_outside = struct.pack('i124x', 15)
rt_sigqueueinfo = {'x86_64': 129, 'aarch64': 138}[os.uname().machine]
libc.syscall(rt_sigqueueinfo, os.getpid(), 15, as_if_from_outside)",
    "
if os.fork() == 0:
    if os.fork() == 0:
        libc.prctl(1, 15)
        time.sleep(0.05)
    time.sleep(0.01)
    os._exit(0)",
    "
signal.signal(signal.SIGPIPE, signal.SIG_DFL)
reader, writer = os.pipe()
os.close(reader)
os.write(writer, b'x')",
    "os.kill(os.getpid(), 9)",
    "signal.pthread_kill(threading.get_ident(), 9)",
    "libc.sigqueue(os.getpid(), 9, 0)",
    "os.fork() or os.kill(os.getppid(), 9)",
    "
if os.fork() == 0:
    libc.prctl(1, 9)
    signal.pause()",
    "
reader, writer = os.pipe()
fcntl.fcntl(reader, fcntl.F_SETSIG, 9)
kernel_pid = os.readlink('self', dir_fd=os.open('/proc', os.O_PATH))
fcntl.fcntl(reader, fcntl.F_SETOWN, int(kernel_pid))
fcntl.fcntl(reader, fcntl.F_SETFL, os.O_ASYNC)
os.write(writer, b'x')",
    "
timer = ctypes.c_void_p()
libc.timer_create(0, struct.pack('qi52x', 0, 9), ctypes.byref(timer))
libc.timer_settime(timer, 0, struct.pack('4q', 0, 0, 0, 1), None)",
    "
resource.setrlimit(resource.RLIMIT_CPU, (0, 0))
sum(range(10**7))",
    "
resource.setrlimit(resource.RLIMIT_NPROC, (0, 0))
os.fork()",
];

#[test]
fn self_inflicted_failure_is_a_verdict() {
    for code in SELF_INFLICTED {
        let node = require!(attacker(&format!("{code}\ntime.sleep(0.1)\nos._exit(1)")));

        let outcome = limited_run(&node).output();

        outcome.assert_invalid();
        assert_ne!(
            outcome.document["stop_reason"]["kind"], "host-failure",
            "{code}"
        );
    }
}

#[test]
fn machine_without_free_processes() {
    require!(host::root());
    let env = require!(TestEnv::with_tools(&["setpriv", "prlimit"]));
    env.write(
        "app/node.sh",
        "#!/bin/sh\nfor i in $(seq 500); do sleep 9 & done",
    );
    // The limit counts all processes of a user, so no other test may have this one.
    let own_user = ["setpriv", "--reuid=4322", "--regid=4322", "--clear-groups"];
    let splitbrain = unprivileged_splitbrain(&env, &own_user, "--nproc=400");

    let command =
        format!("{splitbrain} test -w echo --bin app/node.sh --node-count 1 --format json");
    let output = env.command(&command).capture();

    assert_host_fault(&output.json(), HostFault::OutOfProcesses);
}

/// Runs its arguments with only 8 MiB left of the user's pipe quota. Empty pipes take no memory.
const HOLD_PIPES: &str = "import fcntl, os, subprocess, sys
pages = int(open('/proc/sys/fs/pipe-user-pages-soft').read())
for _ in range((pages * os.sysconf('SC_PAGESIZE') >> 20) - 8):
    fcntl.fcntl(os.pipe()[1], fcntl.F_SETPIPE_SZ, 1 << 20)
sys.exit(subprocess.call(sys.argv[1:]))";

/// Opens FIFOs without blocking, after it has resized another pipe.
const FIFO_NODE: &str = "#!/usr/bin/python3
import fcntl, os
fcntl.fcntl(os.pipe()[1], fcntl.F_SETPIPE_SZ, 4096)
for name in map(str, range(200)):
    os.mkfifo(name)
    os.open(name, os.O_RDWR)";

#[test]
fn user_without_pipe_quota() {
    require!(host::root());
    let env = require!(TestEnv::with_tools(&[
        "setpriv",
        "prlimit",
        "/usr/bin/python3"
    ]));
    env.write("hold.py", HOLD_PIPES);
    env.write("app/quiet.sh", "#!/bin/sh\nread -r line; read -r line");
    env.write(
        "app/pipes.py",
        "#!/usr/bin/python3\nimport os\nfor _ in range(200): os.pipe()",
    );
    env.write("app/fifos.py", FIFO_NODE);
    // The quota counts all pipes of a user, so no other test may have this one.
    let own_user = ["setpriv", "--reuid=4323", "--regid=4323", "--clear-groups"];
    let splitbrain = unprivileged_splitbrain(&env, &own_user, "/usr/bin/python3 hold.py");
    let run = |args: &str| {
        let command = format!("{splitbrain} test -w echo --format json {args}");
        env.command(&command).capture().json()
    };

    let within_quota = run("--bin app/quiet.sh --node-count 10");
    assert_eq!(within_quota["verdict"], "invalid", "{within_quota:#}");
    for args in [
        "--bin app/quiet.sh --node-count 50",
        "--bin app/pipes.py --node-count 1",
        "--bin app/fifos.py --node-count 1",
    ] {
        assert_host_fault(&run(args), HostFault::PipeQuota);
    }

    // Whichever of a run and its replay has lacked the quota, that is not a divergence.
    let with_quota = splitbrain.replace("/usr/bin/python3 hold.py", "");
    for (recorder, replayer, exit_code) in
        [(&with_quota, &splitbrain, 3), (&splitbrain, &with_quota, 1)]
    {
        let test = "test -w echo --bin app/pipes.py --node-count 1 --seed 1 --out run";
        env.run_shell(&format!("{recorder} {test}"));

        let replay = env.assert_exits(&format!("{replayer} replay run 2>&1"), exit_code);

        assert!(
            replay.stdout.contains("too many pipes"),
            "{}",
            replay.stdout
        );
        assert!(!replay.stdout.contains("diverged"), "{}", replay.stdout);
    }
}

#[test]
fn user_without_other_quotas() {
    require!(host::virtual_time());
    let env = require!(TestEnv::with_tools(&["unshare", "prlimit", "python3"]));
    require!(host::full_sandbox());
    // A node on stdin has fewer of its system calls trapped than a test command.
    let run = |limit: &str, code: &str, mode: &str| {
        let program = format!("import ctypes, resource\nlibc = ctypes.CDLL(None)\n{code}");
        env.write("app/test.py", &program);
        // The limits of a new user namespace affect no other test.
        let test = format!("splitbrain test --format json {mode} test.py");
        env.write("script", &format!("cd app\n{limit} {test}"));
        env.command("unshare -r sh script").capture().json()
    };
    let no_instances = "echo 0 >/proc/sys/user/max_inotify_instances;";

    for (limit, code, quota) in [
        (
            no_instances,
            "libc.inotify_init()",
            "the sysctl fs.inotify.max_user_instances",
        ),
        (
            "echo 0 >/proc/sys/user/max_inotify_watches;",
            "libc.inotify_add_watch(libc.inotify_init1(0), b'.', 2)",
            "the sysctl fs.inotify.max_user_watches",
        ),
        (
            "prlimit --msgqueue=0",
            "libc.mq_open(b'/splitbrain-quota', 0o102, 0o600, None)",
            "`ulimit -q`",
        ),
        (
            "prlimit --sigpending=9",
            "import signal\n\
             signal.pthread_sigmask(signal.SIG_BLOCK, [40])\n\
             for _ in range(10): signal.raise_signal(40)",
            "`ulimit -i`",
        ),
        (
            "",
            "import socket\n\
             resource.setrlimit(resource.RLIMIT_NOFILE, (20, 20))\n\
             sender, receiver = socket.socketpair()\n\
             for _ in range(2): socket.send_fds(sender, [b'x'], [0] * 30)",
            "`ulimit -n`, which also limits the descriptors in flight",
        ),
    ] {
        let as_node = "-w echo --node-count 1 --bin python3 --";
        assert_host_fault(&run(limit, code, as_node), HostFault::UserQuota(quota));
    }

    let own_limit = "resource.setrlimit(resource.RLIMIT_NOFILE, (3, 3))\n\
                     assert libc.inotify_init() == -1";
    let document = run("", own_limit, "-- python3");
    assert_eq!(document["verdict"], "valid", "{document:#}");
}
