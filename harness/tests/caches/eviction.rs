//! Tests that the caches stay bounded, and keep what a command is using.

use std::fs;
use std::path::PathBuf;

use support::proc::{poll_until, wait_until};
use support::require;
use support::test_env::TestEnv;

use crate::grading::submissions::ECHO;

const ECHO_SUITE: &str = "suite = { name = 's', title = 'S' }
item = [{ id = 'echo', points = 1, kind = 'run', workload = 'echo', time_limit = 1 }]";

/// Defines `edit N`, which changes and tests a project, and `copies`, which counts its builds.
const PROJECT: &str = r#"set -e
mkdir -p project; cd project
edit() { echo $1 > data; splitbrain test --seed 1 ${2:-s.toml} >&2; }
copies() { find $XDG_CACHE_HOME -name data | wc -l; }
"#;

/// Returns a project whose build is `true`, and whose test is the shell script `test`.
fn set_up(test: &str) -> Result<TestEnv, support::Skip> {
    let env = TestEnv::new()?.with_own_cache();
    let scenario = format!(
        "scenario.name = 's'
[[process]]
name = 'job'
phase = 'test'
dir = '.'
build = ['true']
command = ['sh', '-c', '{test}']"
    );
    env.write("project/s.toml", &scenario);
    Ok(env)
}

#[test]
fn edit_replaces_the_build_of_a_test_command() {
    let env = require!(set_up("true")).with_path_dir("tools");
    // A real Go would have to fill the empty cache first.
    env.write("tools/go", "#!/bin/sh\nexit 1");
    let script = "for n in 1 2 3; do
        edit $n '-- go test' || find $XDG_CACHE_HOME -name test.build.stderr.log | wc -l
    done; copies";

    let counts = env.stdout(&format!("{PROJECT}{script}"));

    assert_eq!(counts, "1\n1\n1\n0\n");
}

#[test]
fn prune_covers_the_caches() {
    let env = require!(set_up("true"));
    let script = "edit 1; edit 2; edit 3
        splitbrain prune --keep 0 --dry-run >&2; copies
        splitbrain prune --older-than 1h >&2; copies
        splitbrain prune --keep 1 >&2; find $XDG_CACHE_HOME -name data -exec cat {} +
        splitbrain list runs >&2; splitbrain prune --max-size 0 >&2
        find $XDG_CACHE_HOME -type f ! -name .trimmed";

    assert_eq!(env.stdout(&format!("{PROJECT}{script}")), "3\n3\n3\n");
}

#[test]
fn command_trims_a_full_cache() {
    let env = require!(set_up("true"));
    let script = "edit 1; cd $XDG_CACHE_HOME/splitbrain/programs
        echo -n 6000000000 > $(ls *.use); rm .trimmed; cd - >&2
        edit 2; find $XDG_CACHE_HOME -name data -exec cat {} +";

    assert_eq!(env.stdout(&format!("{PROJECT}{script}")), "2\n");
}

#[test]
fn prune_keeps_the_build_of_a_running_command() {
    let env = require!(set_up("echo started; sleep 600"));
    let start =
        format!("{PROJECT}echo > data; exec splitbrain test s.toml --time real --out ../out");
    let mut run = env.command(&start).spawn().unwrap();
    wait_until("the test has started", || {
        let log = env.file_path("out/nodes/job.stdout.log");
        log.metadata().is_ok_and(|log| log.len() > 0)
    });

    let prune = format!("{PROJECT}splitbrain prune --max-size 0 >&2; copies");
    let during_run = env.run_shell(&prune).stdout;
    env.assert_succeeds(&format!("kill {}", run.id()));
    run.wait().unwrap();

    assert_eq!(during_run, "1\n");
    assert_eq!(env.stdout(&prune), "0\n");
}

#[test]
fn prune_keeps_the_workspace_of_a_class() {
    let env = require!(TestEnv::new()).with_own_cache();
    env.write("class/ada/node.py", ECHO);
    env.write("suite.toml", ECHO_SUITE);
    let build = "touch prune-me; until [ -e pruned ]; do sleep 0.05; done; cp node.py built.py";
    let grade = format!(
        "exec splitbrain grade suite.toml --all class --out out --csv points.csv \
         --build '{build}' --program built.py"
    );
    let mut grade = env.command(&grade).spawn().unwrap();
    // A submission with a user of its own is built outside the caches.
    let find_marker = "find $XDG_CACHE_HOME /var/cache/splitbrain/users -name prune-me";
    let marker = poll_until("the build has started", || {
        let markers = env.run_shell(find_marker).stdout;
        markers.lines().next().map(PathBuf::from)
    });

    env.assert_succeeds("splitbrain prune --max-size 0");
    let is_kept = fs::write(marker.with_file_name("pruned"), "").is_ok();
    if !is_kept {
        grade.kill().unwrap();
    }
    grade.wait().unwrap();

    assert!(is_kept);
    env.assert_succeeds("grep '^ada,1,1' points.csv");
}

/// The recorded runs of a custom build name its copy in the cache.
#[test]
fn prune_keeps_a_build_that_is_named_by_its_path() {
    let env = require!(TestEnv::new()).with_own_cache();
    env.write("node.sh", "#!/bin/sh\necho started >&2; exec sleep 600");
    let start = "build=$XDG_CACHE_HOME/splitbrain/programs/build
        mkdir -p $build; cp node.sh $build
        exec splitbrain test -w echo --bin $build/node.sh --seed 1 --time real \
            --init-timeout 600000 --out out";
    let mut run = env.command(start).spawn().unwrap();
    wait_until("the node has started", || {
        let log = env.file_path("out/nodes/n0.stderr.log");
        log.metadata().is_ok_and(|log| log.len() > 0)
    });

    let prune = "splitbrain prune --max-size 0 >&2; find $XDG_CACHE_HOME -name node.sh | wc -l";
    let during_run = env.run_shell(prune).stdout;
    env.assert_succeeds(&format!("kill {}", run.id()));
    run.wait().unwrap();

    assert_eq!(during_run, "1\n");
    assert_eq!(env.stdout(prune), "0\n");
}
