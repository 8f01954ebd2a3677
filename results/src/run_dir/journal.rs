//! Reads and writes `journal.jsonl.zst`, which has one line per message, fault or node event. The
//! journal is compressed with zstd and hashed with BLAKE3.

use std::fs::File;
use std::io::{self, BufReader, Read, Write};
use std::path::{Path, PathBuf};

use workloads::Event;
use zstd::stream::read::Decoder;
use zstd::stream::write::Encoder;

use super::files::read_line;
use super::history::FLUSH_INTERVAL_NS;
use super::line::write_line;
use super::{JournalLine, RunDirError};

/// The fastest standard zstd level, because nodes are blocked while the journal is written.
const COMPRESSION_LEVEL: i32 = 1;

/// Block size in bytes for hashing and compression.
const BLOCK_BYTES: usize = 64 * 1024;

/// A journal that exceeds both this size and [`MAX_COMPRESSION_RATIO`] is rejected as a
/// decompression bomb. Repetitive messages compress by about 100:1, and bombs by about 10,000:1.
const MAX_DECOMPRESSED_BYTES: u64 = 1 << 30;
const MAX_COMPRESSION_RATIO: u64 = 1000;

/// A streaming writer that hashes and compresses the journal in constant memory.
pub(super) struct JournalWriter {
    path: PathBuf,
    encoder: Encoder<'static, File>,
    hasher: blake3::Hasher,
    block: Vec<u8>,
    last_flush_ns: u64,
}

impl JournalWriter {
    pub(super) fn create(path: &Path) -> Result<Self, RunDirError> {
        let encoder = File::create(path)
            .and_then(|file| Encoder::new(file, COMPRESSION_LEVEL))
            .map_err(RunDirError::create(path))?;
        Ok(Self {
            path: path.to_owned(),
            encoder,
            hasher: blake3::Hasher::new(),
            block: Vec::with_capacity(BLOCK_BYTES + 4096),
            last_flush_ns: 0,
        })
    }

    /// Appends a line, and flushes if its timestamp is at least 200 ms after that of the last
    /// periodic flush.
    pub(super) fn write(&mut self, seq: u64, event: &Event) -> Result<(), RunDirError> {
        let start = self.block.len();
        if let Err(error) = write_line(seq, event, &mut self.block) {
            self.block.truncate(start);
            return Err(RunDirError::write(&self.path)(error.into()));
        }
        self.maybe_flush(event.time_ns())
    }

    /// Flushes the buffer to the file, so that the data survives if the process is killed.
    ///
    /// Flushing worsens compression, so call this on faults or when idle rather than after every
    /// line.
    pub(super) fn flush(&mut self) -> Result<(), RunDirError> {
        self.compress_block()
            .and_then(|()| self.encoder.flush())
            .map_err(RunDirError::write(&self.path))
    }

    /// Finishes the journal and returns the hash of its uncompressed bytes, `blake3:...`.
    pub(super) fn finish(mut self) -> Result<String, RunDirError> {
        self.compress_block()
            .and_then(|()| self.encoder.do_finish())
            .map_err(RunDirError::write(&self.path))?;
        Ok(format_hash(&self.hasher))
    }

    fn maybe_flush(&mut self, time_ns: u64) -> Result<(), RunDirError> {
        if time_ns.saturating_sub(self.last_flush_ns) >= FLUSH_INTERVAL_NS {
            self.last_flush_ns = time_ns;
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
        let result = self.encoder.write_all(&self.block);
        self.block.clear();
        // Release the extra memory if a very long line grew the buffer.
        self.block.shrink_to(2 * BLOCK_BYTES);
        result
    }
}

impl Drop for JournalWriter {
    /// Flushes the buffered lines if a panic or an error prevented the call to `finish`.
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

/// A zstd decoder that rejects decompression bombs.
struct BoundedDecoder {
    decoder: Decoder<'static, BufReader<File>>,
    compressed_bytes: u64,
    decompressed_bytes: u64,
}

impl BoundedDecoder {
    fn open(path: &Path) -> io::Result<Self> {
        let file = super::open_regular_file(path, super::MAX_LOG_FILE_BYTES)?;
        Ok(Self {
            compressed_bytes: file.metadata()?.len(),
            decoder: Decoder::new(file)?,
            decompressed_bytes: 0,
        })
    }
}

impl Read for BoundedDecoder {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.decoder.read(buffer)?;
        self.decompressed_bytes += read as u64;
        let is_bomb = self.decompressed_bytes > MAX_DECOMPRESSED_BYTES
            && self.decompressed_bytes / MAX_COMPRESSION_RATIO > self.compressed_bytes;
        if is_bomb {
            let message = format!(
                "its {} bytes decompress to an implausibly large size",
                self.compressed_bytes
            );
            return Err(io::Error::new(io::ErrorKind::InvalidData, message));
        }
        Ok(read)
    }
}

/// Reads a journal line by line, up to its last complete line.
pub struct JournalReader {
    path: PathBuf,
    reader: BufReader<BoundedDecoder>,
    line: Vec<u8>,
    /// The number of lines that have been read.
    line_count: u64,
    truncated: bool,
}

impl JournalReader {
    pub(super) fn open(path: &Path) -> Result<Self, RunDirError> {
        let decoder = BoundedDecoder::open(path).map_err(RunDirError::read(path))?;
        let reader = BufReader::with_capacity(BLOCK_BYTES, decoder);
        Ok(Self {
            path: path.to_owned(),
            reader,
            line: Vec::new(),
            line_count: 0,
            truncated: false,
        })
    }

    /// Returns the next line without its newline, or `None` at the end of the journal.
    pub fn next_line(&mut self) -> Result<Option<&[u8]>, RunDirError> {
        match read_line(&mut self.reader, &mut self.line) {
            Ok(()) => {}
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => self.truncated = true,
            Err(error) => return Err(RunDirError::read(&self.path)(error)),
        }
        self.line_count += 1;
        if !self.line.is_empty() && !self.line.ends_with(b"\n") {
            self.truncated = true;
        }
        Ok(self.line.strip_suffix(b"\n"))
    }

    /// Parses the next line, or returns `None` at the end of the journal.
    pub fn next_parsed(&mut self) -> Result<Option<JournalLine>, RunDirError> {
        let Some(text) = self.next_line()? else {
            return Ok(None);
        };
        let line = JournalLine::parse(text).map_err(|source| self.parse_error(source))?;
        Ok(Some(line))
    }

    /// Returns an error about the line that was read last.
    pub(crate) fn parse_error(&self, source: serde_json::Error) -> RunDirError {
        RunDirError::ParseLine {
            path: self.path.clone(),
            line: self.line_count,
            source,
        }
    }

    /// Returns the line from the most recent call to `next_line`, if that call produced one.
    #[must_use]
    pub fn last_line(&self) -> Option<&[u8]> {
        self.line.strip_suffix(b"\n")
    }

    /// Returns `true` if the journal ends abruptly, for example because the run was killed.
    /// Meaningful only after all lines have been read.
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

/// Computes the hash of a journal's uncompressed bytes, as `blake3:...`. A truncated journal is
/// hashed as far as it can be decompressed.
pub fn hash_journal(path: &Path) -> Result<String, RunDirError> {
    let mut decoder = BoundedDecoder::open(path).map_err(RunDirError::read(path))?;
    let mut hasher = blake3::Hasher::new();
    let mut block = vec![0; BLOCK_BYTES];

    loop {
        let length = match decoder.read(&mut block) {
            Ok(0) => break,
            Ok(length) => length,
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => break,
            Err(error) => return Err(RunDirError::read(path)(error)),
        };
        hasher.update(&block[..length]);
    }
    Ok(format_hash(&hasher))
}

fn format_hash(hasher: &blake3::Hasher) -> String {
    format!("blake3:{}", hasher.finalize().to_hex())
}
