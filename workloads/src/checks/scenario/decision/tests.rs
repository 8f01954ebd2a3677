//! Tests each row of the decision table, for graded items and for `test`.

use checker::report::RunnerSummary;

use super::*;

const MAKEFILE: &str = "unit: lab
\t@cd lab && python3 ../run.py
logged:
\tmocha >log
lint:
\tflake8 run.py
";
const PACKAGE: &str = r#"{"scripts": {
    "test": "tsc && TZ=UTC mocha --exit",
    "one": "node a.test.js",
    "plain": "eslint --env mocha && node plain.test.js"
}}"#;

fn summary(kind: &str) -> Option<RunnerSummary> {
    (kind != "none").then_some(RunnerSummary {
        skipped: None,
        passed: (kind == "empty").then_some(0),
        has_failures: kind == "failures",
        has_anonymous_skips: kind == "skips",
        is_cut_short: kind == "cut",
    })
}

/// Parses tests of the form `NAME=STATUS` or `NAME=STATUS=LOCATION`.
fn parse_tests(text: &str) -> Vec<TestResult> {
    let parse = |word: &str| {
        let mut parts = word.split('=');
        TestResult {
            name: parts.next().unwrap().to_owned(),
            unit: None,
            status: parts.next().unwrap().parse().unwrap(),
            location: parts.next().map(str::to_owned),
            error: None,
        }
    };
    text.split_whitespace().map(parse).collect()
}

/// Returns the verdicts of a graded item and of `test`, and the tests that the first one names.
fn describe(run: &TestRun, command: &str, selected_test: Option<&str>) -> String {
    let command = Vec::from_iter(command.split(' ').map(str::to_owned));
    let decide_as = |is_graded| {
        let files = [
            ("lab/helpers.py", ""),
            ("run.py", "unittest.main()"),
            ("a.test.js", "require('node:test')"),
            ("plain.test.js", "assert(sum == 2)"),
            ("package.json", PACKAGE),
            ("Makefile", MAKEFILE),
            ("always.sh", "#!/bin/sh\nset -e\nexec npx mocha"),
            ("maybe.sh", "test $1 = io && exit\nmocha"),
        ];
        let assignment = Assignment {
            is_graded,
            command: &command,
            selected_test,
            teacher_files: files.map(|(path, text)| TeacherFile { path, text }).into(),
        };
        decide(run, &assignment)
    };

    let graded = decide_as(true);
    let mut words = vec![
        graded.verdict(true).label(),
        decide_as(false).verdict(false).label(),
    ];
    let named = match graded {
        Decision::Failed { failed, unfinished } => failed.into_iter().chain(unfinished).collect(),
        Decision::Skipped(test) => vec![test],
        _ => Vec::new(),
    };
    words.extend(named.iter().map(|test| test.name.as_str()));
    words.join(" ")
}

#[test]
fn first_row_that_applies_decides() {
    for (exit, tests, kind, expected) in [
        (None, "a=passed b=running", "none", "FAIL FAIL b"),
        (Some(1), "", "none", "FAIL FAIL"),
        (Some(1), "a=passed", "clean", "FAIL FAIL"),
        (Some(1), "a=failed b=flaky", "failures", "FAIL FAIL a"),
        (Some(1), "a=passed b=flaky", "failures", "FAIL FAIL b"),
        (Some(1), "a=failed b=running", "failures", "FAIL FAIL a"),
        (Some(0), "a=passed b=failed", "failures", "FAIL FAIL b"),
        (Some(0), "", "failures", "FAIL FAIL"),
        (Some(0), "a=passed b=running", "cut", "FAIL FAIL b"),
        (Some(0), "a=passed", "cut", "FAIL UNKNOWN"),
        (Some(0), "/app/a.test.js=passed", "clean", "FAIL UNKNOWN"),
        (Some(0), "", "empty", "FAIL UNKNOWN"),
        (Some(0), "a=skipped", "empty", "FAIL UNKNOWN"),
        (Some(0), "a=skipped=lab.py:1", "clean", "FAIL PASS a"),
        (Some(0), "", "skips", "UNKNOWN PASS"),
        (Some(0), "a=skipped=helpers.py:1", "clean", "PASS PASS"),
        (Some(0), "a=passed b=skipped", "clean", "PASS PASS"),
        (Some(0), "a=flaky", "failures", "PASS PASS"),
        (Some(0), "/app/plain.test.js=passed", "clean", "PASS PASS"),
        // The program's output has garbled or imitated the runner's lines.
        (Some(0), "a=running b=failed", "clean", "PASS PASS"),
        (Some(0), "a=running b=failed", "none", "PASS PASS"),
    ] {
        let run = TestRun::new(exit, parse_tests(tests), summary(kind));

        let actual = describe(&run, "make test", None);

        assert_eq!(actual, expected, "{exit:?}, {tests}, {kind}");
    }
}

#[test]
fn silent_command_earns_points_unless_it_starts_a_runner() {
    for (command, expected) in [
        ("sh check.sh", "PASS PASS"),
        ("python3 lab/helpers.py", "PASS PASS"),
        ("python3 ./run.py", "FAIL PASS"),
        ("python3 -m unittest", "FAIL PASS"),
        (".venv/bin/pytest -q", "FAIL PASS"),
        ("npm test", "FAIL PASS"),
        ("npm run --silent one", "FAIL PASS"),
        ("npm run plain", "PASS PASS"),
        ("make unit", "FAIL PASS"),
        ("make logged", "PASS PASS"),
        ("make lint", "PASS PASS"),
        ("./always.sh", "FAIL PASS"),
        ("sh always.sh", "FAIL PASS"),
        ("sh maybe.sh io", "PASS PASS"),
    ] {
        let run = TestRun::new(Some(0), Vec::new(), None);

        assert_eq!(describe(&run, command, None), expected, "{command}");
    }
}

#[test]
fn selected_test_must_not_be_skipped_or_missing() {
    for (selected, tests, expected) in [
        ("t.py::a", "lab/t.py::a=passed", "PASS PASS"),
        ("^add$", "add=passed other=skipped", "PASS PASS"),
        ("add", "add=passed address=skipped", "PASS PASS"),
        ("A", "A=passed A/b=skipped", "PASS PASS"),
        ("A/b", "A=passed A/b=passed", "PASS PASS"),
        ("A/b", "A=passed A/b=skipped", "FAIL UNKNOWN A/b"),
        ("A/b", "A=passed", "FAIL UNKNOWN"),
        ("t::a", "lab/t::a[1]=skipped", "FAIL UNKNOWN lab/t::a[1]"),
    ] {
        let run = TestRun::new(Some(0), parse_tests(tests), summary("clean"));

        let actual = describe(&run, "make test", Some(selected));

        assert_eq!(actual, expected, "{selected}: {tests}");
    }
}
