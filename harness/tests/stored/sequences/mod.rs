//! Runs random sequences of grading, editing, killing, exporting and pruning among the files of a
//! user, and compares the results with a model.

mod model;

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use proptest::option;
use proptest::prelude::*;
use proptest::sample::{Index, select};
use support::test_env::TestEnv;
use support::{require, sample};

use super::{BROKEN_LIBRARY, THIRD_ITEM, course_env, gradebook};
use model::{ADJUSTED, ADJUSTED_TOTAL, Model, Named, STUDENTS, Suite, Work};

const FOLDERS: [&str; 2] = ["class", "late"];
/// Names that are close to those of Splitbrain's own files.
const USER_FILES: [&str; 5] = [
    "feedback.txt",
    "notes.log",
    "old/plan.txt",
    "points.csv",
    ".tmp",
];
const EXPORTS: [&str; 5] = ["csv", "events", "html", "junit", "markdown"];
/// A flag with which every submission is correct.
const BUILD: &str = "--build 'rm courselib.py'";
const INJECTION: &str =
    "LD_PRELOAD=$PWD/tools/inject.so INJECT_KIND=kill INJECT_ONLY=write,rename,unlinkat";

/// The number of the change to a file before which a process is killed.
#[derive(Debug, Clone, Copy)]
enum Kill {
    /// Counts only the changes of the main process.
    Main(usize),
    /// Counts those of its workers too.
    Any(usize),
}

/// The flags of a `grade --all`.
#[derive(Debug, Clone, Default)]
struct Command {
    is_late: bool,
    item: Option<&'static str>,
    has_roster: bool,
    is_adjusted: Option<bool>,
    has_build: Option<bool>,
    kill: Option<Kill>,
}

#[derive(Debug, Clone)]
enum Step {
    Grade(Command),
    /// Puts a new version of a student's files, which may be broken, into a folder.
    Submit(&'static str, &'static str, bool),
    EditSuite(Suite),
    /// Adds a file of the user to one of the directories of the results.
    AddFile(Index, &'static str),
    /// Exports to a new file, to an earlier export or to a file of the user.
    Export(&'static str, Option<Index>),
    /// Keeps this many results.
    Prune(usize),
}

/// The ranges are those of a command that changes little, and of one that regrades all students.
fn kill() -> impl Strategy<Value = Kill> {
    prop_oneof![
        2 => (1..25_usize).prop_map(Kill::Main),
        2 => (1..120_usize).prop_map(Kill::Main),
        1 => (1..350_usize).prop_map(Kill::Any),
    ]
}

prop_compose! {
    fn command()(
        [is_late, has_roster] in any::<[bool; 2]>(),
        item in option::weighted(0.3, select(&["two", "many"])),
        is_adjusted in option::weighted(0.3, any::<bool>()),
        has_build in option::weighted(0.2, any::<bool>()),
        kill in option::weighted(0.4, kill()),
    ) -> Command {
        Command { is_late, item, has_roster, is_adjusted, has_build, kill }
    }
}

fn step() -> impl Strategy<Value = Step> {
    let suite = |[is_reweighed, is_inverted, has_third_item]: [bool; 3]| Suite {
        is_reweighed,
        is_inverted,
        has_third_item,
    };
    prop_oneof![
        8 => command().prop_map(Step::Grade),
        5 => (select(&FOLDERS), select(&STUDENTS), any::<bool>())
            .prop_map(|(folder, student, is_broken)| Step::Submit(folder, student, is_broken)),
        3 => any::<[bool; 3]>().prop_map(suite).prop_map(Step::EditSuite),
        4 => (any::<Index>(), select(&USER_FILES)).prop_map(|(dir, name)| Step::AddFile(dir, name)),
        2 => (select(&EXPORTS), any::<Option<Index>>())
            .prop_map(|(flag, to)| Step::Export(flag, to)),
        1 => (0..3_usize).prop_map(Step::Prune),
    ]
}

/// A directory in which a teacher works, with the expected contents.
struct Course {
    env: TestEnv,
    /// Whether the class is in the store, where `prune` may delete it.
    is_in_store: bool,
    folders: BTreeMap<&'static str, BTreeMap<&'static str, Work>>,
    suite: Suite,
    /// The number of versions and reasons so far.
    serial: usize,
    /// The states that the class may be in. A killed command may or may not have taken effect.
    models: Vec<Model>,
    user_files: Vec<PathBuf>,
}

impl Course {
    fn new(env: TestEnv, is_in_store: bool) -> Self {
        env.assert_succeeds(
            "mkdir runs tools; mv suite.toml original.toml
            cc -shared -fPIC -o tools/inject.so $FIXTURES/injection/inject.c -ldl",
        );
        let mut course = Self {
            env: env.with_own_cache().with_path_dir("tools"),
            is_in_store,
            folders: BTreeMap::new(),
            suite: Suite::default(),
            serial: 0,
            models: vec![Model::default()],
            user_files: Vec::new(),
        };
        course.apply(&Step::EditSuite(Suite::default()));
        course.apply(&Step::Submit("class", "ada", true));
        course.apply(&Step::Submit("class", "bob", false));
        course.apply(&Step::Submit("late", "cal", false));
        course
    }

    /// Returns the directory of the class, unless there is none.
    fn class_dir(&self) -> Option<String> {
        let found = self.env.stdout("find runs -name class.json");
        assert!(found.lines().count() <= 1, "{found}");
        Some(found.trim().strip_suffix("/class.json")?.to_owned())
    }

    fn apply(&mut self, step: &Step) {
        self.serial += 1;
        match *step {
            Step::Grade(ref command) => self.grade(command),
            Step::Submit(folder, student, is_broken) => {
                let version = self.serial;
                let work = Work { version, is_broken };
                self.write_work(&format!("{folder}/{student}"), work);
                self.folders
                    .entry(folder)
                    .or_default()
                    .insert(student, work);
            }
            Step::EditSuite(suite) => self.write_suite(suite),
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
                    self.models = vec![Model::default()];
                }
            }
        }
    }

    fn write_work(&self, dir: &str, work: Work) {
        let correct = "from operator import add\n";
        let library = if work.is_broken {
            BROKEN_LIBRARY
        } else {
            correct
        };
        let library = format!("{library}# {}\n", work.version);
        self.env.write(&format!("{dir}/courselib.py"), &library);
        self.env
            .assert_succeeds(&format!("cp $FIXTURES/regrade/main.py {dir}"));
    }

    fn write_suite(&mut self, suite: Suite) {
        let mut text = self.env.stdout("cat original.toml");
        if suite.is_reweighed {
            text = text.replace("points = 2", "points = 8");
        }
        if suite.is_inverted {
            text = text.replace("\"value\":7", "\"value\":2");
        }
        if suite.has_third_item {
            text += THIRD_ITEM;
        }
        self.env.write("suite.toml", &text);
        self.suite = suite;
    }

    /// Returns the flags for `command`, and writes the overrides that they name.
    fn flags(&self, command: &Command) -> String {
        let mut flags = vec!["--gradebook up.csv".to_owned()];
        flags.extend(command.item.map(|id| format!("--item {id}")));
        if let Some(is_adjusted) = command.is_adjusted {
            let reason = self.serial;
            let table = format!("[{ADJUSTED}]\npoints = {ADJUSTED_TOTAL}\nreason = '{reason}'");
            self.env
                .write("overrides.toml", if is_adjusted { &table } else { "" });
            flags.push("--overrides overrides.toml".to_owned());
        }
        match command.has_build {
            Some(true) => flags.push(BUILD.to_owned()),
            Some(false) => flags.push("--forget build".to_owned()),
            None => {}
        }
        flags.join(" ")
    }

    fn grade(&mut self, command: &Command) {
        let dir = self.class_dir();
        let folder = FOLDERS[usize::from(command.is_late)];
        let mut line = format!(
            "splitbrain grade suite.toml --all {folder} {}",
            self.flags(command)
        );
        if command.has_roster || dir.is_none() {
            line += " --roster roster.csv";
        }
        if let Some(out) = dir.or((!self.is_in_store).then(|| "runs/graded".to_owned())) {
            line += &format!(" --out {out}");
        }
        if let Some(kill) = command.kill {
            let point = match kill {
                Kill::Main(number) => format!("INJECT_AT={number} INJECT_PID=$$"),
                Kill::Any(number) => format!("INJECT_AT={number}"),
            };
            line = format!("rm -f state; exec env {INJECTION} {point} {line} 9<>state");
        }
        let upload = || fs::read_to_string(self.env.file_path("up.csv")).ok();
        let earlier_upload = upload();

        let output = self.env.run_shell(&line);

        let has_ended = matches!(output.exit_code, Some(0 | 1 | 3));
        assert!(has_ended || command.kill.is_some(), "{line}: {output}");
        if has_ended || upload() != earlier_upload {
            let dir = self.class_dir().expect("a class");
            let report = format!("splitbrain report {dir} --gradebook /dev/stdout");
            assert_eq!(upload(), Some(self.env.stdout(&report)), "{line}: {output}");
        }

        let named = Named {
            folder: self.folders[folder].clone(),
            suite: self.suite,
            is_adjusted: command.is_adjusted,
            has_build: command.has_build,
            has_all_items: command.item.is_none() && command.kill.is_none(),
        };
        let changed = Vec::from_iter(self.models.iter().map(|model| model.after(&named)));
        self.models.retain(|_| !has_ended);
        self.models.extend(changed);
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

    /// Checks the files of the user and the exports. Drops the states that these rule out.
    fn check(&mut self) {
        for file in &self.user_files {
            let text = fs::read_to_string(file).ok();
            assert_eq!(text.as_deref(), Some("mine"), "{file:?}");
        }

        let dir = self.class_dir();
        let cells = dir.as_ref().map(|dir| gradebook(&self.env, dir));
        let models = self.models.clone();
        self.models.retain(|model| match &cells {
            Some(cells) => !model.work.is_empty() && model.allows(cells),
            None => model.work.is_empty(),
        });
        assert!(!self.models.is_empty(), "{cells:?} fit none of {models:#?}");

        if let Some((dir, cells)) = dir.zip(cells) {
            self.check_pages(&dir, &cells);
        }
    }

    /// Checks that each student's page is headed by the points in their cell.
    fn check_pages(&self, dir: &str, cells: &[String]) {
        let report = format!("splitbrain report {dir} --feedback pages");
        self.env.assert_succeeds(&report);
        for (student, cell) in STUDENTS.iter().zip(cells) {
            let heading = self.env.stdout(&format!(
                "grep -sho '<h1.*</h1>' pages/*{student}* | sed 's/<[^>]*>//g'"
            ));
            let points = heading
                .split(" of ")
                .next()
                .and_then(|start| start.rsplit(' ').next());
            assert_eq!(points, Some(cell.as_str()), "{student}: {heading}");
        }
    }

    /// Completes the class, and compares it with one fresh grading of its latest inputs.
    fn finish(&mut self) {
        let is_adjusted = self.models[0].adjusted_for.is_some();
        self.apply(&Step::Grade(Command {
            is_adjusted: Some(is_adjusted),
            ..Command::default()
        }));
        self.check();
        let dir = self.class_dir().expect("a class");
        self.check_evidence(&dir);

        let model = &self.models[0];
        for (student, work) in &model.work {
            self.write_work(&format!("latest/{student}"), *work);
        }
        let build = if model.has_build { BUILD } else { "" };
        self.env.run_shell(&format!(
            "splitbrain grade suite.toml --all latest --out fresh --roster roster.csv \
             --overrides overrides.toml {build}"
        ));
        assert_eq!(gradebook(&self.env, &dir), gradebook(&self.env, "fresh"));
    }

    /// Checks that the stored runs are those of the grades.
    fn check_evidence(&self, dir: &str) {
        let report = |dir: &str| {
            self.env
                .run_json(&format!("report {dir} --events /dev/null"))
        };
        let class = report(dir);
        for row in class["submissions"].as_array().expect("rows") {
            for item in row["grade"]["items"].as_array().expect("items") {
                if let Some(run_dir) = item["runs"][0]["run_dir"].as_str() {
                    assert_eq!(report(run_dir)["verdict"], item["verdict"], "{run_dir}");
                }
            }
        }
    }
}

#[test]
fn every_exported_cell_is_current_or_empty_and_no_file_of_the_user_changes() {
    require!(TestEnv::with_tools(&["cc"]));
    let config = ProptestConfig {
        cases: sample::count(2, 20) as u32,
        max_shrink_iters: 20,
        failure_persistence: None,
        ..ProptestConfig::default()
    };

    proptest!(config, |(is_in_store: bool, steps in proptest::collection::vec(step(), 16..24))| {
        let env = course_env(&[]).unwrap_or_else(|_| panic!("it was available"));
        let mut course = Course::new(env, is_in_store);
        for step in &steps {
            course.apply(step);
            course.check();
        }
        course.finish();
    });
}
