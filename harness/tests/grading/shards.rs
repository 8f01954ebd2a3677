//! A class that is graded in parts.

use support::require;

use super::course::{list, scores, set_up, text};

const CLASS: &str = "grade teacher-files/suite.toml --all teacher-files/class --item beside";

#[test]
fn merged_shards_equal_the_whole_class() {
    let env = require!(set_up());
    env.run_json(&format!("{CLASS} --csv whole.csv"));
    let first = env.run_json(&format!("{CLASS} --shard 1/2 --out one"));
    assert_eq!(scores(&first), [("honest", 1), ("rewrites-checker", 0)]);
    env.assert_exits(
        &format!("CI_NODE_INDEX=2 CI_NODE_TOTAL=2 splitbrain {CLASS} --shard auto --out two"),
        1,
    );

    let partial = env.run_json("grade --merge one --out merged");
    let verdicts: Vec<_> = list(&partial["submissions"])
        .iter()
        .map(|submission| text(&submission["grade"]["verdict"]))
        .collect();
    assert_eq!(verdicts, ["valid", "unknown", "invalid"]);

    env.run_json("grade --merge two one two --out merged --csv merged.csv");
    env.assert_succeeds("cmp whole.csv merged.csv && rm -r one two");
    env.assert_succeeds("splitbrain replay merged/submissions/honest/beside");
}

#[test]
fn shards_of_different_classes_are_refused() {
    let env = require!(set_up());
    env.run_json(&format!("{CLASS} --shard 1/3 --out one"));
    env.assert_exits(&format!("splitbrain {CLASS} --shard 2/3 --out one"), 73);
    env.assert_exits(&format!("splitbrain {CLASS} --shard 4/4"), 4);

    env.run_json(&format!("{CLASS} --shard 1/3 --out seed --seed 2"));
    env.assert_succeeds("echo >> teacher-files/class/honest/main.py");
    env.run_json(&format!("{CLASS} --shard 1/3 --out edited"));
    for other in ["seed", "edited"] {
        env.assert_exits(
            &format!("splitbrain grade --merge one {other} --out merged"),
            65,
        );
        assert!(!env.file_path("merged").exists());
    }
}
