//! Runs random sequences of grading, regrading, exporting and pruning among the files of a user,
//! and compares the results with a model.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::process::Stdio;

use proptest::prelude::*;
use proptest::sample::{Index, select};
use support::proc::wait_until;
use support::test_env::TestEnv;
use support::{require, sample};

use super::{break_submission, class_env};

const STUDENTS: [&str; 2] = ["ada", "bob"];
const ITEMS: [(&str, u32); 2] = [("two", 1), ("many", 2)];
/// Names that are close to those of Splitbrain's own files.
const USER_FILES: [&str; 5] = [
    "feedback.txt",
    "notes.log",
    "old/plan.txt",
    "points.csv",
    ".tmp",
];
const EXPORTS: [&str; 5] = ["csv", "events", "html", "junit", "markdown"];

#[derive(Debug, Clone)]
enum Step {
    /// Grades all items, or only one.
    Grade(Option<&'static str>),
    /// Kills a grade with another build once it has set the earlier grades aside, and resumes.
    KillRegrade,
    /// Breaks or repairs a submission.
    Edit(&'static str),
    /// Adds a file of the user to one of the directories of the results.
    AddFile(Index, &'static str),
    /// Exports to a new file, to an earlier export or to a file of the user.
    Export(&'static str, Option<Index>),
    /// Keeps this many results.
    Prune(usize),
}

fn step() -> impl Strategy<Value = Step> {
    let item = select(&ITEMS).prop_map(|(id, _)| id);
    prop_oneof![
        5 => proptest::option::of(item).prop_map(Step::Grade),
        1 => Just(Step::KillRegrade),
        4 => select(&STUDENTS).prop_map(Step::Edit),
        6 => (any::<Index>(), select(&USER_FILES)).prop_map(|(dir, name)| Step::AddFile(dir, name)),
        3 => (select(&EXPORTS), any::<Option<Index>>())
            .prop_map(|(flag, to)| Step::Export(flag, to)),
        2 => (0..3_usize).prop_map(Step::Prune),
    ]
}

/// A directory in which a teacher works, with the expected contents.
struct Course {
    env: TestEnv,
    /// Whether the class is in the store, where `prune` may delete it.
    is_in_store: bool,
    is_broken: BTreeMap<&'static str, bool>,
    /// The points of each student for each item that has been graded.
    points: BTreeMap<(&'static str, &'static str), u32>,
    user_files: Vec<PathBuf>,
}

impl Course {
    /// Returns the directory of the class, unless there is none.
    fn class_dir(&self) -> Option<String> {
        let found = self.env.stdout("mkdir -p runs; find runs -name class.json");
        assert!(found.lines().count() <= 1, "{found}");
        Some(found.trim().strip_suffix("/class.json")?.to_owned())
    }

    fn apply(&mut self, step: &Step) {
        match *step {
            Step::Grade(item) if self.is_in_store => self.grade("", item),
            Step::Grade(item) => self.grade("--out runs/graded", item),
            Step::KillRegrade => self.kill_regrade(),
            Step::Edit(student) => {
                let is_broken = self.is_broken.entry(student).or_default();
                *is_broken ^= true;
                if *is_broken {
                    break_submission(&self.env, student);
                } else {
                    fs::remove_file(self.env.file_path(&format!("class/{student}/courselib.py")))
                        .expect("it exists");
                }
            }
            Step::AddFile(choice, name) => {
                let dirs = self
                    .env
                    .stdout("find runs -name '.*' -prune -o -type d -print | sort");
                let name = format!("{}/{name}", choice.get(&Vec::from_iter(dirs.lines())));
                self.env.write(&name, "mine");
                self.user_files.push(self.env.file_path(&name));
            }
            Step::Export(flag, choice) => self.export(flag, choice),
            Step::Prune(count) => {
                self.env
                    .assert_succeeds(&format!("splitbrain prune --keep {count}"));
                if self.is_in_store && count == 0 {
                    self.points.clear();
                }
            }
        }
    }

    fn grade(&mut self, out: &str, item: Option<&str>) {
        let flags = item.map(|id| format!("--item {id}")).unwrap_or_default();
        let output = self.env.run_shell(&format!(
            "splitbrain grade suite.toml --all class {out} {flags}"
        ));

        for student in STUDENTS {
            let is_correct = self.is_broken.get(student) != Some(&true);
            for (id, points) in ITEMS {
                if item.is_none_or(|selected| selected == id) {
                    self.points
                        .insert((student, id), points * u32::from(is_correct));
                }
            }
        }
        let has_failure = self.points.values().any(|points| *points == 0);
        assert_eq!(output.exit_code, Some(has_failure.into()), "{output}");
    }

    fn kill_regrade(&mut self) {
        let Some(dir) = self.class_dir() else {
            return;
        };
        // The build keeps any new grade from finishing.
        let flags = format!("--out {dir} --item two --build 'sleep 600' --program main.py");
        let mut regrade = self
            .env
            .command(&format!(
                "exec splitbrain grade suite.toml --all class {flags}"
            ))
            .stderr(Stdio::null())
            .spawn()
            .expect("failed to spawn");
        let grade = self
            .env
            .file_path(&format!("{dir}/submissions/ada/grade.json"));
        wait_until("the start of the regrade", || !grade.exists());
        regrade.kill().expect("failed to kill");
        regrade.wait().expect("failed to wait");

        // This finds the earlier grades again, or else the other item would be lost.
        self.grade(&format!("--out {dir}"), Some("two"));
    }

    fn export(&self, flag: &str, choice: Option<Index>) {
        let Some(dir) = self.class_dir() else {
            return;
        };
        let (file, exit_code) = match choice {
            Some(choice) if !self.user_files.is_empty() => {
                (choice.get(&self.user_files).display().to_string(), 73)
            }
            _ => (format!("{dir}/export.{flag}"), 0),
        };
        self.env.assert_exits(
            &format!("splitbrain report {dir} --{flag} {file}"),
            exit_code,
        );
    }

    fn check(&self) {
        for file in &self.user_files {
            assert_eq!(
                fs::read_to_string(file).ok().as_deref(),
                Some("mine"),
                "{file:?}"
            );
        }

        let Some(dir) = self.class_dir() else {
            assert!(self.points.is_empty(), "the class is lost");
            return;
        };
        let class = self
            .env
            .run_json(&format!("report {dir} --events /dev/null"));
        for ((student, id), points) in &self.points {
            let index = STUDENTS
                .iter()
                .position(|name| name == student)
                .expect("a student");
            let items = class["submissions"][index]["grade"]["items"]
                .as_array()
                .expect("items");
            let item = items
                .iter()
                .find(|item| item["id"] == *id)
                .expect("the item is kept");
            let verdict = if *points > 0 { "valid" } else { "invalid" };
            assert_eq!(item["verdict"], verdict, "{student} {id}");
            assert_eq!(item["points"], *points, "{student} {id}");

            // The evidence belongs to the same grade.
            if let Some(run_dir) = item["runs"][0]["run_dir"].as_str() {
                let run = self
                    .env
                    .run_json(&format!("report {run_dir} --events /dev/null"));
                assert_eq!(run["verdict"], verdict, "{run_dir}");
            }
        }
    }
}

#[test]
fn no_sequence_changes_a_file_of_the_user_or_loses_a_grade() {
    require!(TestEnv::new());
    let config = ProptestConfig {
        cases: sample::count(2, 10) as u32,
        max_shrink_iters: 20,
        failure_persistence: None,
        ..ProptestConfig::default()
    };

    proptest!(config, |(is_in_store: bool, steps in proptest::collection::vec(step(), 16..24))| {
        let env = class_env(&STUDENTS).unwrap_or_else(|_| panic!("it was available"));
        let mut course = Course {
            env: env.with_own_cache(),
            is_in_store,
            is_broken: BTreeMap::new(),
            points: BTreeMap::new(),
            user_files: Vec::new(),
        };
        for step in [Step::Grade(None)].iter().chain(&steps) {
            course.apply(step);
            course.check();
        }
    });
}
