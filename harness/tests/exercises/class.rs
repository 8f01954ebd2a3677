//! A teacher's whole way, and the files for the services that teachers use.

use super::desk::Desk;

#[test]
fn thirty_submissions_get_the_points_that_they_deserve() {
    let Some(desk) = Desk::with(&["node", "go", "cc", "pip3"]) else {
        return;
    };
    let deserved = desk.text("$ROOT/harness/tests/exercises/class/hand-in");
    assert_eq!(deserved.lines().count(), 30);
    desk.assert_prints(
        "$ROOT/packaging/package.py $(command -v splitbrain) dist wheel",
        "",
    );
    desk.follow("how-to/grade-a-class.md");
    assert_eq!(
        desk.text("tail -n +2 points.csv | cut -d, -f1,2 | tr , ' '"),
        deserved
    );
    assert_eq!(
        desk.text("find handed-in -type f | wc -l"),
        "31\n",
        "builds happen in copies"
    );
    super::pages::assert_links_lead_somewhere(&desk.file("graded/report.html"));

    let gradescope =
        "mkdir source results && cp suite.toml source && cp -r handed-in/bea-py submission
        AUTOGRADER=$PWD $ROOT/integrations/gradescope/run_autograder && cat results/results.json";
    desk.assert_prints(gradescope, "\"score\": 4,");
}

#[test]
fn a_build_that_never_ends_costs_its_own_row() {
    let Some(desk) = Desk::in_any_time() else {
        return;
    };
    desk.write("all/a/make", "sleep 1000");
    desk.write(
        "all/b/make",
        "echo 'exec splitbrain node unique-ids' > out.sh",
    );
    desk.assert_prints(
        "splitbrain grade unique-ids --item alone --all all --build 'sh make' --build-limit 3 --program '*.sh'",
        "a 0 0 the build took more than 3 s ... b 20 20",
    );
}

#[test]
fn a_grader_that_is_killed_has_written_the_points_so_far() {
    let Some(desk) = Desk::new() else { return };
    let item = |id, time_s| {
        format!(
            "[[item]]\nid = '{id}'\npoints = 3\nkind = 'run'\nworkload = 'echo'\ntime_limit = {time_s}\n"
        )
    };
    desk.write(
        "s.toml",
        &format!(
            "[suite]\nname = 's'\ntitle = 't'\n{}{}",
            item("short", 1),
            item("long", 1000)
        ),
    );
    let script = "mkfifo events
        splitbrain grade s.toml --time real --events events --gradescope r.json \
            --bin splitbrain -- node echo &
        timeout 100 head -1 events; kill -9 $!; cat r.json";
    desk.assert_prints(script, "\"score\": 3, ... not run");
}

#[test]
fn the_action_lets_no_program_give_commands() {
    let Some(desk) = Desk::in_any_time() else {
        return;
    };
    desk.write(
        "evil",
        "#!/bin/sh\nprintf '::notice::mine\\n##[error]mine\\n' | tee /dev/stderr; exit 1",
    );
    let said = desk.text(
        "export COMMAND=grade ARGS='echo --classroom --bin ./evil' GITHUB_STEP_SUMMARY=summary
        sed -n 's/run: splitbrain/splitbrain/p' $ROOT/action.yml | bash 2>&1",
    );
    let commands: Vec<&str> = said
        .lines()
        .map(str::trim)
        .filter(|line| line.starts_with("::"))
        .collect();
    assert!(said.contains("mine") && !said.contains("##["), "{said}");
    assert!(
        commands
            .iter()
            .all(|line| line.starts_with("::error title=echo")
                || line.starts_with("::notice title=Autograding")),
        "{said}"
    );
    assert!(
        commands.iter().any(|line| line.ends_with("Points 0/100")),
        "{said}"
    );
    assert!(desk.text("cat summary").contains("0 of 100 points"));
}
