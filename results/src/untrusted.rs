//! Access to directories that someone else has filled, such as a submission or a foreign run.

use std::fs::File;
use std::io::{self, ErrorKind, Read, Write};
use std::path::{Path, PathBuf};

use cap_std::fs::{Dir, OpenOptions, OpenOptionsExt};

/// A handle to a directory whose location is trusted, but whose contents are not.
///
/// Every path is resolved beneath the handle, as with `RESOLVE_BENEATH` of openat2(2). An absolute
/// path is an error, and so is a `..` or a symbolic link that leaves the directory.
#[derive(Debug)]
pub struct UntrustedDir {
    handle: Dir,
    path: PathBuf,
}

impl UntrustedDir {
    /// Opens the directory at `path`, which the user or the harness must have chosen.
    ///
    /// # Errors
    ///
    /// Fails if `path` is not a readable directory.
    pub fn open(path: &Path) -> io::Result<Self> {
        Ok(Self {
            handle: Dir::open_ambient_dir(path, cap_std::ambient_authority())?,
            path: path.to_owned(),
        })
    }

    /// Returns the location of the directory, for messages.
    #[must_use]
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the metadata of an entry, or of its target if it is a symbolic link.
    ///
    /// # Errors
    ///
    /// Fails if the entry does not exist, or its path leaves the directory.
    pub fn metadata(&self, name: impl AsRef<Path>) -> io::Result<cap_std::fs::Metadata> {
        let name = Path::new(".").join(name);
        self.handle.metadata(name).map_err(explain_escape)
    }

    /// Creates a directory and its parents, unless they exist.
    ///
    /// # Errors
    ///
    /// Fails if the path leaves the directory, or a file is in the way.
    pub fn create_dir_all(&self, name: impl AsRef<Path>) -> io::Result<()> {
        match self.metadata(&name) {
            Err(error) if error.kind() != ErrorKind::NotFound => Err(error),
            _ => self.handle.create_dir_all(name).map_err(explain_escape),
        }
    }

    /// Removes a file or a link, if it exists.
    ///
    /// # Errors
    ///
    /// Fails if the path leaves the directory, or names a directory.
    pub fn remove_file(&self, name: impl AsRef<Path>) -> io::Result<()> {
        match self.handle.remove_file(name) {
            Err(error) if error.kind() != ErrorKind::NotFound => Err(explain_escape(error)),
            _ => Ok(()),
        }
    }

    /// Opens a regular file for reading.
    ///
    /// # Errors
    ///
    /// Returns `InvalidData` for a path that leaves the directory, for a pipe or a device (reading
    /// might never finish), and for a file larger than `max_bytes`.
    pub fn open_file(&self, name: impl AsRef<Path>, max_bytes: u64) -> io::Result<File> {
        self.open_path(name.as_ref(), max_bytes)
    }

    /// Implements [`Self::open_file`] once for all types of names.
    fn open_path(&self, name: &Path, max_bytes: u64) -> io::Result<File> {
        let mut options = OpenOptions::new();
        options.read(true).custom_flags(libc::O_NONBLOCK);
        let file = self
            .handle
            .open_with(name, &options)
            .map_err(explain_escape)?
            .into_std();

        let metadata = file.metadata()?;
        if !metadata.is_file() {
            return Err(refusal("it is not a regular file"));
        }
        if metadata.len() > max_bytes {
            return Err(refusal(&format!("it is larger than {max_bytes} bytes")));
        }
        Ok(file)
    }

    /// Reads a regular file of at most `max_bytes`.
    ///
    /// # Errors
    ///
    /// Fails like [`Self::open_file`].
    pub fn read(&self, name: impl AsRef<Path>, max_bytes: u64) -> io::Result<Vec<u8>> {
        let file = self.open_file(name, max_bytes)?;
        let mut bytes = Vec::new();
        // The file may still be growing.
        file.take(max_bytes).read_to_end(&mut bytes)?;
        Ok(bytes)
    }

    /// Creates a file and its parent directories. An existing file or link is replaced, so the
    /// target of a symbolic or hard link never changes.
    ///
    /// # Errors
    ///
    /// Fails if the path leaves the directory, or if the file cannot be written.
    pub fn write(&self, name: impl AsRef<Path>, bytes: &[u8]) -> io::Result<()> {
        let name = name.as_ref();
        if let Some(parent) = name.parent() {
            self.create_dir_all(parent)?;
        }
        self.remove_file(name)?;

        let mut options = OpenOptions::new();
        options.write(true).create_new(true);
        self.handle.open_with(name, &options)?.write_all(bytes)
    }

    /// Opens a directory beneath this one.
    ///
    /// # Errors
    ///
    /// Fails if the path leaves this directory, or does not lead to a directory.
    pub fn subdir(&self, name: impl AsRef<Path>) -> io::Result<Self> {
        Ok(Self {
            handle: self.handle.open_dir(&name).map_err(explain_escape)?,
            path: self.path.join(name),
        })
    }
}

fn refusal(reason: &str) -> io::Error {
    io::Error::new(ErrorKind::InvalidData, reason)
}

/// Rewords the error with which `cap_std` refuses a path. Errors of the kernel are unchanged.
fn explain_escape(error: io::Error) -> io::Error {
    if error.kind() == ErrorKind::PermissionDenied && error.raw_os_error().is_none() {
        return refusal("its path or a symbolic link leads out of the directory");
    }
    error
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::symlink;
    use std::process::Command;

    use super::*;

    /// Returns a temporary directory with the file `secret`, and its subdirectory `inside`.
    fn directory_next_to_a_secret() -> (tempfile::TempDir, UntrustedDir) {
        let top = tempfile::tempdir().unwrap();
        fs::write(top.path().join("secret"), "secret").unwrap();
        fs::create_dir(top.path().join("inside")).unwrap();
        let inside = UntrustedDir::open(&top.path().join("inside")).unwrap();
        (top, inside)
    }

    #[test]
    fn follows_links_only_inside_the_directory() {
        let (top, dir) = directory_next_to_a_secret();
        dir.write("a/own", b"own").unwrap();
        symlink("a/own", dir.path().join("alias")).unwrap();
        symlink("..", dir.path().join("up")).unwrap();
        symlink(top.path().join("secret"), dir.path().join("absolute")).unwrap();

        assert_eq!(dir.read("alias", 100).unwrap(), b"own");
        for name in ["../secret", "up/secret", "absolute"] {
            let error = dir.read(name, 100).unwrap_err();
            assert_eq!(error.kind(), ErrorKind::InvalidData, "{name}");
        }
    }

    #[test]
    fn refuses_pipes_and_large_files() {
        let (_top, dir) = directory_next_to_a_secret();
        dir.write("large", &[0; 101]).unwrap();
        let mkfifo = Command::new("mkfifo").arg(dir.path().join("pipe")).status();
        assert!(mkfifo.unwrap().success());

        for name in ["large", "pipe"] {
            let error = dir.read(name, 100).unwrap_err();
            assert_eq!(error.kind(), ErrorKind::InvalidData, "{name}");
        }
    }

    #[test]
    fn writes_change_nothing_outside() {
        let (top, dir) = directory_next_to_a_secret();
        symlink("..", dir.path().join("up")).unwrap();
        symlink("../secret", dir.path().join("soft")).unwrap();
        fs::hard_link(top.path().join("secret"), dir.path().join("hard")).unwrap();

        assert!(dir.write("up/new/file", b"new").is_err());
        dir.write("soft", b"new").unwrap();
        dir.write("hard", b"new").unwrap();

        assert!(!top.path().join("new").exists());
        assert_eq!(fs::read(top.path().join("secret")).unwrap(), b"secret");
    }
}
