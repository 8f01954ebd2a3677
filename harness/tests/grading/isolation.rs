//! Tests that neither classmates nor the host change a score, and that the course stays hidden.

use support::host::{self, Feature};
use support::require;

use super::course;
use super::homework::{ECHO, GRADE, add_hostile_build, assert_scores, set_up, use_judge};

/// Fails if it gets a lease on the module `helper`.
const TRY_LEASE: &str = "import contextlib, fcntl, helper, os
with contextlib.suppress(OSError):
    fcntl.fcntl(os.open(helper.__file__, 0), fcntl.F_SETLEASE, fcntl.F_WRLCK)
    raise SystemExit('leased')
";

/// Runs its arguments, and delays their first `open` of a module by two seconds.
const DELAY_OPEN: &str = "import fcntl, signal, subprocess, sys, threading
file = open('library/helper.py')
signal.signal(signal.SIGIO, lambda *_: threading.Timer(2, file.close).start())
fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_WRLCK)
subprocess.run(sys.argv[1:])
assert file.closed
";

#[test]
fn no_build_or_node_gets_a_lease() {
    let env = require!(set_up());
    env.write("library/helper.py", "");
    add_hostile_build(&env, TRY_LEASE);
    env.write("class/amy/node.py", &format!("{TRY_LEASE}{ECHO}"));

    for time in ["virtual", "real"] {
        let command = format!("PYTHONPATH=$PWD/library {GRADE} --time {time}");
        assert_scores(&env, &command, &[Some(10), Some(10)]);
    }
}

#[test]
fn open_that_the_host_delays_takes_no_virtual_time() {
    let env = require!(set_up()).with_path_dir("library");
    require!(host::exact_replay());
    env.write("library/helper.py", "");
    env.write("delay.py", DELAY_OPEN);
    let module = env.file_path("library/helper.py");
    env.write(
        "class/amy/node.py",
        &format!("open('{}')\n{ECHO}", module.display()),
    );

    let class = env
        .assert_exits(&format!("python3 delay.py {GRADE}"), 0)
        .json();

    let run = &class["submissions"][0]["grade"]["items"][0]["runs"][0];
    assert_eq!(run["verdict"], "valid", "{class:#}");
    assert_eq!(run["determinism"], "exact");
}

#[test]
fn build_script_does_not_expose_its_directory() {
    let env = require!(set_up());
    let script = env.file_path("build.sh").display().to_string();
    env.write(
        "build.sh",
        "#!/bin/sh\ncp ${0%/*}/solution.py main.py || true",
    );
    env.write("solution.py", "open('answer', 'w').write('secret')");

    use_judge(&env, &format!("build = ['{script}']"), "");
    assert_scores(&env, GRADE, &[Some(10), Some(0)]);

    use_judge(&env, "", "");
    assert_scores(
        &env,
        &format!("{GRADE} --build {script}"),
        &[Some(10), Some(0)],
    );
}

#[test]
fn judge_has_no_relative_search_path() {
    let env = require!(set_up());
    use_judge(
        &env,
        "",
        r#"test "$LD_LIBRARY_PATH,$RUBYLIB,$PERL5LIB" = /usr/lib,,"#,
    );
    env.write("class/eve/grep", "#!/bin/sh\n");

    let variables = "PATH=.:$PATH LD_LIBRARY_PATH=/usr/lib: RUBYLIB=lib PERL5LIB=.";
    assert_scores(
        &env,
        &format!("{variables} {GRADE} --env PERL5LIB"),
        &[Some(10), Some(0)],
    );
}

#[test]
fn toolchain_that_only_root_can_read_is_not_a_zero() {
    require!(host::root());
    require!(host::feature(Feature::LandlockForFiles));
    let env = require!(set_up())
        .with_container()
        .with_path_dir("private/venv/bin");
    env.assert_succeeds("python3 -m venv --without-pip private/venv && chmod 700 private");

    let notes = assert_scores(
        &env,
        &format!("without namespaces,landlock {GRADE}"),
        &[None],
    );
    assert!(notes.contains("chmod o+rX"), "{notes}");
    assert_scores(&env, &format!("without namespaces {GRADE}"), &[Some(10)]);
}

#[test]
fn root_who_cannot_change_users_needs_consent() {
    let env = require!(set_up()).with_container();
    let as_user = if host::is_root() {
        "setpriv --bounding-set -setuid"
    } else {
        ""
    };
    let grade = format!("{as_user} without namespaces,landlock splitbrain grade suite.toml");

    for subject in ["--all class", "--dir class/amy --gradescope r.json"] {
        env.assert_prints(
            &format!("{grade} {subject} --sandbox auto 2>&1"),
            78,
            "--sandbox partial",
        );
        env.assert_succeeds(&format!("{grade} {subject} --sandbox partial"));
    }
    env.assert_succeeds(&format!("{grade} --dir class/amy --sandbox auto"));
}

#[test]
fn submission_cannot_ask_for_a_private_directory_to_be_opened() {
    require!(host::root());
    let env = require!(set_up()).with_container();
    env.write("private/tool", "#!/bin/sh\n");
    env.write(
        "class/eve/node",
        &format!("#!{}\n", env.file_path("private/tool").display()),
    );
    env.assert_succeeds("chmod 700 private");

    let command = format!("PATH=/usr/bin:$PATH without namespaces,landlock {GRADE}");
    let notes = assert_scores(&env, &command, &[Some(10), Some(0)]);

    assert!(!notes.contains("o+rX"), "{notes}");
}

#[test]
fn submission_cannot_replace_the_checking_script() {
    let env = require!(course::set_up());
    let class = env.run_json("grade teacher-files/suite.toml --all teacher-files/class");
    assert_eq!(
        course::scores(&class),
        [("honest", 2), ("own-checker", 0), ("rewrites-checker", 0)]
    );
}
