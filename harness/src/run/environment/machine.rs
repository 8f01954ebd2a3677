//! Detects the host's kernel and CPU, and the privileges of this process.

use std::fs;
use std::path::Path;

use nix::unistd::Uid;
use results::document::CpuInfo;

use crate::program::Settings;

/// CPU features that libraries and runtimes use to select a code path.
const CPU_FEATURES: &[&str] = &[
    "adx",
    "aes",
    "avx",
    "avx2",
    "avx512bw",
    "avx512dq",
    "avx512f",
    "avx512vl",
    "bmi1",
    "bmi2",
    "erms",
    "f16c",
    "fma",
    "fsrm",
    "lzcnt",
    "movbe",
    "pclmulqdq",
    "popcnt",
    "rdrand",
    "rdseed",
    "rtm",
    "sha_ni",
    "sse4_1",
    "sse4_2",
    "ssse3",
    "vaes",
    "vpclmulqdq",
    "xsavec",
    "xsaveopt",
];

/// Returns the kernel's name and release, or only the OS name if `/proc` is unavailable.
pub(super) fn kernel_version() -> String {
    let sysctl = |name: &str| read_trimmed(&format!("/proc/sys/kernel/{name}"));
    match (sysctl("ostype"), sysctl("osrelease")) {
        (Some(name), Some(release)) => format!("{name} {release}"),
        _ => std::env::consts::OS.to_owned(),
    }
}

/// Returns the model and features of the first CPU in `/proc/cpuinfo`.
pub(super) fn cpu_info() -> CpuInfo {
    let text = fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    let field = |name: &str| find_field(&text, name);
    let flags = field("flags").or(field("Features")).unwrap_or_default();
    let model = field("model name").unwrap_or(std::env::consts::ARCH);

    let mut features = Vec::new();
    for &feature in CPU_FEATURES {
        if flags.split(' ').any(|flag| flag == feature) {
            features.push(feature.to_owned());
        }
    }

    CpuInfo {
        model: model.to_owned(),
        features,
    }
}

/// Describes the settings that restrict system calls: user, capabilities, seccomp and container.
pub(crate) fn privileges(settings: &Settings) -> Vec<String> {
    match &settings.worker {
        Some(worker) => worker.privileges.clone(),
        None => read_privileges(),
    }
}

fn read_privileges() -> Vec<String> {
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let field = |name: &str| find_field(&status, name).unwrap_or_default();
    let user = if Uid::effective().is_root() {
        "root"
    } else {
        "unprivileged user"
    };

    let mut privileges = vec![user.to_owned()];
    let capabilities = field("CapEff");
    if !capabilities.is_empty() {
        privileges.push(format!("capabilities {capabilities}"));
    }
    if field("NoNewPrivs") == "1" {
        privileges.push("no new privileges".to_owned());
    }
    if !matches!(field("Seccomp"), "" | "0") {
        privileges.push("under a seccomp filter".to_owned());
    }
    if let Some(container) = detect_container() {
        privileges.push(format!("in {container}"));
    }
    privileges
}

/// Guesses the kind of container that this process runs in, if any.
fn detect_container() -> Option<&'static str> {
    if Path::new("/.dockerenv").exists() {
        return Some("a Docker container");
    }
    if Path::new("/run/.containerenv").exists() {
        return Some("a Podman container");
    }
    std::env::var_os("KUBERNETES_SERVICE_HOST").map(|_| "a Kubernetes pod")
}

/// Returns the value from the first line of the form `name: value`.
fn find_field<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    for line in text.lines() {
        if let Some((key, value)) = line.split_once(':')
            && key.trim() == name
        {
            return Some(value.trim());
        }
    }
    None
}

fn read_trimmed(path: &str) -> Option<String> {
    let text = fs::read_to_string(path).ok()?;
    Some(text.trim().to_owned())
}
