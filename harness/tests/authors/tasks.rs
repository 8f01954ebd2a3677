//! Five exercises whose correct programs differ wherever the task is silent.

use support::test_env::TestEnv;
use support::{fixtures_dir, repo_root, require, sample};

use super::{set_up, write_mistake};

const TASKS: [&str; 5] = [
    "block_lease",
    "bookmarks",
    "chat",
    "snapshot",
    "vector_clock",
];

/// The mistakes that replace a text in the solution of a task.
const EDITS: [(&str, &str, &str); 12] = [
    (
        "block_lease",
        "if end > now and holder != b[\"host\"]:",
        "if False:",
    ),
    (
        "block_lease",
        "max(0, end - now)",
        "max(0, end - now) // 1000",
    ),
    ("block_lease", " or holder != b[\"host\"]:", ":"),
    (
        "block_lease",
        "(holder, now + self.LEASE_MS)",
        "(holder, end)",
    ),
    (
        "bookmarks",
        "def handle(self, kind, b):",
        "def handle(self, kind, b):\n        b['team'] = 0",
    ),
    ("bookmarks", "]), 0))", "]), -1))"),
    (
        "bookmarks",
        "= b[\"mark\"]",
        "= max(b['mark'], self.marks.get((b['team'], b['stream'], b['shard']), 0))",
    ),
    (
        "bookmarks",
        "if kind == \"save_mark\":",
        "if kind == 'save_mark':\n            \
         self.marks.pop((b['team'], b['stream'], 1 - b['shard']), 0)",
    ),
    (
        "vector_clock",
        "[i])\n            self.vector[self.own] += 1",
        "[i])",
    ),
    (
        "vector_clock",
        "self.own] += 1\n            self.reply(\"dispatch",
        "self.ids.index(b['to'])] += 1\n            self.reply(\"dispatch",
    ),
    (
        "vector_clock",
        "self.vector[i] = max(self.vector[i], b[\"origin_vector\"][i])",
        "self.vector = max(self.vector, list(b['origin_vector']))",
    ),
    (
        "vector_clock",
        "b[\"origin_vector\"][i])",
        "b['origin_vector'][i] - (i == self.own))",
    ),
];

/// The mistakes that are a program or an argument.
const PROGRAMS: [(&str, &str); 7] = [
    ("chat", "solution.py -- fifo-only"),
    ("chat", "solution.py -- single-pass"),
    ("chat", "solution.py -- redelivers"),
    ("snapshot", "solution.py -- no-channels"),
    ("snapshot", "solution.py -- late-recording"),
    ("snapshot", "solution.py -- one-buffer"),
    ("snapshot", "constant.py"),
];

#[track_caller]
fn assert_fails_with_a_shrunk_run(env: TestEnv, program: &str) {
    let grade = format!("splitbrain grade task.toml --seed 1 --bin {program}");
    env.with_shrinking()
        .assert_prints(&grade, 1, "points lost ... Shrunk from");
}

#[test]
fn correct_programs_get_all_points() {
    let mut programs = Vec::new();
    for task in TASKS {
        for name in ["solution.py", "other.py", "other.js"] {
            if fixtures_dir()
                .join("authors")
                .join(task)
                .join(name)
                .exists()
            {
                programs.push((task, name));
            }
        }
    }

    for (task, name) in sample::select(programs, 4) {
        let env = require!(set_up(task, &["node"]));
        let grade = format!("splitbrain grade task.toml --seed 1 --bin {name}");
        env.assert_prints(&grade, 0, "PASS: 100 of 100 points");
    }
}

#[test]
fn broken_programs_fail_with_a_shrunk_run() {
    for (task, old, new) in sample::select(EDITS, 6) {
        let env = require!(set_up(task, &[]));
        write_mistake(&env, "broken.py", (old, new));
        assert_fails_with_a_shrunk_run(env, "broken.py");
    }
    for (task, program) in sample::select(PROGRAMS, 7) {
        assert_fails_with_a_shrunk_run(require!(set_up(task, &[])), program);
    }
}

#[test]
fn each_task_takes_at_most_sixty_lines_and_one_is_in_the_guide() {
    let read = |task: &str, name: &str| {
        let path = fixtures_dir().join("authors").join(task).join(name);
        std::fs::read_to_string(path).expect("a fixture")
    };
    for task in TASKS {
        let text = read(task, "task.toml") + &read(task, "check.py");
        let count = text.lines().filter(|line| !line.is_empty()).count();
        assert!(count <= 60, "{task} has {count} lines");
    }

    let guide = repo_root().join("docs/guides/write-an-exercise.md");
    let guide = std::fs::read_to_string(guide).expect("the guide");
    for name in ["task.toml", "check.py"] {
        assert!(guide.contains(&read("block_lease", name)), "{name}");
    }
}

#[test]
fn lease_that_never_lapses_needs_pauses_to_fail() {
    let env = require!(set_up("block_lease", &[]));
    let ignores_time = ("now = int(time.monotonic() * 1000)", "now = 0");
    write_mistake(&env, "broken.py", ignores_time);
    let test = "splitbrain test --seed 1 --bin broken.py -w";

    env.assert_prints(&format!("{test} task.toml"), 1, "broken-rule");
    env.assert_prints(&format!("{test} task.toml --rounds 3"), 1, "broken-rule");
    env.assert_succeeds("sed 's/^max_idle.*/time_limit = 0.9/' task.toml > busy.toml");
    env.assert_succeeds(&format!("{test} busy.toml"));
}

#[test]
fn objects_in_a_list_of_a_transcript_accept_extra_fields() {
    let env = require!(TestEnv::new());
    let item = r#"id = "a", kind = "transcript", input = "x", output = '{"all":[{"id":1}]}'"#;
    env.write(
        "suite.toml",
        &format!("suite = {{ name = 's', title = 't' }}\nitem = [{{ {item} }}]"),
    );

    let cases = [
        (r#"[{"id":1,"extra":2}]"#, 0),
        (r#"[{"id":1},{"id":2}]"#, 1),
        (r#"[{"extra":2}]"#, 1),
    ];
    for (list, exit_code) in cases {
        env.write(
            "node.sh",
            &format!("#!/bin/sh\nread x; echo '{{\"all\":{list}}}'"),
        );
        env.assert_exits("splitbrain grade suite.toml --bin node.sh", exit_code);
    }
}
