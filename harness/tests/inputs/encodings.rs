//! Tests that the way in which an editor saves a file does not change the result.

use proptest::prelude::*;
use support::require;
use support::test_env::TestEnv;

/// A way to save text.
#[derive(Debug, Clone, Copy)]
enum Encoding {
    Utf8,
    Utf8WithMark,
    Utf16Le,
    Utf16Be,
}

fn encode(text: &str, encoding: Encoding, has_crlf: bool) -> Vec<u8> {
    let text = text.replace('\n', if has_crlf { "\r\n" } else { "\n" });
    let marked = format!("\u{feff}{text}");
    match encoding {
        Encoding::Utf8 => text.into_bytes(),
        Encoding::Utf8WithMark => marked.into_bytes(),
        Encoding::Utf16Le => marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        Encoding::Utf16Be => marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
    }
}

const SUITE: &str = r#"
suite = { name = "s", title = "WORD" }
[[item]]
id = "a"
kind = "transcript"
input = """
{"src":"c1","dest":"n0","body":{"type":"echo","msg_id":1,"echo":"WORD"}}
"""
output = """
{"echo":"WORD"}
"""
"#;

const SCENARIO: &str = r#"
scenario.name = "s"
[[process]]
name = "a"
phase = "test"
command = ["sh", "-c", """
test WORD = WORD
"""]
[[check]]
name = "WORD"
process = "a"
exit = 0
"#;

const CAMPAIGN: &str = "campaign = { name = 'c', seeds = 1 }
program = [{ name = 'p', bin = 'true', args = ['WORD'] }]
run = [{ workload = 'echo' }]
";

const JSON_LINES: &str = r#"{"client":0,"f":"write","input":"WORD","start":1,"end":2}
{"client":0,"f":"read","output":"WORD!","start":3,"end":4}
"#;

const EDN: &str = r#"{:process 0, :type :invoke, :f :read}
{:process 0, :type :ok, :f :read, :value "WORD"}
"#;

const CLASS: &str = "splitbrain grade echo --all class --dry-run";

/// Each kind of input: its file, its text, a command that reads it, and a part of the output.
const INPUTS: [(&str, &str, &str, &str); 10] = [
    (
        "s.TOML",
        SUITE,
        "splitbrain grade s.TOML --bin splitbrain -- node echo",
        "PASS",
    ),
    (
        "s.toml",
        SCENARIO,
        "splitbrain test s.toml --seed 1",
        "PASS",
    ),
    (
        "w.TOML",
        "[workload]\nextends = 'echo'\ndoc = \"\"\"\nWORD\nend\"\"\"\n",
        "splitbrain explain w.TOML",
        "end",
    ),
    (
        "c.toml",
        CAMPAIGN,
        "splitbrain campaign c.toml --dry-run",
        "echo",
    ),
    ("h.jsonl", JSON_LINES, "splitbrain check h.jsonl", "FAIL"),
    (
        "h.edn",
        EDN,
        "splitbrain check - --model register --stop-on-violation <h.edn",
        "FAIL",
    ),
    (
        "o.toml",
        "[ada]\nargs = [\"\"\"\nWORD\n\"\"\"]\n",
        "$CLASS --overrides o.toml",
        "main.py",
    ),
    (
        "r.csv",
        "id,name\nada,WORD\n",
        "$CLASS --roster r.csv",
        "main.py",
    ),
    (
        "class/ada/splitbrain.toml",
        "build = \"\"\"\nmake WORD\n\"\"\"\n",
        "$CLASS",
        "make",
    ),
    (
        "nodes",
        "WORD\nb\n",
        "splitbrain test -w echo --bin true --nodes-file nodes --concurrency 9999n",
        "19998",
    ),
];

/// Returns the output of `command` without its numbers of seconds and its dates.
fn observe(env: &TestEnv, command: &str) -> String {
    let line = format!(
        "CLASS='{CLASS}'; ({command}; echo $?) 2>&1 | sed -E 's/[0-9.]+ s|[0-9]{{8}}T[0-9]+//g'"
    );
    env.stdout(&format!("rm -rf runs; {line}"))
}

#[test]
fn every_input_gives_the_same_result_in_every_encoding() {
    use Encoding::{Utf8, Utf8WithMark, Utf16Be, Utf16Le};

    let env = require!(TestEnv::new());
    env.write("class/ada/main.py", "input()");
    let config = ProptestConfig::with_cases(support::sample::count(1, 3) as u32);
    proptest!(config, |(word in "[a-z]{1,3}[éжλ漢𝒜]{1,3}", has_crlf in any::<bool>())| {
        for (name, text, command, part) in INPUTS {
            let text = text.replace("WORD", &word);
            env.write(name, &text);
            let expected = observe(&env, command);
            prop_assert!(expected.contains(part), "{}", expected);

            let encodings = [Utf8, Utf8WithMark, Utf16Le, Utf16Be];
            let line_ends = [true, false, has_crlf, !has_crlf];
            for (encoding, has_crlf) in encodings.into_iter().zip(line_ends) {
                std::fs::write(env.file_path(name), encode(&text, encoding, has_crlf))?;
                prop_assert_eq!(&observe(&env, command), &expected, "{} in {:?}", name, encoding);
            }
            std::fs::remove_file(env.file_path(name))?;
        }
    });
}

#[test]
fn other_bytes_are_an_error_that_names_the_place() {
    let env = require!(TestEnv::with_any_clock());
    let grade = "splitbrain grade s.toml --bin true";
    for (text, exit_code, expected) in [
        (
            r"[suite]\n# Jos\351",
            65,
            "s.toml: line 2 is not UTF-8 at character 6",
        ),
        (
            r"a =\302\2401",
            78,
            "line 1 ... Replace the character U+00A0",
        ),
    ] {
        env.assert_prints(
            &format!("printf '{text}' >s.toml; {grade}"),
            exit_code,
            expected,
        );
    }

    env.write("s.toml", &format!("a = [{}x]", "1, ".repeat(100_000)));
    let error = env.assert_exits(grade, 78).stderr;
    assert!(error.len() < 1000 && error.contains("1, x]"), "{error}");
}

#[test]
fn script_of_a_student_stays_bytes() {
    let env = require!(TestEnv::new());
    env.write("s.toml", &SUITE.replace("WORD", "\u{ffff}"));
    let grade = r"printf '#!/bin/sh\r\n# Zo\353\r\nexec splitbrain node echo\r\n' >node.sh
        splitbrain grade s.toml --bin ./node.sh --junit j.xml";

    env.assert_succeeds(grade);

    env.assert_succeeds("python3 -c 'import xml.dom.minidom as xml; xml.parse(\"j.xml\")'");
}
