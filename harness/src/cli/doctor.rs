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
    output.print(&output.list(["what", "here"], &rows))?;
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
            let means = "real only: a run takes as long as it lasts, and a seed does not repeat it, \
                         as replay and shrink need; there is no --nemesis skew";
            return vec![row("time", means), row("", &what), row("", &hint)];
        }
        Err(error) => return vec![row("time", &format!("real only: {error}"))],
    };
    let exact = abilities.fixed_addresses && abilities.hides_time_stamp;
    let level = if exact {
        "virtual, exact"
    } else {
        "virtual, not exact"
    };
    let mut rows = vec![row("time", level)];
    if !abilities.fixed_addresses {
        rows.push(row(
            "",
            "programs that show addresses of memory (many in Node.js and Ruby) do not \
                           repeat; in Docker add --security-opt seccomp=unconfined",
        ));
    }
    if !abilities.hides_time_stamp {
        rows.push(row(
            "",
            "programs that read the processor's time stamp do not repeat (many in Go)",
        ));
    }
    if !abilities.hides_random_numbers {
        rows.push(row(
            "",
            "programs that use the processor's random numbers (RDRAND, as C++'s \
                           std::random_device does) do not repeat: this processor cannot hide them",
        ));
    }
    if !abilities.looks_from_outside {
        rows.push(row("", "somewhat slower: pidfd_getfd is forbidden here"));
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
        let means = "this system has none: programs have your rights, and no limits of memory, \
                     processes or files. Run those of strangers in a Linux container";
        return vec![level, row("", means)];
    }
    let is_open = |what| layers.open().contains(&what);
    let advice = [
        (
            !layers.namespaces,
            "no namespaces: they need Linux 5.12; in Docker add --security-opt \
             seccomp=unconfined --security-opt systempaths=unconfined --security-opt \
             apparmor=unconfined; on Ubuntu \
             sysctl kernel.apparmor_restrict_unprivileged_userns=0",
        ),
        (
            is_open("files"),
            "files are open: Landlock closes them from Linux 6.2 on, if lsm= of the kernel names it",
        ),
        (
            is_open("signals"),
            "programs can kill other processes: Landlock prevents it from Linux 6.12 on",
        ),
        (
            is_open("process-count"),
            "the limit of processes does not bind root: run as another user",
        ),
        (
            !layers.seccomp,
            "no seccomp: sockets and key rings are open",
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
        (Err(error), _) => &format!("children of nodes that detach may survive: {error}"),
        (_, None) => "children of nodes may survive: processes cannot be listed (/proc, ps)",
        _ if system::IS_LINUX => "children of nodes are found and killed, also those that detach",
        _ => "children of nodes are found and killed; one that detaches, if ps shows its variables",
    };
    let lacking = [
        "after a SIGKILL to Splitbrain nodes run on, until they read the end of their stdin",
        "--cpu-limit does not count the children of a node that have ended",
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
            format!("not here; programs that need it: brew install {program}")
        }
        _ => format!("not here; programs that need it: apt-get install {package}"),
    };
    (program.to_owned(), text)
}
