//! One end-to-end case for each command. The slow tests cover the details.

use std::collections::BTreeSet;

use support::require;
use support::test_env::TestEnv;

/// Records a failing run in `run`.
const FAILING_RUN: &str = "splitbrain test -w g-counter --node-count 2 --time-limit 1 --rate 5 \
                           --recovery 0.5 --seed 1 --out run --bin splitbrain -- node g-counter \
                           --bug local-only; test $? = 1";

/// Writes a campaign of two runs and a suite of one run, both for the `echo` workload.
const ECHO_FILES: &str = r#"run='workload = "echo", node_count = 1, time_limit = 1, rate = 20'
    echo "campaign = { name = 'c', seeds = 2 }
    program = [{ name = 'p', bin = 'splitbrain', args = ['node', 'echo'] }]
    run = [{ $run }]" > campaign.toml
    echo "suite = { name = 's', title = 't' }
    item = [{ id = 'a', kind = 'run', points = 7, $run }]" > suite.toml"#;

/// Records two runs in the default results directory.
const TWO_RUNS: &str = "for seed in 1 2; do
    splitbrain test -w echo --time-limit 0.2 --seed $seed --bin splitbrain -- node echo; done
    test -d runs/latest";

/// Writes an `init` message to the file `init`.
const INIT_FILE: &str = r#"body='{"type":"init","msg_id":1,"node_id":"n0","node_ids":["n0"]}'
    echo '{"src":"c0","dest":"n0","body":'$body'}' > init"#;

/// Starts the server, prints the report of `run`, and stops the server.
const SERVE_ARGS: &str = r#". --port 0 > url &
    until grep -qs http url; do kill -0 $! || exit; done
    python3 -c 'import http.client, sys
server = http.client.HTTPConnection(sys.argv[1])
server.request("GET", f"/{sys.argv[2]}/run/report.html")
print(server.getresponse().read())' "$(cut -d / -f 3 url)" "$(cut -d / -f 4 url)"
    kill $!"#;

/// Runs the shell command `setup`, and then `splitbrain` with `args`. Asserts the exit code, and
/// that the output matches `expected`, in which `...` matches any text.
fn assert_case(setup: &str, args: &str, exit_code: i32, expected: &str) {
    let env = require!(TestEnv::new()).with_own_cache();
    if !setup.is_empty() {
        env.assert_succeeds(setup);
    }

    env.assert_prints(&format!("splitbrain {args}"), exit_code, expected);
}

/// Defines one test for each row of the form `command: setup, arguments => exit code, output;`.
macro_rules! commands {
    ($($command:ident: $setup:expr, $args:expr => $exit_code:literal, $expected:literal;)+) => {
        $(
            #[test]
            fn $command() {
                let args = format!("{} {}", stringify!($command).replace('_', "-"), $args);
                assert_case($setup, &args, $exit_code, $expected);
            }
        )+

        const TESTED_COMMANDS: &[&str] = &[$(stringify!($command),)+];
    };
}

commands! {
    campaign: ECHO_FILES, "campaign.toml --seed 1" => 0, "echo ... PASS";
    check: FAILING_RUN, "run" => 1, "lost-add";
    check_suite: ECHO_FILES, "suite.toml --seed 1 --variant slow-start"
        => 0, "slow-start ... passed";
    debug: FAILING_RUN, "run --with shell < /dev/null" => 0, "Stopped at";
    doctor: "", "" => 0, "virtual time ... sandbox";
    explain: "", "lost-add" => 0, "lost-add ... counter";
    generate: "", "schema verdict" => 0, "\"journal_hash\"";
    grade: ECHO_FILES, "suite.toml --seed 1 --bin splitbrain -- node echo" => 0, "7 / 7";
    list: "", "workloads" => 0, "echo ... g-counter";
    log: FAILING_RUN, "run --op 1" => 0, "op 1 starts ... op 1 ends";
    new: "", "python echo starter && ls starter" => 0, "README.md node.py";
    node: INIT_FILE, "echo < init" => 0, r#"..."type":"init_ok""#;
    prune: TWO_RUNS, "--keep 1 && splitbrain list runs --format json" => 0, r#""count": 1"#;
    replay: FAILING_RUN, "run" => 0, "The replay is identical";
    report: FAILING_RUN, "run && grep -c lost-add run/report.html" => 0, "run/report.html";
    serve: FAILING_RUN, SERVE_ARGS => 0, "...lost-add";
    shrink: FAILING_RUN, "run --max-runs 4" => 0, "lost-add";
    test: "", "-w broadcast --node-count 3 --time-limit 2 --nemesis partition \
               --nemesis-interval 0.5 --seed 1 --bin splitbrain -- node broadcast" => 0, "PASS";
}

#[test]
fn every_command_has_a_case() {
    let env = require!(TestEnv::with_any_clock());

    let commands = BTreeSet::from_iter(env.subcommands());
    let tested: BTreeSet<String> = TESTED_COMMANDS
        .iter()
        .map(|name| name.replace('_', "-"))
        .collect();

    assert_eq!(commands, tested);
}

#[test]
fn every_list_has_its_entries() {
    for (kind, entry) in [
        ("suites", "counter ... (100 points)"),
        ("suites", "raft ... gossip-glomers"),
        ("scenarios", "redis-sentinel"),
        ("nodes", "g-counter"),
        ("bugs", "local-only"),
        ("errors", "key-does-not-exist"),
    ] {
        assert_case("", &format!("list {kind}"), 0, entry);
    }
}

#[test]
fn check_reads_a_named_pipe() {
    let args = "check pipe --model register & cat $ROOT/examples/register.edn > pipe; wait $!";
    assert_case("mkfifo pipe", args, 1, "FAIL: Stale read");
}

#[test]
fn grade_suggests_the_flag_for_a_program() {
    let program = "echo 'import sys' > node.py";
    assert_case(
        program,
        "grade counter node.py",
        2,
        "grade counter --bin node.py",
    );
    assert_case(program, "grade node.py", 2, "grade SUITE --bin node.py");
}

#[test]
fn explain_has_the_rules_of_a_suite() {
    assert_case(
        "",
        "explain counter",
        0,
        "Requirements ... Rules of the suite counter",
    );
}
