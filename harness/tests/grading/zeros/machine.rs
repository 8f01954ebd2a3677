//! The teacher's shell and installed files decide no grade.

use support::require;

use super::Expect::{Full, Undecided, Zero};
use super::{C, Class, PYTHON};

#[test]
fn inherited_limit_leaves_a_crash_undecided_until_it_is_raised() {
    let mut class = require!(Class::new(&[]));
    let hungry = format!("table = bytes(900 << 20)\n{PYTHON}");
    let wrong = PYTHON.replace("body.get('echo')", "'wrong'");
    class.add(
        "hungry",
        Undecided("`ulimit -v` is 900000"),
        &[("node.py", &hungry)],
    );
    class.add("modest", Full, &[("node.py", PYTHON)]);
    class.add("wrong", Zero("wrong"), &[("node.py", &wrong)]);
    class.assert_grades("ulimit -v 900000;", "");

    class.students[0].1 = Full;
    class.assert_grades("", "");
}

#[test]
fn search_paths_do_not_expose_the_course() {
    let mut class = require!(Class::new(&[]));
    class.env.write("solution.py", PYTHON);
    class.env.write("lib/helper.py", "");
    class.env.write("bin/tool", "");
    let solution = class.env.file_path("solution.py");
    let reads = format!("exec(open('{}').read())", solution.display());
    class.add(
        "helped",
        Full,
        &[("node.py", &format!("import helper\n{PYTHON}"))],
    );
    class.add(
        "imports",
        Undecided("solution"),
        &[("node.py", "import solution")],
    );
    class.add("reads", Zero("FileNotFoundError"), &[("node.py", &reads)]);

    // With `lib` next to it, `bin` looks like a part of an installation.
    class.assert_grades("PYTHONPATH=$PWD:$PWD/lib PATH=$PWD:$PWD/bin:$PATH", "");
}

#[test]
fn build_is_stale_once_an_installed_file_that_it_has_read_changes() {
    let mut class = require!(Class::new(&["cc"]));
    let rules = class.env.file_path("tools/lib/rules").display().to_string();
    let node = format!(
        "#include \"{rules}.h\"\n{}",
        C.replace(r#""\"init_ok\"""#, "INIT_OK")
    );
    class.env.write("tools/bin/tool", "");
    class.add("header", Full, &[("node.c", &node)]);
    let copy = format!("build = 'cp {rules}.py node.py'");
    class.add("script", Full, &[("splitbrain.toml", &copy)]);
    let setup = "PATH=$PWD/tools/bin:$PATH";
    let test = format!("{setup} splitbrain test -w echo --time-limit 1 --bin class/header");

    class
        .env
        .write("tools/lib/rules.h", r#"#define INIT_OK "\"init_ok\"""#);
    class.env.write("tools/lib/rules.py", PYTHON);
    class.assert_grades(setup, "");
    class.env.assert_succeeds(&test);

    class
        .env
        .write("tools/lib/rules.h", r#"#define INIT_OK "\"wrong\"""#);
    class
        .env
        .write("tools/lib/rules.py", "import sys\nsys.stdin");
    for (_, expect) in &mut class.students {
        *expect = Zero("");
    }
    class.assert_grades(setup, "");
    class.env.assert_exits(&test, 1);
}
