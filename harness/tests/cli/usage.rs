//! Tests help output, default arguments, and the names that commands accept.

use checker::Level;
use checker::models::ModelKind;
use support::require;
use support::test_env::TestEnv;
use workloads::fault::Fault;

const SHORT_RUN: &str = "--time-limit 1 --rate 50 --seed 1 --bin splitbrain -- node";

#[test]
fn short_help_fits_one_screen_and_starts_with_examples() {
    let env = require!(TestEnv::with_any_clock());
    let mut commands = env.subcommands();
    // The top level has its own help.
    commands.push(String::new());
    assert_eq!(commands.len(), 18 + 1, "{commands:?}");

    for command in commands {
        let short = env.stdout(&format!("splitbrain {command} -h"));
        let long = env.stdout(&format!("splitbrain {command} --help"));

        assert!(short.lines().count() <= 24, "{short}");
        assert!(short.contains("--help"), "{short}");
        assert!(long.contains("Global options:"), "{long}");
        for help in [short, long] {
            let lines: Vec<&str> = help.lines().collect();
            assert!(
                lines.iter().all(|line| line.chars().count() <= 80),
                "{help}"
            );
            assert_eq!(lines[1..3], ["", "Examples:"], "{help}");
        }
    }
}

#[test]
fn help_lists_essential_flags_first_and_global_flags_last() {
    let env = require!(TestEnv::with_any_clock());

    let help = env.stdout("splitbrain test --help");

    let flags: Vec<&str> = help
        .lines()
        .map(str::trim_start)
        .filter(|row| row.starts_with('-'))
        .collect();
    assert!(flags[0].starts_with("-w, --workload"), "{help}");
    assert!(flags[1].starts_with("--bin"), "{help}");
    assert!(flags[flags.len() - 1].starts_with("-V"), "{help}");
    assert_eq!(env.stdout("splitbrain help test"), help);

    env.assert_prints(
        "splitbrain generate man",
        0,
        ".SH EXAMPLES ... \\-\\-time\\-limit",
    );
    env.assert_prints(
        "splitbrain generate completions bash",
        0,
        "--max-txn-length",
    );
}

#[test]
fn default_workload_is_announced() {
    let env = require!(TestEnv::new());
    let stderr = |flag: &str| {
        let output = env.run_shell(&format!("splitbrain test {flag} {SHORT_RUN} lin-kv"));
        output.stderr
    };

    assert!(stderr("").contains("default workload, lin-kv. Use -w"));
    assert!(!stderr("-w lin-kv").contains("default workload"));
}

#[test]
fn counter_and_g_counter_are_interchangeable() {
    let env = require!(TestEnv::new());

    let run = env.run_json(&format!("test -w counter {SHORT_RUN} counter"));

    assert_eq!(run["workload"], "g-counter");
    assert_eq!(run["verdict"], "valid");
    assert_eq!(env.run_json("list runs -w counter")["count"], 1);

    env.assert_prints("splitbrain new python counter", 0, "test -w g-counter");
    env.assert_prints(
        "splitbrain explain counter",
        0,
        "-w g-counter ... counter (model)",
    );
    env.assert_prints("splitbrain explain counter --file", 0, "[workload]");
    env.assert_prints("splitbrain grade g-counter", 2, "missing --bin");
}

#[test]
fn explain_reads_a_suite_file_as_a_suite() {
    let env = require!(TestEnv::with_any_clock());
    let suite = "[suite]\nname = 's'\ntitle = 'S'\n\
                 [[item]]\nid = 'a'\ntitle = 'A'\npoints = 1\nkind = 'run'\nworkload = 'echo'\n";

    env.write("s.toml", suite);
    env.assert_prints("splitbrain explain s.toml", 0, "grade s.toml --bin");
    env.write("s.toml", &suite.replace("points", "pints"));
    env.assert_prints("splitbrain explain s.toml", 78, "suite ... pints");
}

#[test]
fn name_of_wrong_kind_suggests_matching_command() {
    let env = require!(TestEnv::with_any_clock());

    for (args, exit_code, expected) in [
        ("test -w maelstrom", 2, "...splitbrain grade maelstrom"),
        (
            "grade quorum-kv-open",
            2,
            "...splitbrain test quorum-kv-open",
        ),
        ("explain maelstrom", 0, "...splitbrain grade maelstrom"),
    ] {
        env.assert_prints(&format!("splitbrain {args}"), exit_code, expected);
    }
}

#[test]
fn replay_shrink_and_report_default_to_the_latest_run() {
    let env = require!(TestEnv::new());
    for command in ["replay", "shrink", "report"] {
        let line = format!("splitbrain {command}");
        env.assert_prints(&line, 66, "no run found at runs/latest");
    }

    env.run_json(&format!(
        "test -w g-counter {SHORT_RUN} g-counter --bug local-only"
    ));

    env.assert_prints("splitbrain report", 0, "runs/g-counter/");
    for command in ["replay", "shrink --max-runs 2"] {
        let line = format!("splitbrain {command}");
        env.assert_prints(&line, 0, "Using the latest run, runs/g-counter/");
    }
}

#[test]
fn campaign_is_not_treated_as_latest_run() {
    let env = require!(TestEnv::new());
    env.write(
        "c.toml",
        "[campaign]\nname = 'c'\nseeds = 1\n\
         [[program]]\nname = 'p'\nbin = 'splitbrain'\nargs = ['node', 'echo']\n\
         [[run]]\nworkload = 'echo'\ntime_limit = 1\n",
    );
    env.run_json("campaign c.toml");

    env.assert_prints("splitbrain shrink", 2, "is a campaign ... runs");
    env.assert_prints("splitbrain report", 0, "runs/campaign-c/");
}

#[test]
fn every_model_level_and_fault_is_listed_and_explained() {
    let env = require!(TestEnv::with_any_clock());
    let listed = env.stdout("COLUMNS=120 splitbrain list models; splitbrain list faults");
    let assert_documented = |name: &str, kind: &str| {
        assert!(listed.contains(name), "{name}: {listed}");
        let command = format!("splitbrain explain {name}");
        env.assert_prints(&command, 0, &format!("{name} ({kind})"));
    };

    for fault in Fault::ALL {
        assert_documented(fault.as_str(), "fault");
    }
    for model in ModelKind::ALL {
        assert_documented(model.as_str(), "model");
    }
    for level in Level::CONSISTENCY {
        assert_documented(level.as_str(), "consistency level");
    }
    for level in Level::ISOLATION {
        assert_documented(level.as_str(), "isolation level");
    }
    env.assert_prints(
        "splitbrain explain PL-2",
        0,
        "read-committed (isolation level)",
    );
}

#[test]
fn unknown_name_suggests_only_closest_matches() {
    let env = require!(TestEnv::with_any_clock());
    env.assert_prints(
        "splitbrain explain linearisable",
        2,
        "did you mean linearizable",
    );

    let error = env.assert_exits("splitbrain explain 000", 2).stderr;
    assert!(error.contains("list anomalies"), "{error}");
    assert!(error.len() < 250, "{error}");
}
