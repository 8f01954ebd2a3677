//! Tests that editing any input defeats every cache, and that nothing else does.

mod eviction;

use support::test_env::TestEnv;
use support::{require, sample};

/// A command that reuses earlier results.
struct Cache {
    /// Runs in `project`, and prints the key of the result.
    command: &'static str,
    /// The files that the result depends on, in addition to [`COMMON_INPUTS`].
    inputs: &'static [&'static str],
}

/// Files of `PATH`, `PYTHONPATH` and `--sandbox-read`.
const COMMON_INPUTS: [&str; 3] = ["../bin/tool", "../modules/data", "../readable/data"];

const CACHES: [Cache; 6] = [
    Cache {
        command: "plan_hash of-scenario.toml",
        inputs: &[
            "job.sh",
            "data",
            "venv/data",
            "target/debug/data",
            "../linked/data",
            "job.toml",
            "of-scenario.toml",
        ],
    },
    Cache {
        command: "plan_hash of-program.toml",
        inputs: &[
            "../node/main",
            "../node/data",
            "../argument/data",
            "../model/main",
            "../model/data",
        ],
    },
    Cache {
        command: "sb test prepare.toml; builds",
        inputs: &["job.sh", "data", "venv/data", "../linked/data"],
    },
    Cache {
        command: "sb test build.toml; builds",
        inputs: &[
            "job.sh",
            "data",
            "venv/data",
            "target/debug/data",
            "../linked/data",
        ],
    },
    Cache {
        command: "sb grade suite.toml --bin ../class/ada --build \"$TOP/builder/main tool\"
                  builds",
        inputs: &[
            "../class/ada/main.sh",
            "../class/ada/data",
            "../builder/main",
            "../builder/data",
        ],
    },
    Cache {
        command: "sb grade suite.toml --all ../class --out graded \
                  --build \"$TOP/builder/main tool\" -- ../argument/data
                  grep inputs_hash graded/submissions/ada/grade.json",
        inputs: &[
            "../class/ada/main.sh",
            "../class/ada/data",
            "../argument/data",
            "../builder/data",
            "../model/main",
            "../model/data",
        ],
    },
];

/// Edits of the file `$F`, whose last line is `# a`.
const FILE_EDITS: [&str; 4] = [
    "echo '# b' >> $F",
    "cp -p $F ../old; sed 's/# a/# b/' ../old > $F; touch -r ../old $F",
    "sed 's/# a/# b/' $F > ../new; chmod 755 ../new; touch -r $F ../new; mv ../new $F",
    "chmod u-w $F",
];

/// Edits that would keep a program from starting.
const DATA_EDITS: [&str; 3] = ["rm $F", "mv $F $F.2", "ln -sf nowhere $F"];

/// Edits of the inputs that are not files of the project.
const OTHER_EDITS: [&str; 4] = [
    "export MODE=2",
    "export JAVA_OPTS=-Da",
    "FLAGS='--disk-limit 100'",
    "cp $(which splitbrain) ../bin; echo >> ../bin/splitbrain; hash -r",
];

/// Runs `script` in a new copy of the fixture, and returns its output.
fn run_in_project(env: &TestEnv, script: &str) -> String {
    env.stdout(&format!(". $FIXTURES/caches.sh\n{script}"))
}

fn edits_of(cache: &Cache) -> Vec<String> {
    let mut edits = Vec::from(OTHER_EDITS.map(str::to_owned));
    for input in cache.inputs.iter().chain(&COMMON_INPUTS) {
        edits.extend(FILE_EDITS.map(|edit| edit.replace("$F", input)));
        if input.ends_with("data") {
            edits.extend(DATA_EDITS.map(|edit| edit.replace("$F", input)));
        }
    }
    edits
}

#[test]
fn editing_any_input_defeats_every_cache() {
    let mut cases = Vec::new();
    for cache in &CACHES {
        cases.extend(
            edits_of(cache)
                .into_iter()
                .map(|edit| (cache.command, edit)),
        );
    }

    for (command, edit) in sample::select(cases, 37) {
        let env = require!(TestEnv::new());
        let script = format!("{command}; touch data; {command}; {edit}; {command}");
        let output = run_in_project(&env, &script);

        let keys: Vec<_> = output.lines().collect();
        assert_eq!(keys.len(), 3, "{script}");
        assert_eq!(keys[0], keys[1], "{script}");
        assert_ne!(keys[1], keys[2], "{script}");
    }
}

#[test]
fn campaign_is_not_resumed_with_a_broken_program() {
    let env = require!(TestEnv::new());
    let script = "run() { sb campaign of-scenario.toml --out results; echo $?; }
        run; run; echo 'exit 1' > job.sh; run";

    assert_eq!(run_in_project(&env, script), "0\n0\n65\n");
}

#[test]
fn preparation_and_replay_notice_an_edited_file() {
    let env = require!(TestEnv::new());
    let script = "sb test prepare.toml --out runs/1; echo $?
        echo broken > data; sb test prepare.toml; echo $?
        splitbrain replay runs/1 | grep -c 'source file changed: data'";

    assert_eq!(run_in_project(&env, script), "0\n1\n1\n");
}

#[test]
fn shards_merge_despite_their_outputs_and_locations() {
    let env = require!(TestEnv::new());
    let script = "set -e
        (umask 077; cp -R $TOP $TOP/../clone)
        shard() {
            splitbrain campaign of-scenario.toml --shard $1/3 --out shards/$1 \
                --junit $1.xml --events $1.jsonl > $1.out 2> $1.err
        }
        shard 1; shard 1
        # Without creation times, only the outputs of the same command are recognized.
        test $(stat -c %W data) -gt 0 || rm 1.*
        shard 2; plan_hash of-program.toml
        cd $TOP/../clone/project; shard 3; plan_hash of-program.toml
        splitbrain campaign --merge shards/3 $TOP/project/shards/* >&2";

    let output = run_in_project(&env, script);

    let hashes: Vec<_> = output.lines().collect();
    assert_eq!(hashes[0], hashes[1]);
}

#[test]
fn edited_submission_keeps_the_other_grades() {
    let env = require!(TestEnv::new());
    // The argument makes the directory that contains the class an input.
    let script = "mv ../class .; cp -R class/ada class/bob
        run() { sb grade suite.toml --all class --out graded --csv grades.csv -- data; }
        run; echo >> class/bob/data; run; cat log";

    let output = run_in_project(&env, script);

    assert!(output.contains("1 grade unchanged, 1 to do"), "{output}");
}

/// In the home directory, the sandbox shows a program only the files with its own extension.
#[test]
fn program_in_the_home_directory_depends_on_its_modules() {
    let env = require!(TestEnv::new());
    env.write("home/node.sh", "#!/bin/sh\nexec splitbrain node echo");
    env.write(
        "c.toml",
        "campaign = { name = 'c', seeds = 1, vary = false }
        program = [{ name = 'p', bin = 'home/node.sh' }]
        run = [{ workload = 'echo', node_count = 1, time_limit = 0.5 }]",
    );
    let hash_after = |edit: &str| {
        let campaign = "HOME=$PWD/home splitbrain campaign c.toml --seed 1 --format json";
        env.assert_exits(&format!("{edit}; {campaign}"), 0).json()["plan_hash"].clone()
    };

    let original = hash_after("chmod +x home/node.sh");

    assert_eq!(hash_after("echo 1 > home/notes.txt"), original);
    assert_ne!(hash_after("echo 1 > home/library.sh"), original);
}
