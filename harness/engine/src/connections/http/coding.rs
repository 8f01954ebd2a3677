//! Removes the content codings from the body of a response.

use std::io::Read;

use flate2::read::{MultiGzDecoder, ZlibDecoder};

/// Returns `body` without the `codings` of its `Content-Encoding`. Returns `None` if one of them is
/// unknown or does not fit, or if the content exceeds `max_bytes`.
pub(super) fn decode(body: &[u8], codings: &str, max_bytes: usize) -> Option<Vec<u8>> {
    let mut content = body.to_vec();
    for coding in codings.to_ascii_lowercase().rsplit(',') {
        let decoder: Box<dyn Read> = match coding.trim() {
            "" | "identity" => continue,
            "gzip" | "x-gzip" => Box::new(MultiGzDecoder::new(&content[..])),
            "deflate" => Box::new(ZlibDecoder::new(&content[..])),
            _ => return None,
        };
        let mut decoded = Vec::new();
        let length = decoder.take(max_bytes as u64 + 1).read_to_end(&mut decoded);
        if length.ok()? > max_bytes {
            return None;
        }
        content = decoded;
    }
    Some(content)
}

#[cfg(test)]
mod tests {
    use flate2::Compression;
    use flate2::read::{GzEncoder, ZlibEncoder};

    use super::*;

    #[test]
    fn codings_are_removed_in_reverse_order() {
        let deflated = ZlibEncoder::new(&b"content"[..], Compression::fast());
        let mut body = Vec::new();
        let mut encoder = GzEncoder::new(deflated, Compression::fast());
        encoder.read_to_end(&mut body).unwrap();

        assert_eq!(decode(&body, "deflate, GZIP", 100).unwrap(), b"content");
        assert_eq!(decode(&body, "gzip, deflate", 100), None);
        assert_eq!(decode(&body, "deflate, gzip", 6), None);
        assert_eq!(decode(&body, "br", 100), None);
    }
}
