//! Records a run, and replays it as another user in a copy of the checkout. The gate tries each
//! program on one other machine. With `SPLITBRAIN_NIGHTLY`, there are more than 200 replays.

use std::path::Path;

use support::test_env::TestEnv;
use support::{binary, is_nightly, skip};

use super::programs::PROGRAMS;
use super::run::FAULT_RUN_FLAGS;

/// The directory of the checkout on each machine, a prefix for its commands, and its `--sandbox`.
const MACHINES: [(&str, &str, &str); 5] = [
    (
        "$PWD/home/ada/code/projects/node/node",
        "$USER_4321 without mount",
        "auto",
    ),
    ("$TMPFS/a", "on-tmpfs $USER_4321 taskset -c 0", "off"),
    ("$PWD/b c", "under-load $USER_4321", "auto"),
    (
        "$TMPFS/d",
        "on-tmpfs without namespaces,landlock,pidfd-getfd",
        "auto",
    ),
    ("$PWD/e", "under-load", "off"),
];

/// Creates the commands of [`MACHINES`]. The user and the mounts stay the same except for root.
fn machine() -> Option<TestEnv> {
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
            mount -t tmpfs -o uid=$id none /tmp/splitbrain-$id
        done; exec "$@"' - "$@""#,
    );
    env.assert_succeeds(&format!("chmod 777 . && mkdir ci && cp {} tools", binary()));
    Some(env)
}

/// Records `splitbrain test ARGS` in `ci`, and replays it on the machines. `sample` selects one of
/// them, and whether threads are explored.
fn assert_replays(env: &TestEnv, args: &str, sample: usize) {
    let is_chosen = |index: usize, count: usize| is_nightly() || index == sample % count;
    let tmpfs = tempfile::tempdir_in("/dev/shm").expect("a directory");
    for (_, explore) in (0..)
        .zip(["", "--explore=4"])
        .filter(|it| is_chosen(it.0, 2))
    {
        let recorded = env.run_shell(&format!(
            "cd ci; PATH=$OLDPWD/tools:/usr/bin:/bin splitbrain test --format json --seed 1 {explore} --out runs/1 {args}"
        ));
        if recorded.exit_code == Some(66) {
            return skip::report(&format!("the server of {args} is missing"));
        }
        let verdict = recorded.json();
        // With several processors, Go's runtime spins on a thread that exploration has suspended.
        if !explore.is_empty() && args.contains("goroutines") && verdict["level"] == "virtual" {
            continue;
        }
        assert!(
            verdict["replayable"] == true && verdict["stats"]["ops"]["ok"].as_u64() > Some(0),
            "{recorded}"
        );
        env.assert_succeeds("test $(du -sk ci/runs | cut -f1) -lt 9765");
        for (_, (dir, prefix, sandbox)) in (0..)
            .zip(MACHINES)
            .filter(|it| is_chosen(it.0, MACHINES.len()))
        {
            let replay = format!(
                r#"TMPFS={}; dir="{dir}"; rm -rf "$dir"; mkdir -p "$dir/.git"; cp -r ci/. "$dir"
                test $(id -u) = 0 && USER_4321='setpriv --reuid=4321 --regid=4321 --clear-groups'
                chmod -R a+rX $TMPFS "$dir"; chmod a+w "$dir/runs"; home=$(mktemp -d -p $PWD)
                chmod 777 $home; mv ci away; cd "$dir"; umask 077
                HOME=$home PATH=$OLDPWD/tools:/usr/bin:/bin:/more JAVA_OPTS=-Da TZ=Asia/Tokyo \
                    {prefix} splitbrain replay runs/1 --trust --sandbox {sandbox}
                status=$?; cd -; mv away ci; exit $status # {explore} {args}"#,
                tmpfs.path().display()
            );
            env.assert_prints(&replay, 0, "The replay is identical:");
        }
    }
}

fn assert_language_replays(language: &str) {
    let programs = PROGRAMS
        .iter()
        .enumerate()
        .filter(|it| it.1.language == language);
    for (index, program) in programs.take(if is_nightly() { usize::MAX } else { 1 }) {
        let Some(env) = machine() else { return };
        let built = match program.prepare(&env.file_path("ci"), false) {
            Ok(built) => built,
            Err(reason) => return skip::report(&reason),
        };
        // The other user may be unable to read this user's interpreters and build directory.
        let name = built.bin.file_name().expect("a file");
        let mut bin = Path::new("/usr/bin").join(name);
        if !bin.exists() {
            bin = env.file_path("ci").join(name);
            std::fs::copy(&built.bin, &bin).expect("a copy");
        }
        let (flags, args) = (FAULT_RUN_FLAGS.join(" "), built.args.join(" "));
        assert_replays(
            &env,
            &format!(
                "{flags} --option=time_limit=3 --bin {} -- {args}",
                bin.display()
            ),
            index + 1,
        );
    }
}

#[test]
fn compiled_programs() {
    ["C", "Rust", "Go"]
        .into_iter()
        .for_each(assert_language_replays);
}

#[test]
fn scripts() {
    ["Python", "Node.js", "Ruby"]
        .into_iter()
        .for_each(assert_language_replays);
}

#[test]
#[ignore = "slow"]
fn java() {
    assert_language_replays("Java");
}

#[test]
fn observations_of_the_host() {
    let Some(env) = machine() else { return };
    env.write(
        "ci/world.py",
        include_str!("../fixtures/languages/python/world.py"),
    );
    for sample in 0..2 {
        assert_replays(
            &env,
            "-w echo --node-count 1 --time-limit 0.5 --bin python3 -- world.py",
            sample,
        );
    }
}

#[test]
fn random_output_of_prepare() {
    let Some(env) = machine() else { return };
    env.write(
        "ci/node.py",
        include_str!("../fixtures/nodes/echo_after.py"),
    );
    env.write("ci/s.toml", r#"scenario = { name = "s", workload = "echo" }
        options = { node_count = 1, time_limit = 1 }
        prepare = [{ command = ["sh", "-c", "(od -N8 /dev/urandom; date +%N; echo $$; pwd) >id"] }]"#);
    assert_replays(
        &env,
        r#"s.toml --bin python3 -- node.py 'os.environ["PATH"] = open("id").read()'"#,
        0,
    );
}

#[test]
fn redis() {
    machine().inspect(|env| assert_replays(env, "redis-sentinel", 0));
}

#[test]
#[ignore = "needs PostgreSQL and ZooKeeper: run `make nightly JOB=servers`"]
fn other_servers() {
    for (sample, name) in (0..).zip([
        "postgres-async-commit",
        "etcd-stale-reads",
        "zookeeper-stale-reads",
    ]) {
        machine().inspect(|env| assert_replays(env, name, sample));
    }
}

/// Stock runners have neither namespaces nor a Landlock that covers sockets.
#[test]
fn weak_sandbox_permits_only_own_unix_sockets() {
    let Some(env) = machine() else { return };
    let _service = std::os::unix::net::UnixListener::bind(env.file_path("service")).unwrap();
    env.write("node.py", include_str!("../fixtures/nodes/echo_after.py"));
    let code = "from socket import *; own = create_server('own', family=AF_UNIX); \
        assert [socket(AF_UNIX).connect_ex(it) for it in ('own', '$PWD/service')] == [0, 111]";
    let test = "without namespaces,landlock splitbrain test -w echo --time-limit 1 --seed 1";
    env.assert_prints(
        &format!("{test} --bin node.py -- \"{code}\""),
        0,
        "PASS: all",
    );
}
