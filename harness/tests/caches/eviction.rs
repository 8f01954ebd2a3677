//! Tests that the caches stay bounded, and keep what a command is using.

use support::proc::wait_until;
use support::require;
use support::test_env::TestEnv;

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
