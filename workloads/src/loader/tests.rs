//! Tests for parsing workload files and for the errors in invalid ones.

use checker::{Guarantee, Level, ModelKind};
use serde_json::json;

use super::*;
use crate::loader::registry::{load_workload, workload_by_name, workload_names};
use crate::workload::CheckKind;

/// Returns the error messages for a file, without the quoted source lines.
fn errors(text: &str) -> Vec<String> {
    let Err(FileErrors { errors }) = load_workload("my.toml", text) else {
        return Vec::new();
    };
    errors.into_iter().map(|error| error.message).collect()
}

/// Asserts that one of the errors in the file `text` contains `expected`.
#[track_caller]
fn assert_error(text: &str, expected: &str) {
    let errors = errors(text);
    let is_reported = errors.iter().any(|error| error.contains(expected));
    assert!(is_reported, "{expected}: {errors:#?}\n{text}");
}

const KV: &str = "[workload]\nmodel = 'kv'\nlevel = 'linearizable'\n";
const MUTEX: &str = "[workload]\nmodel = 'mutex'\nlevel = 'linearizable'\n";
const COUNTER: &str = "[workload]\nmodel = 'counter'\nlevel = 'eventual'\n";

#[test]
fn minimal_file_uses_maelstrom_messages() {
    let workload = load_workload("kv.toml", KV).expect("the workload is valid");
    let messages: Vec<String> = workload.rpcs().into_iter().map(|rpc| rpc.request).collect();
    assert_eq!(
        messages,
        [
            r#"{"type":"read","msg_id":1,"key":"a"}"#,
            r#"{"type":"write","msg_id":1,"key":"a","value":17}"#,
            r#"{"type":"cas","msg_id":1,"from":17,"key":"a","to":4}"#,
        ]
    );
    let check = &workload.checks[0];
    assert_eq!(check.name, "kv");
    insta::assert_snapshot!(check.doc, @"The kv is linearizable.");
    let CheckKind::Guarantee(spec) = &check.kind else {
        panic!("expected a guarantee check");
    };
    let expected = Guarantee {
        model: ModelKind::Kv,
        level: Level::Linearizable,
    };
    assert_eq!(spec.guarantee, expected);
}

#[test]
fn minimal_file_works_for_every_supported_model() {
    let unsupported = [
        ModelKind::Deque,
        ModelKind::Kafka,
        ModelKind::ReentrantMutex,
    ];
    for &model in ModelKind::ALL {
        if unsupported.contains(&model) {
            continue;
        }

        let level = Guarantee::supported_levels(model)
            .last()
            .expect("every model has a level")
            .as_str();
        let text = format!(
            "[workload]\nmodel = '{}'\nlevel = '{level}'\n",
            model.as_str()
        );
        assert_eq!(errors(&text), Vec::<String>::new(), "{text}");
    }
}

#[test]
fn reports_model_errors_with_hints() {
    assert_error(
        &KV.replace("'kv'", "'key-value'"),
        "unknown model `key-value`",
    );
    assert_error(
        &COUNTER.replace("level = 'eventual'\n", ""),
        "weakest consistency level that a correct counter",
    );
    assert_error(
        &KV.replace("'kv'", "'fifo-queue'")
            .replace("linearizable", "eventual"),
        "unknown fifo-queue consistency level",
    );
    assert_error(
        &KV.replace("'kv'", "'lww-register'"),
        "unknown lww-register consistency level",
    );
    assert_error("", "has no operations: set `model`");
}

#[test]
fn reports_operation_errors_with_hints() {
    for (header, tables, expected) in [
        (
            KV,
            "[op.read]\ninvok = { type = 'get' }\n",
            "did you mean `invoke`?",
        ),
        (KV, "[op.get]\n[op.write]\n", "or set model = \"none\""),
        (COUNTER, "[op.add]\n", "has no read operation"),
        (
            KV,
            "[op.read]\nok = { type = 'read_ok' }\n",
            "the response does not capture the value",
        ),
        (
            KV,
            "[op.read]\n[op.write]\ninvoke = { type = 'put', key = 'key', value = '{value}' }\n",
            "`key` is the literal string \"key\"",
        ),
        (
            KV,
            "[op.read]\ninvoke = { type = 'read', key = '{key}', session = '{session}' }\n",
            "{session} is undefined",
        ),
        (
            COUNTER,
            "[op.read]\n[op.increment]\nf = 'add'\ninvoke = { type = 'increment' }\n",
            "or set draw.value = 1 if it is constant",
        ),
        (
            KV,
            "[op.read]\ninvoke = '{\"type\":\"read\",\"msg_id\":1}'\n",
            "Splitbrain sets `msg_id`",
        ),
        (
            MUTEX,
            "[op.acquire]\nok = {}\nfail = { type = 'acquire_ok' }\n[op.release]\n",
            "add a field that distinguishes them",
        ),
        (
            KV,
            "[op.read]\n[op.write]\ndraw.value = 'hello'\n",
            "such as [\"hello\"]",
        ),
        (
            KV,
            "[op.read]\n[op.cas]\nafter = 'reed'\n",
            "unknown operation `reed`: did you mean read?",
        ),
        (
            COUNTER,
            "[op.read]\nshare = 0.9\n[op.add]\nshare = 0.9\n",
            "add up to 1.8, which is more than 1",
        ),
    ] {
        assert_error(&format!("{header}{tables}"), expected);
    }
}

#[test]
fn reports_rule_errors_with_hints() {
    for (keys, expected) in [
        (
            "when = { type = 'lead', term = '{term}' }\nper = '{term}'",
            "(found none)",
        ),
        (
            "when = { type = 'lead', term = '{term}' }\none = '{leader}'\nper = '{term}'",
            "`when` does not capture {leader}",
        ),
        (
            "when = { type = 'lead' }\none = 'src'",
            "use \"{src}\" to refer to",
        ),
        (
            "when = { type = 'a' }\nneeds = { type = 'b' }\nby = 'most'",
            "expected \"majority\", \"all\"",
        ),
    ] {
        assert_error(&format!("[op.echo]\n[rule.leader]\n{keys}\n"), expected);
    }
}

#[test]
fn rejects_files_that_would_fail_silently() {
    let rule = "[op.a]\n[rule.r]\nwhen = { type = 'a', x = '{x}' }\n";
    assert_error(
        "[op.get]\ninvoke = { method = 'GET', path = '/x' }\n[op.put]",
        "this workload uses HTTP, so `put` needs",
    );
    assert_error(
        "[op.a]\ninvoke = { \"type\": \"a\" }",
        "put the JSON in single quotes",
    );
    assert_error("[op.a]\ninvoke = { type = “a” }", "typographic quotes");
    assert_error("[op.a]\nok = { done = True }", "true and false");
    assert_error("[op.a]\nok = { value = null }", "TOML has no null");
    assert_error("[op.a]\nresend = 30", "from 0 to 1");
    assert_error("[op.a]\nafter = 'b'\n[op.b]\nafter = 'a'", "form a cycle");
    assert_error("[op.a]\ninvoke = { type = 7 }", "needs a `type`");
    assert_error(
        "[op.a]\ninvoke = { type = 'a', n = '{n: 1..9}' }",
        "an outgoing message cannot contain",
    );
    assert_error(
        "[op.a]\nok = { n = '{n: > m}' }",
        "`m` is compared before it is bound",
    );
    assert_error("[op.a]\nok = { in_reply_to = 1 }", "remove them");
    assert_error("[op.a]\ndraw.n = 'int'", "the request does not use \"{n}\"");
    assert_error(
        &format!("{MUTEX}[op.acquire]"),
        "needs exactly one [op.release]",
    );
    assert_error(
        &format!("{KV}[op.write]\n[op.read]\ninvoke = {{ type = 'get' }}"),
        "different objects",
    );
    assert_error(
        &format!("{rule}one = '{{x}}'\nwithin = 1"),
        "`within` has no effect with `one`",
    );
    assert_error(
        &format!("{rule}at_most = 1\nper = '{{x}}'\nminus = {{ type = 'b' }}"),
        "`minus` does not capture {x}",
    );
    assert_error(
        "[workload]\nextends = 'echo'\n[op.a]",
        "cannot override `op` of echo",
    );
    assert_error("[workload]\nextends = 'ecko'", "did you mean echo");
    assert_error("[op.a]\n[bug.b]\nfails = 'c'", "unknown check `c`");
}

#[test]
fn inline_table_may_span_lines() {
    let errors = errors("[op.a]\ninvoke = {\n  type = 'a',\n}");
    assert!(errors.is_empty(), "{errors:?}");
}

#[test]
fn omitted_fields_are_inferred_from_operation() {
    let text = "[op.vote]\ninvoke = { type = 'vote', term = '{term}' }\n\
                ok = { granted = '{granted}' }\ndraw.term = 'count'\n";
    let workload = load_workload("vote.toml", text).expect("the workload is valid");
    let rpc = &workload.rpcs()[0];
    assert_eq!(rpc.request, r#"{"type":"vote","msg_id":1,"term":1}"#);
    assert_eq!(
        rpc.replies[0].1,
        r#"{"type":"vote_ok","in_reply_to":1,"granted":"{granted}"}"#
    );
    assert!(workload.checks.is_empty());
}

#[test]
fn built_in_workloads_match_schema() {
    let validator = jsonschema::validator_for(&schema()).expect("the schema is valid");
    for name in workload_names() {
        let text = &workload_by_name(name)
            .unwrap_or_else(|error| panic!("{name}: {error}"))
            .text;
        let file: Value = toml::from_str(text).expect("the text is valid TOML");
        let errors: Vec<String> = validator
            .iter_errors(&file)
            .map(|error| error.to_string())
            .collect();
        assert!(errors.is_empty(), "{name}: {errors:?}");
    }
    let wrong = json!({"workload": {"modell": "kv"}});
    assert!(!validator.is_valid(&wrong));
}

#[test]
fn rejects_permits_for_queue() {
    let file = "[workload]\nmodel = 'queue'\nlevel = 'linearizable'\npermits = 3";
    assert_error(file, "applies only to semaphores");
}

#[test]
fn requirement_needs_existing_check_and_bug() {
    let file = |check: &str, bug: &str| {
        format!("{KV}[bug.stale]\n[requirement.r]\ntext = 't'\ncheck = '{check}'\nbug = '{bug}'\n")
    };
    for (check, bug, error_count) in [
        ("kv", "stale", 0),
        ("progress", "stale", 0),
        ("vk", "stale", 1),
        ("kv", "stal", 1),
    ] {
        assert_eq!(
            errors(&file(check, bug)).len(),
            error_count,
            "{check} {bug}"
        );
    }
}

#[test]
fn extension_inherits_and_overrides_requirements() {
    let base = workload_by_name("echo").expect("the workload is built in");
    let text = format!(
        "[workload]\nextends = 'echo'\n[requirement.{}]\ntext = 'Mine.'\ncheck = 'echo'\n",
        base.requirements[0].name
    );
    let extension = load_workload("my.toml", &text).expect("the workload is valid");

    let mut expected = requirement_texts(base);
    expected.remove(0);
    expected.push("Mine.");
    assert_eq!(requirement_texts(&extension), expected);
}

fn requirement_texts(workload: &Workload) -> Vec<&str> {
    workload
        .requirements
        .iter()
        .map(|requirement| requirement.text.as_str())
        .collect()
}

#[test]
fn bug_names_agree_with_loaded_workloads() {
    for workload in crate::built_in_workloads() {
        let loaded: Vec<&str> = workload.bugs.iter().map(|bug| bug.name.as_str()).collect();
        let scanned: Vec<&str> = crate::built_in_bug_names(&workload.name).collect();
        assert_eq!(loaded, scanned, "{}", workload.name);
    }
}
