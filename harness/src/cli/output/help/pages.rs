//! The content of each command's help: examples, and the order and grouping of its flags.

/// The help content for one command.
pub(super) struct HelpPage {
    pub(super) command: &'static str,
    /// The examples, as (description, command line) pairs.
    pub(super) examples: &'static [(&'static str, &'static str)],
    /// The flags or subcommands that `-h` shows, separated by spaces. `--help` lists them first.
    pub(super) essential: &'static str,
    /// The sections for the remaining flags. Ungrouped flags are listed after the essential ones.
    pub(super) groups: &'static [FlagGroup],
}

/// A group of flags under one heading in `--help`.
pub(super) struct FlagGroup {
    pub(super) heading: &'static str,
    /// Long flag names, separated by spaces. A command need not have all of them.
    pub(super) flags: &'static str,
}

const WORKLOAD: FlagGroup = FlagGroup {
    heading: "Workload",
    flags: "concurrency nodes timeout init-timeout topology key-count max-writes-per-key \
            max-txn-length option",
};
const NETWORK: FlagGroup = FlagGroup {
    heading: "Network and faults",
    flags: "nemesis-interval nemesis-target liveness crash-points latency latency-dist loss \
            duplicate",
};
const CHECKS: FlagGroup = FlagGroup {
    heading: "Checks",
    flags: "consistency-models availability recovery lenient strict without",
};
const SUBMISSIONS: FlagGroup = FlagGroup {
    heading: "Submissions",
    flags: "dry-run overrides dir jobs program build build-limit",
};
const EXECUTION: FlagGroup = FlagGroup {
    heading: "Execution",
    flags: "test-count stop-on-violation time verify explore",
};
const LIMITS: FlagGroup = FlagGroup {
    heading: "Limits and sandbox",
    flags: "wall-limit cpu-limit memory-limit disk-limit sandbox sandbox-read env",
};
const OUTPUT: FlagGroup = FlagGroup {
    heading: "Output",
    flags: "out previous format order log-stderr log-net-send log-net-recv",
};
const REPORTS: FlagGroup = FlagGroup {
    heading: "Reports",
    flags: "html junit markdown csv gradescope perfetto events github classroom",
};
const MODEL: FlagGroup = FlagGroup {
    heading: "Model options",
    flags: "initial permits failed-cas-found-another",
};
const SEARCH: FlagGroup = FlagGroup {
    heading: "Search",
    flags: "timeout memory stop-on-violation",
};
const RUN_FILTERS: FlagGroup = FlagGroup {
    heading: "Options for `list runs`",
    flags: "workload program verdict anomaly seed since limit store format",
};

/// The help pages of the root command and all visible subcommands.
pub(super) const PAGES: &[HelpPage] = &[
    HelpPage {
        command: "splitbrain",
        examples: &[
            (
                "Create a starter node in ./echo",
                "splitbrain new python echo",
            ),
            (
                "Test a node under network partitions",
                "splitbrain test -w g-counter --bin ./node.py --nemesis partition",
            ),
            (
                "Check a recorded history for linearizability",
                "splitbrain check history.edn --model cas-register",
            ),
        ],
        essential: "test grade campaign cluster check replay shrink new list explain",
        groups: &[],
    },
    HelpPage {
        command: "test",
        examples: &[
            (
                "Test a node for 10 seconds",
                "splitbrain test -w echo --bin ./node.py --time-limit 10",
            ),
            (
                "Inject partitions and crashes",
                "splitbrain test -w lin-kv --bin ./node.py --nemesis partition,kill",
            ),
            (
                "Try 20 seeds, passing arguments to the program after --",
                "splitbrain test -w broadcast --test-count 20 --bin python3 -- node.py",
            ),
        ],
        essential: "workload bin node-count time-limit rate nemesis seed",
        groups: &[
            WORKLOAD, NETWORK, CHECKS, EXECUTION, LIMITS, OUTPUT, REPORTS,
        ],
    },
    HelpPage {
        command: "grade",
        examples: &[
            (
                "Score one program",
                "splitbrain grade broadcast --bin ./node.py",
            ),
            (
                "Run one item and show its failure in full",
                "splitbrain grade echo --bin ./node.py --item cluster --full",
            ),
            (
                "Grade a class and export the scores",
                "splitbrain grade g-counter --all submissions/ --csv grades.csv",
            ),
        ],
        essential: "bin all item full seed",
        groups: &[SUBMISSIONS, CHECKS, EXECUTION, LIMITS, OUTPUT, REPORTS],
    },
    HelpPage {
        command: "campaign",
        examples: &[
            (
                "Preview the runs",
                "splitbrain campaign nightly.toml --dry-run",
            ),
            (
                "Use four parallel jobs and write a JUnit report",
                "splitbrain campaign nightly.toml -j 4 --junit results.xml",
            ),
            (
                "Run the second of eight shards",
                "splitbrain campaign nightly.toml --shard 2/8 --out shard-2",
            ),
        ],
        essential: "jobs shard out dry-run",
        groups: &[CHECKS, EXECUTION, LIMITS, OUTPUT, REPORTS],
    },
    HelpPage {
        command: "merge",
        examples: &[
            (
                "Merge two shards",
                "splitbrain merge shard-1 shard-2 --out merged",
            ),
            (
                "Merge all shards and write a JUnit report",
                "splitbrain merge shard-* --junit results.xml",
            ),
        ],
        essential: "out",
        groups: &[OUTPUT, REPORTS],
    },
    HelpPage {
        command: "check-suite",
        examples: &[
            (
                "Check a built-in suite with its reference node",
                "splitbrain check-suite echo",
            ),
            (
                "Check your own suite with variants of your solution",
                "splitbrain check-suite suite.toml --bin ./solution.py --quick",
            ),
            (
                "Verify that the suite catches a known bug",
                "splitbrain check-suite suite.toml --bin ./solution.py --broken ./buggy.py",
            ),
        ],
        essential: "bin broken quick",
        groups: &[LIMITS, OUTPUT],
    },
    HelpPage {
        command: "cluster",
        examples: &[
            (
                "Build and run the programs in a directory",
                "splitbrain cluster quorum-kv --dir submission/",
            ),
            (
                "Test the built-in replica",
                "splitbrain cluster quorum-kv-http --bin splitbrain -- node quorum-kv",
            ),
            (
                "Run your own scenario",
                "splitbrain cluster scenario.toml --seed 42",
            ),
        ],
        essential: "dir bin nemesis seed",
        groups: &[
            WORKLOAD, NETWORK, CHECKS, EXECUTION, LIMITS, OUTPUT, REPORTS,
        ],
    },
    HelpPage {
        command: "check",
        examples: &[
            (
                "Check a Jepsen history for linearizability",
                "splitbrain check history.edn --model cas-register --independent",
            ),
            (
                "Check a weaker consistency level",
                "splitbrain check history.jsonl --model kv --level causal",
            ),
            (
                "Check transactions and write an HTML report",
                "splitbrain check txns.jsonl --model list-append --html report.html",
            ),
            ("Recheck the latest run", "splitbrain check runs/latest"),
        ],
        essential: "model level independent html",
        groups: &[MODEL, SEARCH, OUTPUT],
    },
    HelpPage {
        command: "replay",
        examples: &[
            ("Replay the latest run", "splitbrain replay"),
            (
                "Check whether a fix resolves the failure",
                "splitbrain replay --bin ./fixed.py",
            ),
            (
                "Replay a bundle from another machine",
                "splitbrain replay failure.tar.zst --bin ./node.py",
            ),
        ],
        essential: "bin out",
        groups: &[EXECUTION, LIMITS],
    },
    HelpPage {
        command: "shrink",
        examples: &[
            ("Shrink the latest run", "splitbrain shrink"),
            (
                "Shrink a specific run for at most a minute",
                "splitbrain shrink failed-run/ --max-seconds 60 --out smallest/",
            ),
        ],
        essential: "bin out max-runs max-seconds",
        groups: &[LIMITS, OUTPUT],
    },
    HelpPage {
        command: "blame",
        examples: &[
            (
                "Find the turning point of the latest run",
                "splitbrain blame",
            ),
            (
                "Count only failures that occur about as early as the original one",
                "splitbrain blame failed-run/ --horizon 0.2",
            ),
        ],
        essential: "bin horizon max-runs max-seconds",
        groups: &[EXECUTION, LIMITS, OUTPUT],
    },
    HelpPage {
        command: "report",
        examples: &[
            (
                "Regenerate the HTML report of the latest result",
                "splitbrain report",
            ),
            (
                "Pack the latest run into one file to share",
                "splitbrain report --bundle failure.tar.zst",
            ),
            (
                "Find regressions between two results",
                "splitbrain report --compare before/ after/",
            ),
        ],
        essential: "compare bundle html junit",
        groups: &[OUTPUT, REPORTS],
    },
    HelpPage {
        command: "serve",
        examples: &[
            ("Serve runs/ at http://127.0.0.1:8080/", "splitbrain serve"),
            (
                "Serve another directory on any free port",
                "splitbrain serve graded/ --port 0",
            ),
        ],
        essential: "port",
        groups: &[],
    },
    HelpPage {
        command: "prune",
        examples: &[
            ("Keep the 20 newest results", "splitbrain prune --keep 20"),
            (
                "Preview which results are older than 30 days",
                "splitbrain prune --older-than 30d --dry-run",
            ),
        ],
        essential: "older-than keep max-size dry-run",
        groups: &[],
    },
    HelpPage {
        command: "list",
        examples: &[
            (
                "List the workloads for `test -w`",
                "splitbrain list workloads",
            ),
            (
                "List the models and their consistency levels",
                "splitbrain list models",
            ),
            (
                "List failed runs from the last 12 hours",
                "splitbrain list runs --verdict invalid --since 12h",
            ),
        ],
        essential: "",
        groups: &[RUN_FILTERS],
    },
    HelpPage {
        command: "explain",
        examples: &[
            (
                "Explain an anomaly from a failure report",
                "splitbrain explain stale-read",
            ),
            (
                "Show a workload's messages and checks",
                "splitbrain explain broadcast",
            ),
            (
                "Explain a consistency level",
                "splitbrain explain linearizable",
            ),
            ("Explain a fault", "splitbrain explain partition"),
        ],
        essential: "file",
        groups: &[],
    },
    HelpPage {
        command: "node",
        examples: &[
            (
                "Run the echo node on stdin and stdout",
                "splitbrain node echo",
            ),
            (
                "Test a correct node",
                "splitbrain test -w lin-kv --bin splitbrain -- node lin-kv",
            ),
            (
                "Test a node with an injected bug",
                "splitbrain test -w echo --bin splitbrain -- node echo --bug cuts-text",
            ),
        ],
        essential: "bug",
        groups: &[],
    },
    HelpPage {
        command: "new",
        examples: &[
            (
                "Create a Python node in ./echo",
                "splitbrain new python echo",
            ),
            (
                "Create a Go node in ./my-node",
                "splitbrain new go broadcast my-node",
            ),
        ],
        essential: "",
        groups: &[],
    },
    HelpPage {
        command: "doctor",
        examples: &[
            ("Check this machine", "splitbrain doctor"),
            (
                "Save the output for a bug report",
                "splitbrain doctor > doctor.txt",
            ),
        ],
        essential: "",
        groups: &[],
    },
    HelpPage {
        command: "schema",
        examples: &[
            (
                "Print the schema of verdict.json",
                "splitbrain schema verdict",
            ),
            (
                "Save the schema of suite files for your editor",
                "splitbrain schema suite > suite.schema.json",
            ),
        ],
        essential: "",
        groups: &[],
    },
    HelpPage {
        command: "completions",
        examples: &[
            (
                "Install completions for fish",
                "splitbrain completions fish > ~/.config/fish/completions/splitbrain.fish",
            ),
            (
                "Save bash completions to a file that you source from ~/.bashrc",
                "splitbrain completions bash > ~/.splitbrain.bash",
            ),
        ],
        essential: "",
        groups: &[],
    },
    HelpPage {
        command: "man",
        examples: &[
            ("Read the manual", "splitbrain man | man -l -"),
            ("Save the manual to a file", "splitbrain man > splitbrain.1"),
        ],
        essential: "",
        groups: &[],
    },
];
