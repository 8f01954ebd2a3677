//! A comparison names both sides, and compares only like with like.

use support::require;
use support::test_env::TestEnv;

use super::html::Server;

const TEST: &str = "splitbrain test -w g-counter --time-limit 2 --seed 1 --bin splitbrain";
const BROKEN: &str = "-- node g-counter --bug local-only";

#[test]
fn runs_with_other_options_are_neither_better_nor_worse() {
    let env = require!(TestEnv::new());
    env.assert_succeeds(&format!("{TEST} --out a -- node g-counter"));
    env.assert_exits(&format!("{TEST} --out b {BROKEN}"), 1);
    env.assert_exits(&format!("{TEST} --out c --loss 0.5 {BROKEN}"), 1);

    env.assert_prints(
        "splitbrain report --compare a b",
        1,
        "Before: a (run of g-counter, ... seed 1, 20... After: b ... counter worse",
    );
    env.assert_prints(
        "splitbrain report --compare a c",
        3,
        "counter differs ... (0 worse) ... they differ in loss (",
    );
}

#[test]
fn items_that_did_not_run_are_not_changes() {
    let env = require!(TestEnv::new());
    let grade = "splitbrain grade counter --bin splitbrain --item alone";
    env.assert_succeeds(&format!("{grade} --out a {BROKEN}"));
    env.assert_exits(&format!("{grade} --item cluster --out b {BROKEN}"), 1);

    env.assert_prints(
        "splitbrain report --compare a b",
        3,
        "cluster new ... No differences in 1 result. Only the later one has 1 further result.",
    );
    env.assert_prints("splitbrain report --compare b a", 0, "cluster gone");
}

#[test]
fn dashboard_offers_only_an_existing_result_of_the_same_test() {
    let env = require!(TestEnv::new());
    env.assert_succeeds("mkdir one two; cp $FIXTURES/class/node.py 'one/50% #2.py'; cp one/* two");
    let server = Server::start(&env, ".");
    let is_offered = |dir: &str| {
        let page = format!("/{dir}/report.html");
        server.get(&page).contains("Compare with the previous")
    };

    for (dir, flags) in [("a", ""), ("b", "--loss 0.1"), ("c", "")] {
        env.assert_succeeds(&format!("{TEST} --out {dir} {flags} -- node g-counter"));
    }
    assert!((0..50).any(|_| is_offered("c")));
    assert!(!is_offered("b"));
    env.assert_succeeds("rm -r a");
    assert!((0..50).any(|_| !is_offered("c")));

    for class in ["one", "two"] {
        env.run_shell(&format!(
            "splitbrain grade echo --all {class} --out class-{class}"
        ));
    }
    assert!((0..50).any(|_| server.get("/?view=results").contains("class-two/")));
    assert!(!is_offered("class-two"));
    let runs = server.get("/?view=runs&within=class-one");
    assert!(!runs.contains(">splitbrain-submission"), "{runs}");
    let (_, link) = runs.split_once("href=\"class-one/").expect("a run");
    let (path, _) = link.split_once('"').expect("a URL");
    assert!(
        server
            .get(&format!("/class-one/{path}"))
            .contains(">50% #2.py</a>")
    );
}
