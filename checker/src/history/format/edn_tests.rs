//! Tests of the EDN and JSON array reader.

use crate::history::{FormReader, History, NEVER, read, read_edn, read_json_lines};

fn format_ops(history: &History) -> Vec<String> {
    let show = |value| history.values.display(value);
    let ops = history.ops.iter().map(|op| {
        format!(
            "{} {} {} {}-{} {:?}",
            show(history.processes[op.process as usize]),
            history.function_name(op),
            show(op.argument) + &show(op.response),
            op.call_line,
            op.ret_line,
            op.outcome
        )
    });
    ops.collect()
}

const LINES: &str = "
    {:type :invoke, :f :write, :value 3, :process 7, :time 5}
    {:type :info, :f :start, :process :nemesis}
    ; a comment
    #jepsen.history.Op{:index 1, :type :ok, :f :write, :value 3, :process 7,
                       :time 9}
    {:process 8, :type :invoke, :f :read, :value nil}
    {:process 8, :type :ok, :f :read, :value [1 #{2} {:a \"b\"} 2.5 :k \\x true]}";

#[test]
fn parses_events_with_and_without_outer_vector() {
    let expected = [
        "7 write 33 2-5 Ok",
        r#"8 read null[1,[2],{":a":"b"},2.5,":k","\\x",true] 7-8 Ok"#,
    ];
    let (history, error) = read_edn(LINES.as_bytes());
    assert_eq!(error, None);
    assert_eq!(format_ops(&history), expected);
    assert_eq!(history.ops[0].call_ns, 5);
    assert_eq!(history.ops[0].ret_ns, 9);
    assert_eq!(history.faults.merged_spans(), [(1, NEVER)]);

    let (history, error) = read_edn(format!("[{LINES}\n]").as_bytes());
    assert_eq!(error, None);
    assert_eq!(format_ops(&history), expected);
}

#[test]
fn edn_and_json_parse_to_same_history() {
    let edn = "{:process 0 :type :invoke :f :cas :value [1 2]}
               {:process 0 :type :fail :f :cas :value [1 2]}";
    let json = "{\"process\":0,\"type\":\"invoke\",\"f\":\"cas\",\"value\":[1,2]}
               {\"process\":0,\"type\":\"fail\",\"f\":\"cas\",\"value\":[1,2]}";
    let (from_edn, _) = read_edn(edn.as_bytes());
    let (from_json, _) = read_json_lines(json.as_bytes());
    assert_eq!(format_ops(&from_edn), format_ops(&from_json));
}

#[test]
fn errors_report_location() {
    let error = |text: &str| {
        let (_, error) = read_edn(text.as_bytes());
        error.expect("the input is invalid").to_string()
    };
    let invocation = "{:process 0 :type :invoke :f :read}\n";
    let cases = [
        (
            format!("{invocation}{{:process 0 :type"),
            "line 2: Unexpected end of file",
        ),
        (format!("[{invocation}"), "line 2: Unexpected end of file"),
        (
            format!("{invocation}{{:process 0,\n :type :ok)}}"),
            "line 3: Unmatched closing bracket. Input: ` :type :ok)}`.",
        ),
        (
            format!("{invocation}{{:process}}\n"),
            "line 2: This map has a key without a value.",
        ),
        (
            invocation.replace("}", " :time -2}"),
            "line 1: The :time must be a non-negative integer (nanoseconds).",
        ),
        (
            invocation.replace("}", &format!(" :value {}}}", "[".repeat(1_000_000))),
            "line 1: Lists and maps are nested more than 127 levels",
        ),
        (
            "{:process 0 :type :begin}".to_owned(),
            "line 1: The :type of an event must be :invoke, :ok, :fail or :info.",
        ),
        (
            "read 1".to_owned(),
            "line 1: Expected an event map such as {:process 0, ",
        ),
    ];
    for (text, expected) in cases {
        let message = error(&text);
        assert!(message.starts_with(expected), "{message}");
    }

    let mut bytes = invocation.as_bytes().to_vec();
    bytes.extend(b"{:process 0,\n :f \"\xff\"}");
    let (history, error) = read_edn(&bytes);
    assert_eq!(history.ops.len(), 1);
    assert_eq!(error.map(|error| error.line), Some(3));

    let (history, _) = read_edn(format!("{invocation}oops").as_bytes());
    assert_eq!(history.ops.len(), 1);
}

/// Returns the JSON form of an EDN value. Also asserts that the value can be skipped.
fn to_json(edn: &str) -> String {
    let text = format!("{{:error {edn} :process 0 :type :invoke :f :write :value {edn}}}");
    let mut reader = FormReader::default();
    for byte in text.bytes() {
        reader.feed(&[byte]);
    }
    let (history, error) = reader.finish();
    assert_eq!(error, None, "{edn}");
    history.values.to_json(history.ops[0].argument)
}

#[test]
fn reads_every_form_that_clojure_prints() {
    for (edn, json) in [
        ("[1.50M 5N +3 -0 1e3 1.0E-2]", "[1.5,5,3,0,1000,0.01]"),
        (
            "123456789012345678901234567890N",
            "123456789012345678901234567890",
        ),
        (
            "[##NaN ##-Inf 1/2 0x1f]",
            r###"["##NaN","##-Inf","1/2","0x1f"]"###,
        ),
        (r#""a\b\f\"\u0041\\""#, r#""a\b\f\"A\\""#),
        ("\"two\n\\tlines\"", r#""two\n\tlines""#),
        (r#"#"n\d\"""#, r#""n\\d\\\"""#),
        (r"[\] \newline \a]", r#"["\\]","\\\n","\\a"]"#),
        (
            "[:a/b ::c d.e/f #'g/h 'i @j]",
            r#"[":a/b","::c","'d.e/f","'g/h","'i","'j"]"#,
        ),
        ("#{3 1 2}", "[1,2,3]"),
        ("(1 #_ 2 #_ #_ [3] 4 ^{:a 1} [5] ; six\n)", "[1,[5]]"),
        ("{0 6, [1] nil, :a {}}", r#"{"0":6,":a":{},"[1]":null}"#),
        (
            "#:n{:a 1 :_/b 2 :c/d 3 e 4 5 6}",
            r#"{"'n/e":4,"5":6,":b":2,":c/d":3,":n/a":1}"#,
        ),
        ("#a.B{:c #_ #d 1 #e/f 2}", r##"{"#a.B":{":c":{"#e/f":2}}}"##),
        (
            "#inst \"2020-01-01T01:00:00.000+01:00\"",
            r##"{"#inst":"2020-01-01T00:00:00Z"}"##,
        ),
        ("#uuid \"AB\"", r##"{"#uuid":"ab"}"##),
        (
            "#object[a.B 0x1f \"}\"]",
            r##"{"#object":["'a.B","0x1f","}"]}"##,
        ),
        ("#<Error a -> b) <c>>", r##""#<Error a -> b) <c>>""##),
        ("[1 # ...]", r##"[1,"#","'..."]"##),
    ] {
        assert_eq!(to_json(edn), json);
    }
}

#[test]
fn unused_fields_need_not_be_readable() {
    let text = "{:process 0 :type :invoke :f :read :error {:odd key 1} [1] 2 :final? true}";
    let (history, error) = read_edn(text.as_bytes());
    assert_eq!(error, None);
    assert!(history.origin(0).is_final);
}

#[test]
fn reads_json_arrays_in_any_layout() {
    let events = serde_json::json!([
        {"process": 0, "type": "invoke", "f": "write", "value": "]}\"{"},
        {"process": 0, "type": "ok", "f": "write", "value": 1},
        {"process": 0, "type": "invoke", "f": "read", "final?": true},
    ]);
    for (text, lines) in [
        (format!("{events}"), [1, 3]),
        (format!("{events:#}"), [2, 14]),
    ] {
        let (history, error) = read(text.as_bytes()).expect("no I/O");
        assert_eq!(error, None);
        assert!(history.origin(1).is_final);
        assert!(history.ops.iter().map(|op| op.call_line).eq(lines));

        let repeated = format!("{text} {text}");
        let truncated = text[..text.len() - 1].to_owned();
        for input in [repeated, truncated] {
            let (history, error) = read(input.as_bytes()).expect("no I/O");
            assert_eq!(history.ops.len(), 2, "{input}");
            assert!(error.is_some(), "{input}");
        }
    }
}

#[test]
fn only_transactions_may_omit_process_function_and_invocation() {
    let (history, error) =
        read_edn(b"{:type :ok :value [[:r 1 [2]]]} {:type :ok :value [[:w 1 3]]}");
    assert_eq!(error, None);
    let intervals: Vec<_> = history.ops.iter().map(|op| (op.call, op.ret)).collect();
    assert_eq!(intervals, [(0, 2), (1, 3)]);
    for text in [
        "{:type :invoke :f :read}",
        "{:type :invoke :process 0 :value 1}",
        "{:type :ok :process 0 :f :read :value 1}",
    ] {
        let (_, error) = read_edn(text.as_bytes());
        assert!(error.is_some(), "{text}");
    }
}

#[test]
fn response_of_transaction_does_not_change_its_request() {
    let text = "{:process 0 :type :invoke :f :txn :value [[:r :x nil] [:append :x 2]]}
                {:process 0 :type :ok :f :txn :value [[:r :x [1]] [:append :x 2]]}";
    let (history, _) = read_edn(text.as_bytes());
    let op = history.ops[0];
    let request = history.values.to_json(op.argument);
    let response = history.values.to_json(op.response);
    assert_eq!(request, r#"[["r",":x",null],["append",":x",2]]"#);
    assert_eq!(response, r#"[["r",":x",[1]],["append",":x",2]]"#);
}
