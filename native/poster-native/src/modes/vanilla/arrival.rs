//! Signs on disk that a sector is still being copied into a storage path.
//!
//! Lotus and Curio download into `<subdirectory>/fetching/` and then rename. Between local file systems they run `mv`,
//! which fills the final name, as Damocles does. rsync fills `.<name>.<random>` beside the final name.

use std::fs::{self, Metadata};
use std::path::{Path, PathBuf};
use std::time::Duration;

use super::locate::{DIRECTORIES, sector_names};

/// A copy that has written nothing for this long has stopped. It allows for NFS caches and a file server's clock.
const QUIET: Duration = Duration::from_secs(300);
/// A finalized cache has at most 18 files.
const CACHE_FILES_MAX: usize = 64;

/// A recently written file or cache directory. A temporary one is the stronger sign, and is greater.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Arrival {
    InPlace(PathBuf),
    Temporary(PathBuf),
}

/// Looks in one storage path. `temporaries` come from its index. May block, so call it in an `IoQueue`.
pub fn find(root: &Path, miner: u64, sector: u64, temporaries: Vec<PathBuf>) -> Option<Arrival> {
    let names = sector_names(miner, sector);
    let paths = |below: &str| -> Vec<PathBuf> {
        let folders = DIRECTORIES.map(|folder| root.join(folder).join(below));
        let in_folder = |folder: &PathBuf| names.each_ref().map(|name| folder.join(name));
        folders.iter().flat_map(in_folder).collect()
    };
    let mut temporary = temporaries.into_iter().chain(paths("fetching"));
    match temporary.find(|path| is_being_written(path)) {
        Some(path) => Some(Arrival::Temporary(path)),
        None => (paths("").into_iter())
            .find(|path| is_being_written(path))
            .map(Arrival::InPlace),
    }
}

/// Does not follow links, because their targets may be on a hung mount.
fn is_being_written(path: &Path) -> bool {
    let has_recent_file = || {
        let files = fs::read_dir(path).into_iter().flatten().flatten();
        (files.take(CACHE_FILES_MAX)).any(|file| file.metadata().is_ok_and(|m| is_recent(&m)))
    };
    fs::symlink_metadata(path).is_ok_and(|m| is_recent(&m) || (m.is_dir() && has_recent_file()))
}

fn is_recent(metadata: &Metadata) -> bool {
    let distance = (metadata.modified().ok())
        .map(|time| time.elapsed().unwrap_or_else(|ahead| ahead.duration()));
    !metadata.is_symlink() && distance.is_some_and(|distance| distance < QUIET)
}
