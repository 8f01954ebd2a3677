//! Tests of the rules that find runners and imports, and that tell libraries from homework.

use super::*;

fn words(command: &str) -> Vec<String> {
    command.split(' ').map(String::from).collect()
}

fn given(files: &[(&str, &str)]) -> BTreeMap<PathBuf, String> {
    let to_entry = |(path, text): &(&str, &str)| (path.into(), (*text).to_owned());
    files.iter().map(to_entry).collect()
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
fn manifests_declare_libraries() {
    let manifests = [
        "# clock\nMy-Lib>=1.0",
        r#"{"name": "clock", "devDependencies": {"my_lib": "^1.0"}}"#,
        "# gem 'clock'\n  gem 'my_lib', '~> 1.0'",
    ];

    for (loader, manifest) in LOADERS.iter().zip(manifests) {
        let libraries = loader.libraries(manifest);
        let declares = |module| libraries.iter().any(|library| belongs_to(module, library));
        assert!(declares("my_lib") && declares("my_lib/part"), "{manifest}");
        assert!(!declares("my_library") && !declares("clock"), "{manifest}");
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
