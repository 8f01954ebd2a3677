//! A report has the cause of a failure in every format, and says only what is true.

use support::test_env::TestEnv;
use support::{Skip, host, require};

fn set_up(tools: &[&str]) -> Result<TestEnv, Skip> {
    host::exact_replay()?;
    let env = TestEnv::with_tools(tools)?;
    env.assert_succeeds("cp -r $FIXTURES/nightly/. $FIXTURES/accounts/. $FIXTURES/rounds/*.js .");
    Ok(env)
}

#[test]
fn acknowledgment_is_shown_arriving_after_the_add_that_it_erases() {
    let env = require!(set_up(&["node"])).with_shrinking();

    env.assert_prints(
        "splitbrain grade counter --bin ack_clears_all.js --item unreliable --seed 1",
        1,
        "n0 got ... op 3: add ... n0 got ... ⇒ arrives",
    );
}

#[test]
fn failed_search_names_its_round_and_links_to_the_smallest_run() {
    let env = require!(set_up(&["node"])).with_shrinking();

    let command = "splitbrain grade counter --bin ack_clears_all.js --item search --out g \
                   --markdown g.md --gradescope g.json";
    let report = env.assert_exits(command, 1).stdout;

    let files = ["g/report.html", "g.md", "g.json"].map(|file| env.stdout(&format!("cat {file}")));
    for text in files.iter().chain([&report]) {
        assert!(text.contains("run failed in round"), "{text}");
        assert!(!text.contains("counts at most once"), "{text}");
    }
    env.assert_succeeds("grep -l 'href=\"shrunk/report.html' g/search/*/report.html");
    super::html::assert_links_resolve(&env.file_path("g/report.html"));
}

#[test]
fn hang_of_a_go_program_without_paths_has_its_own_frames() {
    let env = require!(set_up(&["go"]));
    env.assert_succeeds("cd stuck && go build -buildvcs=false -trimpath -o ../stuck.bin .");

    env.assert_prints(
        "splitbrain test stuck.toml --seed 1",
        1,
        "or a condition: main.go:12 in main.closeCatalog",
    );
}

#[test]
fn markdown_has_the_request_the_lost_write_and_the_stack_in_one_section() {
    let env = require!(set_up(&[]));

    env.assert_prints(
        "splitbrain test header.toml --seed 1 --markdown f.md",
        1,
        "progress FAIL follows from the failure of `start`",
    );

    env.assert_prints(
        "cat f.md",
        0,
        "python3 -S header.py ... by hand ... POST /add/ ... write \"header\" ... header.py:11",
    );
    env.assert_exits("grep '### progress' f.md", 1);
}

#[test]
fn report_has_the_fault_next_to_the_witness() {
    let env = require!(set_up(&[]));

    env.assert_prints(
        "splitbrain test early-fault.toml --seed 1",
        1,
        "op 1: POST /add/0 ... 1.010 s 1.110 s kill: n0",
    );
}

#[test]
fn custom_model_gets_the_whole_response_and_no_usual_cause() {
    let env = require!(set_up(&[]));

    env.assert_prints(
        "splitbrain grade suite.toml --bin desk.py --out g",
        1,
        "op 3: take ...\"number\":2,",
    );

    env.assert_exits("grep -i -e 'usual cause' -e replica g/report.html", 1);
}

#[test]
fn weak_items_are_marked_only_for_the_teacher() {
    let env = require!(TestEnv::new());
    let command = "splitbrain grade lww-kv --item write-and-read --bin splitbrain";

    let report = env.stdout(&format!("{command} --gradescope g.json -- node lww-kv"));

    assert!(!report.contains("eak"), "{report}");
    env.assert_exits("grep -i weak g.json", 1);
    env.assert_prints(
        &format!("{command} -v -- node lww-kv"),
        0,
        "PASS* ... Weak check",
    );
}
