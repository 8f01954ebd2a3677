//! The current versions of the real tools read their own files. Each test downloads its tool.

use support::require;

use super::Expect::Full;
use super::builds::{cmake_project, needs_own_flag};
use super::manifests::projects_of_other_runtimes;
use super::{Class, JAVASCRIPT, PYTHON};

const WITH_TOOLS: &str = "export PATH=$PWD/tools/bin:$PATH;";

/// Installs `packages` from PyPI into `tools`.
fn install(class: &Class<'_>, packages: &str) {
    let command = format!("python3 -m venv tools && tools/bin/pip install -q {packages}");
    class.env.assert_succeeds(&command);
}

/// Returns a node that needs a version of `cachetools` before 6.
fn needs_old_cachetools() -> String {
    format!("from cachetools import MRUCache\n{PYTHON}")
}

#[test]
#[ignore = "downloads Poetry"]
fn poetry_reads_its_ranges_and_its_lock_file() {
    let mut class = require!(Class::new(&["pip3"]));
    install(&class, "poetry poetry-plugin-export");
    let manifest = "[tool.poetry]\npackage-mode = false\n\
                    [tool.poetry.dependencies]\npython = '^3.10'\ncachetools = '^5.3'";
    let node = needs_old_cachetools();
    for name in ["range", "locked"] {
        class.add(
            name,
            Full,
            &[("pyproject.toml", manifest), ("node.py", &node)],
        );
    }
    // The lock file keeps its version after the range has been widened.
    class.env.assert_succeeds(&format!(
        "{WITH_TOOLS} export POETRY_VIRTUALENVS_CREATE=false; cd class/locked &&
         poetry lock && sed -i 's/.5[.]3/*/' pyproject.toml && poetry lock"
    ));

    class.assert_grades(WITH_TOOLS, "");
}

#[test]
#[ignore = "downloads uv"]
fn uv_reads_its_lock_file() {
    let mut class = require!(Class::new(&["pip3"]));
    install(&class, "uv");
    let manifest = "project = { name = 'node', version = '1', dependencies = ['cachetools<6'] }";
    let files = [
        ("pyproject.toml", manifest),
        ("node.py", &needs_old_cachetools()),
    ];
    class.add("ada", Full, &files);
    class.env.assert_succeeds(&format!(
        "{WITH_TOOLS} cd class/ada && uv lock && sed -i 's/<6//' pyproject.toml && uv lock"
    ));

    class.assert_grades(WITH_TOOLS, "");
}

#[test]
#[ignore = "downloads pnpm"]
fn pnpm_reads_its_lock_file_and_its_catalog() {
    let mut class = require!(Class::new(&["npm"]));
    let files = [
        (
            "package.json",
            r#"{"dependencies": {"is-odd": "catalog:"}}"#,
        ),
        ("pnpm-workspace.yaml", "catalog:\n  is-odd: ^3.0.0"),
        ("main.mjs", &format!("import 'is-odd';\n{JAVASCRIPT}")),
    ];
    class.add("ada", Full, &files);
    class.env.assert_succeeds(&format!(
        "{WITH_TOOLS} npm install -g --prefix tools pnpm &&
         cd class/ada && pnpm install --lockfile-only"
    ));

    class.assert_grades(WITH_TOOLS, "");
    let replay = "splitbrain replay graded/submissions/ada/echo";
    class
        .env
        .assert_prints(replay, 0, "The replay is identical");
}

#[test]
#[ignore = "downloads CMake 4"]
fn cmake_4_builds_a_project_for_cmake_3() {
    let mut class = require!(Class::new(&["cc", "make", "pip3"]));
    install(&class, "'cmake>=4'");
    let files = [
        ("CMakeLists.txt", &*cmake_project("3.0", "")),
        ("main.c", &needs_own_flag()),
    ];
    class.add("ada", Full, &files);

    class.assert_grades(WITH_TOOLS, "");
}

#[test]
#[ignore = "downloads Bun and Deno"]
fn bun_and_deno_run_their_projects() {
    let mut class = require!(Class::new(&["npm"]));
    for (runtime, manifest, node) in projects_of_other_runtimes() {
        class.add(runtime, Full, &[(manifest, "{}"), ("main.mjs", &node)]);
    }
    class
        .env
        .assert_succeeds("npm install -g --prefix tools --allow-scripts bun,deno bun deno");

    class.assert_grades(WITH_TOOLS, "");
}
