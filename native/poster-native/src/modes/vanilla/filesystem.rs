//! The differences between local and network file systems that matter for sector storage.

use std::fs::{self, Metadata};
use std::io;
use std::path::Path;

/// `f_type` values from statfs(2).
const FUSE: u32 = 0x6573_5546;
/// ext2 to ext4, XFS, Btrfs, ZFS, F2FS, tmpfs.
const LOCAL: [u32; 6] = [
    0xef53,
    0x5846_5342,
    0x9123_683e,
    0x2fc1_2fc1,
    0xf2f5_2010,
    0x0102_1994,
];

/// Like `fs::metadata`, but bypasses the NFS attribute cache, which hides a directory's changes for
/// up to 60 s (`acdirmax` in nfs(5)). Fresh attributes also expire its cached negative lookups.
pub fn fresh_metadata(path: &Path) -> io::Result<Metadata> {
    #[cfg(target_os = "linux")]
    {
        use rustix::fs::{AtFlags, CWD, StatxFlags, statx};
        use rustix::io::Errno;
        match statx(CWD, path, AtFlags::STATX_FORCE_SYNC, StatxFlags::MTIME) {
            Ok(_) | Err(Errno::NOSYS) => (),
            Err(error) => return Err(error.into()),
        }
    }
    fs::metadata(path)
}

/// Whether the path is on a local disk that still responds.
pub fn is_local(path: &Path) -> bool {
    type_of(path).is_some_and(|magic| LOCAL.contains(&magic))
}

/// A FUSE file system need not update a directory's timestamps when its entries change.
pub fn is_fuse(path: &Path) -> bool {
    type_of(path) == Some(FUSE)
}

fn type_of(path: &Path) -> Option<u32> {
    rustix::fs::statfs(path).ok().map(|fs| fs.f_type as u32)
}
