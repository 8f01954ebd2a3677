#!/usr/bin/env python3
"""Packages a binary. Usage: package.py BINARY DIRECTORY [archive|wheel|deb]...

A binary for another architecture requires qemu-user and that architecture's binutils."""
import base64
import gzip
import hashlib
import io
import platform
import re
import subprocess
import sys
import tarfile
import tempfile
import zipfile
from pathlib import Path

sys.dont_write_bytecode = True
import notices

ROOT = Path(__file__).resolve().parent.parent
# The files that the commands in the README and on the first page of the documentation use.
EXAMPLES = [f"examples/{name}" for name in ("counter.py", "campaign.toml", "register.edn")]
SUMMARY = "Jepsen-style test harness for distributed systems, with deterministic replay"
# The extended description of the Debian package, whose lines start with a space.
DESCRIPTION = """\
 Splitbrain starts unmodified programs on a simulated network, injects
 partitions, crashes and other faults, and checks the recorded history against
 a consistency model such as linearizability. Runs use virtual time, so the
 same seed reproduces the same failure.
 .
 It also grades the solutions of a class, runs fault campaigns, and checks
 histories that other tools have recorded.
"""
# Keyed by e_machine in the ELF header.
MACHINES = {62: "x86_64", 183: "aarch64"}
DEBIAN_MACHINES = {"x86_64": "amd64", "aarch64": "arm64"}


def machine_of(binary):
    with open(binary, "rb") as file:
        return MACHINES[int.from_bytes(file.read(20)[18:], "little")]


def is_foreign(binary):
    return machine_of(binary) != platform.machine()


def printed(binary, *args):
    emulator = [f"qemu-{machine_of(binary)}"] if is_foreign(binary) else []
    return subprocess.check_output([*emulator, binary, *args])


def without_umask(entry):
    entry.mode = 0o755 if entry.mode & 0o100 else 0o644
    return entry


def archive(binary, _version, licenses):
    """Builds the tarball. Its name has no version, so the latest release has a stable URL."""
    path = binary.with_name(f"splitbrain-{machine_of(binary)}-linux.tar.gz")
    with tarfile.open(path, "w:gz") as packed:
        packed.add(binary, binary.name, filter=without_umask)
        for name, data in licenses.items():
            entry = tarfile.TarInfo(name)
            entry.size, entry.mtime = len(data), binary.stat().st_mtime
            packed.addfile(entry, io.BytesIO(data))
        for example in EXAMPLES:
            packed.add(ROOT / example, example, filter=without_umask)
    return path


def wheel(binary, version, licenses):
    """Builds a wheel whose only script is the binary. It is static, so it works with any libc."""
    systems = [f"manylinux_2_17_{machine_of(binary)}", f"musllinux_1_1_{machine_of(binary)}"]
    # Python writes 0.2.0-rc.1 as 0.2.0rc1.
    version = re.sub(r"-(a|b|rc)[a-z]*\.?", r"\1", version)
    name = f"splitbrain-{version}"
    tags = "".join(f"Tag: py3-none-{system}\n" for system in systems)
    files = {
        f"{name}.data/scripts/splitbrain": binary.read_bytes(),
        f"{name}.dist-info/WHEEL": f"Wheel-Version: 1.0\nRoot-Is-Purelib: false\n{tags}".encode(),
        f"{name}.dist-info/METADATA": (
            f"Metadata-Version: 2.1\nName: splitbrain\nVersion: {version}\nSummary: {SUMMARY}\n"
            "License: MIT OR Apache-2.0\nDescription-Content-Type: text/markdown\n\n"
        ).encode() + (ROOT / "README.md").read_bytes(),
        **{f"{name}.dist-info/licenses/{file}": data for file, data in licenses.items()},
        **{f"{name}.data/data/share/splitbrain/{it}": (ROOT / it).read_bytes() for it in EXAMPLES},
    }
    record = ""
    for inner, data in files.items():
        digest = base64.urlsafe_b64encode(hashlib.sha256(data).digest()).decode().rstrip("=")
        record += f"{inner},sha256={digest},{len(data)}\n"
    files[f"{name}.dist-info/RECORD"] = f"{record}{name}.dist-info/RECORD,,\n"
    path = binary.with_name(f"{name}-py3-none-{'.'.join(systems)}.whl")
    with zipfile.ZipFile(path, "w") as packed:
        for inner, data in files.items():
            entry = zipfile.ZipInfo(inner)
            entry.external_attr = (0o100755 if "/scripts/" in inner else 0o100644) << 16
            packed.writestr(entry, data, zipfile.ZIP_DEFLATED)
    return path


def deb(binary, version, licenses):
    """Builds the Debian package, including the man page and shell completions."""
    machine = DEBIAN_MACHINES[machine_of(binary)]
    # Debian sorts 0.2.0~rc.1 before 0.2.0.
    version = version.replace("-", "~")
    files = {
        "DEBIAN/control": (
            f"Package: splitbrain\nVersion: {version}\nArchitecture: {machine}\nSection: devel\n"
            f"Priority: optional\nMaintainer: The Splitbrain authors\nSuggests: python3\nDescription: {SUMMARY}\n{DESCRIPTION}"
        ).encode(),
        "usr/bin/splitbrain": binary.read_bytes(),
        "usr/share/man/man1/splitbrain.1.gz": gzip.compress(printed(binary, "generate", "man"), mtime=0),
        "usr/share/bash-completion/completions/splitbrain": printed(binary, "generate", "completions", "bash"),
        "usr/share/doc/splitbrain/changelog.gz": gzip.compress((ROOT / "CHANGELOG.md").read_bytes(), mtime=0),
        "usr/share/doc/splitbrain/copyright": f"Splitbrain is under MIT OR Apache-2.0. See {', '.join(licenses)}.\n".encode(),
        **{f"usr/share/doc/splitbrain/{file}": data for file, data in licenses.items()},
        **{f"usr/share/splitbrain/{it}": (ROOT / it).read_bytes() for it in EXAMPLES},
    }
    path = binary.with_name(f"splitbrain_{version}_{machine}.deb")
    with tempfile.TemporaryDirectory() as scratch:
        tree = Path(scratch, "tree")
        for inner, data in files.items():
            (tree / inner).parent.mkdir(parents=True, exist_ok=True)
            (tree / inner).write_bytes(data)
        for entry in [tree, *tree.rglob("*")]:
            entry.chmod(0o755 if entry.is_dir() or entry.parent.name == "bin" else 0o644)
        subprocess.check_output(["dpkg-deb", "--root-owner-group", "-Zxz", "--build", tree, path])
    return path


def main(built, directory, *wanted):
    binary = Path(directory).resolve() / "splitbrain"
    binary.parent.mkdir(parents=True, exist_ok=True)
    strip = f"{machine_of(built)}-linux-gnu-strip" if is_foreign(built) else "strip"
    subprocess.check_call([strip, "-o", binary, built])
    version = printed(binary, "--version").decode().split()[1]
    licenses = {file.name: file.read_bytes() for file in sorted(ROOT.glob("LICENSE-*"))}
    licenses.update(notices.collect(machine_of(binary), is_foreign(binary)))
    formats = [pack for pack in (archive, wheel, deb) if not wanted or pack.__name__ in wanted]
    packages = [pack(binary, version, licenses) for pack in formats]
    sums = "".join(f"{hashlib.sha256(path.read_bytes()).hexdigest()}  {path.name}\n" for path in packages)
    binary.with_name(f"splitbrain-{machine_of(binary)}-linux.sha256").write_text(sums)
    for path in [binary, *packages]:
        print(f"{path.stat().st_size / 1e6:5.1f} MB  {directory}/{path.name}")


if __name__ == "__main__":
    main(*sys.argv[1:]) if len(sys.argv) > 2 else sys.exit(__doc__)
