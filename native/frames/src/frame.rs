//! Length-prefixed frames: u32 LE total ‖ u32 LE header length ‖ JSON object ‖ body.

use std::fmt;
use std::io::{self, Read, Write};

use serde_json::{Map, Value};

use crate::limits::{FRAME_BYTES_MAX, HEADER_BYTES_MAX};

/// A request or a response.
#[derive(Clone, Debug, PartialEq)]
pub struct Frame {
    /// The JSON object.
    pub header: Map<String, Value>,
    /// Raw bytes, may be empty.
    pub body: Vec<u8>,
}

/// Why a stream cannot be read further.
#[derive(Debug)]
pub enum FrameError {
    /// The frame length exceeds the limit or is too small to hold the header length.
    FrameLength(u32),
    /// The header length exceeds the limit or the frame length.
    HeaderLength(u32),
    /// The stream ended inside a frame.
    Truncated,
    /// The header is not JSON in UTF-8.
    Json(serde_json::Error),
    /// The header is JSON but not an object.
    NotAnObject,
    /// Reading failed.
    Io(io::Error),
}

impl FrameError {
    /// The code of the `fatal` frame.
    pub fn code(&self) -> &'static str {
        match self {
            Self::FrameLength(_) => "frame-too-long",
            Self::HeaderLength(_) => "header-too-long",
            Self::Truncated => "frame-truncated",
            Self::Json(_) => "bad-json",
            Self::NotAnObject => "bad-header",
            Self::Io(_) => "io",
        }
    }
}

/// Reads one frame. Returns `None` if the stream ends between frames.
///
/// Memory is allocated as bytes arrive, so a false length prefix cannot exhaust it.
pub fn read_frame<R: Read>(reader: &mut R) -> Result<Option<Frame>, FrameError> {
    let Some(total) = read_u32_or_end(reader)? else {
        return Ok(None);
    };
    let length = total as usize;
    if !(4..=FRAME_BYTES_MAX).contains(&length) {
        return Err(FrameError::FrameLength(total));
    }
    let header_length = read_u32_or_end(reader)?.ok_or(FrameError::Truncated)?;
    if header_length as usize > HEADER_BYTES_MAX.min(length - 4) {
        return Err(FrameError::HeaderLength(header_length));
    }
    let header = read_bytes(reader, header_length as usize)?;
    let body = read_bytes(reader, length - 4 - header_length as usize)?;
    match serde_json::from_slice(&header).map_err(FrameError::Json)? {
        Value::Object(header) => Ok(Some(Frame { header, body })),
        _ => Err(FrameError::NotAnObject),
    }
}

/// Writes one frame without flushing.
///
/// # Panics
/// If the frame exceeds the size limits. The worker's responses never do.
pub fn write_frame<W: Write>(
    writer: &mut W,
    header: &Map<String, Value>,
    body: &[u8],
) -> io::Result<()> {
    let header = serde_json::to_vec(header)?;
    let total = 4 + header.len() + body.len();
    assert!(header.len() <= HEADER_BYTES_MAX && total <= FRAME_BYTES_MAX);
    writer.write_all(&(total as u32).to_le_bytes())?;
    writer.write_all(&(header.len() as u32).to_le_bytes())?;
    writer.write_all(&header)?;
    writer.write_all(body)
}

fn read_u32_or_end<R: Read>(reader: &mut R) -> Result<Option<u32>, FrameError> {
    let mut bytes = [0; 4];
    let mut filled = 0;
    while filled < bytes.len() {
        match reader.read(&mut bytes[filled..]) {
            Ok(0) if filled == 0 => return Ok(None),
            Ok(0) => return Err(FrameError::Truncated),
            Ok(count) => filled += count,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(FrameError::Io(error)),
        }
    }
    Ok(Some(u32::from_le_bytes(bytes)))
}

fn read_bytes<R: Read>(reader: &mut R, length: usize) -> Result<Vec<u8>, FrameError> {
    // Enough for a WindowPoSt vanilla proof, which would otherwise be reallocated ten times.
    let mut bytes = Vec::with_capacity(length.min(32 << 10));
    let count = reader
        .take(length as u64)
        .read_to_end(&mut bytes)
        .map_err(FrameError::Io)?;
    if count < length {
        return Err(FrameError::Truncated);
    }
    Ok(bytes)
}

impl fmt::Display for FrameError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::FrameLength(length) => write!(
                f,
                "frame length {length} is outside the range 4 to {FRAME_BYTES_MAX}"
            ),
            Self::HeaderLength(length) => write!(
                f,
                "header length {length} exceeds the frame length or the limit of {HEADER_BYTES_MAX}"
            ),
            Self::Truncated => f.write_str("the stream ended inside a frame"),
            Self::Json(error) => write!(f, "the header is not JSON: {error}"),
            Self::NotAnObject => f.write_str("the header is not a JSON object"),
            Self::Io(error) => write!(f, "reading failed: {error}"),
        }
    }
}

impl std::error::Error for FrameError {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        match self {
            Self::Json(error) => Some(error),
            Self::Io(error) => Some(error),
            _ => None,
        }
    }
}
