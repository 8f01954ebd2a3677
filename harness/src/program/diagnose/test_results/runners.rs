//! The output of each test runner.

/// The lines that one runner prints. Outside of `formats`, each pattern matches whole lines.
pub(super) struct Runner {
    /// The lines that count tests. The number of tests that ran is the group `total` minus the
    /// group `skipped`. A missing group is 0, and the group `one` stands for a total of 1.
    pub(super) summaries: &'static [&'static str],
    /// The lines that show a passed test. They count only together with one of `summaries`.
    pub(super) passed_tests: &'static [&'static str],
    /// The lines that show that another row has more exact counts.
    pub(super) superseded_by: &'static [&'static str],
    pub(super) formats: &'static [Format],
}

/// The results of single tests. Each header starts a section, which ends at the next one.
pub(super) struct Format {
    /// One of these occurs in the output. Searching for them saves compiling the patterns.
    pub(super) markers: &'static [&'static str],
    /// A line about one test, with the groups `name` and `status`. The default is a failure.
    pub(super) header: &'static str,
    /// The places that a section names, in the group `at`.
    pub(super) location: &'static str,
    /// The messages in a section, in the group `error`.
    pub(super) error: &'static str,
    /// Whether the last match of these two explains a failure, rather than the first.
    pub(super) is_cause_last: bool,
}

const NONE: Runner = Runner {
    summaries: &[],
    passed_tests: &[],
    superseded_by: &[],
    formats: &[],
};

pub(super) const RUNNERS: &[Runner] = &[
    // go test -v
    Runner {
        summaries: &[
            r".*--- (?:(?<one>PASS)|SKIP): [^ /\n]+ \([0-9.]+s\)",
            r"testing: warning: no tests to run",
            // See `test_build`.
            r"no test executable was built",
        ],
        formats: &[Format {
            markers: &["=== RUN", "--- FAIL"],
            // The code under test may have left a line unfinished.
            header: r"(?:===|---) (?<status>[A-Z]+):? +(?<name>(?:Test|Example|Fuzz|Bench)[^ \n]*)",
            location: r"^ +(?<at>[^ \n]+\.go:\d+):",
            error: r"^(?: +[^ \n]+\.go:\d+: |[ \t]+Error:[ \t]+)(?<error>.+)",
            // Logs look like errors, but the last line is most likely one.
            is_cause_last: true,
        }],
        ..NONE
    },
    // The packages of go test. Without `-v`, nothing shows that their tests were skipped.
    Runner {
        summaries: &[r"(?:ok|\?) +\t[^ \t\n]+\t.+"],
        passed_tests: &[r"ok +\t[^\t\n]+\t[0-9.]+s[^\[\n]*"],
        superseded_by: &[r"--- SKIP: [^ \n]+ \([0-9.]+s\)"],
        ..NONE
    },
    // cargo test, nextest and Deno
    Runner {
        summaries: &[
            r"test result: (?:ok|FAILED)\. (?<total>\d+) passed; \d+ failed(?:;.*)?",
            r" +Summary \[.*\] \d+ tests? run: (?<total>\d+) passed.*",
            r"ok \| (?<total>\d+) passed.* \| 0 failed.*",
        ],
        formats: &[Format {
            markers: &["test result: ", "running "],
            header: r"^(?:test|----) (?<name>[^ \n]+) (?:\.\.\. (?<status>[A-Za-z]*)|stdout ----)",
            location: r"panicked at (?<at>[^:\n]+:\d+)",
            error: r"panicked at .*\n(?<error>.+)",
            is_cause_last: false,
        }],
        ..NONE
    },
    // TAP. Node.js also reports a suite of skipped tests as `ok`.
    Runner {
        summaries: &[r"1\.\.0(?: #.*)?", r"ok \d.*# (?i:skip).*"],
        passed_tests: &[r"ok \d+(?: [^#\n]*)?"],
        superseded_by: &[r"# pass \d+"],
        formats: &[Format {
            markers: &["ok 1"],
            header: r"^ *(?<status>ok|not ok) \d+ (- )?(?<name>.+?)(?<skip> # (?i:skip|todo).*)?$",
            location: r"(?<at>[^ (\n]+:\d+):\d+\)?$",
            error: r"^ +(?:error|message): (?:\|-\n)?(?<error>.+)",
            is_cause_last: false,
        }],
    },
    // pytest
    Runner {
        summaries: &[
            r"[= ]*(?:\d+ failed, )?(?<total>\d+) passed[, 0-9a-z]* in [0-9.]+s[ (0-9:)=]*",
            r"[= ]*\d+ (?:skipped|deselected)[, 0-9a-z]* in \d+\.\d+s[ (0-9:)=]*",
            r"[= ]*no tests ran in \d+\.\d+s[ =]*",
        ],
        formats: &[
            Format {
                markers: &["= FAILURES =", "= ERRORS ="],
                header: r"^_+ (?:ERROR at [a-z]+ of )?(?<name>[^_ ].*) _+$",
                location: r"^(?<at>[^ \n]+\.py:\d+):(?: in .*| ?[A-Za-z]*)$",
                error: r"(?:^[^E\n].*|^)\nE +(?<error>.+)",
                is_cause_last: true,
            },
            Format {
                markers: &["::"],
                header: r"^(?:FAILED|ERROR) (?<name>[^ \n]+::[^ \n]+)",
                location: r"^(?<at>[^ \n]+\.py:\d+):",
                error: r" - (?<error>.+)",
                is_cause_last: false,
            },
        ],
        ..NONE
    },
    // unittest. A skipped class is not part of the total.
    Runner {
        summaries: &[
            r"Ran (?<total>\d+) tests? in \d+\.\d+s(?:\n+OK \(skipped=(?<skipped>\d+).*)?",
        ],
        passed_tests: &[
            r"[^ \n]+ \([^ \n]+\)(?:\n.*)? \.\.\. ok",
            r"[.s]*(?:\.s|s\.)[.s]*",
        ],
        formats: &[Format {
            markers: &["\nRan "],
            header: r"^(?:FAIL|ERROR): (?<name>[^ \n]+) \(",
            location: r#"File "(?<at>.*", line \d+)"#,
            error: r"^  .*\n(?<error>[A-Za-z].*)",
            is_cause_last: true,
        }],
        ..NONE
    },
    // Jest and Node.js
    Runner {
        summaries: &[
            r"Tests: +(?:\d+ (?:failed|skipped|todo), )*(?:(?<total>\d+) passed, )?\d+ total",
            r"No tests found(?:, exiting with code 0| related to .*)?",
            r"[#ℹ] pass +(?<total>\d+)",
        ],
        formats: &[Format {
            markers: &["Tests: ", "ℹ tests "],
            header: r"^ *(?<status>[✓✔✕✖●﹣]) (?:.* › )?(?<name>.*?[^:\n])(?: \([0-9.]+ ?ms\).*)?$",
            location: r"(?<at>[^ (\n]+:\d+):\d+\)?(?: \{)?$",
            error: r"\n+ +(?<error>[A-Za-z'].*)",
            is_cause_last: false,
        }],
        ..NONE
    },
    // Vitest
    Runner {
        summaries: &[
            r" +Tests +(?:(?<total>\d+) passed|\d+ skipped|\d+ todo)(?: \| \d+ [a-z ]+)* \(\d+\)",
            r"No test files found, exiting with code 0",
        ],
        ..NONE
    },
    // Mocha, Playwright and AVA
    Runner {
        summaries: &[
            r"  (?<total>\d+) pass(?:ing|ed) \([0-9.]+(?:ms|s|m|h)\)",
            r"  (?<total>\d+) tests? passed",
            r"  \d+ (?:tests? )?skipped",
        ],
        ..NONE
    },
    // CTest
    Runner {
        summaries: &[
            r"\d+% tests passed, 0 tests failed out of (?<total>\d+)",
            r"No tests were found!!!",
        ],
        ..NONE
    },
    // Maven
    Runner {
        summaries: &[
            r"(?:\[[A-Z]+\] )?Tests run: (?<total>\d+), Failures: .*, Skipped: (?<skipped>\d+).*",
            r"\[INFO\] (?:No tests to run|Tests are skipped)\.",
        ],
        ..NONE
    },
    // RSpec, Minitest and test-unit
    Runner {
        summaries: &[
            r"(?<total>\d+) examples?, 0 failures(?:, (?<skipped>\d+) pending)?",
            r"(?<total>\d+) runs, \d+ assertions, .*, (?<skipped>\d+) skips",
            r"(?<total>\d+) tests, \d+ assertions, .*, (?<skipped>\d+) omissions, .*",
        ],
        ..NONE
    },
];
