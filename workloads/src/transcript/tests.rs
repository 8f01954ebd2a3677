//! Assertions in cases.

use checker::Verdict;

use super::*;
use crate::toml_file::TomlFile;

fn case(input: &str, output: &str, more: &str) -> Result<Case, String> {
    let text = format!("input = '''{input}'''\noutput = '''{output}'''\n{more}");
    let read = TomlFile::read(&text, |file, written: WrittenCase| {
        written.read(&mut file.at(""))
    });
    read.map_err(|errors| errors.to_string())
}

#[test]
fn a_value_is_remembered_compared_and_sent() {
    let input = "{\"msg_id\":1}\n{\"msg_id\":2,\"path\":\"/{id}\",\"v\":\"{id}\"}";
    let output = "{\"in_reply_to\":1,\"v\":\"{id}\"}\n{\"in_reply_to\":2,\"v\":\"{_: > id}\"}";
    let case = case(input, output, "").expect("a case");
    let first = r#"{"in_reply_to":1,"v":7}"#;
    assert_eq!(case.input_line::<&str>(1, &[]), None);
    assert_eq!(
        case.input_line(1, &[first]).as_deref(),
        Some(r#"{"msg_id":2,"path":"/7","v":7}"#)
    );
    assert_eq!(
        case.judge(&[first, r#"{"in_reply_to":2,"v":8}"#]).verdict,
        Verdict::Valid
    );
    assert_eq!(
        case.judge(&[first, r#"{"in_reply_to":2,"v":7}"#]).note,
        "expected line 2 of 2, v: expected {_: > id} (id is 7), got 7"
    );
}

#[test]
fn braces_that_are_data_stay_data() {
    for text in ["{id}", "{_}", "{...}", "hello {name}", "{n: > 3}"] {
        let line = |number: &str, text: &str| format!(r#"{{"{number}":1,"echo":["{text}"]}}"#);
        let case = case(&line("msg_id", text), &line("in_reply_to", text), "").expect("a case");
        assert_eq!(case.input_line::<&str>(0, &[]), Some(line("msg_id", text)));
        assert_eq!(
            case.judge(&[line("in_reply_to", text)]).verdict,
            Verdict::Valid
        );
        assert_eq!(
            case.judge(&[line("in_reply_to", "hello you")]).verdict,
            Verdict::Invalid
        );
    }
}

#[test]
fn the_first_line_that_fits_need_not_give_the_value() {
    let case = case("", "{\"a\":\"{x}\"}\n{\"b\":\"{x}\"}", "").expect("a case");
    let verdict = |last| case.judge(&[r#"{"a":1}"#, r#"{"a":2}"#, last]).verdict;
    assert_eq!(verdict(r#"{"b":2}"#), Verdict::Valid);
    assert_eq!(verdict(r#"{"b":3}"#), Verdict::Invalid);
}

#[test]
fn lines_are_counted_and_forbidden() {
    let more = "never = '{\"n\":\"{x: > 5}\"}'\ncount = [{ line = { n = 1 }, times = '2..3' }]";
    let case = case("", "", more).expect("a case");
    let note = |all: &[u8]| {
        case.judge(
            &all.iter()
                .map(|n| format!("{{\"n\":{n}}}"))
                .collect::<Vec<_>>(),
        )
        .note
    };
    assert_eq!(note(&[1, 5, 1]), "");
    assert_eq!(
        note(&[1]),
        r#"expected 2 to 3 lines matching {"n":1}, got 1"#
    );
    assert_eq!(
        note(&[1; 4]),
        r#"expected 2 to 3 lines matching {"n":1}, got 4"#
    );
    assert_eq!(
        note(&[1, 1, 6]),
        r#"line 3 of stdout, `{"n":6}`, matches the forbidden pattern {"n":"{x: > 5}"}"#
    );
}

#[test]
fn a_weak_case_says_what_it_cannot_catch() {
    let case = case(r#"{"type":"add","msg_id":2}"#, r#"{"type":"init_ok"}"#, "").expect("a case");
    let expected = "weakly checked: expects only init_ok, so it cannot catch a wrong or missing \
                    response to add";
    assert_eq!(case.weakness().as_deref(), Some(expected));
}

#[test]
fn mistakes_are_told() {
    for (output, more, expected) in [
        (r#"{"a":"{_: about 3}"}"#, "", "invalid condition `about 3`"),
        (
            r#"{"a":"{_: > x}"}"#,
            "",
            "refers to `x`, which no earlier line captures",
        ),
        (r#"{"a":".*"}"#, "", "use \"{_}\""),
        ("", "never = '{\"a\": 1'", "is not valid JSON"),
        (
            "",
            "count = [{ line = 'a', times = 'often' }]",
            "`times`: expected",
        ),
        (
            "",
            "nodes = ['n1', 'n2']",
            "no line of `input` is addressed to n2",
        ),
        (
            "",
            "nodes = ['n1']\npeers = { n2 = 'x' }",
            "unknown node `n2`",
        ),
    ] {
        let error = case(r#"{"dest":"n1"}"#, output, more).expect_err(expected);
        assert!(error.contains(expected), "{error}");
    }
}
