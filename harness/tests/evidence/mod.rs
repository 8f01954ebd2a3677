//! Tests that a run passes only on evidence.
//!
//! - `conclusions`: every command draws the same conclusion from the same facts.
//! - `crash_loops`: the crashes that `on_exit = "restart"` excuses.
//! - `dead_programs`: every kind of check and rule, with a program that does nothing.
//! - `metamorphic`: changes of generated scenarios that must not affect a verdict.
//! - `phrases`: a program's own text that resembles the message of a tool.
//! - `unobserved`: conditions and faults that a run may miss.

mod conclusions;
mod crash_loops;
mod dead_programs;
pub(crate) mod lookalikes;
mod metamorphic;
mod phrases;
mod unobserved;

use serde_json::Value;
use support::Skip;
use support::test_env::TestEnv;

/// Returns an environment with a copy of `fixtures/unobserved`, if virtual time is available.
fn set_up() -> Result<TestEnv, Skip> {
    let env = TestEnv::new()?;
    env.assert_succeeds("cp -r $FIXTURES/unobserved/. .");
    Ok(env)
}

/// Returns the verdict of the check `name`, and asserts that a pass names its evidence.
#[track_caller]
fn verdict_of<'a>(run: &'a Value, name: &str) -> &'a str {
    let checks = run["checks"].as_array().expect("checks");
    let check = checks
        .iter()
        .find(|check| check["name"] == name)
        .unwrap_or_else(|| panic!("no check {name}: {run:#}"));
    let verdict = check["verdict"].as_str().expect("a verdict");
    if verdict == "valid" {
        assert!(check["examined"]["count"].as_u64() > Some(0), "{check:#}");
    }
    verdict
}

/// Rules of every kind over the traffic of `bank.py`. They hold unless it has its bug.
const RULES: [&str; 8] = [
    "when = { type = 'response', body = { balance = '{_: < 0}' } }, at_most = 0",
    "when = { type = 'response', body = { balance = '{n}' } }, one = '{n}'",
    "when = { type = 'response', body = { serial = '{n}' } }, rises = '{n}'",
    "when = { type = 'response', body = { balance = '{n}' } }, never_falls = '{n}'",
    "when = { body = { serial = '{n}' } }, lamport = '{n}'",
    "when = { body = { paid = '{n}' } }, needs = { body = { pay = '{n}' } }",
    "when = { body = { paid = '{_}' } }, never_after = { body = { balance = -5 } }",
    "when = { body = { pay = '{n}' } }, leads_to = { body = { paid = '{n}' } }",
];

/// Returns a scenario's table with all [`RULES`], which are named `rule0`, `rule1` and so on.
fn rules_table() -> String {
    let mut text = "[rule]\n".to_owned();
    for (index, rule) in RULES.iter().enumerate() {
        text += &format!("rule{index} = {{ {rule} }}\n");
    }
    text
}
