//! Runs a node that makes random system calls. See `fuzzer.c`.

use support::test_env::TestEnv;
use support::{CommandExt, Output, host, is_nightly, require, sample};

use super::unprivileged_splitbrain;
use crate::virtual_time::restricted::AS_NOBODY;

/// A cluster, whose network makes the tracer simulate UDP and netlink sockets as well.
const SCENARIO: &str = r#"
scenario = { name = "fuzz", workload = "echo" }

[[process]]
name = "fuzzer"
command = ["./fuzzer", "in-sandbox"]
"#;

/// The options of every run. Their rounds follow each other without a pause.
const OPTIONS: &str = "--sandbox on --time virtual --node-count 1 --rate 100 --recovery 1 \
    --memory-limit 512 --format json";

const NODE: &str = "-w echo --bin app/fuzzer -- in-sandbox";
const POWER_LOSS: &str = "--nemesis power --nemesis-interval 0.2";

#[test]
fn single_node() {
    fuzz(NODE, 1000);
}

#[test]
fn single_node_with_power_loss_and_random_schedules() {
    fuzz(&format!("{POWER_LOSS} --explore 8 {NODE}"), 2000);
}

#[test]
fn cluster() {
    fuzz("app/scenario.toml", 3000);
}

#[test]
fn cluster_with_power_loss() {
    fuzz(&format!("{POWER_LOSS} app/scenario.toml"), 4000);
}

/// Runs the fuzzer once, or at night until it has made 50,000 calls times the scale.
#[expect(clippy::print_stdout, reason = "the nightly job shows the count")]
fn fuzz(args: &str, first_seed: u64) {
    let env = require!(TestEnv::with_tools(&["cc", "setpriv", "prlimit"]));
    require!(host::unprivileged_sandbox());

    env.write("app/scenario.toml", SCENARIO);
    env.assert_succeeds("cc -O1 -w -pthread -o app/fuzzer $FIXTURES/fuzzer/fuzzer.c");
    let splitbrain = unprivileged_splitbrain(&env, AS_NOBODY, "");

    let wanted_calls = sample::count(1, 50_000);
    let seconds = if is_nightly() { 5 } else { 1 };
    let mut total_calls = 0;
    let mut seed = first_seed + sample::seed() * 1000;
    while total_calls < wanted_calls {
        let command = format!(
            "{splitbrain} test {OPTIONS} --time-limit {seconds} --seed {seed} --out run {args}"
        );
        let output = env.command(&command).capture();
        assert!(has_survived(&output), "{command}\n{output}");

        let logs = env.run_shell("cat run/nodes/*.stderr.log && rm -rf run");
        let calls = count_calls(&logs.stdout);
        assert!(calls > 0, "{command}\n{output}");
        total_calls += calls;
        println!("{total_calls} random calls after seed {seed}");
        seed += 1;
    }
}

/// Returns whether a run reached its end, and the supervisor responded correctly. The verdict is
/// UNKNOWN if the fuzzer made a change that a power loss cannot undo.
fn has_survived(output: &Output) -> bool {
    let document = output.json_or_null();
    matches!(document["verdict"].as_str(), Some("valid" | "unknown"))
        && document["stop_reason"]["message"].is_null()
        && document["error"].is_null()
}

/// Returns the number of calls that the fuzzer has logged.
fn count_calls(log: &str) -> u64 {
    log.lines()
        .filter_map(|line| line.strip_prefix("calls "))
        .map(|count| count.parse::<u64>().expect("a number"))
        .sum()
}
