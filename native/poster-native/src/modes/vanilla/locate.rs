//! The names and locations of a sector's files.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use frames::limits::INTEGER_MAX;

use super::failure::OpenFailure;
use super::filesystem::fresh_metadata;

/// The replica and cache directories of sealed sectors and of Snap updates.
pub const KINDS: [(&str, &str); 2] = [("sealed", "cache"), ("update", "update-cache")];

/// The subdirectories of a storage path.
pub const DIRECTORIES: [&str; 4] = [KINDS[0].0, KINDS[0].1, KINDS[1].0, KINDS[1].1];

/// Describes a path for which [`looks_unmounted`] is true.
pub const UNMOUNTED: &str =
    "has no sealed/, cache/, update/ or update-cache/: is it mounted, and is it the right path?";

/// Whether all subdirectories are missing, as in an empty mount point.
pub fn looks_unmounted(root: &Path) -> bool {
    // Expires cached negative lookups, so that the first sector of an NFS path is seen at once.
    let _ = fresh_metadata(root);
    let is_missing = |name: &&str| matches!(root.join(name).try_exists(), Ok(false));
    DIRECTORIES.iter().all(is_missing)
}

/// A sector's possible file names, with the testnet and the mainnet address prefix.
pub fn sector_names(miner: u64, sector: u64) -> [String; 2] {
    [
        format!("s-t0{miner}-{sector}"),
        format!("s-f0{miner}-{sector}"),
    ]
}

/// The miner and the sector in a file name.
pub fn sector_of_name(name: &str) -> Option<(u64, u64)> {
    let rest = name
        .strip_prefix("s-t0")
        .or_else(|| name.strip_prefix("s-f0"))?;
    let (owner, number) = rest.split_once('-')?;
    decimal(owner).zip(decimal(number).filter(|sector| *sector <= INTEGER_MAX))
}

/// Parses the name of an unfinished copy, such as rsync's `.s-t01000-7.AbCdEf` or `s-t01000-7.tmp`.
pub fn sector_of_temporary(name: &str) -> Option<(u64, u64)> {
    let (stem, _) = name.strip_prefix('.').unwrap_or(name).split_once('.')?;
    sector_of_name(stem)
}

/// Rejects non-canonical forms such as "+7" and "007".
fn decimal(text: &str) -> Option<u64> {
    let is_canonical = text == "0" || !text.starts_with(['0', '+']);
    text.parse().ok().filter(|_| is_canonical)
}

/// The subdirectory (`sealed`, `cache`, …) and the path of one of a sector's entries.
pub type Entry = (&'static str, PathBuf);

/// Looks up all entries of a sector in one storage path, or only the first one in each of the `indexed` subdirectories.
pub fn entries(
    root: &Path,
    miner: u64,
    sector: u64,
    indexed: Option<&[&'static str]>,
) -> Vec<Result<Entry, OpenFailure>> {
    let names = sector_names(miner, sector);
    let in_folder = |&folder: &&'static str| {
        let paths = names.iter().map(move |name| root.join(folder).join(name));
        let found = paths.filter_map(move |path| match resolve_link(&path) {
            Ok(target) => Some(Ok((folder, target))),
            Err(error) if error.kind() == ErrorKind::NotFound => None,
            Err(error) => Some(Err(OpenFailure::io(&path, &error))),
        });
        found.take(indexed.map_or(names.len(), |_| 1))
    };
    let folders = indexed.unwrap_or(&DIRECTORIES);
    folders.iter().flat_map(in_folder).collect()
}

/// Returns a link's target without accessing it, because the target may be on a hung mount.
pub fn resolve_link(path: &Path) -> io::Result<PathBuf> {
    match fs::read_link(path) {
        Ok(target) => Ok(path.with_file_name(target)),
        // Not a link.
        Err(error) if error.kind() == ErrorKind::InvalidInput => Ok(path.to_path_buf()),
        Err(error) => Err(error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_subdirectory_is_enough_to_look_mounted() {
        let folder = tempfile::tempdir().unwrap();
        assert!(looks_unmounted(folder.path()));
        fs::create_dir_all(folder.path().join("sealed/sealed")).unwrap();
        assert!(!looks_unmounted(folder.path()));
        assert!(looks_unmounted(&folder.path().join("sealed/sealed")));
    }

    #[test]
    fn names() {
        assert_eq!(sector_of_name("s-t01000-7"), Some((1000, 7)));
        assert_eq!(sector_of_name("s-f01001-0"), Some((1001, 0)));
        for name in [
            "s-t001000-7",
            "s-t01000-07",
            "s-t01000-+7",
            "s-t01000-",
            "s-t01000-7.tmp",
            "s-t1000-7",
            "s-t01000-9007199254740992",
            "t01000-7",
        ] {
            assert_eq!(sector_of_name(name), None, "{name}");
        }
    }
}
