//! Mistakes in files that once let a broken program pass.

use support::require;
use support::test_env::TestEnv;

const CAMPAIGN: &str = "campaign = { name = 'c', seeds = 1 }
    program = [{ name = 'p', bin = 'true', workloads = ['echo'] }]
    [[run]]\nworkload = 'echo'\n";

const NEGATED_CHECK: &str = "scenario.name = 's'
    process = [{ name = 'p', command = ['true'], ports = 1 }]
    [[check]]\nname = 'c'\nnot = true\n";

const TRANSCRIPT: &str = r#"suite = { name = 's', title = 't' }
    [[item]]
    id = 'a'
    kind = 'transcript'
    input = '{"src":"c1","dest":"n0","body":{"type":"echo","msg_id":1}}'
    output = '{"type":"echo_ok"}'
"#;

const ECHO: &str = "[workload]\n[op.echo]\ninvoke = { type = 'echo', echo = '{value}' }\n";

const CAMPAIGN_WITH_FLAG: &str = "campaign = { name = 'c', seeds = 1 }
    program = [{ name = 'p', bin = 'true', args = ['--nemesis'], workloads = ['echo'] }]
    [[run]]\nworkload = 'echo'\n";

/// A command with a file that it must refuse.
struct Mistake {
    command: &'static str,
    file_start: &'static str,
    file_end: &'static str,
    exit_code: i32,
    /// A part of the error message.
    message: &'static str,
}

const MISTAKES: [Mistake; 12] = [
    Mistake {
        command: "campaign --shard 8/8",
        file_start: CAMPAIGN,
        file_end: "",
        exit_code: 4,
        message: "has no runs",
    },
    Mistake {
        command: "campaign",
        file_start: CAMPAIGN,
        file_end: "[[run]]\nworkload = 'g-set'",
        exit_code: 78,
        message: "no [[program]]",
    },
    Mistake {
        command: "campaign",
        file_start: CAMPAIGN,
        file_end: "liveness = 'all'",
        exit_code: 78,
        message: "requires a linearizable",
    },
    Mistake {
        command: "test",
        file_start: NEGATED_CHECK,
        file_end: "get = '/'\ncontains = 'a'",
        exit_code: 78,
        message: "add `status`",
    },
    Mistake {
        command: "test",
        file_start: NEGATED_CHECK,
        file_end: "file = 'f'\nmatches = '/a/'",
        exit_code: 78,
        message: "remove the slashes",
    },
    Mistake {
        command: "grade",
        file_start: TRANSCRIPT,
        file_end: "nodes = ['n0']\npeers.n0 = 'p'",
        exit_code: 78,
        message: "every node is a peer",
    },
    Mistake {
        command: "grade --bin true",
        file_start: TRANSCRIPT,
        file_end: "program = 'p'",
        exit_code: 2,
        message: "--bin has no effect",
    },
    Mistake {
        command: "test",
        file_start: ECHO,
        file_end: "ok.echo = '{vaule}'",
        exit_code: 78,
        message: "did you mean {value}",
    },
    Mistake {
        command: "test",
        file_start: ECHO,
        file_end: "[options]\nworkload = 'g-set'",
        exit_code: 78,
        message: "does not apply",
    },
    Mistake {
        command: "test",
        file_start: ECHO,
        file_end: "[rule.r]\nwhen.a = '{amount}'\nneeds.b = '{amuont}'",
        exit_code: 78,
        message: "did you mean {amount}",
    },
    Mistake {
        command: "campaign",
        file_start: CAMPAIGN_WITH_FLAG,
        file_end: "",
        exit_code: 2,
        message: "--nemesis has no effect",
    },
    Mistake {
        command: "test",
        file_start: ECHO,
        file_end: "",
        exit_code: 2,
        message: "missing --bin",
    },
];

#[test]
fn mistake_is_refused() {
    let env = require!(TestEnv::with_any_clock());

    for mistake in MISTAKES {
        env.write(
            "f.toml",
            &format!("{}{}", mistake.file_start, mistake.file_end),
        );

        let command = format!("splitbrain {} f.toml", mistake.command);
        env.assert_prints(&command, mistake.exit_code, mistake.message);
    }
}

#[test]
fn campaign_with_one_seed_injects_every_fault() {
    let env = require!(TestEnv::with_any_clock());
    env.write(
        "c.toml",
        &format!("{CAMPAIGN}nemesis = ['partition', 'loss', 'kill']"),
    );

    let plan = env.run_json("campaign c.toml --dry-run");

    let faults = &plan["runs"][0]["options"]["nemesis"];
    assert_eq!(faults.as_array().expect("a list").len(), 3);
}
