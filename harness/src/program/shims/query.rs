//! Starts a shim as the user's shell would, and asks the runtime for its location.

use std::io::Read;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;
use std::{env, io};

use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use sandbox::{Access, Layers, Policy, Sandbox, View};

use crate::os::configure_pre_exec;

/// The command of each runtime, and a script that prints the real executable of the shim `$0`.
pub(super) const RUNTIMES: [(&str, &str); 7] = [
    ("python3", PYTHON_SCRIPT),
    ("python", PYTHON_SCRIPT),
    ("node", r#""$0" -p process.execPath"#),
    ("ruby", r#""$0" -e 'puts RbConfig.ruby'"#),
    (
        "go",
        r#"root=$(GOTOOLCHAIN=local "$0" env GOROOT) && echo "$root/bin/go""#,
    ),
    (
        "java",
        r#""$0" -XshowSettings -version 2>&1 | sed -n 's,^ *java.home = \(.*\),\1/bin/java,p'"#,
    ),
    (
        "rustc",
        r#"root=$("$0" --print sysroot) && echo "$root/bin/rustc""#,
    ),
];
const PYTHON_SCRIPT: &str = r#""$0" -c 'import sys; print(sys.executable)'"#;

const TIMEOUT: Duration = Duration::from_secs(30);
const MAX_PATH_BYTES: usize = 4096;

/// Returns the directory of the runtime that `shim` selects in `cwd`, or `None` if it fails.
pub(super) fn locate_runtime(shim: &Path, script: &str, cwd: &Path) -> Option<PathBuf> {
    let output = run_script(shim, script, cwd)
        .inspect_err(|error| tracing::debug!(?shim, %error, "cannot start a shim"))
        .ok()?;
    let executable = Path::new(output.lines().last()?);
    let dir = executable.parent()?;
    let is_plain = dir.iter().all(|part| part != "..");
    is_plain.then(|| dir.to_owned())
}

fn run_script(shim: &Path, script: &str, cwd: &Path) -> io::Result<String> {
    // Unlike a pipe, a socket has a timeout.
    let (mut reader, writer) = UnixStream::pair()?;
    reader.set_read_timeout(Some(TIMEOUT))?;
    let scratch = tempfile::tempdir()?;

    let mut command = Command::new("/bin/sh");
    command
        .args(["-c", &format!("printf %s \"$({script})\"")])
        .arg(shim)
        .env("TMPDIR", scratch.path())
        .stdin(Stdio::null())
        .stdout(OwnedFd::from(writer))
        .stderr(Stdio::null());
    configure_pre_exec(&mut command);
    read_only_sandbox(shim, cwd, scratch.path())?.wrap_command(&mut command);
    let mut child = command.spawn()?;
    drop(command);

    let mut output = [0; MAX_PATH_BYTES];
    let length = reader.read(&mut output);
    // This fails if the script has exited.
    let _ = killpg(Pid::from_raw(child.id().cast_signed()), Signal::SIGKILL);
    child.wait()?;
    Ok(String::from_utf8_lossy(&output[..length?]).into_owned())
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
