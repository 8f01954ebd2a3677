//! The files and links that remain of a graded class.

use std::path::Path;

use support::require;

use super::course::set_up;

const GRADE: &str = "splitbrain grade chatty/suite.toml --all chatty/class --out out";

/// Follows all links from `page` to other reports, and returns the number of pages that it read.
fn follow_links(page: &Path) -> usize {
    let html =
        std::fs::read_to_string(page).unwrap_or_else(|error| panic!("{}: {error}", page.display()));
    let mut targets: Vec<_> = html
        .split("href=\"")
        .skip(1)
        .filter_map(|rest| rest.split('"').next())
        .filter(|target| target.ends_with(".html"))
        .collect();
    targets.sort_unstable();
    targets.dedup();
    let linked: usize = targets
        .iter()
        .map(|target| follow_links(&page.with_file_name(target)))
        .sum();
    linked + 1
}

#[test]
fn failed_run_is_kept_first_and_the_other_is_recreated() {
    let env = require!(set_up());
    env.assert_exits(GRADE, 1);
    assert_eq!(follow_links(&env.file_path("out/report.html")), 3);

    assert_eq!(env.stdout("find out -type f -name '*.py' -o -type l"), "");

    env.assert_succeeds("mv out moved");
    let dir = env.file_path("moved/submissions/ada.py");
    assert!(dir.join("fails/nodes/n0.stderr.log").exists());
    assert!(!dir.join("passes/history.jsonl").exists());

    let run = "moved/submissions/ada.py/passes";
    env.assert_prints(&format!("splitbrain log {run} --type op"), 0, "op 1 starts");
    assert!(dir.join("passes/nodes/n0.stderr.log").exists());
    env.assert_prints(
        &format!("rm {run}/history.jsonl && splitbrain debug {run} --op 1 --with stacks"),
        0,
        "ada.py",
    );
}

#[test]
fn files_of_another_program_are_not_passed_off_as_the_original() {
    let env = require!(set_up());
    env.assert_exits(GRADE, 1);
    env.assert_succeeds(
        "sed 's/: count/: -count/' chatty/class/ada.py >ada.py && \
         tar czf out/submissions/ada.py/programs.tar.gz ada.py",
    );
    env.assert_prints(
        "splitbrain log out/submissions/ada.py/passes",
        65,
        "cannot recreate",
    );
    assert!(
        !env.file_path("out/submissions/ada.py/passes/history.jsonl")
            .exists()
    );
}

#[test]
fn log_shows_a_failure_that_is_too_large_to_keep() {
    let env = require!(set_up());
    // The published item has 20,000 operations, which is slow without optimization. A large log
    // has the same effect.
    let (grade, run) = if support::is_nightly() {
        (
            "splitbrain grade gossip-glomers --all big-class --item 6a --out out \
             --program forgets.py",
            "forgets.py/6a",
        )
    } else {
        env.assert_succeeds("sed -i s/30_000/50_000/ chatty/class/ada.py");
        (GRADE, "ada.py/fails")
    };

    env.assert_exits(grade, 1);
    assert_eq!(follow_links(&env.file_path("out/report.html")), 3);
    env.assert_prints(
        &format!("splitbrain log out/submissions/{run} --type op"),
        0,
        "op 1 starts",
    );
}
