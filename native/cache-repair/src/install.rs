//! The work directory of a repair, and the moves from it into the cache directory.
//!
//! Unfinished and replaced files live in `poster-repair/` of the storage path. Lotus does not fetch a cache directory with an
//! unknown file (`ExtractTar`). Before 1.39, it does not open a path with an unknown entry in `cache/` (`declareSectors`).

use std::fs::{self, File, Metadata, Permissions, TryLockError};
use std::io::{self, ErrorKind, Read, Write};
use std::os::unix::fs::{MetadataExt, PermissionsExt, lchown};
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};

use crate::bounded::Bounded;
use crate::error::{Cause, RepairError, Result};
use crate::locate::{Place, unless_missing};
use crate::trees::open_for_writing;

const FOLDER: &str = "poster-repair";
const LOCK: &str = "lock";

/// The locked work directory for one cache directory.
pub(crate) struct Workspace {
    io: Bounded,
    owner: Owner,
    pub cache: PathBuf,
    /// Holds the new files. It outlives a kill.
    pub partial: PathBuf,
    /// Holds the replaced files. It is created when needed.
    pub replaced: PathBuf,
    lock: File,
}

impl Workspace {
    pub fn open(io: Bounded, target: &Place, replica: &Metadata) -> Result<Self> {
        let owner = Owner::of(replica);
        let cache = target.cache_path();
        let is_blocked = |cache: &Path| Ok(cache.symlink_metadata().is_ok() && !cache.is_dir());
        if io.read(&cache, is_blocked)? {
            let predicate = "is a file or a broken link, but must be a directory or absent";
            return Err(RepairError::at(Cause::Io, &cache, predicate));
        }
        io.write(&cache, check_writable)?;
        let entry = format!("{}-{}", target.kind.caches, target.name);
        let folder = target.root.join(FOLDER);
        let partial = folder.join(format!("partial-{entry}"));
        let lock = io.write(&partial, move |partial| {
            owner.create_directory(partial)?;
            let lock = open_for_writing(&partial.join(LOCK))?;
            // A file system without locks is no reason to refuse.
            let is_held = matches!(lock.try_lock(), Err(TryLockError::WouldBlock));
            Ok((!is_held).then_some(lock))
        })?;
        let busy = || RepairError::at(Cause::Busy, &cache, "is being repaired by another process");
        let now = SystemTime::now().duration_since(UNIX_EPOCH);
        let millis = now.unwrap_or_default().as_millis();
        Ok(Self {
            io,
            owner,
            lock: lock.ok_or_else(busy)?,
            cache,
            partial,
            replaced: folder.join(format!("replaced-{entry}-{millis}")),
        })
    }

    /// Whether an earlier run left files.
    pub fn is_resumed(&self) -> Result<bool> {
        let has_more = |partial: &Path| Ok(fs::read_dir(partial)?.count() > 1);
        self.io.read(&self.partial, has_more)
    }

    pub fn clear(&self) -> Result<()> {
        self.io.write(&self.partial, |partial| {
            for entry in fs::read_dir(partial)? {
                let file = entry?.path();
                if !file.ends_with(LOCK) {
                    fs::remove_file(file)?;
                }
            }
            Ok(())
        })
    }

    /// Removes the work directory. What cannot be removed does no harm.
    pub fn remove(self) {
        let lock = self.lock;
        let _ = self.io.write(&self.partial, |partial| {
            // NFS keeps an open file under another name.
            drop(lock);
            fs::remove_dir_all(partial)?;
            fs::remove_dir(parent(partial))
        });
    }

    pub fn stage(&self, name: &str, bytes: Vec<u8>) -> Result<()> {
        self.io.write(&self.partial.join(name), move |file| {
            let mut file = open_for_writing(file)?;
            file.set_len(0)?;
            file.write_all(&bytes)?;
            file.sync_all()
        })
    }

    /// Whether the cache directory has this file, with any content.
    pub fn has(&self, name: &str) -> Result<bool> {
        self.io
            .read(&self.cache.join(name), |file| Ok(file.is_file()))
    }

    /// Whether the cache directory's file equals the staged one.
    pub fn is_current(&self, name: &str) -> Result<bool> {
        let new = self.partial.join(name);
        let compare = move |old: &Path| Ok(is_equal(old, &new).unwrap_or(false));
        self.io.read(&self.cache.join(name), compare)
    }

    /// Moves a staged file into the cache directory, after it has moved the old one out. Returns whether there was an old one.
    pub fn install(&self, name: &str) -> Result<bool> {
        let (owner, new, kept) = (
            self.owner,
            self.partial.join(name),
            self.replaced.join(name),
        );
        self.io.write(&self.cache.join(name), move |target| {
            owner.create_directory(parent(target))?;
            let exists = unless_missing(target.symlink_metadata())?.is_some();
            if exists {
                owner.create_directory(parent(&kept))?;
                move_file(target, &kept, owner)?;
            }
            owner.adopt(&new, false);
            move_file(&new, target, owner)?;
            Ok(exists)
        })
    }
}

/// Fails before the long read if the directory, or the one that would contain it, cannot be written.
fn check_writable(directory: &Path) -> io::Result<()> {
    match directory.ancestors().find(|ancestor| ancestor.exists()) {
        Some(existing) => Ok(rustix::fs::access(existing, rustix::fs::Access::WRITE_OK)?),
        None => Ok(()),
    }
}

/// New files get the replica's owner and permissions, so that whoever proves the replica can read them.
#[derive(Clone, Copy)]
struct Owner {
    uid: u32,
    gid: u32,
    mode: u32,
}

impl Owner {
    fn of(replica: &Metadata) -> Self {
        Self {
            uid: replica.uid(),
            gid: replica.gid(),
            mode: replica.mode() & 0o666 | 0o600,
        }
    }

    /// If the owner cannot be changed, everyone may read. Some file systems have neither owners nor modes.
    fn adopt(self, path: &Path, is_directory: bool) {
        let mut mode = match lchown(path, Some(self.uid), Some(self.gid)) {
            Ok(()) => self.mode,
            Err(_) => self.mode | 0o444,
        };
        if is_directory {
            mode |= (mode & 0o444) >> 2;
        }
        let _ = fs::set_permissions(path, Permissions::from_mode(mode));
    }

    /// Also creates the missing parents.
    fn create_directory(self, path: &Path) -> io::Result<()> {
        if path.is_dir() {
            return Ok(());
        }
        self.create_directory(parent(path))?;
        match fs::create_dir(path) {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => return Ok(()),
            other => other?,
        }
        self.adopt(path, true);
        sync_parent(path);
        Ok(())
    }
}

/// `to` appears whole or not at all, even if it is on another file system.
fn move_file(from: &Path, to: &Path, owner: Owner) -> io::Result<()> {
    match fs::rename(from, to) {
        Err(error) if error.kind() == ErrorKind::CrossesDevices => {
            let copy = to.with_extension("tmp");
            let copied = (|| {
                let mut file = open_for_writing(&copy)?;
                file.set_len(0)?;
                io::copy(&mut File::open(from)?, &mut file)?;
                file.sync_all()?;
                owner.adopt(&copy, false);
                fs::rename(&copy, to)
            })();
            copied.inspect_err(|_| drop(fs::remove_file(&copy)))?;
            sync_parent(to);
            fs::remove_file(from)
        }
        moved => moved.map(|()| sync_parent(to)),
    }
}

/// Some file systems cannot sync a directory.
fn sync_parent(path: &Path) {
    let _ = File::open(parent(path)).and_then(|directory| directory.sync_all());
}

fn parent(path: &Path) -> &Path {
    let named = path.parent().filter(|it| !it.as_os_str().is_empty());
    named.unwrap_or(Path::new("."))
}

fn is_equal(old: &Path, new: &Path) -> io::Result<bool> {
    let mut left = fs::metadata(new)?.len();
    if fs::metadata(old)?.len() != left {
        return Ok(false);
    }
    let mut sides = [(File::open(old)?, vec![]), (File::open(new)?, vec![])];
    while left > 0 && sides[0].1 == sides[1].1 {
        let step = left.min(1 << 20);
        for (file, bytes) in &mut sides {
            bytes.resize(step as usize, 0);
            file.read_exact(bytes)?;
        }
        left -= step;
    }
    Ok(sides[0].1 == sides[1].1)
}
