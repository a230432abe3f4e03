//! The index of one storage path for one miner, kept in a file across restarts.

use std::fs;
use std::io::{self, ErrorKind};
use std::mem;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use frames::limits::READ_PATIENCE;

use super::directory::Directory;
use super::locate::{looks_unmounted, DIRECTORIES, UNMOUNTED};
use super::reader::Reader;
use super::storage::Contents;

/// Lotus and Curio use a UUID.
const ID_BYTES_MAX: usize = 64;

pub struct PathIndex {
    root: PathBuf,
    miner: u64,
    file: Option<PathBuf>,
    /// In the order of [`DIRECTORIES`].
    directories: [Directory; 4],
    /// Whether a previous run left a readable index.
    pub restored: bool,
    /// From sectorstore.json. It is kept while the path is unavailable.
    pub id: Option<String>,
}

impl PathIndex {
    /// Does not touch the storage path. The index is a cache, so a damaged file is ignored.
    pub fn load(root: &Path, miner: u64, index_dir: Option<&Path>) -> Self {
        let hash = blake2b_simd::blake2b(root.as_os_str().as_bytes()).to_hex();
        let file = index_dir.map(|dir| dir.join(format!("{miner}-{}.json", &hash[..16])));
        let saved = file.as_deref().and_then(|file| {
            let read = fs::read(file).and_then(|bytes| Ok(serde_json::from_slice(&bytes)?));
            if let Some(error) = read
                .as_ref()
                .err()
                .filter(|e| e.kind() != ErrorKind::NotFound)
            {
                log::warn!("rebuilding the sector index {}: {error}", file.display());
            }
            read.ok()
        });
        Self {
            root: root.to_path_buf(),
            miner,
            file,
            id: None,
            restored: saved.is_some(),
            directories: saved.unwrap_or_default(),
        }
    }

    pub fn contents(&self) -> Contents {
        Contents(self.directories.each_ref().map(Directory::sectors))
    }

    /// Refreshes every directory and returns the first error.
    pub fn refresh(&mut self, reader: &Reader) -> Result<(), String> {
        let failed =
            |path: &Path, error: io::Error| format!("cannot list {}: {error}", path.display());
        let root = self.root.clone();
        let probe = move || (looks_unmounted(&root), storage_id(&root));
        let probed = reader.call(&self.root.join("*"), READ_PATIENCE, probe);
        let (is_unmounted, id) =
            probed.ok_or_else(|| failed(&self.root, ErrorKind::TimedOut.into()))?;
        // Only sectorstore.json tells a new path from an empty mount point.
        let is_new_path = id.is_some() && self.directories.iter().all(Directory::is_empty);
        if is_unmounted && !is_new_path {
            return Err(format!("{} {UNMOUNTED}", self.root.display()));
        }
        self.id = id;
        let mut result = Ok(());
        for (directory, name) in self.directories.iter_mut().zip(DIRECTORIES) {
            let path = self.root.join(name);
            let refreshed = directory.refresh(reader, &path, self.miner);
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

fn storage_id(root: &Path) -> Option<String> {
    let bytes = fs::read(root.join("sectorstore.json")).ok()?;
    let file: serde_json::Value = serde_json::from_slice(&bytes).ok()?;
    let id = file["ID"].as_str()?;
    (1..=ID_BYTES_MAX)
        .contains(&id.len())
        .then(|| id.to_string())
}
