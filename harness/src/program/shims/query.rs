//! Starts a shim as the user's shell would, and asks the runtime for its location.

use std::path::{Path, PathBuf};
use std::{env, io};

use sandbox::{Access, Layers, Policy, Sandbox, View};
use workloads::language::Language;

use crate::os::tool;

/// Iterates over the command of each runtime, with a script that prints the real executable of the
/// shim `$0`.
pub(super) fn runtimes() -> impl Iterator<Item = (&'static str, &'static str)> {
    let toolchains = Language::all().flat_map(|language| &language.facts().toolchain);
    toolchains.flat_map(|toolchain| {
        let shims = toolchain.shims.iter();
        shims.map(|&shim| (shim, toolchain.locate_script))
    })
}

/// Returns the directory of the runtime that `shim` selects in `cwd`, or `None` if it fails.
pub(super) fn locate_runtime(shim: &Path, script: &str, cwd: &Path) -> Option<PathBuf> {
    let output = run_script(shim, script, cwd).ok()?;
    let executable = Path::new(output.lines().last()?);
    let dir = executable.parent()?;
    let is_plain = dir.iter().all(|part| part != "..");
    is_plain.then(|| dir.to_owned())
}

fn run_script(shim: &Path, script: &str, cwd: &Path) -> io::Result<String> {
    let scratch = tempfile::tempdir()?;
    let mut command = tool::command("/bin/sh");
    command
        .args(["-c", script])
        .arg(shim)
        .env("TMPDIR", scratch.path());
    read_only_sandbox(shim, cwd, scratch.path())?.wrap_command(&mut command);
    tool::read_output(command)
}

/// Returns a sandbox without a network, in which a shim finds all of its settings. `cwd` may be a
/// submission, whose files can make a version manager run any code.
fn read_only_sandbox(shim: &Path, cwd: &Path, scratch: &Path) -> io::Result<Sandbox> {
    let mut paths = vec![shim.to_owned(), shim.canonicalize()?, cwd.to_owned()];
    paths.extend(env::home_dir());
    paths.extend(env::split_paths(&env::var_os("PATH").unwrap_or_default()));

    let mut view = View::with_system_defaults();
    let trees = paths.iter().flat_map(|path| path.ancestors());
    view.set_access(
        Access::Read,
        trees.filter(|dir| !Path::new("/tmp").starts_with(dir)),
    );
    view.set_access(Access::Write, [scratch]);

    let policy = Policy {
        view,
        working_dir: cwd.to_owned(),
        has_network: false,
        has_shared_memory: false,
        is_traced: false,
        is_unprivileged: false,
        host_user: None,
        obeys_modes: false,
        has_plain_files: true,
        max_memory_bytes: u64::MAX,
        max_file_bytes: 0,
    };
    Sandbox::new(&policy, Layers::probe())
}
