//! Lists the packages that a lock file of pnpm takes from the registry.
//!
//! A download gets only this list. The lock file itself could name any address, and the settings of
//! pnpm can load code.

use crate::prepare::project::static_regex;

pub(crate) const PNPM_LOCK: &str = "pnpm-lock.yaml";

/// Returns each package for this machine as `NAME@VERSION`.
pub(super) fn registry_packages(lock: &str) -> Vec<String> {
    let lock = lock.replace('\r', "");
    // An earlier document has the version of pnpm itself.
    let document = lock.rsplit("\n---\n").next().unwrap_or_default();
    let (_, packages) = document.split_once("\npackages:\n").unwrap_or_default();
    let packages = packages.split("\nsnapshots:").next().unwrap_or_default();

    let entry =
        static_regex!(r"(?m-u)^  '?((?:@[\w.-]+/)?\w[\w.-]*@\d[\w.+-]*)'?:\n((?:    (?u:.)*\n)*)");
    let mut found = Vec::new();
    for captures in entry.captures_iter(packages) {
        if is_for_this_machine(&captures[2]) {
            found.push(captures[1].to_owned());
        }
    }
    found
}

/// A tool with native code has a package for each platform.
fn is_for_this_machine(fields: &str) -> bool {
    let cpu = match std::env::consts::ARCH {
        "x86_64" => "x64",
        "aarch64" => "arm64",
        other => other,
    };
    let os = std::env::consts::OS.replace("macos", "darwin");
    let allows = |key: &str, value: &str| {
        let list = fields
            .lines()
            .find_map(|line| line.trim().strip_prefix(key));
        list.is_none_or(|list| list.contains(value) || list.contains('!'))
    };
    allows("cpu:", cpu) && allows("os:", &os)
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_versions_in_the_registry_are_listed() {
        let lock = "---
packages:

  pnpm@12.0.0:
    resolution: {integrity: a}

---
lockfileVersion: '9.0'

packages:

  '@scope/name@4.6.0':
    resolution: {integrity: a}
    deprecated: See http://localhost/

  '@tool/aix@1.0.0':
    os: [aix]

  remote@http://localhost/remote.tgz:
    resolution: {tarball: http://localhost/remote.tgz}

  --registry@1.0.0:
    resolution: {integrity: a}

  plain@1.0.0-rc.1:
    resolution: {integrity: a}

snapshots:

  plain@1.0.0-rc.1:
    dependencies: {}
";
        let expected = ["@scope/name@4.6.0", "plain@1.0.0-rc.1"];
        assert_eq!(super::registry_packages(lock), expected);
        assert_eq!(
            super::registry_packages(&lock.replace('\n', "\r\n")),
            expected
        );
    }
}
