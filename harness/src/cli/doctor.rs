//! `splitbrain doctor`: what this machine allows, tried rather than guessed.

use std::process::{Command, Stdio};

use results::Exit;

use super::Failure;
use super::output::Output;
use crate::system::{self, Process};

/// Interpreters that student programs often need, and the package that has them.
const INTERPRETERS: &[(&str, &str)] = &[
    ("python3", "python3"),
    ("node", "nodejs"),
    ("go", "golang-go"),
    ("ruby", "ruby"),
];

pub(super) fn run(output: &Output) -> Result<Exit, Failure> {
    let cores = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    let mut rows = vec![("cores".to_owned(), cores.to_string())];
    rows.extend(time());
    rows.extend(sandbox());
    rows.extend(orphans());
    rows.push(row("open files", &open_files()));
    rows.extend(
        INTERPRETERS
            .iter()
            .map(|(program, package)| interpreter(program, package)),
    );
    output.print(&output.list(["feature", "status"], &rows))?;
    Ok(Exit::Valid)
}

fn row(what: &str, here: &str) -> (String, String) {
    (what.to_owned(), here.to_owned())
}

/// Which clock runs can have, and what keeps them from being exact.
fn time() -> Vec<(String, String)> {
    let abilities = match vtime::probe() {
        Ok(abilities) => abilities,
        Err(vtime::Error::Unavailable { what, hint }) => {
            let means = "real time only. Runs take their full duration and are not deterministic, \
                         so replay and shrink are unreliable. --nemesis skew is unavailable.";
            return vec![row("time", means), row("", &what), row("", &hint)];
        }
        Err(error) => return vec![row("time", &format!("real time only: {error}"))],
    };
    let exact = abilities.fixed_addresses && abilities.hides_time_stamp;
    let level = if exact {
        "virtual time with exact replay"
    } else {
        "virtual time, but replay may not be exact"
    };
    let mut rows = vec![row("time", level)];
    if !abilities.fixed_addresses {
        rows.push(row(
            "",
            "Programs that depend on memory addresses (common in Node.js and Ruby) are not \
             deterministic. In Docker, add --security-opt seccomp=unconfined.",
        ));
    }
    if !abilities.hides_time_stamp {
        rows.push(row(
            "",
            "Programs that read the CPU timestamp counter (common in Go) are not deterministic.",
        ));
    }
    if !abilities.hides_random_numbers {
        rows.push(row(
            "",
            "Programs that use RDRAND (such as C++ std::random_device) are not deterministic, \
             because Splitbrain cannot disable RDRAND on this CPU.",
        ));
    }
    if !abilities.looks_from_outside {
        rows.push(row("", "Runs are slower because pidfd_getfd is blocked."));
    }
    rows
}

/// How far programs can be confined, and how to get what is missing.
fn sandbox() -> Vec<(String, String)> {
    let layers = sandbox::Layers::probe();
    let level = row(
        "sandbox",
        &crate::confine::described(layers, false).to_string(),
    );
    if !sandbox::EXISTS {
        let means = "This system has no sandbox. Programs run with your permissions and without \
                     memory, process or file limits. Use a Linux container to run untrusted code.";
        return vec![level, row("", means)];
    }
    let is_open = |what| layers.open().contains(&what);
    let advice = [
        (
            !layers.namespaces,
            "Namespaces are unavailable (Linux 5.12 or later is required). In Docker, add \
             --security-opt seccomp=unconfined --security-opt systempaths=unconfined \
             --security-opt apparmor=unconfined. On Ubuntu, run \
             `sysctl kernel.apparmor_restrict_unprivileged_userns=0`.",
        ),
        (
            is_open("files"),
            "File access is not restricted. File restrictions require Linux 6.2 or later with \
             Landlock enabled in the lsm= kernel parameter.",
        ),
        (
            is_open("signals"),
            "Programs can kill other processes. Landlock prevents this on Linux 6.12 or later.",
        ),
        (
            is_open("process-count"),
            "The process limit does not apply to root. Run as another user.",
        ),
        (
            !layers.seccomp,
            "seccomp is unavailable, so sockets and keyrings are not restricted.",
        ),
    ];
    let lacking = advice
        .into_iter()
        .filter(|(is_so, _)| *is_so)
        .map(|(_, what)| row("", what));
    [level].into_iter().chain(lacking).collect()
}

/// Whether processes that leave their group can still be found and killed.
fn orphans() -> Vec<(String, String)> {
    let found = match (
        system::adopt_orphans(),
        Process::read(nix::unistd::getpid()),
    ) {
        (Err(error), _) => &format!("detached child processes may outlive a run: {error}"),
        (_, None) => "child processes may outlive a run: cannot list processes (/proc, ps)",
        _ if system::IS_LINUX => "child processes are cleaned up, including detached ones",
        _ => "child processes are cleaned up (detached ones only if ps shows their environment)",
    };
    let lacking = [
        "If Splitbrain is killed with SIGKILL, nodes keep running until they read EOF on stdin.",
        "--cpu-limit does not count child processes that have already exited.",
    ];
    let lacking = lacking.into_iter().filter(|_| !system::IS_LINUX);
    let lacking = lacking.map(|what| row("", what));
    [row("orphans", found)].into_iter().chain(lacking).collect()
}

/// Every node needs three pipes.
fn open_files() -> String {
    use nix::sys::resource::{Resource, getrlimit};
    match getrlimit(Resource::RLIMIT_NOFILE) {
        Ok((soft, _)) => format!(
            "{soft}, enough for about {} nodes",
            soft.saturating_sub(40) / 6
        ),
        Err(error) => format!("unknown: {error}"),
    }
}

fn interpreter(program: &str, package: &str) -> (String, String) {
    let version = Command::new(program)
        .arg(if program == "go" {
            "version"
        } else {
            "--version"
        })
        .stdin(Stdio::null())
        .output();
    let text = match version {
        Ok(out) if out.status.success() => String::from_utf8_lossy(&out.stdout).trim().to_owned(),
        _ if std::env::consts::OS == "macos" => {
            format!("not installed (optional): brew install {program}")
        }
        _ => format!("not installed (optional): apt-get install {package}"),
    };
    (program.to_owned(), text)
}
