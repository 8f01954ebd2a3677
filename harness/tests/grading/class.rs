//! End-to-end tests of grading a class, including the integrations with Gradescope and GitHub.

use serde_json::{Value, json};
use support::test_env::TestEnv;
use support::{host, require};

#[test]
fn thirty_submissions_get_expected_points() {
    require!(host::exact_replay());
    let env = require!(TestEnv::with_tools(&["node", "go", "cc", "pip3"]));
    let expected_points = env.stdout("$FIXTURES/class/hand-in");
    assert_eq!(expected_points.lines().count(), 30);
    env.assert_succeeds("$ROOT/packaging/package.py $(command -v splitbrain) dist wheel");
    env.assert_succeeds("pip3 install --quiet --no-index --target tools dist/splitbrain-*.whl");
    env.assert_prints("tools/bin/splitbrain --version", 0, "splitbrain ...");

    env.assert_succeeds("$FIXTURES/class/download");
    env.check_doc_page("guides/grade-a-class.md");

    assert_eq!(
        env.stdout("tail -n +2 points.csv | cut -d, -f1,2 | sed 's/,$//; s/,/ /'"),
        expected_points
    );
    assert_eq!(
        env.stdout("find handed-in -type f | wc -l"),
        "31\n",
        "builds must not modify the submissions"
    );
    crate::reports::html::assert_links_resolve(&env.file_path("graded/report.html"));

    let gradescope =
        "mkdir source results && cp suite.toml source && cp -r handed-in/bea-py submission
        AUTOGRADER=$PWD $ROOT/integrations/gradescope/run_autograder && cat results/results.json";
    env.assert_prints(gradescope, 0, "\"score\": 4,");
}

#[test]
fn killed_grader_leaves_partial_results() {
    let env = require!(TestEnv::new());
    let suite = "
        [suite]
        name = 's'
        title = 't'

        [[item]]
        id = 'short'
        points = 3
        kind = 'run'
        workload = 'echo'
        time_limit = 1

        [[item]]
        id = 'long'
        points = 3
        kind = 'run'
        workload = 'echo'
        time_limit = 1000";
    env.write("s.toml", suite);

    let script = "mkfifo events
        splitbrain grade s.toml --time real --events events --gradescope r.json \
            --bin splitbrain -- node echo &
        timeout 100 head -1 events; kill -9 $!; cat r.json";

    env.assert_prints(script, 0, "\"score\": 3, ... not run");
}

#[test]
fn github_action_blocks_workflow_command_injection() {
    let env = require!(TestEnv::with_any_clock());
    env.write(
        "evil",
        "#!/bin/sh\nprintf '::notice::mine\\n##[error]mine\\n' | tee /dev/stderr; exit 1",
    );
    let action = "
        export COMMAND=grade ARGS='echo --bin ./evil' GITHUB_STEP_SUMMARY=summary
        sed -n 's/run: splitbrain/splitbrain/p' $ROOT/action.yml | bash 2>&1";

    let output = env.assert_exits(action, 1).stdout;

    assert!(output.contains("mine"), "{output}");
    assert!(!output.contains("##["), "{output}");

    let commands: Vec<&str> = output
        .lines()
        .map(str::trim)
        .filter(|line| line.starts_with("::"))
        .collect();
    assert!(!commands.is_empty(), "{output}");
    for command in &commands {
        assert!(command.starts_with("::error title=echo"), "{output}");
    }
    assert!(env.stdout("cat summary").contains("0 of 100 points"));
}

/// Writes `class.zip`, whose entries have the given names and different contents.
const WRITE_EXPORT: &str = "
import sys, zipfile
with zipfile.ZipFile('class.zip', 'w') as archive:
    for number, name in enumerate(sys.argv[1:]):
        archive.writestr('export/' + name, str(number))
    archive.writestr('outside.pdf', '')";

#[test]
fn every_submitted_file_is_accounted_for() {
    let env = require!(TestEnv::new());
    env.write("export.py", WRITE_EXPORT);
    env.assert_succeeds(
        "python3 export.py .hidden runs/a twice twice \
         al_12345 al_12345_6001_a al_12345_6002_b bo_12346_6003_a bo_12346_6004_a-1 \
         echo_20260301_0915_a echo_20260301_1740_b echo_20260301_1741_c",
    );

    let class = env.run_json("grade echo --all class.zip");

    let submissions = class["submissions"].as_array().expect("submissions");
    let rows: Value = submissions
        .iter()
        .map(|row| {
            json!([
                row["name"],
                row["grade"]["items"][0]["cause"],
                row["merged"]
            ])
        })
        .collect();
    let expected = json!([
        ["al_12345", "no-program", null],
        [
            "al_12345~",
            "no-program",
            ["al_12345_6001_a", "al_12345_6002_b"]
        ],
        ["bo_12346", "no-program", ["bo_12346_6004_a-1"]],
        ["echo_20260301_0915_a", "no-program", null],
        ["echo_20260301_1740_b", "no-program", null],
        ["echo_20260301_1741_c", "no-program", null],
        ["outside.pdf", "no-program", null],
        ["runs", "no-program", null],
        ["twice", "unreadable", null],
    ]);
    assert_eq!(rows, expected);
    assert_eq!(class["ignored"], json!([".hidden", "bo_12346_6003_a"]));
}

/// Returns a suite with an item of 5 points for each workload.
fn suite_of(workloads: [&str; 2], time_limit_s: u32) -> String {
    let mut suite = "suite = { name = 's', title = 't' }\n".to_owned();
    for (number, workload) in workloads.iter().enumerate() {
        suite += &format!(
            "[[item]]\nid = '{workload}-{number}'\npoints = 5\nkind = 'run'\n\
             workload = '{workload}'\nnode_count = 1\ntime_limit = {time_limit_s}\n"
        );
    }
    suite
}

#[test]
fn hung_build_costs_only_its_own_points_on_gradescope() {
    let env = require!(TestEnv::with_tools(&["make", "cc"]));
    env.write("source/suite.toml", &suite_of(["unique-ids", "echo"], 1));
    env.write(
        "submission/unique-ids/Makefile",
        "node: main.c\n\tsleep 3600",
    );
    env.write("submission/unique-ids/main.c", "int main() {}");
    env.write("submission/echo/main.py", super::submissions::ECHO);

    let script = "mkdir results
        AUTOGRADER=$PWD DEADLINE=40 $ROOT/integrations/gradescope/run_autograder >/dev/null
        cat results/results.json";

    env.assert_prints(script, 0, "\"score\": 5, ... its share of the time");
}

#[test]
fn every_item_gets_a_turn_before_the_deadline() {
    let env = require!(TestEnv::new());
    env.write("s.toml", &suite_of(["echo"; 2], 3600));

    let grade = env.run_json("grade s.toml --time real --deadline 2 --bin splitbrain -- node echo");

    for item in grade["items"].as_array().expect("items") {
        let note = item["note"].as_str().expect("a note");
        assert!(note.contains("its share of the time"), "{item}");
    }
}
