"""Collects the license notices of everything that the static binary links."""
import json
import re
import subprocess
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
NOTICE_NAME = re.compile(r"(un)?licen[sc]e|copying|notice|copyright", re.IGNORECASE)
DEBIAN_DOCS = Path("/usr/share/doc")
COMMON_LICENSES = Path("/usr/share/common-licenses")

INTRODUCTION = """\
The Splitbrain binary contains the following software, in addition to Splitbrain itself.
The notices of Rust's standard library are in RUST-NOTICES.html.
SQLite, which libsqlite3-sys bundles, is in the public domain.
"""
GLIBC = """\
The binary is statically linked with the GNU C Library, under the LGPL 2.1 or later. Its source is
the source package `glibc` of this version in the distribution that built the binary. To link
Splitbrain with a modified library, build it from its source with `make dist`.
"""


def output(*command):
    return subprocess.check_output(command, cwd=ROOT, text=True)


def linked_crates(machine):
    """Returns Cargo's metadata of each dependency in the binary. Macros and build tools are not."""
    target = f"{machine}-unknown-linux-gnu"
    tree = output("cargo", "tree", "--locked", "--package", "splitbrain", "--target", target,
                  "--edges", "normal,no-proc-macro", "--prefix", "none")
    linked = {tuple(line.split()[:2]) for line in tree.splitlines()}
    metadata = output("cargo", "metadata", "--locked", "--format-version", "1", "--filter-platform", target)
    packages = json.loads(metadata)["packages"]
    return [crate for crate in packages if crate["source"] and (crate["name"], "v" + crate["version"]) in linked]


def crate_notices(crate):
    """Returns the license files of a crate, including those of the code that it bundles."""
    root = Path(crate["manifest_path"]).parent
    files = [file for file in root.rglob("*") if NOTICE_NAME.match(file.name) and file.is_file()]
    if files:
        return [file.read_text(errors="replace") for file in sorted(files)]

    # The crate names its license, but ships no text.
    if "Apache-2.0" in crate["license"].split(" OR "):
        return [(ROOT / "LICENSE-APACHE").read_text()]
    holder = re.search(r"Copyright.*", (root / "src/lib.rs").read_text())
    if crate["license"] == "MIT" and holder:
        return [re.sub(r"Copyright.*", holder[0], (ROOT / "LICENSE-MIT").read_text(), count=1)]
    raise SystemExit(f"dist: found no license notice in {root}. Add a rule for it to {__file__}")


def system_notices(is_foreign):
    """Returns the names and the notices of the C libraries, from the packages of the build machine."""
    libc = "libc6-arm64-cross" if is_foreign else "libc6"
    version = output("dpkg-query", "--show", "--showformat=${Version}\n", libc).split()[0]
    glibc = [GLIBC, (DEBIAN_DOCS / libc / "copyright").read_text(), (COMMON_LICENSES / "LGPL-2.1").read_text()]
    libgcc = [(DEBIAN_DOCS / "libgcc-s1/copyright").read_text(), (COMMON_LICENSES / "GPL-3").read_text()]
    return {f"glibc {version}": glibc, "libgcc (GPL 3 with the GCC Runtime Library Exception)": libgcc}


def collect(machine, is_foreign):
    """Returns the contents of the notice files by their names. Each distinct text appears once."""
    notices = {
        f"{crate['name']} {crate['version']} ({crate['license']})": crate_notices(crate)
        for crate in linked_crates(machine)
    }
    users = {}
    for name, texts in {**notices, **system_notices(is_foreign)}.items():
        for text in dict.fromkeys(text.strip() for text in texts):
            users.setdefault(text, []).append(name)

    rule = "=" * 80
    sections = ["\n".join([rule, *names, rule, "", text, ""]) for text, names in users.items()]
    sysroot = Path(output("rustc", "--print", "sysroot").strip())
    return {
        "THIRD-PARTY-NOTICES.txt": "\n".join([INTRODUCTION, *sections]).encode(),
        "RUST-NOTICES.html": (sysroot / "share/doc/rust/COPYRIGHT-library.html").read_bytes(),
    }
