//! Tests the `[[request]]` tables of scenarios, in the simulation.

use checker::Verdict;
use workloads::campaign::Timing;
use workloads::random::Seed;
use workloads::{Event, RunOptions, load_scenario};

use crate::simulator::simulate;
use crate::zoo::trial::overall_verdict;

fn options(workload: &str, tables: &str) -> Result<RunOptions, String> {
    let text = format!(
        "scenario = {{ name = 's', workload = '{workload}' }}
        options.node_count = 2
        options.time_limit = 3
        {tables}"
    );
    let scenario = load_scenario("s.toml", &text).map_err(|error| error.to_string())?;
    Ok(scenario.options.clone())
}

/// Returns the time in tenths of a second, the node and the function of each scripted operation.
fn invocations(options: RunOptions) -> String {
    let mut invocations = Vec::new();
    let mut watcher = |event: &Event| {
        if let Event::Invoke(op) = event
            && !op.is_final
        {
            let tenths = op.time_ns / 100_000_000;
            invocations.push(format!("{tenths} {} {}", op.node, op.f));
        }
    };

    let report = simulate("g-set", None, Seed(1), options, &mut watcher).expect("a run");

    assert_eq!(
        overall_verdict(&report),
        Verdict::Valid,
        "{:#?}",
        report.checks
    );
    invocations.join(", ")
}

const SCRIPT: &str = "request = [
    { at = 1.5, body = { type = 'read' } },
    { to = 'n1', every = 1, count = 2, body = { type = 'add', element = '{int}' } },
]\n";

#[test]
fn requests_are_sent_on_time_or_as_soon_as_the_client_is_free() {
    let run = |more| invocations(options("g-set", &format!("{SCRIPT}{more}")).unwrap());

    assert_eq!(run(""), "0 n1 add, 10 n1 add, 15 n0 read, 15 n1 read");

    let pause = "fault = [{ kind = 'pause', node = 'n1', at = 0.5 }]";
    assert_eq!(run(pause), "0 n1 add, 10 n1 add, 15 n0 read, 30 n1 read");
}

#[test]
fn calibration_stretches_the_script() {
    let mut slow = Timing::default();
    slow.election_ms *= 4.0;

    let stretched = slow.apply(&options("g-set", SCRIPT).unwrap(), |_| false);

    assert_eq!(
        invocations(stretched),
        "0 n1 add, 40 n1 add, 60 n0 read, 60 n1 read"
    );
}

#[test]
fn check_that_a_script_leaves_out_is_untested() {
    let script = "request = [
        { to = 'n0', body = { type = 'write', key = 'x', value = 'a' } },
        { at = 1, body = { type = 'kv_read', key = 'x' } },
    ]";
    let options = options("lww-kv", script).unwrap();

    let report = simulate("lww-kv", None, Seed(1), options, &mut |_| {}).expect("a run");

    let untested: Vec<_> = report
        .checks
        .iter()
        .filter(|check| check.is_untested)
        .map(|check| &check.name)
        .collect();
    assert_eq!(untested, ["updated", "ties"]);
}

#[test]
fn script_that_cannot_be_followed_is_refused() {
    let put = "body = { type = 'kv_put', key = 'x', value = 'a', clock = [1, 0] }";

    for (workload, request, expected) in [
        (
            "g-set",
            "body = { type = 'ad', element = 1 }",
            "no request with these fields",
        ),
        (
            "g-set",
            "body = { type = 'read', key = 1 }",
            "no request with these fields",
        ),
        (
            "g-set",
            "body = { type = 'add', element = '{n}' }",
            "unknown variable",
        ),
        (
            "g-set",
            "body = { type = 'read' }, to = 'n2'",
            "unknown node",
        ),
        ("g-set", "body = { type = 'read' }, at = 3", "never be sent"),
        (
            "g-set",
            "body = { type = 'read' }, count = 3",
            "without `every`",
        ),
        ("kafka", "body = { type = 'poll' }", "does not support"),
        ("vector-kv", put, "must be different"),
    ] {
        let error = options(workload, &format!("request = [{{ {request} }}]")).unwrap_err();
        assert!(error.contains(expected), "{error}");
    }

    assert!(options("g-set", &format!("options.rate = 9\n{SCRIPT}")).is_err());
}
