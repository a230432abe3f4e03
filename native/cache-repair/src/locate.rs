//! Finds a sector's replicas and cache directories. Nothing here writes.

use std::fs::{self, Metadata};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use frames::Shape;

use crate::bounded::Bounded;
use crate::error::{RepairError, Result};
use crate::layout::{KINDS, Kind, SectorId, Trees, name_prefixes};
use crate::p_aux::PAux;

/// Directory entries that are listed within one time limit.
const LIST_STEP: usize = 4096;
/// Other sectors whose tree files are measured to learn the number of discarded rows.
const NEIGHBORS: usize = 15;

/// What one storage path has of a sector, under one name. At least one of the replica and the cache exists.
#[derive(Clone, Debug)]
pub(crate) struct Place {
    pub root: PathBuf,
    pub kind: Kind,
    pub name: String,
    pub replica: Option<Metadata>,
    pub has_cache: bool,
    pub p_aux: Option<PAux>,
}

impl Place {
    pub fn replica_path(&self) -> PathBuf {
        self.root.join(self.kind.replicas).join(&self.name)
    }

    pub fn cache_path(&self) -> PathBuf {
        self.root.join(self.kind.caches).join(&self.name)
    }
}

/// Searches all paths at once. Also returns the errors of the paths that could not be searched.
pub(crate) fn find_places(
    io: Bounded,
    roots: &[PathBuf],
    sector: SectorId,
) -> (Vec<Place>, Vec<RepairError>) {
    let search = |root: &PathBuf| io.start_read(root, move |root| places_in(root, sector));
    let searches: Vec<_> = roots.iter().map(search).collect();
    let (mut places, mut errors) = (Vec::new(), Vec::new());
    for search in searches {
        match search.wait() {
            Ok(found) => places.extend(found),
            Err(error) => errors.push(error),
        }
    }
    (places, errors)
}

fn places_in(root: &Path, sector: SectorId) -> io::Result<Vec<Place>> {
    let mut places = Vec::new();
    for kind in KINDS {
        for name in sector.names() {
            let replica = unless_missing(fs::metadata(root.join(kind.replicas).join(&name)))?;
            let cache = root.join(kind.caches).join(&name);
            let has_cache = cache.is_dir();
            if replica.is_some() || has_cache {
                places.push(Place {
                    root: root.into(),
                    kind,
                    name,
                    replica,
                    has_cache,
                    p_aux: PAux::read(&cache),
                });
            }
        }
    }
    Ok(places)
}

/// The first p_aux of the sector that can hold a comm_c. Nothing vouches for its content.
pub fn find_p_aux(io: Bounded, roots: &[PathBuf], sector: SectorId) -> Result<Option<PAux>> {
    for root in roots {
        let found = io.read(root, move |root| {
            let caches = sector.names().into_iter();
            Ok(caches
                .flat_map(|name| KINDS.map(|kind| root.join(kind.caches).join(&name)))
                .find_map(|cache| PAux::read(&cache)))
        })?;
        if found.is_some() {
            return Ok(found);
        }
    }
    Ok(None)
}

/// The miner's sectors that have a replica in the storage path, ascending.
pub fn list_replicas(io: Bounded, root: &Path, miner: u64) -> Result<Vec<u64>> {
    let prefixes = name_prefixes(miner);
    let number = |name: &str| -> Option<u64> {
        let rest = prefixes.iter().find_map(|start| name.strip_prefix(start))?;
        rest.parse()
            .ok()
            .filter(|&n| n <= frames::limits::INTEGER_MAX)
    };
    let mut sectors = Vec::new();
    for kind in KINDS {
        let folder = root.join(kind.replicas);
        let mut listing = io.read(&folder, |folder| unless_missing(fs::read_dir(folder)))?;
        while let Some(mut entries) = listing.take() {
            let (names, rest) = io.read(&folder, move |_| {
                let step = entries.by_ref().take(LIST_STEP);
                let names: io::Result<Vec<_>> = step.map(|entry| Ok(entry?.file_name())).collect();
                Ok((names?, entries))
            })?;
            sectors.extend(names.iter().filter_map(|name| number(name.to_str()?)));
            listing = (names.len() == LIST_STEP).then_some(rest);
        }
    }
    sectors.sort_unstable();
    sectors.dedup();
    Ok(sectors)
}

/// The layout of the sector's surviving tree files, or else of its neighbors, or else the default.
/// rust-fil-proofs can only read the layout of its own `FIL_PROOFS_ROWS_TO_DISCARD`.
pub(crate) fn detect_trees(io: Bounded, place: &Place, shape: Shape) -> Result<Trees> {
    let default = Trees::new(shape, Trees::DEFAULT_DISCARDED);
    let root = place.root.clone();
    io.read(&place.cache_path(), move |cache| {
        let names = default.names();
        let own = names.iter().map(|name| cache.join(name));
        let neighbors = || {
            let listings = KINDS.map(|kind| fs::read_dir(root.join(kind.caches)));
            let caches = listings.into_iter().flatten().flatten().take(NEIGHBORS);
            most_common(shape, caches.flatten().map(|it| it.path().join(&names[0])))
        };
        Ok(most_common(shape, own)
            .or_else(neighbors)
            .unwrap_or(default))
    })
}

fn most_common(shape: Shape, files: impl Iterator<Item = PathBuf>) -> Option<Trees> {
    let layouts: Vec<_> = files
        .filter_map(|file| Trees::with_length(shape, fs::metadata(file).ok()?.len()))
        .collect();
    let count = |layout: &&Trees| layouts.iter().filter(|other| other == layout).count();
    layouts.iter().max_by_key(count).copied()
}

pub(crate) fn unless_missing<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        other => other.map(Some),
    }
}
