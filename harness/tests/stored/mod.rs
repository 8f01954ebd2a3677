//! Tests that stored results last: later versions open them, and no command loses one.

mod adjustments;
mod formats;
mod outputs;
mod record;
mod regrades;
mod resumes;
#[cfg(all(target_os = "linux", target_env = "gnu"))]
mod sequences;

use support::Skip;
use support::test_env::TestEnv;

/// Grades the class of [`class_env`]. Its transcript `two` has 1 point, and its run `many` has 2.
const GRADE_CLASS: &str = "splitbrain grade suite.toml --all class --out graded";
/// Grades one of its submissions alone.
const GRADE_ADA: &str = "splitbrain grade suite.toml --dir class/ada --out graded";

/// A further item of 4 points, which also a broken submission passes.
const THIRD_ITEM: &str = r#"
[[item]]
id = "init"
points = 4
kind = "transcript"
input = '{"src":"c0","dest":"n1","body":{"type":"init","msg_id":1,"node_id":"n1"}}'
output = '{"type":"init_ok"}'
"#;

/// A `courselib.py` with which a submission fails both items.
const BROKEN_LIBRARY: &str = "def add(total, delta):\n    return delta\n";

/// Returns an environment with a suite, and a class of correct submissions with these `names`.
fn class_env(names: &[&str]) -> Result<TestEnv, Skip> {
    let env = TestEnv::new()?;
    env.assert_succeeds("cp $FIXTURES/regrade/suite.toml .");
    for name in names {
        add_student(&env, name);
    }
    Ok(env)
}

/// Like [`class_env`], with a `roster.csv` that has the IDs `ada`, `bob` and `cal`.
fn course_env(names: &[&str]) -> Result<TestEnv, Skip> {
    let env = class_env(names)?;
    env.write("roster.csv", "id,name\nada,A\nbob,B\ncal,C\n");
    Ok(env)
}

fn add_student(env: &TestEnv, name: &str) {
    env.assert_succeeds(&format!(
        "mkdir -p class/{name}; cp $FIXTURES/regrade/main.py class/{name}"
    ));
}

fn break_submission(env: &TestEnv, name: &str) {
    env.write(&format!("class/{name}/courselib.py"), BROKEN_LIBRARY);
}

/// Returns the name, the points and the maximum of each row of the result in `dir`.
fn scores(env: &TestEnv, dir: &str) -> Vec<String> {
    let table = env.stdout(&format!("splitbrain report {dir} --csv /dev/stdout"));
    let cut = |row: &str| Vec::from_iter(row.split(',').take(3)).join(" ");
    table.lines().skip(1).map(cut).collect()
}

/// Returns the cells of the gradebook of the class in `dir`.
fn gradebook(env: &TestEnv, dir: &str) -> Vec<String> {
    let table = env.stdout(&format!("splitbrain report {dir} --gradebook /dev/stdout"));
    let last_cell = |row: &str| row.rsplit(',').next().unwrap_or_default().to_owned();
    table.lines().skip(1).map(last_cell).collect()
}

/// Skips a test that mounts file systems, unless it can.
fn mounts(env: &TestEnv) -> Result<(), Skip> {
    support::host::root()?;
    let probe = env.run_shell("unshare -m mount -t tmpfs x class");
    Skip::unless(probe.is_success(), "it needs to mount a file system")
}

/// Returns a listing of the files below `dir`, with hashes of their contents.
fn snapshot(env: &TestEnv, dir: &str) -> String {
    env.stdout(&format!(
        "find {dir} -type f -exec cksum {{}} + | sort -k 3"
    ))
}
