//! Tests for parsing workload files and for the errors in invalid ones.

use checker::{Guarantee, Level, ModelKind};
use serde_json::json;

use super::*;
use crate::loader::registry::{load_workload, workload_by_name, workload_names};
use crate::workload::CheckKind;

/// Returns the error messages for a file, without the quoted source lines.
fn errors(text: &str) -> Vec<String> {
    let errors = load_workload("my.toml", text)
        .err()
        .map_or_else(Vec::new, |errors| errors.errors);
    errors.into_iter().map(|error| error.message).collect()
}

const KV: &str = "[workload]\nmodel = 'kv'\nlevel = 'linearizable'\n";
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
    for model in ModelKind::ALL.iter().copied().filter(|model| {
        ![
            ModelKind::Deque,
            ModelKind::Kafka,
            ModelKind::ReentrantMutex,
        ]
        .contains(model)
    }) {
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
fn reports_errors_with_hints() {
    let cases = [
        (format!("{KV}[op.read]\ninvok = {{ type = 'get' }}\n"), "did you mean `invoke`?"),
        (KV.replace("'kv'", "'key-value'"), "unknown model `key-value`"),
        (COUNTER.replace("level = 'eventual'\n", ""), "weakest consistency level that a correct counter"),
        (KV.replace("'kv'", "'fifo-queue'").replace("linearizable", "eventual"), "unknown fifo-queue consistency level"),
        (KV.replace("'kv'", "'lww-register'"), "unknown lww-register consistency level"),
        (format!("{KV}[op.get]\n[op.write]\n"), "or set model = \"none\""),
        (format!("{COUNTER}[op.add]\n"), "has no read operation"),
        (format!("{KV}[op.read]\nok = {{ type = 'read_ok' }}\n"), "the response does not capture the value"),
        (
            format!("{KV}[op.read]\n[op.write]\ninvoke = {{ type = 'put', key = 'key', value = '{{value}}' }}\n"),
            "`key` is the literal string \"key\"",
        ),
        (
            format!("{KV}[op.read]\ninvoke = {{ type = 'read', key = '{{key}}', session = '{{session}}' }}\n"),
            "{session} is undefined",
        ),
        (
            format!("{COUNTER}[op.read]\n[op.increment]\nf = 'add'\ninvoke = {{ type = 'increment' }}\n"),
            "or set draw.value = 1 if it is constant",
        ),
        (format!("{KV}[op.read]\ninvoke = '{{\"type\":\"read\",\"msg_id\":1}}'\n"), "Splitbrain sets `msg_id`"),
        (
            "[workload]\nmodel = 'mutex'\nlevel = 'linearizable'\n[op.acquire]\nok = {}\nfail = { type = 'acquire_ok' }\n[op.release]\n".to_owned(),
            "add a field that distinguishes them",
        ),
        (format!("{KV}[op.read]\n[op.write]\ndraw.value = 'hello'\n"), "such as [\"hello\"]"),
        (format!("{KV}[op.read]\n[op.cas]\nafter = 'reed'\n"), "unknown operation `reed`: did you mean read?"),
        (format!("{COUNTER}[op.read]\nshare = 0.9\n[op.add]\nshare = 0.9\n"), "add up to 1.8, which is more than 1"),
        ("[op.echo]\n[rule.leader]\nwhen = { type = 'lead', term = '{term}' }\nper = '{term}'\n".to_owned(), "(found none)"),
        (
            "[op.echo]\n[rule.leader]\nwhen = { type = 'lead', term = '{term}' }\none = '{leader}'\nper = '{term}'\n".to_owned(),
            "`when` does not capture {leader}",
        ),
        ("[op.echo]\n[rule.leader]\nwhen = { type = 'lead' }\none = 'src'\n".to_owned(), "use \"{src}\" to refer to"),
        ("[op.echo]\n[rule.x]\nwhen = { type = 'a' }\nneeds = { type = 'b' }\nby = 'most'\n".to_owned(), "expected \"majority\", \"all\""),
        (String::new(), "has no operations: set `model`"),
    ];
    assert_errors(&cases);
}

#[test]
fn rejects_files_that_would_fail_silently() {
    let rule = "[op.a]\n[rule.r]\nwhen = { type = 'a', x = '{x}' }\n";
    assert_errors(&[
        (
            "[op.get]\ninvoke = { method = 'GET', path = '/x' }\n[op.put]".to_owned(),
            "this workload uses HTTP, so `put` needs",
        ),
        (
            "[op.a]\ninvoke = { \"type\": \"a\" }".to_owned(),
            "put the JSON in single quotes",
        ),
        (
            "[op.a]\ninvoke = { type = “a” }".to_owned(),
            "typographic quotes",
        ),
        ("[op.a]\nok = { done = True }".to_owned(), "true and false"),
        (
            "[op.a]\nok = { value = null }".to_owned(),
            "TOML has no null",
        ),
        ("[op.a]\nresend = 30".to_owned(), "from 0 to 1"),
        (
            "[op.a]\nafter = 'b'\n[op.b]\nafter = 'a'".to_owned(),
            "form a cycle",
        ),
        ("[op.a]\ninvoke = { type = 7 }".to_owned(), "needs a `type`"),
        (
            "[op.a]\ninvoke = { type = 'a', n = '{n: 1..9}' }".to_owned(),
            "an outgoing message cannot contain",
        ),
        (
            "[op.a]\nok = { n = '{n: > m}' }".to_owned(),
            "`m` is compared before it is bound",
        ),
        ("[op.a]\nok = { in_reply_to = 1 }".to_owned(), "remove them"),
        (
            "[op.a]\ndraw.n = 'int'".to_owned(),
            "the request does not use \"{n}\"",
        ),
        (
            KV.replace("'kv'", "'mutex'") + "[op.acquire]",
            "needs exactly one [op.release]",
        ),
        (
            format!("{KV}[op.write]\n[op.read]\ninvoke = {{ type = 'get' }}"),
            "different objects",
        ),
        (
            format!("{rule}one = '{{x}}'\nwithin_s = 1"),
            "`within_s` has no effect with `one`",
        ),
        (
            format!("{rule}at_most = 1\nper = '{{x}}'\nminus = {{ type = 'b' }}"),
            "`minus` does not capture {x}",
        ),
        (
            "[workload]\nextends = 'echo'\n[op.a]".to_owned(),
            "cannot override `op` of echo",
        ),
        (
            "[workload]\nextends = 'ecko'".to_owned(),
            "did you mean echo",
        ),
        (
            "[op.a]\n[bug.b]\nfails = 'c'".to_owned(),
            "unknown check `c`",
        ),
    ]);
}

#[test]
fn inline_table_may_span_lines() {
    assert_eq!(errors("[op.a]\ninvoke = {\n  type = 'a',\n}"), [""; 0]);
}

fn assert_errors(cases: &[(String, &str)]) {
    let unreported = cases.iter().filter_map(|(text, expected)| {
        let errors = errors(text);
        let is_reported = errors.iter().any(|error| error.contains(expected));
        (!is_reported).then(|| format!("{expected}: {errors:#?}\n{text}"))
    });
    let unreported: Vec<String> = unreported.collect();
    assert!(unreported.is_empty(), "{}", unreported.join("\n"));
}

#[test]
fn omitted_fields_are_inferred_from_operation() {
    let text = "[op.vote]\ninvoke = { type = 'vote', term = '{term}' }\nok = { granted = '{granted}' }\n\
                draw.term = 'count'\n";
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
            .map(|e| e.to_string())
            .collect();
        assert!(errors.is_empty(), "{name}: {errors:?}");
    }
    let wrong = json!({"workload": {"modell": "kv"}});
    assert!(!validator.is_valid(&wrong));
}

#[test]
fn rejects_permits_for_queue() {
    let file = "[workload]\nmodel = 'queue'\nlevel = 'linearizable'\npermits = 3";
    assert_errors(&[(file.to_owned(), "applies only to semaphores")]);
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
    let base = &workload_by_name("echo")
        .expect("the workload is built in")
        .requirements;
    let text = format!(
        "[workload]\nextends = 'echo'\n[requirement.{}]\ntext = 'Mine.'\ncheck = 'echo'\n",
        base[0].name
    );
    let own = &load_workload("my.toml", &text)
        .expect("the workload is valid")
        .requirements;
    let texts: Vec<_> = own
        .iter()
        .map(|requirement| requirement.text.as_str())
        .collect();
    let inherited = base[1..]
        .iter()
        .map(|requirement| requirement.text.as_str());
    assert_eq!(texts, inherited.chain(["Mine."]).collect::<Vec<_>>());
}

#[test]
fn bug_names_agree_with_loaded_workloads() {
    for workload in crate::built_in_workloads() {
        let loaded = workload.bugs.iter().map(|bug| bug.name.as_str());
        assert!(
            loaded.eq(crate::built_in_bug_names(&workload.name)),
            "{}",
            workload.name
        );
    }
}
