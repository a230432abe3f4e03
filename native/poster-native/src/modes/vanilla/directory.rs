//! The incremental index of one directory (`sealed`, `cache`, …). One listing serves all miners.
//!
//! A refresh lists the directory only if its timestamps changed. Writing a replica or a p_aux does
//! not change them, so a refresh also checks new and incomplete entries. Every few minutes it audits some old ones.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::fs;
use std::io::{self, ErrorKind};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::mpsc::Sender;
use std::time::{Duration, Instant};

use frames::limits::{LIST_PATIENCE, LOOK_PATIENCE};
use serde::{Deserialize, Serialize};

use super::filesystem::{fresh_metadata, is_fuse};
use super::locate::{resolve_link, sector_names, sector_of_name, sector_of_temporary};
use super::reader::Reader;
use super::sector_set::SectorSet;
use super::storage::Temporaries;

/// The coarsest timestamp resolution. A change this soon after another may keep the same timestamps.
const TIMESTAMP_RESOLUTION: Duration = Duration::from_secs(2);
/// A directory is listed this often even if its timestamps do not change.
const RELIST_INTERVAL: Duration = Duration::from_secs(3600);
const FUSE_RELIST_INTERVAL: Duration = Duration::from_secs(30);
/// New entries checked per listing, shared by the miners, highest numbers first. The others count by name until they
/// are audited: a million `stat` calls over NFS would delay the first scan by a whole deadline.
const NEW_CHECKS_MAX: usize = 1024;
/// Old entries checked per audit, shared by the miners, round robin.
const AUDITS: usize = 32;
/// The pause between a directory's audits, for every [`AUDITED_PATHS`] storage paths or part of that.
///
/// An audit costs a file server up to 300 operations, and the rest of a refresh fewer than ten. It only finds a lost
/// p_aux or an emptied replica, which a pre-check also finds before the sector's deadline. So it can be rare.
const AUDIT_PAUSE: Duration = Duration::from_secs(300);
const AUDITED_PATHS: usize = 1024;
/// Unfinished copies remembered per listing.
const TEMPORARIES_MAX: usize = 1024;

/// Inode, size, mtime and ctime of a directory.
type Stamp = (u64, u64, [i64; 4]);

/// A miner and a sector number.
type SectorId = (u64, u64);

/// One miner's entries.
#[derive(Default, Serialize, Deserialize)]
pub struct Entries {
    names: SectorSet,
    /// The names whose replica is empty, whose p_aux is missing, or whose check is still due.
    incomplete: BTreeSet<u64>,
    next_audit: u64,
}

#[derive(Default, Serialize, Deserialize)]
pub struct Directory {
    /// Only the miners that have entries.
    miners: BTreeMap<u64, Entries>,
    /// The names are current as long as the directory has this stamp.
    trusted: Option<Stamp>,
    /// The latest stamp and when it was first seen. The file server's clock may differ from ours.
    #[serde(skip)]
    seen: Option<(Stamp, Instant)>,
    #[serde(skip)]
    listed_at: Option<Instant>,
    #[serde(skip)]
    audited_at: Option<Instant>,
    /// Set when there is something new to publish and save. The owner resets it.
    #[serde(skip)]
    pub changed: bool,
}

/// A directory's stamp, and how often it is listed regardless. May block.
pub fn stamp_of(path: &Path) -> io::Result<(Stamp, Duration)> {
    let m = fresh_metadata(path)?;
    let times = [m.mtime(), m.mtime_nsec(), m.ctime(), m.ctime_nsec()];
    let interval = match is_fuse(path) {
        true => FUSE_RELIST_INTERVAL,
        false => RELIST_INTERVAL,
    };
    Ok(((m.ino(), m.size(), times), interval))
}

impl Directory {
    /// The miner's sectors that have a usable entry.
    pub fn sectors(&self, miner: u64) -> SectorSet {
        let usable = |of: &Entries| of.names.without(&of.incomplete.iter().copied().collect());
        self.miners.get(&miner).map(usable).unwrap_or_default()
    }

    pub fn miners(&self) -> impl Iterator<Item = u64> {
        self.miners.keys().copied()
    }

    pub fn is_empty(&self) -> bool {
        self.miners.is_empty()
    }

    /// The mtime in seconds, by the file server's clock.
    pub fn modified(&self) -> Option<i64> {
        let stamp = self.seen.map(|(stamp, _)| stamp).or(self.trusted);
        stamp.map(|(_, _, [mtime, ..])| mtime)
    }

    /// Takes over saved entries. They hold until the next listing.
    pub fn adopt(&mut self, miner: u64, entries: Entries) {
        if !entries.names.is_empty() {
            self.miners.insert(miner, entries);
            self.trusted = None;
        }
    }

    /// Halves the memory, because replicas and caches usually have the same names.
    pub fn share_names(&mut self, other: &Self) {
        for (miner, entries) in &mut self.miners {
            if let Some(same) = other.miners.get(miner)
                && same.names == entries.names
            {
                entries.names = same.names.clone();
            }
        }
    }

    /// `stamp` comes from [`stamp_of`]. Keeps the known sectors after a timeout or a transient error.
    pub fn refresh(
        &mut self,
        reader: &Reader,
        path: &Path,
        stamp: io::Result<(Stamp, Duration)>,
    ) -> io::Result<()> {
        match stamp.and_then(|stamp| self.update_names(reader, path, stamp)) {
            Ok(()) => self.check_entries(reader, path),
            Err(error) if is_definite(&error) => {
                *self = Self {
                    changed: self.changed || !self.is_empty(),
                    ..Self::default()
                };
                // Most storage paths lack some directories, such as those for Snap updates.
                match error.kind() {
                    ErrorKind::NotFound => Ok(()),
                    _ => Err(error),
                }
            }
            Err(error) => Err(error),
        }
    }

    fn update_names(
        &mut self,
        reader: &Reader,
        path: &Path,
        (stamp, interval): (Stamp, Duration),
    ) -> io::Result<()> {
        let now = Instant::now();
        let is_trusted = self.trusted == Some(stamp);
        if is_trusted && now - *self.listed_at.get_or_insert(now) < interval {
            return Ok(());
        }
        let same = self.seen.filter(|(seen, _)| *seen == stamp);
        let (_, since) = *self.seen.insert(same.unwrap_or((stamp, now)));
        let (listed, temporaries) = scan_call(reader, path, list)?;
        reader.storage.set_temporaries(path, temporaries);
        let trusted = (is_trusted || now - since >= TIMESTAMP_RESOLUTION).then_some(stamp);
        self.changed |= trusted != self.trusted || !self.miners.keys().eq(listed.keys());
        self.miners.retain(|miner, _| listed.contains_key(miner));
        let checks = NEW_CHECKS_MAX.div_ceil(listed.len().max(1));
        for (miner, names) in listed {
            let entries = self.miners.entry(miner).or_default();
            if names != entries.names {
                let added = names.without(&entries.names);
                entries.incomplete.retain(|sector| names.contains(*sector));
                (entries.incomplete).extend(added.iter_from(0).rev().take(checks));
                (entries.names, self.changed) = (names, true);
            }
        }
        (self.trusted, self.listed_at) = (trusted, Some(now));
        Ok(())
    }

    /// Leaves the files of other miners alone. They may belong to another user, or link to another machine's mounts.
    fn check_entries(&mut self, reader: &Reader, path: &Path) -> io::Result<()> {
        let pause = AUDIT_PAUSE * reader.storage.roots.len().div_ceil(AUDITED_PATHS) as u32;
        let mut audits = 0;
        if self.audited_at.is_none_or(|at| at.elapsed() >= pause) {
            self.audited_at = Some(Instant::now());
            audits = AUDITS.div_ceil(self.miners.len().max(1));
        }
        let mut due = BTreeSet::new();
        for (&miner, entries) in &mut self.miners {
            if !reader.storage.serves(miner) {
                continue;
            }
            due.extend(entries.incomplete.iter().map(|sector| (miner, *sector)));
            let audited = entries.names.iter_from(entries.next_audit);
            for sector in audited.chain(entries.names.iter_from(0)).take(audits) {
                due.insert((miner, sector));
                entries.next_audit = sector + 1;
            }
        }
        if due.is_empty() {
            return Ok(());
        }
        let is_cache = path.ends_with("cache") || path.ends_with("update-cache");
        let groups = scan_call(reader, path, move |path, tick| {
            Ok(group_by_target(path, due, tick))
        })?;
        // A link may lead to a hung mount. That must not hide the entries stored elsewhere.
        let mut verdicts = HashMap::<SectorId, bool>::new();
        for (target, entries) in groups {
            let timeout = match target.parent() == Some(path) {
                true => LIST_PATIENCE,
                false => LOOK_PATIENCE,
            };
            let checked = reader.collect(&target, timeout, move |results| {
                let _ = entries.iter().try_for_each(|(sector, entry)| {
                    results.send((*sector, is_complete(entry, is_cache)))
                });
            });
            for (sector, complete) in checked.into_iter().flatten() {
                *verdicts.entry(sector).or_default() |= complete;
            }
        }
        for ((miner, sector), complete) in verdicts {
            let entries = self.miners.get_mut(&miner).expect("it had entries");
            self.changed |= match complete {
                true => entries.incomplete.remove(&sector),
                false => entries.incomplete.insert(sector),
            };
        }
        Ok(())
    }
}

/// Runs `call` with a timeout that restarts whenever it ticks. A timeout marks the sibling `*` of
/// `path` as hung, which suspends scans of the storage path but not reads of its sectors.
fn scan_call<T: Send + 'static>(
    reader: &Reader,
    path: &Path,
    call: impl FnOnce(&Path, &dyn Fn()) -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    let owned = path.to_path_buf();
    let run = move |results: &Sender<_>| {
        let result = call(&owned, &|| drop(results.send(None)));
        let _ = results.send(Some(result));
    };
    let results = reader.collect(&path.with_file_name("*"), LIST_PATIENCE, run);
    let last = results.and_then(|mut results| results.pop()?);
    last.unwrap_or_else(|| Err(ErrorKind::TimedOut.into()))
}

/// The names by miner.
fn list(path: &Path, tick: &dyn Fn()) -> io::Result<(BTreeMap<u64, SectorSet>, Temporaries)> {
    let mut ticked = Instant::now();
    let mut temporaries = Temporaries::new();
    let mut names = BTreeMap::<u64, Vec<u64>>::new();
    for entry in fs::read_dir(path)? {
        if ticked.elapsed() > Duration::from_secs(1) {
            ticked = Instant::now();
            tick();
        }
        let name = entry?.file_name().into_string().unwrap_or_default();
        if let Some((miner, sector)) = sector_of_name(&name) {
            names.entry(miner).or_default().push(sector);
        } else if temporaries.len() < TEMPORARIES_MAX {
            temporaries.extend(sector_of_temporary(&name).map(|id| (id, path.join(&name))));
        }
    }
    let compact = |(miner, sectors)| (miner, SectorSet::from_iter(sectors));
    Ok((names.into_iter().map(compact).collect(), temporaries))
}

/// The entries of the sectors with links resolved, keyed by `<target directory>/*`.
fn group_by_target(
    path: &Path,
    sectors: BTreeSet<SectorId>,
    tick: &dyn Fn(),
) -> HashMap<PathBuf, Vec<(SectorId, PathBuf)>> {
    let mut groups = HashMap::<_, Vec<_>>::new();
    for (miner, sector) in sectors {
        tick();
        for entry in sector_names(miner, sector).map(|name| path.join(name)) {
            let target = match resolve_link(&entry) {
                Err(error) if error.kind() == ErrorKind::NotFound => continue,
                resolved => resolved.unwrap_or(entry),
            };
            let group = groups.entry(target.with_file_name("*")).or_default();
            group.push(((miner, sector), target));
        }
    }
    groups
}

/// Whether the entry is a non-empty replica or a cache with a p_aux. Transient errors count as yes.
fn is_complete(entry: &Path, is_cache: bool) -> bool {
    let has_length = |file: &Path, least| {
        fresh_metadata(file).map(|found| found.is_file() && found.len() >= least)
    };
    let complete = match is_cache {
        true => fresh_metadata(entry).and_then(|_| has_length(&entry.join("p_aux"), 64)),
        false => has_length(entry, 1),
    };
    complete.unwrap_or_else(|error| !is_definite(&error))
}

/// Whether the error proves that nothing can be read at the path. Other errors may be an outage.
fn is_definite(error: &io::Error) -> bool {
    use ErrorKind::{NotADirectory, NotFound, PermissionDenied};
    matches!(error.kind(), NotFound | PermissionDenied | NotADirectory)
}

#[cfg(test)]
mod tests {
    use super::super::storage::Storage;
    use super::*;

    fn refresh(directory: &mut Directory, path: &Path) -> Vec<u64> {
        let reader = Reader::new(&Storage::new(vec![path.with_file_name("")]));
        reader.storage.serve(1000);
        directory.refresh(&reader, path, stamp_of(path)).unwrap();
        directory.sectors(1000).iter_from(0).collect()
    }

    /// An index of 100 caches that trusts the directory's stamp. Cache 99 has no p_aux.
    fn settled(path: &Path) -> Directory {
        for sector in 0..100 {
            fs::create_dir_all(path.join(format!("s-t01000-{sector}"))).unwrap();
        }
        for sector in 0..99 {
            fs::write(path.join(format!("s-t01000-{sector}/p_aux")), [0; 64]).unwrap();
        }
        let mut directory = Directory::default();
        refresh(&mut directory, path);
        assert_eq!(directory.trusted, None, "a new stamp may hide a change");
        directory.seen.as_mut().unwrap().1 -= TIMESTAMP_RESOLUTION;
        assert_eq!(refresh(&mut directory, path), Vec::from_iter(0..99));
        directory
    }

    #[test]
    fn an_unchanged_directory_is_not_listed_again_even_after_a_restart() {
        let root = tempfile::tempdir().unwrap();
        let path = root.path().join("cache");
        let saved = serde_json::to_vec(&settled(&path)).unwrap();
        let mut directory: Directory = serde_json::from_slice(&saved).unwrap();
        // Only a listing can bring the other names back.
        directory.miners.get_mut(&1000).unwrap().names = [7].into_iter().collect();
        assert_eq!(refresh(&mut directory, &path), [7]);
        assert!(!directory.changed);
        let touched = fs::File::open(&path).unwrap();
        touched.set_modified(std::time::UNIX_EPOCH).unwrap();
        assert_eq!(refresh(&mut directory, &path).len(), 99);
    }

    #[test]
    fn a_late_p_aux_is_found_by_the_next_refresh_and_a_lost_one_by_the_audit() {
        let root = tempfile::tempdir().unwrap();
        let path = root.path().join("cache");
        let mut directory = settled(&path);
        fs::write(path.join("s-t01000-99/p_aux"), [0; 64]).unwrap();
        fs::remove_file(path.join("s-t01000-0/p_aux")).unwrap();
        let rounds = 100usize.div_ceil(AUDITS);
        for _ in 0..rounds {
            assert_eq!(refresh(&mut directory, &path), Vec::from_iter(0..100));
        }
        for _ in 0..rounds {
            directory.audited_at = None;
            refresh(&mut directory, &path);
        }
        assert_eq!(refresh(&mut directory, &path), Vec::from_iter(1..100));
    }

    #[test]
    fn a_transient_error_does_not_make_a_cache_incomplete() {
        let cache = tempfile::tempdir().unwrap();
        assert!(!is_complete(cache.path(), true));
        // A link to itself fails with ELOOP, which is not a definite error.
        std::os::unix::fs::symlink("p_aux", cache.path().join("p_aux")).unwrap();
        assert!(is_complete(cache.path(), true));
    }
}
