//! The explanations and pages for students and teachers.

use serde_json::json;
use support::require;

use super::course::{set_up, text};

#[test]
fn dead_thread_comes_before_its_symptom() {
    let env = require!(set_up());
    env.assert_prints(
        "splitbrain test -w broadcast --node-count 2 --time-limit 2 --bin feedback/dead_thread.py",
        1,
        "FAIL: Uncaught error at dead_thread.py:9 on n0 and n1: TypeError: ... Lost element
         send(peer, type=\"gossip\", messages=seen)",
    );
    env.assert_succeeds("grep -q '<h1.*dead_thread.py:9' runs/latest/report.html");
    env.assert_prints(
        "splitbrain campaign -w broadcast --node-count 2 --time-limit 2 --fail-fast \
         --bin feedback/dead_thread.py",
        1,
        "Uncaught error at dead_thread.py:9 on n0 and n1: TypeError: ... Lost element",
    );
}

#[test]
fn dead_main_thread_is_shown_although_its_process_lives() {
    let env = require!(set_up());
    env.write(
        "main.py",
        "import threading\nthreading.Timer(999, print).start()\n{}[7]\n",
    );
    env.assert_prints(
        "splitbrain test -w echo --node-count 1 --bin main.py",
        1,
        "Uncaught error at main.py:3 on n0: KeyError: 7",
    );
}

#[test]
fn dead_thread_is_a_warning_in_a_pass() {
    let env = require!(set_up());
    let node = include_str!("../fixtures/nodes/grading/vector_gossip.py");
    env.write(
        "vector_dead_gossip.py",
        &node.replace(": store}", ": stroe}"),
    );
    env.assert_prints(
        "splitbrain grade vector-kv --item partition --bin vector_dead_gossip.py --out g",
        0,
        "Warning: Uncaught error at vector_dead_gossip.py:... NameError",
    );
    env.assert_succeeds("grep -q 'Warning: Uncaught.*NameError' g/report.html");
}

#[test]
fn explanations_have_no_pattern_syntax_and_no_long_values() {
    let env = require!(set_up());
    let grade = env.run_json(
        "grade vector-kv --item dominates-some --item alone \
         --bin feedback/vector_keeps_dominated.py",
    );
    assert_eq!(
        grade["items"][0]["mismatches"][0]["difference"],
        r#"`values` must not include {"clock":[0,1],"value":"b"}"#
    );
    assert!(text(&grade["items"][1]["note"]).contains(" more]..."));
    for noise in ["{any order}", &".".repeat(40)] {
        assert!(!grade.to_string().contains(noise), "{grade:#}");
    }
}

#[test]
fn student_page_stands_alone() {
    let env = require!(set_up());
    env.assert_succeeds(
        "mkdir staffonly home && cp feedback/local_counter.py staffonly/ann.py && \
         cp staffonly/ann.py home && echo '1 / 0' > staffonly/bob.py",
    );
    let class =
        env.run_json("grade counter --item cluster --seed 7 --all staffonly --out staffonly2");

    let [page, crash] = ["ann", "bob"]
        .map(|name| env.stdout(&format!("cat staffonly2/submissions/{name}.py/report.html")));
    for page in [&page, &crash] {
        assert!(
            page.contains("<h2>Rules</h2>") && !page.contains("staffonly"),
            "{page}"
        );
        assert_eq!(
            page.matches("<a ").count(),
            page.matches("<a href=\"#").count()
        );
    }
    assert!(page.contains("<li class=\"evidence\">"), "{page}");

    let (_, rest) = page.split_once("\"command\"><code>splitbrain ").unwrap();
    let (args, _) = rest.split_once('<').unwrap();
    let same_commands = page.matches(&format!("<code>splitbrain {args}<")).count();
    assert_eq!(same_commands, 2, "the teacher selected only this item");
    env.assert_exits(&format!("cd home && splitbrain {args} --out ../own"), 1);
    let own: serde_json::Value = env.stdout("cat own/grade.json").parse().unwrap();
    let mut grade = class["submissions"][0]["grade"].clone();
    assert_eq!(own["items"][0]["note"], grade["items"][0]["note"]);

    // A stored command is repeated only if it is harmless.
    let render = "splitbrain report staffonly2/submissions/ann.py --html new.html; cat new.html";
    assert!(env.stdout(render).contains(args));
    grade["student_args"] = json!(["counter", "--dir", ".", "--build", "canary"]);
    env.write(
        "staffonly2/submissions/ann.py/grade.json",
        &grade.to_string(),
    );
    assert!(!env.stdout(render).contains("canary"));
}

#[test]
fn page_shows_the_first_wrong_response_and_its_update() {
    let env = require!(set_up());
    env.assert_exits(
        "sed 's/total += /total += 100 * /' feedback/local_counter.py > large.py && \
         splitbrain grade counter --item cluster --bin large.py --out g",
        1,
    );
    let page = env.stdout("cat g/report.html");
    let (_, rows) = page.split_once("Earlier in this run").unwrap();
    let (before_wrong_read, _) = rows.split_once("class=\"evidence\"").unwrap();
    assert!(before_wrong_read.contains("delta"), "{page}");
}

#[test]
fn class_report_groups_mistakes_by_what_went_wrong() {
    let env = require!(set_up());
    env.assert_succeeds(
        "mkdir -p class/eve && echo sorry > class/eve/notes.txt && \
         tee class/ann.py class/bob.py < feedback/vector_keeps_dominated.py && \
         tee class/cat.py class/dan.py < $FIXTURES/nodes/grading/vector_gossip.py",
    );
    env.assert_prints(
        "splitbrain grade vector-kv --item dominates-some --all class --csv points.csv",
        1,
        "2 submissions: Wrong values in item dominates-some
         ann.py and bob.py failed the item dominates-some.
         Not fully graded: 1 submission
         What to do: Name the program
         Median score: 4. Not graded: 1.",
    );
    env.assert_succeeds("grep -q '^ann.*Wrong values in item' points.csv");
}
