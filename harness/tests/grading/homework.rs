//! A small class with one correct student, to which a test adds others.

use results::document::{ClassDocument, GradeDocument, Points};
use support::Skip;
use support::test_env::TestEnv;

pub(crate) const SUITE: &str = "suite = { name = 'hw', title = 'Homework' }
[[item]]
id = 'echo'
points = 10
kind = 'run'
workload = 'echo'
node_count = 1
rate = 10
time_limit = 0.5
";

pub(crate) const ECHO: &str = "import json, sys
for request in map(json.loads, sys.stdin):
    body = request['body']
    body = dict(type=body['type'] + '_ok', in_reply_to=body['msg_id'], echo=body.get('echo'))
    print(json.dumps(dict(src=request['dest'], dest=request['src'], body=body)), flush=True)
";

pub(crate) const GRADE: &str = "splitbrain grade suite.toml --all class --out graded --format json";

/// Returns a course with one correct student, amy.
pub(crate) fn set_up() -> Result<TestEnv, Skip> {
    support::host::full_sandbox()?;
    let env = TestEnv::new()?;
    env.write("suite.toml", SUITE);
    env.write("class/amy/node.py", ECHO);
    Ok(env)
}

/// Runs a command that prints a class, and returns its grades.
#[track_caller]
pub(crate) fn grades(env: &TestEnv, command: &str) -> Vec<GradeDocument> {
    let class: ClassDocument =
        serde_json::from_value(env.run_shell(command).json()).expect("a class");
    class
        .submissions
        .into_iter()
        .map(|submission| submission.grade)
        .collect()
}

/// Like [`grades`], but asserts the scores. Returns the notes of all items.
#[track_caller]
pub(crate) fn assert_scores(env: &TestEnv, command: &str, expected: &[Option<u32>]) -> String {
    let grades = grades(env, command);
    let items = grades.iter().flat_map(|grade| &grade.items);
    let notes = Vec::from_iter(items.map(|item| item.note.as_str())).join("\n");
    let scores = Vec::from_iter(grades.iter().map(GradeDocument::score));
    let expected = Vec::from_iter(expected.iter().map(|score| score.map(Points::from)));
    assert_eq!(scores, expected, "{notes}");
    notes
}

/// Adds the correct node of eve, whose build runs Python `code`.
pub(crate) fn add_hostile_build(env: &TestEnv, code: &str) {
    env.write("class/eve/node.py", ECHO);
    env.write("class/eve/.build", code);
    env.write("class/eve/splitbrain.toml", "build = 'python3 .build'");
}

/// Replaces the suite. In the new one, `main.py` must write the answer that a judge expects.
pub(crate) fn use_judge(env: &TestEnv, student_keys: &str, judge_script: &str) {
    let scenario = format!(
        "scenario.name = 's'
[[process]]
name = 'student'
phase = 'setup'
dir = '.'
command = ['python3', 'main.py']
{student_keys}
[[process]]
name = 'judge'
phase = 'final'
dir = '.'
command = ['sh', 'check.sh']"
    );
    env.write("s.toml", &scenario);
    env.write(
        "check.sh",
        &format!("set -e\n{judge_script}\ngrep -q secret answer"),
    );
    env.write(
        "suite.toml",
        "suite = { name = 'hw', title = 'Homework' }
item = [{ id = 'a', points = 10, kind = 'run', scenario = 's.toml' }]",
    );
    env.write("class/amy/main.py", "open('answer', 'w').write('secret')");
    env.write("class/eve/main.py", "open('answer', 'w').write('wrong')");
}
