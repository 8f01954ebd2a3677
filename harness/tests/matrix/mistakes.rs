//! Mistakes in files that once let a broken program pass.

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

/// Each mistake as a command, the start and the end of its file, the exit code and the message.
const MISTAKES: [(&str, &str, &str, i32, &str); 12] = [
    ("campaign --shard 8/8", CAMPAIGN, "", 4, "has no runs"),
    (
        "campaign",
        CAMPAIGN,
        "[[run]]\nworkload = 'g-set'",
        78,
        "no [[program]]",
    ),
    (
        "campaign",
        CAMPAIGN,
        "liveness = 'all'",
        78,
        "requires a linearizable",
    ),
    (
        "test",
        NEGATED_CHECK,
        "get = '/'\ncontains = 'a'",
        78,
        "add `status`",
    ),
    (
        "test",
        NEGATED_CHECK,
        "file = 'f'\nmatches = '/a/'",
        78,
        "remove the slashes",
    ),
    (
        "grade",
        TRANSCRIPT,
        "nodes = ['n0']\npeers.n0 = 'p'",
        78,
        "every node is a peer",
    ),
    (
        "grade --bin true",
        TRANSCRIPT,
        "program = 'p'",
        2,
        "--bin has no effect",
    ),
    (
        "test",
        ECHO,
        "ok.echo = '{vaule}'",
        78,
        "did you mean {value}",
    ),
    (
        "test",
        ECHO,
        "[options]\nworkload = 'g-set'",
        78,
        "does not apply",
    ),
    (
        "test",
        ECHO,
        "[rule.r]\nwhen.a = '{amount}'\nneeds.b = '{amuont}'",
        78,
        "did you mean {amount}",
    ),
    (
        "campaign",
        CAMPAIGN_WITH_FLAG,
        "",
        2,
        "--nemesis has no effect",
    ),
    ("test", ECHO, "", 2, "missing --bin"),
];

#[test]
fn mistake_is_refused() {
    let Some(env) = TestEnv::with_any_clock() else {
        return;
    };
    for (command, file, more, exit_code, expected) in MISTAKES {
        env.write("f.toml", &format!("{file}{more}"));
        env.assert_prints(&format!("splitbrain {command} f.toml"), exit_code, expected);
    }
}

#[test]
fn campaign_with_one_seed_injects_every_fault() {
    let Some(env) = TestEnv::with_any_clock() else {
        return;
    };
    env.write(
        "c.toml",
        &format!("{CAMPAIGN}nemesis = ['partition', 'loss', 'kill']"),
    );
    let plan = env.run_json("campaign c.toml --dry-run");
    assert_eq!(
        plan["runs"][0]["options"]["nemesis"]
            .as_array()
            .map(Vec::len),
        Some(3)
    );
}
