//! Tests the suite files that users write.

use support::require;
use support::test_env::TestEnv;

use crate::workloads::failed_checks;

#[test]
fn item_rules_apply_only_to_its_own_runs() {
    let env = require!(TestEnv::with_any_clock());
    let suite = "
        [suite]
        name = 's'
        title = 't'

        [[item]]
        id = 'a'
        kind = 'run'
        workload = 'echo'
        time_limit = 2

        [item.rule.few]
        when = { type = 'echo_ok' }
        at_most = 2

        [[item]]
        id = 'b'
        kind = 'run'
        workload = 'echo'
        time_limit = 2";
    env.write("s.toml", suite);

    let grade = env.run_json("grade s.toml --seed 1 --bin splitbrain -- node echo");

    assert_eq!(grade["items"][1]["verdict"], "valid");
    assert_eq!(failed_checks(&env.run_json("check runs/latest")), ["few"]);
}

#[test]
fn rejects_recursive_suite() {
    let env = require!(TestEnv::with_any_clock());
    let suite = "
        [suite]
        name = 's'
        title = 't'

        [[item]]
        id = 'a'
        kind = 'suite'
        suite = 's.toml'";
    env.write("s.toml", suite);

    env.assert_prints("splitbrain grade s.toml", 78, "s contains itself");
}
