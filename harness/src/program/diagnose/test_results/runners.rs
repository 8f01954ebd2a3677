//! The output of each test runner.

use checker::report::TestResult;

use super::{Unit, go};

/// The lines that one runner prints. Outside of `formats` and `unit_boundary`, each pattern
/// matches whole lines.
pub(super) struct Runner {
    /// The lines that count tests. The number of tests that ran is the group `total` minus the
    /// group `skipped`. A missing group is 0, and the group `one` stands for a total of 1.
    pub(super) summaries: &'static [&'static str],
    /// The lines that show a passed test. They count only together with one of `summaries`.
    pub(super) passed_tests: &'static [&'static str],
    /// The summaries that count skipped tests, in the group `skipped`.
    pub(super) skips: &'static [&'static str],
    /// The summaries that count a failure.
    pub(super) failures: &'static [&'static str],
    /// The summaries that count a skip, if the code under test can cause one with an exception.
    pub(super) anonymous_skips: &'static [&'static str],
    /// The lines that show that another row has more exact counts.
    pub(super) superseded_by: &'static [&'static str],
    pub(super) span: Option<Span>,
    /// The text between two packages, executables or files. It may name the `previous` or the
    /// `next` one.
    pub(super) unit_boundary: Option<&'static str>,
    pub(super) formats: &'static [Format],
    /// Corrects the tests that `formats` have found in one unit.
    pub(super) amend: fn(&mut Vec<TestResult>, &Unit<'_>),
}

/// The lines that show whether a runner has finished each unit that it has started.
pub(super) struct Span {
    /// This occurs in the output. Searching for it saves compiling the patterns.
    pub(super) marker: &'static str,
    pub(super) start: &'static str,
    /// The last line of this kind may have the group `failed`.
    pub(super) end: &'static str,
}

/// The results of single tests. Each header starts a section, which ends at the next one.
pub(super) struct Format {
    /// One of these occurs in the output. Searching for them saves compiling the patterns.
    pub(super) markers: &'static [&'static str],
    /// A line about one test, with the groups `name`, `unit` and `status`, and the `reason` for a
    /// skip. The default is a failure.
    pub(super) header: &'static str,
    /// The file of the test, in the group `unit`, if only its section names it.
    pub(super) file: Option<&'static str>,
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
    skips: &[],
    failures: &[],
    anonymous_skips: &[],
    superseded_by: &[],
    span: None,
    unit_boundary: None,
    formats: &[],
    amend: |_, _| {},
};

/// The format of Jest, from which other runners of JavaScript differ only in a few patterns.
const JEST: Format = Format {
    markers: &["Tests: "],
    header: r"^ *(?:(?<status>[✓○])(?: skipped)?|●) (?<name>.*?[^:\n])(?: \([0-9.]+ ?ms\))?$",
    file: None,
    location: r"(?<at>[^ (\n]+:\d+):\d+\)?(?: \{)?$",
    error: r"\n+ +(?<error>[A-Za-z'].*)",
    is_cause_last: false,
};

pub(super) const RUNNERS: &[Runner] = &[
    // go test -v
    Runner {
        summaries: &[
            r".*--- (?:(?<one>PASS)|SKIP|FAIL): [^ /\n]+ \([0-9.]+s\)",
            r"testing: warning: no tests to run",
            // See `test_build`.
            r"no test executable was built",
            r".*=== PACKAGE .*",
        ],
        passed_tests: &[r"Benchmark.* ns/op.*"],
        failures: &[r"FAIL\t[^ \t\n]+(?:\t[0-9.]+s| \[[a-z]+ failed\])"],
        span: Some(Span {
            marker: "Test",
            start: r".*=== RUN +(?:Test|Example|Fuzz).*",
            end: r".*PASS|(?<failed>.*FAIL)",
        }),
        unit_boundary: Some(r"=== PACKAGE (?<next>.*)|^(?:ok  |FAIL)\t(?<previous>[^ \t\n]+)\t"),
        amend: go::amend,
        formats: &[Format {
            markers: &["=== RUN", "--- FAIL", "=== PACKAGE"],
            // The code under test may have left a line unfinished.
            header: r"(?:===|---) (?<status>[A-Z]+):? +(?<name>(?:Test|Example|Fuzz|Bench)[^ \n]*)",
            file: None,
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
        skips: &[
            r"test result: .*; (?<skipped>\d+) ignored;.*",
            r" +Summary \[.*\] .*, (?<skipped>\d+) skipped",
            r"ok \| .* \| (?<skipped>\d+) ignored.*",
        ],
        failures: &[
            r"test result: FAILED\. \d+ passed; \d+ failed(?:;.*)?",
            r" +Summary \[.*\] .* run: \d+ passed.*, \d+ failed.*",
            r"FAILED \| \d+ passed.*",
        ],
        span: Some(Span {
            marker: "running ",
            start: r"running \d+ tests?\ntest .* \.\.\. .*|=== TARGET .*\n\nrunning \d+ tests?",
            end: r"test result: .*",
        }),
        // See `test_build`. Cargo itself prints the other line.
        unit_boundary: Some(r"(?:=== TARGET|^ +Running(?: unittests)?) (?<next>[^ \n]*)"),
        formats: &[Format {
            markers: &["test result: ", "running "],
            header: concat!(
                r"^(?:test|----) (?<name>[^ \n]+(?: - .*\(line \d+\))?)(?: - [a-z ]+)? ",
                r"(?:\.\.\. (?<status>[A-Za-z]*)(?:, (?<reason>.+))?|stdout ----)"
            ),
            file: None,
            location: r"panicked at (?<at>[^:\n]+:\d+)",
            error: r"panicked at .*\n(?<error>.+)",
            is_cause_last: false,
        }],
        ..NONE
    },
    // TAP. Node.js also reports a suite of skipped tests as `ok`, and node-tap appends a time.
    Runner {
        summaries: &[r"1\.\.\d+(?: #.*)?", r"ok \d.*# (?i:skip).*"],
        passed_tests: &[r"ok \d+(?: [^#\n]*)?(?:# (?:time=|EXPECTED FAILURE).*)?"],
        failures: &[
            r"not ok \d+(?: [^#\n]*)?(?:# time=.*)?\n(?s:.*\n)?1\.\.\d+",
            r"1\.\.\d+\n(?s:.*\n)?not ok \d+(?: [^#\n]*)?",
        ],
        superseded_by: &[r"# pass +\d+"],
        span: Some(Span {
            marker: "TAP version ",
            start: r"TAP version \d+",
            end: r"1\.\.\d+(?: #.*)?",
        }),
        formats: &[Format {
            markers: &["ok 1"],
            header: concat!(
                r"^ *(?<status>ok|not ok) \d+ (- )?(?<name>.+?)",
                r"(?: # (?:time=|EXPECTED FAILURE).*|",
                r"(?<skip> # (?i:skip|todo)[^ \n]*(?<reason>.*)))?$"
            ),
            file: Some(r"^ +location: '(?:.*/)?(?<unit>[^:\n]+):"),
            location: r"(?<at>[^ (\n]+:\d+):\d+\)?$",
            error: r"^ +(?:error|message): (?:\|-\n)?(?<error>.+)",
            is_cause_last: false,
        }],
        ..NONE
    },
    // pytest
    Runner {
        summaries: &[
            r"[= ]*(?:\d+ failed, )?(?<total>\d+) passed[, 0-9a-z]* in [0-9.]+s[ (0-9:)=]*",
            r"[= ]*\d+ (?:skipped|deselected)[, 0-9a-z]* in \d+\.\d+s[ (0-9:)=]*",
            r"[= ]*no tests ran in \d+\.\d+s[ =]*",
            // With `-qq`, there is only the progress.
            r"[.sxX]+ +\[100%\]",
        ],
        passed_tests: &[
            r"s*[.xX][.sxX]* +\[ *\d+%\]",
            r"[= ]*.*\d+ xfailed.* in [0-9.]+s.*",
        ],
        skips: &[r"[= ]*(?:\d+ [a-z]+, )*(?<skipped>\d+) skipped.* in \d+\.\d+s.*"],
        failures: &[r"[= ]*(?:\d+ [a-z]+, )*\d+ (?:failed|errors?)[, 0-9a-z]* in \d+\.\d+s.*"],
        anonymous_skips: &[r"[= ]*\d+ passed, \d+ skipped.* in \d+\.\d+s.*"],
        span: Some(Span {
            marker: " test session starts ",
            start: r"=+ test session starts =+",
            end: r".* in \d+\.\d+s[ (0-9:)=]*",
        }),
        formats: &[
            Format {
                markers: &["= FAILURES =", "= ERRORS ="],
                header: r"^_+ (?:ERROR at [a-z]+ of )?(?<name>[^_ ].*) _+$",
                file: Some(r"^(?<unit>[^ \n]+\.py):\d+:"),
                location: r"^(?<at>[^ \n]+\.py:\d+):(?: in .*| ?[A-Za-z]*)$",
                error: r"(?:^[^E\n].*|^)\nE +(?<error>.+)",
                is_cause_last: true,
            },
            Format {
                markers: &["::"],
                header: r"^(?:FAILED|ERROR) (?<name>[^ \n]+::[^ \n]+)",
                file: None,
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
        skips: &[r"(?:OK|FAILED) \(.*skipped=(?<skipped>\d+).*"],
        failures: &[r"Ran \d+ tests? in \d+\.\d+s\n+FAILED \(.*"],
        anonymous_skips: &[r"Ran \d+ tests? in \d+\.\d+s\n+OK \(skipped=.*"],
        formats: &[Format {
            markers: &["\nRan "],
            header: r"^(?:FAIL|ERROR): (?<name>[^ \n]+) \((?:__main__\.)?(?<unit>[^)\n]*)",
            file: None,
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
        skips: &[
            r"Tests: +(?:\d+ failed, )?(?<skipped>\d+) skipped, .*",
            r"[#ℹ] skipped +(?<skipped>\d+)",
        ],
        failures: &[r"Tests: +\d+ failed, .*", r"[#ℹ] fail +[1-9]\d*"],
        unit_boundary: Some(r"^ ?(?:PASS|FAIL) +(?:\./)?(?<next>[^ \n]+\.[cm]?[jt]sx?)\b"),
        formats: &[
            JEST,
            // The list of failures at the end repeats them with their files.
            Format {
                markers: &["\ntest at "],
                header: r"(?x)^(?:test\ at\ (?<unit>[^:\n]+):.*\n✖|\ *(?<status>[✔﹣]))
                    \ (?<name>.*?)\ \([0-9.]+ms\)
                    (?:\ \#\ EXPECTED\ FAILURE|(?<skip>\ \#\ ?(?:SKIP|TODO)?(?<reason>.*)))?$",
                ..JEST
            },
            Format {
                markers: &["ℹ tests "],
                header: concat!(
                    r"^ *(?<status>[✔✖﹣]) (?<name>.*?) \([0-9.]+ms\)",
                    r"(?: # EXPECTED FAILURE|(?<skip> # ?(?:SKIP|TODO)?(?<reason>.*)))?$"
                ),
                ..JEST
            },
        ],
        ..NONE
    },
    // Vitest
    Runner {
        summaries: &[
            r" +Tests +(?:(?<total>\d+) passed|\d+ skipped|\d+ todo)(?: \| \d+ [a-z ]+)* \(\d+\)",
            r"No test files found, exiting with code 0",
        ],
        skips: &[r" +Tests +(?:.* \| )?(?<skipped>\d+) skipped.* \(\d+\)"],
        failures: &[r" +Tests +\d+ failed(?: \| \d+ [a-z ]+)* \(\d+\)"],
        ..NONE
    },
    // Mocha, Playwright and AVA
    Runner {
        summaries: &[
            r"  (?<total>\d+) pass(?:ing|ed) \([0-9.]+(?:ms|s|m|h)\)",
            r"  (?<total>\d+) tests? passed",
            r"  \d+ (?:tests? )?skipped",
        ],
        skips: &[r"  (?<skipped>\d+) (?:pending|(?:tests? )?skipped)"],
        failures: &[r"  \d+ failing", r"  \d+ tests? failed"],
        formats: &[Format {
            markers: &[" failing\n"],
            header: r"^  \d+\) (?<name>(?:.*\n {7,})*?.*):$",
            file: Some(r"^ +at Context\.[^ \n]+ \((?<unit>[^:\n]+):\d"),
            error: r":\n+ +(?<error>[A-Za-z'].*)",
            ..JEST
        }],
        ..NONE
    },
    // CTest
    Runner {
        summaries: &[
            r"\d+% tests passed, 0 tests failed out of (?<total>\d+)",
            r"No tests were found!!!",
        ],
        failures: &[r"\d+% tests passed, [1-9]\d* tests failed out of \d+"],
        ..NONE
    },
    // Maven
    Runner {
        summaries: &[
            r"(?:\[[A-Z]+\] )?Tests run: (?<total>\d+), Failures: .*, Skipped: (?<skipped>\d+).*",
            r"\[INFO\] (?:No tests to run|Tests are skipped)\.",
        ],
        skips: &[r"(?:\[[A-Z]+\] )?Tests run: .*, Skipped: (?<skipped>\d+)"],
        failures: &[r"(?:\[[A-Z]+\] )?Tests run: .*(?:Failures|Errors): [1-9].*, Skipped: \d+"],
        ..NONE
    },
    // RSpec
    Runner {
        summaries: &[r"(?<total>\d+) examples?, 0 failures(?:, (?<skipped>\d+) pending)?"],
        skips: &[r"\d+ examples?, \d+ failures?, (?<skipped>\d+) pending"],
        failures: &[r"\d+ examples?, [1-9]\d* failures?(?:, \d+ pending)?"],
        anonymous_skips: &[r"\d+ examples?, 0 failures, \d+ pending"],
        ..NONE
    },
    // Minitest
    Runner {
        summaries: &[r"(?<total>\d+) runs, \d+ assertions, .*, (?<skipped>\d+) skips"],
        skips: &[r"\d+ runs, \d+ assertions, .*, (?<skipped>\d+) skips"],
        failures: &[r"\d+ runs, \d+ assertions,.* [1-9]\d* (?:failures|errors), .*"],
        anonymous_skips: &[r"\d+ runs, \d+ assertions, .*, [1-9]\d* skips"],
        span: Some(Span {
            marker: "# Running:",
            start: r"Run options: .*\n\n# Running:",
            end: r"\d+ (?:runs|tests), \d+ assertions, .*",
        }),
        formats: &[Format {
            markers: &[" runs, "],
            header: r"^(?: *\d+\) )?(?:Failure|Error):\n(?<name>.+?#.+?)(?: \[.*\])?:$",
            file: None,
            location: r"(?:^ +|\[)(?<at>[^ \n]+\.rb:\d+)(?::in |\]:$)",
            error: r"#.*:\n(?<error>.+)",
            is_cause_last: false,
        }],
        ..NONE
    },
    // test-unit
    Runner {
        summaries: &[r"(?<total>\d+) tests, \d+ assertions, .*, (?<skipped>\d+) omissions, .*"],
        skips: &[r"\d+ tests, \d+ assertions, .*, (?<skipped>\d+) omissions, .*"],
        failures: &[r"\d+ tests, \d+ assertions,.* [1-9]\d* (?:failures|errors), .*"],
        anonymous_skips: &[r"\d+ tests, \d+ assertions, .* [1-9]\d* (?:pendings|omissions), .*"],
        span: Some(Span {
            marker: "Loaded suite ",
            start: r"Loaded suite .*\nStarted",
            end: r"\d+ tests, \d+ assertions, .*",
        }),
        formats: &[Format {
            markers: &[" omissions, "],
            header: r"^(?:Failure|Error): (?<name>.+?)\((?<unit>[A-Z][A-Za-z0-9_:]*)\)(?::|$)",
            file: None,
            location: r"^(?<at>[^ \n]+\.rb:\d+):in ",
            // The message follows the name, or else the quoted source lines.
            error: r"(?:\A.*?\):[ \n]+|^(?: |  =>) +\d+:.*\n)(?<error>[^ =\n].*)",
            is_cause_last: false,
        }],
        ..NONE
    },
];
