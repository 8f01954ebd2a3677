//! Records a run, and replays it as another user in a copy of the checkout. The gate tries each
//! program on one other machine. At the nightly scale 5, there are more than 200 replays.

use std::path::Path;

use support::test_env::TestEnv;
use support::{Skip, binary, host, is_nightly, require, sample};

use super::programs::PROGRAMS;
use super::run::FAULT_RUN_FLAGS;

/// An imitation of another machine, on which a run is replayed.
struct Machine {
    /// The directory of the checkout.
    dir: &'static str,
    /// A prefix for its commands.
    prefix: &'static str,
    /// The value of `--sandbox`.
    sandbox: &'static str,
}

const MACHINES: [Machine; 5] = [
    Machine {
        dir: "$PWD/home/ada/code/projects/node/node",
        prefix: "$USER_4321 without mount",
        sandbox: "auto",
    },
    Machine {
        dir: "$TMPFS/a",
        prefix: "on-tmpfs $USER_4321 taskset -c 0",
        sandbox: "off",
    },
    Machine {
        dir: "$PWD/b c",
        prefix: "under-load $USER_4321",
        sandbox: "auto",
    },
    Machine {
        dir: "$TMPFS/d",
        prefix: "on-tmpfs without namespaces,landlock,pidfd-getfd",
        sandbox: "auto",
    },
    Machine {
        dir: "$PWD/e",
        prefix: "under-load",
        sandbox: "off",
    },
];

impl Machine {
    /// Returns a script that copies `ci` to this machine, hides the original, and replays its run.
    fn replay_script(&self, tmpfs: &Path) -> String {
        let Self {
            dir,
            prefix,
            sandbox,
        } = self;
        let tmpfs = tmpfs.display();
        format!(
            r#"TMPFS={tmpfs}
            dir="{dir}"
            test $(id -u) = 0 && USER_4321='setpriv --reuid=4321 --regid=4321 --clear-groups'

            rm -rf "$dir"
            mkdir -p "$dir/.git"
            cp -r ci/. "$dir"
            chmod -R a+rX $TMPFS "$dir"
            chmod a+w "$dir/runs"
            home=$(mktemp -d -p $PWD)
            chmod 777 $home

            mv ci away
            cd "$dir"
            umask 077
            HOME=$home PATH=$OLDPWD/tools:/usr/bin:/bin:/more JAVA_OPTS=-Da TZ=Asia/Tokyo \
                {prefix} splitbrain replay runs/1 --trust --sandbox {sandbox}
            status=$?

            cd -
            mv away ci
            exit $status"#
        )
    }
}

/// Creates the commands of [`MACHINES`]. The user and the mounts stay the same except for root.
fn set_up() -> Result<TestEnv, Skip> {
    let env = TestEnv::with_exact_replay()?.with_container();
    env.write(
        "tools/under-load",
        "#!/bin/sh\n(while sync .; do :; done) & trap \"kill $!\" EXIT; \"$@\"",
    );
    env.write(
        "tools/on-tmpfs",
        r#"#!/bin/sh
        unshare -m true || exec "$@"
        exec unshare -m sh -c 'for id in 0 4321; do
            install -d -o $id /tmp/splitbrain-$id
            mount -t tmpfs -o uid=$id,mode=700 none /tmp/splitbrain-$id
        done; exec "$@"' - "$@""#,
    );
    env.assert_succeeds(&format!("chmod 777 . && mkdir ci && cp {} tools", binary()));
    Ok(env)
}

/// Records `splitbrain test ARGS` in `ci`, and replays it on the machines. `turn` selects one of
/// them, and whether threads are explored.
fn assert_replays(env: &TestEnv, args: &str, turn: usize) {
    let tmpfs = tempfile::tempdir_in("/dev/shm").expect("a directory");

    for explore in sample::rotate(&["", "--explore=4"], turn) {
        let output = env.run_shell(&format!(
            "cd ci; PATH=$OLDPWD/tools:/usr/bin:/bin \
             splitbrain test --format json --seed 1 {explore} --out runs/1 {args}"
        ));
        let reason = format!("the server of {args} is missing");
        require!(Skip::unless(output.exit_code != Some(66), &reason));

        let verdict = output.json();
        // With several processors, Go's runtime spins on a thread that exploration has suspended.
        if !explore.is_empty() && args.contains("goroutines") && verdict["determinism"] == "virtual"
        {
            continue;
        }
        assert_eq!(verdict["replayable"], true, "{output}");
        assert!(verdict["stats"]["ops"]["ok"].as_u64() > Some(0), "{output}");
        env.assert_succeeds("test $(du -sk ci/runs | cut -f1) -lt 9765");

        for machine in sample::rotate(&MACHINES, turn) {
            // The shell comment identifies the run in the message of a failure.
            let replay = format!("{} # {explore} {args}", machine.replay_script(tmpfs.path()));
            env.assert_prints(&replay, 0, "The replay is identical:");
        }
    }
}

fn assert_language_replays(language: &str) {
    let max_programs = if is_nightly() { usize::MAX } else { 1 };
    let programs = PROGRAMS
        .iter()
        .enumerate()
        .filter(|(_, program)| program.language == language)
        .take(max_programs);

    for (index, program) in programs {
        let env = require!(set_up());
        let executable = require!(program.prepare(&env.file_path("ci"), false));

        // The other user may be unable to read this user's interpreters and build directory.
        let name = executable.bin.file_name().expect("a file");
        let mut bin = Path::new("/usr/bin").join(name);
        if !bin.exists() {
            bin = env.file_path("ci").join(name);
            std::fs::copy(&executable.bin, &bin).expect("a copy");
        }

        let args = format!(
            "{} --option=time_limit=2 --bin {} -- {}",
            FAULT_RUN_FLAGS.join(" "),
            bin.display(),
            executable.args.join(" ")
        );
        assert_replays(&env, &args, index + 1);
    }
}

#[test]
fn compiled_programs() {
    for language in sample::select(["Go", "C", "Rust"], 3) {
        assert_language_replays(language);
    }
}

#[test]
fn scripts() {
    for language in sample::select(["Python", "Node.js", "Ruby"], 2) {
        assert_language_replays(language);
    }
}

#[test]
#[ignore = "slow"]
fn java() {
    assert_language_replays("Java");
}

#[test]
fn observations_of_the_host() {
    let env = require!(set_up());
    env.write(
        "ci/world.py",
        include_str!("../fixtures/languages/python/world.py"),
    );

    for turn in 0..2 {
        assert_replays(
            &env,
            "-w echo --node-count 1 --time-limit 0.5 --bin python3 -- world.py",
            turn,
        );
    }
}

#[test]
fn random_output_of_prepare() {
    let env = require!(set_up());
    env.write(
        "ci/node.py",
        include_str!("../fixtures/nodes/echo_after.py"),
    );
    let scenario = r#"
        scenario = { name = "s", workload = "echo" }
        options = { node_count = 1, time_limit = 1 }
        prepare = [{ command = ["sh", "-c", "(od -N8 /dev/urandom; date +%N; echo $$; pwd) >id"] }]
    "#;
    env.write("ci/s.toml", scenario);

    assert_replays(
        &env,
        r#"s.toml --bin python3 -- node.py 'os.environ["PATH"] = open("id").read()'"#,
        0,
    );
}

#[test]
fn redis() {
    let env = require!(set_up());

    assert_replays(&env, "redis-sentinel", 0);
}

#[test]
fn server_runs_without_root() {
    let env = require!(set_up());
    require!(host::program("redis-server"));
    let script = "
        test $(id -u) = 0 && user='setpriv --reuid=4321 --regid=4321 --clear-groups'
        chmod 777 ci && cd ci
        HOME=$PWD PATH=$OLDPWD/tools:/usr/bin:/bin $user splitbrain test redis-sentinel --seed 1";

    env.assert_prints(script, 1, "FAIL: Lost element");
}

#[test]
#[ignore = "needs PostgreSQL and ZooKeeper: run `make nightly JOB=servers`"]
fn other_servers() {
    let scenarios = [
        "postgres-async-commit",
        "etcd-stale-reads",
        "zookeeper-stale-reads",
    ];

    for (turn, scenario) in scenarios.into_iter().enumerate() {
        let env = require!(set_up());
        assert_replays(&env, scenario, turn);
    }
}

/// Stock runners have neither namespaces nor a Landlock that covers sockets.
#[test]
fn weak_sandbox_permits_only_own_unix_sockets() {
    let env = require!(set_up());
    let _service = std::os::unix::net::UnixListener::bind(env.file_path("service")).unwrap();
    env.write("node.py", include_str!("../fixtures/nodes/echo_after.py"));
    let code = "from socket import *; own = create_server('own', family=AF_UNIX); \
        assert [socket(AF_UNIX).connect_ex(path) for path in ('own', '$PWD/service')] == [0, 111]";
    let test = "without namespaces,landlock splitbrain test -w echo --time-limit 1 --seed 1";

    env.assert_prints(
        &format!("{test} --bin node.py -- \"{code}\""),
        0,
        "PASS: all",
    );
}
