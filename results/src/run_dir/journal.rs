//! `journal.jsonl.zst`: every message and fault, one per line, hashed and compressed.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::path::{Path, PathBuf};

use zstd::stream::read::Decoder;
use zstd::stream::write::Encoder;

use super::history::FLUSH_INTERVAL_NS;
use super::{JournalLine, RunDirError};

/// Compression level: the fastest ordinary one, because nodes wait for the journal.
const LEVEL: i32 = 1;

/// Block size in bytes for hashing and compression.
const BLOCK_BYTES: usize = 64 * 1024;

/// Maximum length of a line in bytes. Nodes write lines of a few megabytes at most.
const MAX_LINE_BYTES: u64 = 64 << 20;

/// A journal that exceeds both this size in bytes and [`MAX_RATIO`] is refused as a decompression
/// bomb. Repetitive messages shrink to a hundredth, bombs to a ten-thousandth.
const MAX_UNPACKED_BYTES: u64 = 1 << 30;
const MAX_RATIO: u64 = 1000;

/// Writes the journal, in constant memory.
pub struct JournalWriter {
    path: PathBuf,
    encoder: Encoder<'static, File>,
    hasher: blake3::Hasher,
    block: Vec<u8>,
    flushed_ns: u64,
}

impl JournalWriter {
    pub(super) fn create(path: &Path) -> Result<Self, RunDirError> {
        let encoder = File::create(path)
            .and_then(|file| Encoder::new(file, LEVEL))
            .map_err(RunDirError::create(path))?;
        Ok(Self {
            path: path.to_owned(),
            encoder,
            hasher: blake3::Hasher::new(),
            block: Vec::with_capacity(BLOCK_BYTES + 4096),
            flushed_ns: 0,
        })
    }

    /// Appends a line. It is flushed after at most 200 ms of the run's time, if further lines
    /// follow.
    pub fn write(&mut self, line: &JournalLine<'_>) -> Result<(), RunDirError> {
        line.write_to(&mut self.block);
        self.after_line(line.time)
    }

    /// Appends a serialized line of this time, including its newline.
    pub fn write_line(&mut self, time_ns: u64, line: &[u8]) -> Result<(), RunDirError> {
        self.block.extend_from_slice(line);
        self.after_line(time_ns)
    }

    /// Writes the buffer to the file, so that it survives a kill. Costs some compression: meant for
    /// faults and quiet moments, not for every line.
    pub fn flush(&mut self) -> Result<(), RunDirError> {
        self.compress_block()
            .and_then(|()| self.encoder.flush())
            .map_err(RunDirError::write(&self.path))
    }

    /// Finishes the journal and returns the hash of its uncompressed bytes, `blake3:...`.
    pub fn finish(mut self) -> Result<String, RunDirError> {
        self.compress_block()
            .and_then(|()| self.encoder.do_finish())
            .map_err(RunDirError::write(&self.path))?;
        Ok(hash_text(&self.hasher))
    }

    fn after_line(&mut self, time_ns: u64) -> Result<(), RunDirError> {
        if time_ns.saturating_sub(self.flushed_ns) >= FLUSH_INTERVAL_NS {
            self.flushed_ns = time_ns;
            return self.flush();
        }
        if self.block.len() >= BLOCK_BYTES {
            self.compress_block()
                .map_err(RunDirError::write(&self.path))?;
        }
        Ok(())
    }

    fn compress_block(&mut self) -> io::Result<()> {
        self.hasher.update(&self.block);
        let written = self.encoder.write_all(&self.block);
        self.block.clear();
        // Frees the memory of a line of megabytes.
        self.block.shrink_to(2 * BLOCK_BYTES);
        written
    }
}

impl Drop for JournalWriter {
    /// Writes the remaining lines if the journal was not finished, after a panic or an error.
    fn drop(&mut self) {
        if !self.block.is_empty() {
            let _ = self.flush();
        }
    }
}

impl std::fmt::Debug for JournalWriter {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("JournalWriter")
            .field("path", &self.path)
            .finish_non_exhaustive()
    }
}

/// Decompresses a journal, but refuses decompression bombs.
struct Unpacked {
    decoder: Decoder<'static, BufReader<File>>,
    packed_bytes: u64,
    unpacked_bytes: u64,
}

impl Unpacked {
    fn open(path: &Path) -> io::Result<Self> {
        let file = super::open_regular(path, super::MAX_RECORD_BYTES)?;
        Ok(Self {
            packed_bytes: file.metadata()?.len(),
            decoder: Decoder::new(file)?,
            unpacked_bytes: 0,
        })
    }
}

impl Read for Unpacked {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.decoder.read(buffer)?;
        self.unpacked_bytes += read as u64;
        let is_bomb = self.unpacked_bytes > MAX_UNPACKED_BYTES
            && self.unpacked_bytes / MAX_RATIO > self.packed_bytes;
        match is_bomb {
            true => Err(io::Error::new(
                io::ErrorKind::InvalidData,
                format!(
                    "its {} bytes decompress to an implausibly large size",
                    self.packed_bytes
                ),
            )),
            false => Ok(read),
        }
    }
}

/// Reads a journal line by line, up to its last complete line.
pub struct JournalReader {
    path: PathBuf,
    lines: BufReader<Unpacked>,
    line: Vec<u8>,
    truncated: bool,
}

impl JournalReader {
    pub(super) fn open(path: &Path) -> Result<Self, RunDirError> {
        let unpacked = Unpacked::open(path).map_err(RunDirError::read(path))?;
        let lines = BufReader::with_capacity(BLOCK_BYTES, unpacked);
        Ok(Self {
            path: path.to_owned(),
            lines,
            line: Vec::new(),
            truncated: false,
        })
    }

    /// The next line's bytes without the newline, or `None` at the end.
    pub fn next_line(&mut self) -> Result<Option<&[u8]>, RunDirError> {
        self.line.clear();
        let mut bounded = (&mut self.lines).take(MAX_LINE_BYTES);
        match bounded.read_until(b'\n', &mut self.line) {
            Ok(_) if bounded.limit() == 0 => {
                let what = format!("it contains a line longer than {MAX_LINE_BYTES} bytes");
                let error = io::Error::new(io::ErrorKind::InvalidData, what);
                return Err(RunDirError::read(&self.path)(error));
            }
            Ok(_) => {}
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => self.truncated = true,
            Err(error) => return Err(RunDirError::read(&self.path)(error)),
        }
        if !self.line.is_empty() && !self.line.ends_with(b"\n") {
            self.truncated = true;
        }
        Ok(self.line.strip_suffix(b"\n"))
    }

    /// The line that was read last, if there was one.
    #[must_use]
    pub fn last_line(&self) -> Option<&[u8]> {
        self.line.strip_suffix(b"\n")
    }

    /// Whether the journal is truncated, as after a kill. Known once all lines are read.
    #[must_use]
    pub fn is_truncated(&self) -> bool {
        self.truncated
    }
}

impl std::fmt::Debug for JournalReader {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("JournalReader")
            .field("path", &self.path)
            .finish_non_exhaustive()
    }
}

/// The hash of a journal's uncompressed bytes, `blake3:...`. A truncated journal is hashed up to
/// its end.
pub fn hash_of_journal(path: &Path) -> Result<String, RunDirError> {
    let read = || -> io::Result<String> {
        let mut unpacked = Unpacked::open(path)?;
        let mut hasher = blake3::Hasher::new();
        let mut block = vec![0; BLOCK_BYTES];
        loop {
            match unpacked.read(&mut block) {
                Ok(0) => return Ok(hash_text(&hasher)),
                Ok(n) => hasher.update(&block[..n]),
                Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => {
                    return Ok(hash_text(&hasher));
                }
                Err(error) => return Err(error),
            };
        }
    };
    read().map_err(RunDirError::read(path))
}

fn hash_text(hasher: &blake3::Hasher) -> String {
    format!("blake3:{}", hasher.finalize().to_hex())
}
