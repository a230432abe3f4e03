//! Combines the indexes of all storage paths and encodes the body of a `holdings` frame.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::sector_set::{SectorSet, bits};
use super::storage::Held;

/// Sector numbers per page, so that an offset fits a u16.
const PAGE_SECTORS: u64 = 1 << 16;

/// The positions of the replica and cache directories in a path's contents: sealed, then Snap.
const KIND_DIRECTORIES: [(usize, usize); 2] = [(0, 1), (2, 3)];

/// The first offset, the last offset and the storage path of consecutive sectors.
type Run = [u16; 3];

/// Set in the path of a run that lists further copies. Such runs come last in their page.
const FURTHER_COPY: usize = 0x8000;
/// The storage paths that a run can name.
pub const PATHS_MAX: usize = FURTHER_COPY;

/// The sectors that have a replica and a cache of the same kind, ascending. Each comes with the
/// position of the first storage path that has its replica.
pub fn sectors(paths: &Held) -> impl Iterator<Item = (u64, usize)> {
    let [sealed, cache, update, update_cache] = std::array::from_fn(|directory| {
        SectorSet::from_words(paths.values().flat_map(|path| path.0[directory].words()))
    });
    let pairs = [(&sealed, &cache), (&update, &update_cache)];
    let held = SectorSet::from_words(pairs.iter().flat_map(|(replicas, caches)| {
        replicas.words().map(|(i, word)| (i, word & caches.word(i)))
    }));
    let words: Vec<_> = held.words().collect();
    words.into_iter().flat_map(|(index, word)| {
        let mut positions = [0; 64];
        for (&position, path) in paths.iter().rev() {
            for bit in bits(path.replicas(index)) {
                positions[bit as usize] = position;
            }
        }
        bits(word).map(move |bit| (index * 64 + bit, positions[bit as usize]))
    })
}

/// A sector is listed under the path of its replica, but its cache may be on another path. If that
/// path fails, the sector would still look readable. So a replica whose caches are all on
/// `unavailable` paths is listed under those paths until one of them is back.
pub fn with_outages(mut paths: Arc<Held>, unavailable: &[usize]) -> Arc<Held> {
    if !paths.keys().any(|position| unavailable.contains(position)) {
        return paths;
    }
    for (replica, cache) in KIND_DIRECTORIES {
        let union = |directory: usize, has_failed: bool| {
            let chosen = paths
                .iter()
                .filter(|(position, _)| unavailable.contains(position) == has_failed);
            SectorSet::from_words(chosen.flat_map(|(_, path)| path.0[directory].words()))
        };
        let lost_caches = union(cache, true).without(&union(cache, false));
        let unreadable = intersection(&union(replica, false), &lost_caches);
        if unreadable.is_empty() {
            continue;
        }
        for (position, path) in Arc::make_mut(&mut paths) {
            path.0[replica] = if unavailable.contains(position) {
                let moved = intersection(&path.0[cache], &unreadable);
                SectorSet::from_words(path.0[replica].words().chain(moved.words()))
            } else {
                path.0[replica].without(&unreadable)
            };
        }
    }
    paths
}

fn intersection(a: &SectorSet, b: &SectorSet) -> SectorSet {
    SectorSet::from_words(a.words().map(|(i, word)| (i, word & b.word(i))))
}

/// The sectors that are complete in one path although an earlier path has their replica, by path.
fn further_copies(paths: &Held) -> Vec<(u64, usize)> {
    let mut earlier = BTreeMap::<u64, u64>::new();
    let mut copies = Vec::new();
    for (position, path) in paths {
        let [sealed, cache, update, update_cache] = &path.0;
        for (i, replicas) in SectorSet::from_words(sealed.words().chain(update.words())).words() {
            let complete =
                (sealed.word(i) & cache.word(i)) | (update.word(i) & update_cache.word(i));
            let seen = earlier.entry(i).or_default();
            copies
                .extend(bits(complete & *seen).map(|bit| (i * 64 + bit, position | FURTHER_COPY)));
            *seen |= replicas;
        }
    }
    copies
}

/// The list format: two u64 per sector.
pub fn list(paths: &Held) -> Vec<u8> {
    let words = sectors(paths).flat_map(|(sector, position)| [sector, position as u64]);
    words.flat_map(u64::to_le_bytes).collect()
}

/// The page format. Remembers what the parent has received for one miner.
#[derive(Default)]
pub struct Pages {
    paths: Arc<Held>,
    sent: BTreeMap<u64, Vec<Run>>,
}

impl Pages {
    /// Encodes the pages that changed since the last call: u64 page number, u32 run count, runs.
    pub fn changes(&mut self, paths: Arc<Held>, copies: bool) -> Vec<u8> {
        let mut body = Vec::new();
        if Arc::ptr_eq(&paths, &self.paths) {
            return body;
        }
        let mut pages: BTreeMap<u64, Vec<Run>> =
            self.sent.keys().map(|page| (*page, Vec::new())).collect();
        let further = copies.then(|| further_copies(&paths));
        for (sector, position) in sectors(&paths).chain(further.into_iter().flatten()) {
            let (offset, position) = ((sector % PAGE_SECTORS) as u16, position as u16);
            let runs = pages.entry(sector / PAGE_SECTORS).or_default();
            match runs.last_mut() {
                Some([_, last, path]) if *path == position && *last + 1 == offset => *last = offset,
                _ => runs.push([offset, offset, position]),
            }
        }
        for (page, runs) in &pages {
            if self.sent.get(page) != Some(runs) {
                body.extend(page.to_le_bytes());
                body.extend((runs.len() as u32).to_le_bytes());
                body.extend(runs.iter().flatten().flat_map(|field| field.to_le_bytes()));
            }
        }
        (self.paths, self.sent) = (paths, pages);
        body
    }
}

#[cfg(test)]
mod tests {
    use super::super::storage::Contents;
    use super::*;

    fn path(directories: [&[u64]; 4]) -> Contents {
        Contents(directories.map(|d| d.iter().copied().collect()))
    }

    #[test]
    fn a_sector_needs_a_replica_and_a_cache_of_one_kind_in_any_paths() {
        let paths = Held::from([
            (0, path([&[2, 3], &[1, 2], &[70], &[]])),
            (1, path([&[1, 2], &[4], &[], &[3, 70]])),
        ]);
        assert_eq!(Vec::from_iter(sectors(&paths)), [(1, 1), (2, 0), (70, 0)]);
    }

    #[test]
    fn only_changed_pages_are_sent() {
        let mut pages = Pages::default();
        let mut changes = |held: &[u64]| -> Vec<u16> {
            let body = pages.changes(Arc::new([(0, path([held, held, &[], &[]]))].into()), true);
            body.chunks(2)
                .map(|b| u16::from_le_bytes([b[0], b[1]]))
                .collect()
        };
        let both = [
            [0, 0, 0, 0, 1, 0, 65_534, 65_535, 0],
            [1, 0, 0, 0, 1, 0, 0, 0, 0],
        ];
        assert_eq!(changes(&[65_534, 65_535, 65_536]), both.concat());
        assert!(changes(&[65_534, 65_535, 65_536]).is_empty());
        assert_eq!(changes(&[65_534, 65_535]), [1, 0, 0, 0, 0, 0]);
    }
}
