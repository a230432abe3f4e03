//! Why a sector has no vanilla proof. Every code except `unavailable` counts towards a refusal,
//! after which the sector is skipped and becomes faulty.

use std::fmt::Display;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use super::filesystem::is_local;

/// When several copies of a sector fail, the greatest code is reported.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum OpenCode {
    /// The replica, the cache or a tree file does not exist.
    Missing,
    /// The files belong to another comm_r.
    Mismatch,
    /// A file is truncated.
    Short,
    /// A read failed permanently.
    Unreadable,
    /// The content is corrupt.
    Failed,
    /// A mount is down or the process lacks resources. The sector may be healthy.
    Unavailable,
}

impl OpenCode {
    /// The code in a `sector-failed` frame.
    pub fn text(self) -> &'static str {
        match self {
            Self::Missing => "missing",
            Self::Mismatch => "mismatch",
            Self::Short => "short",
            Self::Unreadable => "unreadable",
            Self::Failed => "failed",
            Self::Unavailable => "unavailable",
        }
    }
}

/// Exhausted resources (ENOMEM, ENFILE, EMFILE) and outages (ENETDOWN, ENETUNREACH, ECONNRESET,
/// ENOTCONN, ESHUTDOWN, ETIMEDOUT, ECONNREFUSED, EHOSTDOWN, EHOSTUNREACH, ESTALE, EREMOTEIO).
const TRANSIENT: [i32; 14] = [
    12, 23, 24, 100, 101, 104, 107, 108, 110, 111, 112, 113, 116, 121,
];

/// A bad block on a local disk, but a timeout on an NFS mount with the `soft` option.
const EIO: i32 = 5;

#[derive(Debug)]
pub struct OpenFailure {
    pub code: OpenCode,
    /// Includes the path.
    pub detail: String,
    /// The file that returned a transient error.
    pub outage: Option<PathBuf>,
}

impl OpenFailure {
    pub fn new(code: OpenCode, detail: impl Into<String>) -> Self {
        Self {
            code,
            detail: detail.into(),
            outage: None,
        }
    }

    pub fn timeout(path: &Path) -> Self {
        let detail = format!("{} is not responding", path.display());
        Self::new(OpenCode::Unavailable, detail)
    }

    pub fn io(path: &Path, error: &io::Error) -> Self {
        let code = match error.kind() {
            ErrorKind::NotFound => OpenCode::Missing,
            _ => OpenCode::Unreadable,
        };
        Self::classify(code, &[path], error)
    }

    /// Uses `code` unless the error in reading `files` is transient. Matches on text, because
    /// rust-fil-proofs wraps I/O errors or panics with them. May block, so call it in a `Reader`.
    pub fn classify(code: OpenCode, files: &[&Path], reason: &dyn Display) -> Self {
        let detail = format!("{}: {reason}", files[0].display());
        let has_errno = |errno: &i32| {
            detail.contains(&format!("(os error {errno})"))
                || detail.contains(&format!("Os {{ code: {errno},"))
        };
        let outage = match has_errno(&EIO) {
            true => files.iter().find(|file| !is_local(file)),
            false => files.first().filter(|_| TRANSIENT.iter().any(has_errno)),
        };
        Self {
            code: outage.map_or(code, |_| OpenCode::Unavailable),
            outage: outage.map(|file| file.to_path_buf()),
            detail,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::OpenCode::{Failed, Unavailable, Unreadable};
    use super::*;

    /// The codes of a direct error, a wrapped error and a panic.
    fn codes(path: &str, errno: i32) -> [OpenCode; 3] {
        let (path, error) = (Path::new(path), io::Error::from_raw_os_error(errno));
        let of_text = |text: String| OpenFailure::classify(Failed, &[path], &text).code;
        [
            OpenFailure::io(path, &error).code,
            of_text(format!("cannot open the tree: {error}")),
            of_text(format!("failed to read: {error:?}")),
        ]
    }

    #[test]
    fn a_transient_error_is_not_damage() {
        for errno in TRANSIENT {
            assert_eq!(codes("/dev/shm", errno), [Unavailable; 3], "{errno}");
        }
    }

    #[test]
    fn eio_is_damage_only_on_a_local_file_system() {
        assert_eq!(codes("/dev/shm", EIO), [Unreadable, Failed, Failed]);
        // Like NFS, procfs is not a known local type. On a dead mount, statfs itself fails.
        assert_eq!(codes("/proc", EIO), [Unavailable; 3]);
        assert_eq!(codes("/no/such/mount", EIO), [Unavailable; 3]);
    }
}
