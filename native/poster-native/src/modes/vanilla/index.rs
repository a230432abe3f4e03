//! The index of one storage path, kept in a file across restarts.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::fs;
use std::io::{self, ErrorKind};
use std::mem;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use frames::limits::READ_PATIENCE;
use serde::de::DeserializeOwned;

use super::directory::{Directory, Entries, stamp_of};
use super::locate::{DIRECTORIES, UNMOUNTED, looks_unmounted};
use super::reader::Reader;
use super::storage::Contents;

/// Lotus and Curio use a UUID.
const ID_BYTES_MAX: usize = 64;

pub struct PathIndex {
    root: PathBuf,
    file: Option<PathBuf>,
    /// In the order of [`DIRECTORIES`].
    directories: [Directory; 4],
    /// Whether a previous run left a readable index.
    pub restored: bool,
    /// From sectorstore.json. It is kept while the path is unavailable.
    pub id: Option<String>,
}

impl PathIndex {
    /// Does not touch the storage paths. The index is a cache, so a damaged file is ignored.
    pub fn load_all(roots: &[PathBuf], index_dir: Option<&Path>) -> Vec<Self> {
        let per_miner = index_dir.map(files_per_miner).unwrap_or_default();
        let load = |root: &PathBuf| {
            let hash = &blake2b_simd::blake2b(root.as_os_str().as_bytes()).to_hex()[..16];
            let name = format!("{hash}.json");
            let file = index_dir.map(|dir| dir.join(&name));
            let saved = file.as_deref().and_then(read);
            let mut index = Self {
                root: root.clone(),
                file,
                id: None,
                restored: saved.is_some(),
                directories: saved.unwrap_or_default(),
            };
            if let Some(files) = per_miner.get(&name) {
                index.convert(files);
            }
            index
        };
        roots.iter().map(load).collect()
    }

    /// Replaces the files of release 0.5 and older, so that a path that hangs during the upgrade keeps its sectors.
    fn convert(&mut self, files: &[(u64, PathBuf)]) {
        for (miner, file) in files {
            let saved: Option<[Entries; 4]> = read(file);
            self.restored |= saved.is_some();
            for (directory, entries) in self.directories.iter_mut().zip(saved.into_iter().flatten())
            {
                directory.adopt(*miner, entries);
            }
        }
        if (self.file.as_deref()).is_some_and(|file| self.save(file).is_ok()) {
            files.iter().for_each(|(_, file)| _ = fs::remove_file(file));
        }
    }

    /// By miner, for those that have any entry.
    pub fn contents(&mut self) -> BTreeMap<u64, Contents> {
        let [sealed, cache, update, update_cache] = &mut self.directories;
        cache.share_names(sealed);
        update_cache.share_names(update);
        let miners = BTreeSet::from_iter(self.directories.iter().flat_map(Directory::miners));
        let of = |miner| Contents(self.directories.each_ref().map(|d| d.sectors(miner)));
        miners.into_iter().map(|miner| (miner, of(miner))).collect()
    }

    /// When an entry was last added or removed. A path without directories counts as old.
    pub fn modified(&self) -> i64 {
        let times = self.directories.iter().filter_map(Directory::modified);
        times.max().unwrap_or(0)
    }

    /// Refreshes every directory and returns the first error.
    pub fn refresh(&mut self, reader: &Reader) -> Result<(), String> {
        let failed =
            |path: &Path, error: io::Error| format!("cannot list {}: {error}", path.display());
        let root = self.root.clone();
        let probe = move || {
            let (is_unmounted, id) = (looks_unmounted(&root), storage_id(&root));
            let stamps = DIRECTORIES.map(|name| (name, stamp_of(&root.join(name))));
            (is_unmounted, id, stamps)
        };
        let probed = reader.call(&self.root.join("*"), READ_PATIENCE, probe);
        let (is_unmounted, id, stamps) =
            probed.ok_or_else(|| failed(&self.root, ErrorKind::TimedOut.into()))?;
        // Only sectorstore.json tells a new path from an empty mount point.
        let is_new_path = id.is_some() && self.directories.iter().all(Directory::is_empty);
        if is_unmounted && !is_new_path {
            return Err(format!("{} {UNMOUNTED}", self.root.display()));
        }
        self.id = id;
        let mut result = Ok(());
        for (directory, (name, stamp)) in self.directories.iter_mut().zip(stamps) {
            let path = self.root.join(name);
            let refreshed = directory.refresh(reader, &path, stamp);
            result = result.and(refreshed.map_err(|error| failed(&path, error)));
        }
        result
    }

    /// Saves the index if it changed, and returns whether it did change.
    pub fn save_changes(&mut self) -> bool {
        let flags = self
            .directories
            .each_mut()
            .map(|d| mem::take(&mut d.changed));
        let changed = flags.contains(&true);
        if let Some(file) = self
            .file
            .as_deref()
            .filter(|file| changed || !file.exists())
        {
            match self.save(file) {
                Err(error) if changed => {
                    log::warn!("cannot save the sector index {}: {error}", file.display());
                }
                _ => (),
            }
        }
        changed
    }

    fn save(&self, file: &Path) -> io::Result<()> {
        fs::create_dir_all(file.with_file_name(""))?;
        let temporary = file.with_extension("tmp");
        fs::write(&temporary, serde_json::to_vec(&self.directories)?)?;
        fs::rename(temporary, file)
    }
}

fn read<T: DeserializeOwned>(file: &Path) -> Option<T> {
    let read = fs::read(file).and_then(|bytes| Ok(serde_json::from_slice(&bytes)?));
    if let Err(error) = &read
        && error.kind() != ErrorKind::NotFound
    {
        log::warn!("rebuilding the sector index {}: {error}", file.display());
    }
    read.ok()
}

/// The files named `<miner>-<name>`, by name.
fn files_per_miner(index_dir: &Path) -> HashMap<String, Vec<(u64, PathBuf)>> {
    let mut files = HashMap::<_, Vec<_>>::new();
    for entry in fs::read_dir(index_dir).into_iter().flatten().flatten() {
        let name = entry.file_name().into_string().unwrap_or_default();
        if let Some((Ok(miner), name)) = name.split_once('-').map(|(a, b)| (a.parse(), b)) {
            let same = files.entry(name.to_string()).or_default();
            same.push((miner, entry.path()));
        }
    }
    files
}

fn storage_id(root: &Path) -> Option<String> {
    let bytes = fs::read(root.join("sectorstore.json")).ok()?;
    let file: serde_json::Value = serde_json::from_slice(&bytes).ok()?;
    let id = file["ID"].as_str()?;
    (1..=ID_BYTES_MAX)
        .contains(&id.len())
        .then(|| id.to_string())
}
