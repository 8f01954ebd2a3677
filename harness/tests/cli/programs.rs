//! Tests that every command accepts sources, directories and archives as programs.

use support::test_env::TestEnv;
use support::{Skip, require};

use crate::grading::submissions::ECHO;

const TEST: &str = "test -w unique-ids --node-count 2 --rate 20 --time-limit 1 --seed 1";

/// Returns an environment with a C node in `ids/`.
fn c_env() -> Result<TestEnv, Skip> {
    let env = TestEnv::with_tools(&["cc"])?;
    env.assert_succeeds("mkdir ids; cp $FIXTURES/class/node.c ids");
    Ok(env)
}

#[test]
fn bin_accepts_source_directory_and_archive() {
    let env = require!(c_env());
    env.write("ids/other.c", "int main() { this program is broken }");
    env.assert_succeeds("mkdir hw; cp ids/node.c hw; tar czf hw.tgz hw");

    for bin in ["ids/node.c", "hw", "hw.tgz"] {
        let run = env.run_json(&format!("{TEST} --bin {bin}"));
        assert_eq!(run["verdict"], "valid", "{bin}");
        let recorded_bin = run["bin"][0].as_str().expect("a path");
        assert!(recorded_bin.ends_with(bin), "{recorded_bin}");
        env.assert_prints("splitbrain replay", 0, "The replay is identical");
    }

    env.assert_exits(&format!("splitbrain {TEST} --bin ids/other.c"), 1);
    env.assert_exits(&format!("splitbrain {TEST} --bin ids"), 3);
    assert_eq!(env.stdout("find ids hw -type f | wc -l"), "3\n");
}

#[test]
fn replay_builds_the_edited_source() {
    let env = require!(c_env());
    env.assert_succeeds("sed -i 's/; count++/; count += 0/' ids/node.c");
    let run = env.run_json(&format!("{TEST} --out failed --bin ids/node.c"));
    assert_eq!(run["verdict"], "invalid");

    env.assert_succeeds("sed -i 's/count += 0/count++/' ids/node.c");
    env.assert_succeeds("splitbrain replay failed");
}

#[test]
fn script_needs_no_shebang_or_permission() {
    let env = require!(TestEnv::new());
    let with_crlf = format!("#!/usr/bin/env python3\n{ECHO}").replace('\n', "\r\n");
    env.write("a.py", &with_crlf);
    env.write("b.py", ECHO);
    env.assert_succeeds("chmod -x b.py");

    for bin in ["./a.py", "b.py"] {
        let run = env.run_json(&format!(
            "test -w echo --time-limit 1 --node-count 1 --seed 1 --bin {bin}"
        ));
        assert_eq!(run["verdict"], "valid", "{bin}");
    }
}

#[test]
fn campaign_and_suite_items_build_their_programs() {
    let env = require!(c_env());
    let run = "workload = 'unique-ids', node_count = 2, rate = 20, time_limit = 1";
    let campaign = format!(
        "campaign = {{ name = 'c', seeds = 2 }}\n\
         program = [{{ name = 'p', bin = 'ids' }}]\n\
         run = [{{ {run} }}]"
    );
    let suite = format!(
        "suite = {{ name = 's', title = 't' }}\n\
         item = [{{ id = 'a', kind = 'run', program = 'node.c', {run} }}]"
    );
    env.write("c.toml", &campaign);
    env.write("s.toml", &suite);

    let matrix = env.run_json("campaign c.toml");
    let grade = env.run_json("grade s.toml --dir ids");

    assert_eq!(matrix["cells"][0]["verdict"], "valid");
    assert_eq!(grade["verdict"], "valid");
}
