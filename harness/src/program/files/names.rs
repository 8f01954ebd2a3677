//! The rules that need only names, and therefore also apply to an archive while it is unpacked.

use std::ffi::OsStr;
use std::path::Path;

use results::run_dir::JOURNAL_FILE;
use results::writing::LEDGER_DIR;

use super::{DEFAULT_STORE_DIR, FileClass};

pub(super) const REPOSITORY: &str = ".git";
pub(super) const SECRETS: [&str; 3] = [".env", ".envrc", ".npmrc"];

/// A date and a time in the name of a result, with a zero for each digit.
const DATE_FORM: &[u8] = b"00000000T000000";

/// Names that editors, operating systems and tools reserve. None can be that of a package.
const CLUTTER: [&str; 11] = [
    ".DS_Store",
    ".built",
    ".gradle",
    ".idea",
    ".venv",
    ".vscode",
    "Thumbs.db",
    "__MACOSX",
    "desktop.ini",
    "maelstrom.jar",
    "maelstrom.tar.bz2",
];

/// Returns the class of an entry that is not an input, whatever it contains.
pub(crate) fn classify_by_path(path: &Path) -> Option<FileClass> {
    let name = path.file_name()?;
    let is_in_store = || path.iter().nth_back(2) == Some(DEFAULT_STORE_DIR.as_ref());

    if name == REPOSITORY {
        Some(FileClass::Repository)
    } else if name == "__pycache__" {
        Some(FileClass::Cache)
    } else if is_one_of(name, &CLUTTER) || name.as_encoded_bytes().starts_with(b"._") {
        Some(FileClass::Clutter)
    } else if name == LEDGER_DIR {
        Some(FileClass::Result)
    } else if is_dated(name) && is_in_store() {
        // A result that is still being written has no document yet.
        Some(FileClass::Result)
    } else {
        None
    }
}

/// Returns the class of `dir`, if an entry of this name shows that it is not an input.
pub(crate) fn classify_by_entry(dir: &Path, name: &OsStr) -> Option<FileClass> {
    let is_clutter = match name.to_str()? {
        JOURNAL_FILE => return Some(FileClass::Result),
        // A run of Maelstrom.
        "jepsen.log" => starts_with_date(dir.file_name()?),
        // `python -m venv .` also puts this file next to the sources.
        "pyvenv.cfg" => dir.file_name()?.to_str()?.ends_with("env"),
        "bin" | "Lib" | "Scripts" => dir.ends_with("venv"),
        // The output of Cargo.
        ".fingerprint" | "deps" | "incremental" => {
            dir.ends_with("target/debug") || dir.ends_with("target/release")
        }
        _ => false,
    };
    is_clutter.then_some(FileClass::Clutter)
}

/// Returns the class of an entry that belongs to the project.
pub(super) fn input_class(path: &Path) -> FileClass {
    if is_one_of(path.file_name().unwrap_or_default(), &SECRETS) {
        FileClass::Secret
    } else {
        FileClass::Input
    }
}

/// Returns whether `name` has the form `20261121T031745-SEED` of a stored result.
pub(super) fn is_dated(name: &OsStr) -> bool {
    let rest = name.as_encoded_bytes().get(DATE_FORM.len()..);
    starts_with_date(name) && matches!(rest, Some([b'-', seed @ ..]) if seed.iter().all(is_in_seed))
}

/// Returns whether `byte` can occur in a seed, or in the number that makes its name unique.
fn is_in_seed(byte: &u8) -> bool {
    byte.is_ascii_hexdigit() || b"x-".contains(byte)
}

fn starts_with_date(name: &OsStr) -> bool {
    let start = name.as_encoded_bytes().iter().take(DATE_FORM.len());
    let form = start.map(|byte| if byte.is_ascii_digit() { &b'0' } else { byte });
    form.eq(DATE_FORM)
}

fn is_one_of(name: &OsStr, names: &[&str]) -> bool {
    names.iter().any(|other| name == *other)
}
