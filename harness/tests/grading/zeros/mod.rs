//! Tests that a submission gets no points only if there is evidence against it.

mod builds;
mod machine;
mod manifests;
mod programs;
mod registries;

use results::document::{ClassDocument, GradeDocument, Points};
use support::test_env::TestEnv;
use support::{Skip, host, sample};

use super::homework::SUITE;

const PYTHON: &str = super::homework::ECHO;
const JAVASCRIPT: &str = include_str!("../../fixtures/echo/node.mjs");
const C: &str = include_str!("../../fixtures/echo/node.c");
const RUST: &str = include_str!("../../fixtures/echo/node.rs.txt");
const JAVA: &str = include_str!("../../fixtures/echo/Node.java");

/// The right result for a submission.
#[derive(Clone, Copy)]
enum Expect<'a> {
    Full,
    /// No points, and a note with this text.
    Zero(&'a str),
    /// No score, and a note with this text.
    Undecided(&'a str),
}

/// The submissions of one test, all for the echo suite.
struct Class<'a> {
    env: TestEnv,
    students: Vec<(&'a str, Expect<'a>)>,
}

impl<'a> Class<'a> {
    fn new(tools: &[&str]) -> Result<Self, Skip> {
        host::full_sandbox()?;
        let env = TestEnv::with_tools(tools)?.with_path_dir("node");
        // The directory of Python comes first, and may have an older Node.js than the usual one.
        let path = std::env::var("PATH").unwrap_or_default();
        env.run_shell(&format!(
            "mkdir node && PATH='{path}' && ln -s $(command -v node) $(command -v npm) node"
        ));
        env.write("suite.toml", SUITE);
        Ok(Self {
            env,
            students: Vec::new(),
        })
    }

    fn add(&mut self, name: &'a str, expect: Expect<'a>, files: &[(&str, &str)]) {
        for (file, text) in files {
            self.env.write(&format!("class/{name}/{file}"), text);
        }
        self.students.push((name, expect));
    }

    /// Grades the class, and some of its submissions alone. `setup` comes before each command.
    #[track_caller]
    fn assert_grades(&self, setup: &str, flags: &str) {
        let grade = format!("{setup} splitbrain grade suite.toml --format json {flags}");
        let output = self
            .env
            .run_shell(&format!("{grade} --all class --out graded --jobs 1"));
        let class: ClassDocument = serde_json::from_value(output.json()).expect("a class");

        assert_eq!(class.submissions.len(), self.students.len());
        for (name, expect) in &self.students {
            let found = class.submissions.iter().find(|row| row.name == *name);
            expect.assert_met(name, &found.expect(name).grade);
        }
        for (name, expect) in sample::select(&self.students, 4) {
            let output = self.env.run_shell(&format!("{grade} --bin class/{name}"));
            let alone = serde_json::from_value(output.json()).expect("a grade");
            expect.assert_met(&format!("--bin {name}"), &alone);
        }
    }
}

impl Expect<'_> {
    #[track_caller]
    fn assert_met(self, name: &str, grade: &GradeDocument) {
        let (points, text) = match self {
            Self::Full => (Some(10), ""),
            Self::Zero(text) => (Some(0), text),
            Self::Undecided(text) => (None, text),
        };
        let note = &grade.items[0].note;
        assert_eq!(grade.score(), points.map(Points::from), "{name}: {note}");
        assert!(note.contains(text), "{name}: {note}");
    }
}
