//! Tests the suite files that users write.

use support::test_env::TestEnv;

use crate::workloads::failed_checks;

#[test]
fn item_rules_apply_only_to_its_own_runs() {
    let Some(env) = TestEnv::with_any_clock() else {
        return;
    };
    let item =
        |id| format!("[[item]]\nid = '{id}'\nkind = 'run'\nworkload = 'echo'\ntime_limit = 2\n");
    let rule = "[item.rule.few]\nwhen = { type = 'echo_ok' }\nat_most = 2\n";
    env.write(
        "s.toml",
        &format!(
            "[suite]\nname = 's'\ntitle = 't'\n{}{rule}{}",
            item("a"),
            item("b")
        ),
    );
    let grade = env.run_json("grade s.toml --seed 1 --bin splitbrain -- node echo");
    assert_eq!(grade["items"][1]["verdict"], "valid");
    assert_eq!(failed_checks(&env.run_json("check runs/latest")), ["few"]);
}

#[test]
fn rejects_recursive_suite() {
    let Some(env) = TestEnv::with_any_clock() else {
        return;
    };
    env.write(
        "s.toml",
        "[suite]\nname = 's'\ntitle = 't'\n[[item]]\nid = 'a'\nkind = 'suite'\nsuite = 's.toml'",
    );
    env.assert_prints("splitbrain grade s.toml", 78, "s contains itself");
}
