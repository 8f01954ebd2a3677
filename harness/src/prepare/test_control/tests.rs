//! Tests of the rules that find runners and imports, and that tell libraries from homework.

use super::*;

fn words(command: &str) -> Vec<String> {
    command.split(' ').map(String::from).collect()
}

fn given(files: &[(&str, &str)]) -> BTreeMap<PathBuf, String> {
    let to_entry = |(path, text): &(&str, &str)| (path.into(), (*text).to_owned());
    files.iter().map(to_entry).collect()
}

/// Returns the Python module that is taken for a library, on a machine that has no modules at all.
fn blamed_module(files: &[(&str, &str)], submission: &str) -> Option<MissingLibrary> {
    let files = given(files);
    let tests = TestFiles::new(&LOADERS[0], &[], &files);
    let entries = Vec::from_iter(submission.split(' ').map(PathBuf::from));
    tests.find_missing_library(&tests.required_modules(), &entries)
}

fn suspected(name: &str) -> MissingLibrary {
    MissingLibrary {
        name: name.to_owned(),
        is_declared: false,
    }
}

#[test]
fn only_unconditional_imports_of_other_modules_are_required() {
    let python = "import a.x as y, b  # comment
'''
import this module first
'''
try:
    import optional
    import further
except ImportError:
    from other import z
from . import sibling
from .near import z
def test():
    from c.d import (z)
    pytest.importorskip('d')";
    let javascript = "const a = require('a'), near = require('../near.js');
// require('comment')
import {
  z,
} from \"b\";
try { require('optional') } catch {}
import 'c';
await import('d');";
    let ruby = "require 'a'\nrequire_relative 'near'\nbegin\n  require 'optional'\nend
require(\"b\")\nrequire 'c'\nrequire 'd'";

    for (loader, text) in LOADERS.iter().zip([python, javascript, ruby]) {
        let (required, others): (Vec<_>, Vec<_>) = loader
            .imports(text)
            .into_iter()
            .partition(|import| import.is_required);

        let names = Vec::from_iter(required.into_iter().map(|import| import.name));
        assert_eq!(names, ["a", "b", "c", "d"], "{text}");
        assert!(others.iter().any(|import| import.name == "near"), "{text}");
    }
}

#[test]
fn module_is_the_students_if_the_submission_has_nothing_that_its_test_names() {
    let files = [
        ("tests/helper.py", ""),
        ("tests/test_clock.py", "import clock, helper"),
        ("tests/test_store.py", "import store"),
    ];

    for submission in ["clock.py store.py", "clock.py", "src/store.py", "Clock.py"] {
        assert_eq!(blamed_module(&files, submission), None, "{submission}");
    }
}

#[test]
fn further_missing_module_may_be_a_library() {
    let layouts: [&[(&str, &str)]; 5] = [
        &[("test_a.py", "import clock, numpy")],
        &[("check.py", "import numpy\nrun('./clock.py')")],
        &[
            ("test_a.py", "import clock"),
            ("conftest.py", "import numpy"),
        ],
        &[
            ("test_a.py", "import numpy"),
            ("conftest.py", "import clock"),
        ],
        &[
            ("test_a.py", "import numpy, test_util"),
            ("test_util.py", "import clock"),
        ],
    ];

    for files in layouts {
        let blamed = blamed_module(files, "clock.py");
        assert_eq!(blamed, Some(suspected("numpy")), "{files:?}");
        assert_eq!(blamed_module(files, "lock.py"), None, "{files:?}");
        assert_eq!(blamed_module(files, "clock.py lib/numpy"), None);
    }
}

#[test]
fn manifests_declare_libraries() {
    let manifests = [
        "# clock\nMy-Lib>=1.0",
        r#"{"name": "clock", "devDependencies": {"my_lib": "^1.0"}}"#,
        "# gem 'clock'\n  gem 'my_lib', '~> 1.0'",
    ];

    for (loader, manifest) in LOADERS.iter().zip(manifests) {
        assert!(loader.declares(manifest, "my_lib"), "{manifest}");
        assert!(!loader.declares(manifest, "my_library"), "{manifest}");
        assert!(!loader.declares(manifest, "clock"), "{manifest}");
    }
}

#[test]
fn runners_are_found_where_a_command_starts() {
    let files = given(&[
        (
            "Makefile",
            "# rspec\ntest:\n\t@PYTHONPATH=. python3 -m pytest -q\n\tpip install tox",
        ),
        ("package.json", r#"{"scripts": {"test": "tsc && mocha"}}"#),
        ("run.sh", "cd a; exec rspec\nuv run pytest\ntrue || jest"),
    ]);

    for (command, expected) in [
        (
            "/opt/python3 -m pytest",
            "/opt/python3, /opt/python3 -m pytest",
        ),
        ("python3 -m unittest", "python3"),
        ("make test", "make, python3 -m pytest"),
        ("npm test", "npm, mocha"),
        ("npx jest", "npx, jest"),
        ("sh ./run.sh", "sh, rspec"),
        ("sh -c rake", "sh, rake"),
        ("bundle exec rspec", "bundle"),
    ] {
        let runners = runners::find(&words(command), &files);

        let found = Vec::from_iter(runners.iter().map(|runner| runner.words.join(" ")));
        assert_eq!(found.join(", "), expected);
    }
}
