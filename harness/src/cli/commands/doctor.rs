//! `splitbrain doctor`: probes which features work on this machine.

use std::process::{Command, Stdio};

use results::Exit;

use crate::cli::FatalError;
use crate::cli::output::Output;
use crate::os;
use crate::os::ProcessInfo;

/// Language runtimes that node programs often need, as (command, Debian package).
const INTERPRETERS: &[(&str, &str)] = &[
    ("python3", "python3"),
    ("node", "nodejs"),
    ("go", "golang-go"),
    ("ruby", "ruby"),
];

/// Runs `splitbrain doctor`.
pub(crate) fn run(output: &Output) -> Result<Exit, FatalError> {
    let cores = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    let mut rows = vec![("cores".to_owned(), cores.to_string())];
    rows.extend(probe_virtual_time());
    rows.extend(probe_sandbox());
    rows.extend(probe_orphan_cleanup());
    rows.push(row("open files", &probe_open_file_limit()));
    rows.extend(
        INTERPRETERS
            .iter()
            .map(|(program, package)| probe_interpreter(program, package)),
    );
    output.print(&output.render_list(["feature", "status"], &rows))?;
    Ok(Exit::Valid)
}

fn row(feature: &str, status: &str) -> (String, String) {
    (feature.to_owned(), status.to_owned())
}

/// Reports whether virtual time is available, and any remaining sources of nondeterminism.
fn probe_virtual_time() -> Vec<(String, String)> {
    let capabilities = match vtime::probe() {
        Ok(capabilities) => capabilities,
        Err(vtime::Error::Unavailable {
            reason: explanation,
            hint,
        }) => {
            let message = "real time only. Runs take their full duration and are not deterministic, \
                         so replay and shrink are unreliable. --nemesis skew is unavailable.";
            return vec![row("time", message), row("", &explanation), row("", &hint)];
        }
        Err(error) => return vec![row("time", &format!("real time only: {error}"))],
    };
    let is_deterministic = capabilities.can_disable_aslr && capabilities.can_trap_tsc;
    let status = if is_deterministic {
        "virtual time with exact replay"
    } else {
        "virtual time, but replay may not be exact"
    };
    let mut rows = vec![row("time", status)];
    if !capabilities.can_disable_aslr {
        rows.push(row(
            "",
            "Programs that depend on memory addresses (common in Node.js and Ruby) are not \
             deterministic. In Docker, add --security-opt seccomp=unconfined.",
        ));
    }
    if !capabilities.can_trap_tsc {
        rows.push(row(
            "",
            "Programs that read the CPU timestamp counter (common in Go) are not deterministic.",
        ));
    }
    if !capabilities.can_hide_hardware_rng {
        rows.push(row(
            "",
            "Programs that use RDRAND (such as static C++ programs) are not deterministic, \
             because Splitbrain cannot disable RDRAND on this CPU.",
        ));
    }
    if !capabilities.has_pidfd_getfd {
        rows.push(row("", "Runs are slower because pidfd_getfd is blocked."));
    }
    rows
}

/// Reports the sandbox level, with advice on enabling each missing layer.
fn probe_sandbox() -> Vec<(String, String)> {
    let layers = sandbox::Layers::probe();
    let level = row(
        "sandbox",
        &crate::sandbox_policy::describe_layers(layers, false).to_string(),
    );
    if !sandbox::IS_SUPPORTED {
        let message = "This system has no sandbox. Programs run with your permissions and without \
                     memory, process or file limits. Use a Linux container to run untrusted code.";
        return vec![level, row("", message)];
    }
    let is_unrestricted = |resource| layers.gaps().contains(&resource);
    let advice = [
        (
            !layers.namespaces,
            "Namespaces are unavailable (Linux 5.12 or later is required). In Docker, add \
             --security-opt seccomp=unconfined --security-opt systempaths=unconfined \
             --security-opt apparmor=unconfined. On Ubuntu, run \
             `sysctl kernel.apparmor_restrict_unprivileged_userns=0`.",
        ),
        (
            is_unrestricted("files"),
            "File access is not restricted. File restrictions require Linux 6.2 or later with \
             Landlock enabled in the lsm= kernel parameter.",
        ),
        (
            is_unrestricted("signals"),
            "Programs can kill other processes. Landlock prevents this on Linux 6.12 or later.",
        ),
        (
            is_unrestricted("process-count"),
            "The process limit does not apply to root. Run as another user.",
        ),
        (
            !layers.seccomp,
            "seccomp is unavailable, so sockets and keyrings are not restricted.",
        ),
    ];
    let warnings = advice
        .into_iter()
        .filter(|(applies, _)| *applies)
        .map(|(_, message)| row("", message));
    [level].into_iter().chain(warnings).collect()
}

/// Reports whether processes that leave their process group can still be found and killed.
fn probe_orphan_cleanup() -> Vec<(String, String)> {
    let status = match (
        os::set_child_subreaper(),
        ProcessInfo::read(nix::unistd::getpid()),
    ) {
        (Err(error), _) => &format!("detached child processes may outlive a run: {error}"),
        (_, None) => "child processes may outlive a run: cannot list processes (/proc, ps)",
        _ if os::IS_LINUX => "child processes are cleaned up, including detached ones",
        _ => "child processes are cleaned up (detached ones only if ps shows their environment)",
    };
    let warnings = [
        "If Splitbrain is killed with SIGKILL, nodes keep running until they read EOF on stdin.",
        "--cpu-limit does not count child processes that have already exited.",
    ];
    let warnings = warnings.into_iter().filter(|_| !os::IS_LINUX);
    let warnings = warnings.map(|message| row("", message));
    [row("orphans", status)]
        .into_iter()
        .chain(warnings)
        .collect()
}

/// Reports the open file limit and estimates how many nodes it allows. The estimate reserves 40
/// descriptors for the harness, and six (three pipes) for each node.
fn probe_open_file_limit() -> String {
    use nix::sys::resource::{Resource, getrlimit};
    match getrlimit(Resource::RLIMIT_NOFILE) {
        Ok((soft, _)) => format!(
            "{soft}, enough for about {} nodes",
            soft.saturating_sub(40) / 6
        ),
        Err(error) => format!("unknown: {error}"),
    }
}

fn probe_interpreter(program: &str, package: &str) -> (String, String) {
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
