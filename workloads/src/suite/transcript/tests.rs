//! Tests for variables, conditions and line counts in transcript cases.

use checker::Verdict;

use super::*;
use crate::syntax::toml_file::TomlFile;

fn case(input: &str, output: &str, more: &str) -> Result<Case, String> {
    let text = format!("input = '''{input}'''\noutput = '''{output}'''\n{more}");
    let parsed = TomlFile::parse(&text, |file, raw: RawCase| {
        raw.resolve(&mut file.cursor(""))
    });
    parsed.map_err(|errors| errors.to_string())
}

#[test]
fn variable_is_captured_compared_and_substituted() {
    let input = "{\"msg_id\":1}\n{\"msg_id\":2,\"path\":\"/{id}\",\"v\":\"{id}\"}";
    let output = "{\"in_reply_to\":1,\"v\":\"{id}\"}\n{\"in_reply_to\":2,\"v\":\"{_: > id}\"}";
    let case = case(input, output, "").expect("the case is valid");
    let first = r#"{"in_reply_to":1,"v":7}"#;
    assert_eq!(case.input_line::<&str>(1, &[]), None);
    assert_eq!(
        case.input_line(1, &[first]).as_deref(),
        Some(r#"{"msg_id":2,"path":"/7","v":7}"#)
    );
    assert_eq!(
        case.check(&[first, r#"{"in_reply_to":2,"v":8}"#]).verdict,
        Verdict::Valid
    );
    insta::assert_snapshot!(
        case.check(&[first, r#"{"in_reply_to":2,"v":7}"#]).note,
        @"Wrong output: `v` is 7, expected a value that is greater than 7"
    );
}

#[test]
fn echoed_braces_are_literal() {
    for text in ["{id}", "{_}", "{...}", "hello {name}", "{n: > 3}"] {
        let line = |id_key: &str, text: &str| format!(r#"{{"{id_key}":1,"echo":["{text}"]}}"#);
        let case =
            case(&line("msg_id", text), &line("in_reply_to", text), "").expect("the case is valid");
        assert_eq!(case.input_line::<&str>(0, &[]), Some(line("msg_id", text)));
        assert_eq!(
            case.check(&[line("in_reply_to", text)]).verdict,
            Verdict::Valid
        );
        assert_eq!(
            case.check(&[line("in_reply_to", "hello you")]).verdict,
            Verdict::Invalid
        );
    }
}

#[test]
fn variable_binding_backtracks() {
    let case = case("", "{\"a\":\"{x}\"}\n{\"b\":\"{x}\"}", "").expect("the case is valid");
    let verdict = |last| case.check(&[r#"{"a":1}"#, r#"{"a":2}"#, last]).verdict;
    assert_eq!(verdict(r#"{"b":2}"#), Verdict::Valid);
    assert_eq!(verdict(r#"{"b":3}"#), Verdict::Invalid);
}

#[test]
fn checks_counted_and_forbidden_lines() {
    let more = "count = [{ line = { n = '{x: > 5}' }, times = 0 }, \
                { line = { n = 1 }, times = '2..3' }]";
    let case = case("", "", more).expect("the case is valid");
    let note = |numbers: &[u8]| {
        let output: Vec<String> = numbers
            .iter()
            .map(|number| format!("{{\"n\":{number}}}"))
            .collect();
        case.check(&output).note
    };

    assert_eq!(note(&[1, 5, 1]), "");
    insta::assert_snapshot!(note(&[1]), @r#"expected 2 to 3 lines matching {"n":1,...}, got 1"#);
    insta::assert_snapshot!(note(&[1; 4]), @r#"expected 2 to 3 lines matching {"n":1,...}, got 4"#);
    insta::assert_snapshot!(
        note(&[1, 1, 6]),
        @r#"Line 3 of stdout is not allowed: {"n":6}"#
    );
}

#[test]
fn weak_case_lists_blind_spots() {
    let case = case(r#"{"type":"add","msg_id":2}"#, r#"{"type":"init_ok"}"#, "")
        .expect("the case is valid");
    insta::assert_snapshot!(
        case.weak_check_warning().unwrap(),
        @"weakly checked: expects only init_ok, so it cannot catch a wrong or missing response to \
          add"
    );
}

#[test]
fn reports_invalid_cases() {
    for (output, more, expected) in [
        (r#"{"a":"{_: about 3}"}"#, "", "invalid condition `about 3`"),
        (
            r#"{"a":"{_: > x}"}"#,
            "",
            "refers to `x`, which no earlier line captures",
        ),
        (r#"{"a":".*"}"#, "", "use \"{_}\""),
        (
            "",
            "count = [{ line = '{\"a\": 1', times = 0 }]",
            "is not valid JSON",
        ),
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

#[test]
fn misspelled_forbidden_type_is_unknown() {
    let line = r#"{"type":"nack"}"#;
    let verdict = |expected, kind| {
        let more = format!("count = [{{ line = {{ type = '{kind}' }}, times = 0 }}]");
        case("", expected, &more)
            .expect(kind)
            .check(&[line])
            .verdict
    };
    assert_eq!(verdict("", "ack"), Verdict::Unknown);
    assert_eq!(verdict(line, "ack"), Verdict::Valid);
    assert_eq!(verdict("", "error"), Verdict::Valid);

    for pattern in ["'nack'", "{ tpye = 'nack' }"] {
        let more = format!("count = [{{ line = {pattern}, times = 0 }}]");
        let case = case("", "", &more).expect(pattern);
        assert_eq!(case.check(&[line]).verdict, Verdict::Unknown);
    }
}

#[test]
fn each_response_of_a_long_transcript_is_compared_with_one_line() {
    let lines: Vec<String> = (0..3000)
        .map(|id| format!(r#"{{"type":"add_ok","in_reply_to":{id}}}"#))
        .collect();
    let case = case("", &lines.join("\n"), "").expect("the case is valid");
    let actual: Vec<_> = lines
        .iter()
        .map(|line| expected::ActualLine::new(line))
        .collect();

    let index = index::LineIndex::new(&actual);

    for (position, line) in case.expected.iter().enumerate() {
        assert_eq!(index.candidates(line), [position]);
    }
    assert_eq!(case.check(&lines).verdict, Verdict::Valid);
}
