//! Answers `scan` requests. Each storage path is refreshed on its own thread, so a slow mount does
//! not delay the sectors of the others. One round of refreshes serves all miners.

use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use frames::limits::LOOK_PATIENCE;
use serde::Deserialize;
use serde_json::{Value, json};

use super::holdings::{self, Pages};
use super::index::PathIndex;
use super::locate::{UNMOUNTED, looks_unmounted};
use super::path_table::PathTable;
use super::reader::{Reader, run_all};
use super::storage::{Problem, ProblemKind, Storage};
use crate::system::lock;

/// How long a reply waits for a refresh. A later reply carries the result of a slower one.
const REFRESH_WAIT: Duration = Duration::from_secs(2);
/// A longer refresh is reported as slow. The first reply waits this long for a path with no index.
const SLOW_REFRESH: Duration = Duration::from_secs(30);
/// A round ends when a miner is scanned again, or after this time without a scan.
const ROUND_PAUSE: Duration = Duration::from_secs(5);

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ScanRequest {
    pub miner_id: u64,
    /// Selects the page format: the `version` of the last reply that the parent applied, or 0.
    since: Option<u64>,
    /// The directory for index files.
    index: Option<PathBuf>,
    /// Also report the storage paths and the further copies of each sector.
    #[serde(default)]
    copies: bool,
    /// Moves the paths and problems to the body: the `table` of the last reply that the parent applied, or empty.
    table: Option<String>,
}

pub struct Scanner {
    storage: Arc<Storage>,
    /// In the order of the storage's roots. Empty before the first scan.
    paths: Vec<Arc<PathScan>>,
    miners: HashMap<u64, MinerScan>,
    round: u64,
    scanned_at: Option<Instant>,
    table: PathTable,
}

#[derive(Default)]
struct MinerScan {
    pages: Pages,
    /// Counts the replies in the page format.
    version: u64,
    /// The round of its last scan.
    round: u64,
}

struct PathScan {
    index: Mutex<PathIndex>,
    is_restored: bool,
    running_since: Mutex<Option<Instant>>,
    /// From the last finished refresh.
    problem: Mutex<Option<Problem>>,
    id: Mutex<Option<String>>,
}

/// Logs the paths that look misconfigured. This is not fatal: a disk may be mounted later.
pub fn warn(storage: &Arc<Storage>) {
    let task = |root: &PathBuf| {
        let (reader, root, path) = (Reader::new(storage), root.clone(), root.clone());
        let inspect = move || match path.is_dir() {
            false => Some("is not a directory"),
            true => looks_unmounted(&path).then_some(UNMOUNTED),
        };
        move || {
            if let Some(Some(complaint)) = reader.call(&root, LOOK_PATIENCE, inspect) {
                log::warn!("{} {complaint}", root.display());
            }
        }
    };
    run_all(storage.roots.iter().map(task).collect(), Duration::ZERO);
}

impl Scanner {
    pub fn new(storage: &Arc<Storage>) -> Self {
        Self {
            storage: Arc::clone(storage),
            paths: Vec::new(),
            miners: HashMap::new(),
            round: 0,
            scanned_at: None,
            table: PathTable::default(),
        }
    }

    /// Waits for every path and returns the miner's sector numbers, ascending.
    #[cfg(test)]
    fn holdings(&mut self, miner: u64) -> Vec<u64> {
        self.refresh(miner, None, Duration::MAX);
        let contents = self.storage.contents(miner);
        holdings::sectors(&contents)
            .map(|(sector, _)| sector)
            .collect()
    }

    /// The header and body of the `holdings` frame.
    pub fn reply(&mut self, job: u32, request: &ScanRequest) -> (Value, Vec<u8>) {
        let miner = request.miner_id;
        let wait = request.since.map_or(Duration::MAX, |_| REFRESH_WAIT);
        self.refresh(miner, request.index.as_deref(), wait);
        let contents = self.storage.contents(miner);
        let mut header = json!({"type": "holdings", "job": job, "folders": self.paths.len()});
        let Some(since) = request.since else {
            return (header, holdings::list(&contents));
        };
        let scan = self.miners.entry(miner).or_default();
        let is_delta = since != 0 && since == scan.version;
        if !is_delta {
            scan.pages = Pages::default();
        }
        scan.version += 1;
        header["version"] = json!(scan.version);
        header["delta"] = json!(is_delta);
        let contents = holdings::with_outages(contents, &self.table.unavailable);
        let mut body = scan.pages.changes(contents, request.copies);
        match &request.table {
            Some(known) => self.table.add_to_body(known, &mut header, &mut body),
            None => self.table.add_to_header(request.copies, &mut header),
        }
        (header, body)
    }

    /// A new round refreshes every path. Within a round, only a miner's first scan has files to check.
    fn refresh(&mut self, miner: u64, index_dir: Option<&Path>, wait: Duration) {
        if self.paths.is_empty() {
            self.load(index_dir);
        }
        self.storage.serve(miner);
        let last = self.miners.get(&miner).map(|scan| scan.round);
        let has_paused = self.scanned_at.is_none_or(|at| at.elapsed() > ROUND_PAUSE);
        let is_new_round = has_paused || last == Some(self.round) || wait == Duration::MAX;
        self.round += u64::from(is_new_round);
        self.miners.entry(miner).or_default().round = self.round;
        if is_new_round {
            self.refresh_paths(0..self.paths.len(), wait, last.is_none());
        } else if last.is_none() {
            let positions = Vec::from_iter(self.storage.contents(miner).keys().copied());
            self.refresh_paths(positions, wait, true);
        }
        self.scanned_at = Some(Instant::now());
    }

    fn load(&mut self, index_dir: Option<&Path>) {
        let indexes = PathIndex::load_all(&self.storage.roots, index_dir);
        for (position, mut index) in indexes.into_iter().enumerate() {
            self.storage.set_contents(position, index.contents());
            if index.restored {
                self.storage.set_modified(position, index.modified());
            }
            self.paths.push(Arc::new(PathScan {
                is_restored: index.restored,
                index: Mutex::new(index),
                running_since: Mutex::default(),
                problem: Mutex::default(),
                id: Mutex::default(),
            }));
        }
    }

    /// Starts a refresh of each path that has none running, and waits for those.
    fn refresh_paths(
        &mut self,
        positions: impl IntoIterator<Item = usize>,
        mut wait: Duration,
        is_first: bool,
    ) {
        let mut tasks = Vec::new();
        for position in positions {
            let (path, storage) = (Arc::clone(&self.paths[position]), Arc::clone(&self.storage));
            if lock(&path.running_since).is_some() {
                continue;
            }
            *lock(&path.running_since) = Some(Instant::now());
            if is_first && !path.is_restored {
                wait = wait.max(SLOW_REFRESH);
            }
            tasks.push(move || path.refresh(&storage, position));
        }
        run_all(tasks, wait);
        let paths = self.paths.iter().zip(&self.storage.roots);
        let problems = paths.filter_map(|(path, root)| path.problem(root));
        let ids = self.paths.iter().map(|path| lock(&path.id).clone());
        self.table = PathTable::new(&self.storage, ids, problems.collect());
    }
}

impl PathScan {
    fn refresh(&self, storage: &Arc<Storage>, position: usize) {
        let root = &storage.roots[position];
        let mut index = lock(&self.index);
        let error = index.refresh(&Reader::new(storage)).err();
        lock(&self.id).clone_from(&index.id);
        if index.save_changes() {
            storage.set_contents(position, index.contents());
        }
        if error.is_none() {
            storage.set_modified(position, index.modified());
        }
        if let Some(error) = &error
            && lock(&self.problem).is_none()
        {
            log::warn!("{error}");
        }
        let last = lock(&self.problem).as_ref().map(|problem| problem.kind);
        if error.is_none() && last == Some(ProblemKind::Unavailable) {
            storage.end_outage(root);
        }
        let problem = error.map(|error| Problem::unavailable(root, &error));
        *lock(&self.problem) = problem.or_else(|| self.overdue(root));
        *lock(&self.running_since) = None;
    }

    fn problem(&self, root: &Path) -> Option<Problem> {
        let last = lock(&self.problem).clone();
        last.or_else(|| self.overdue(root))
    }

    fn overdue(&self, root: &Path) -> Option<Problem> {
        let since = (*lock(&self.running_since))?;
        let reason = format!("a scan takes more than {} s", SLOW_REFRESH.as_secs());
        (since.elapsed() >= SLOW_REFRESH).then(|| Problem::slow(root, &reason))
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::symlink;

    use super::*;

    fn add(folder: &Path, sector: u64) {
        let cache = folder.join(format!("cache/s-t01000-{sector}"));
        fs::create_dir_all(&cache).unwrap();
        fs::write(cache.join("p_aux"), [0; 64]).unwrap();
        fs::create_dir_all(folder.join("sealed")).unwrap();
        fs::write(folder.join(format!("sealed/s-t01000-{sector}")), [0; 1]).unwrap();
    }

    #[test]
    fn failed_reads_stop_being_reported_when_the_outage_of_their_path_ends() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path().join("mount");
        let storage = Storage::new(vec![root.clone()]);
        let mut scanner = Scanner::new(&storage);
        scanner.holdings(1000);
        storage.report(Problem::unavailable(&root, "an I/O error"));
        add(&root, 3);
        assert_eq!(scanner.holdings(1000), [3]);
        assert!(storage.read_problems().is_empty());
        storage.report(Problem::unavailable(&root, "an I/O error"));
        scanner.holdings(1000);
        assert_eq!(storage.read_problems().len(), 1);
    }

    #[test]
    fn a_hung_path_keeps_its_sectors() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path();
        add(root, 3);
        let storage = Storage::new(vec![root.to_path_buf()]);
        let mut scanner = Scanner::new(&storage);
        assert_eq!(scanner.holdings(1000), [3]);
        fs::remove_file(root.join("sealed/s-t01000-3")).unwrap();
        // Either the whole path hangs or only its listing does.
        for place in [root.to_path_buf(), root.join("*")] {
            let call = Arc::new(());
            storage.mark_hung(&place, Arc::downgrade(&call));
            assert_eq!(scanner.holdings(1000), [3], "{}", place.display());
        }
        assert_eq!(scanner.holdings(1000), [0; 0]);
    }

    #[test]
    fn a_transient_error_removes_no_sector() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path();
        add(root, 3);
        let mut scanner = Scanner::new(&Storage::new(vec![root.to_path_buf()]));
        for name in ["cache", "sealed"] {
            assert_eq!(scanner.holdings(1000), [3], "{name}");
            // A link to itself fails with ELOOP, which is not a definite error.
            let path = root.join(name);
            fs::rename(&path, root.join("before")).unwrap();
            symlink(&path, &path).unwrap();
            assert_eq!(scanner.holdings(1000), [3], "{name}");
            fs::remove_file(&path).unwrap();
            assert_eq!(scanner.holdings(1000), [0; 0], "{name}");
            fs::rename(root.join("before"), &path).unwrap();
        }
    }

    #[test]
    fn a_failed_listing_does_not_hide_other_directories() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path();
        symlink(root.join("update"), root.join("update")).unwrap();
        let mut scanner = Scanner::new(&Storage::new(vec![root.to_path_buf()]));
        for sector in [3, 4] {
            add(root, sector);
            assert_eq!(scanner.holdings(1000), Vec::from_iter(3..=sector));
        }
    }

    #[test]
    fn a_link_to_a_hung_mount_does_not_hide_other_sectors() {
        let [folder, mount] = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let (root, elsewhere) = (folder.path(), mount.path());
        add(root, 3);
        add(elsewhere, 4);
        for name in ["sealed/s-t01000-4", "cache/s-t01000-4"] {
            symlink(elsewhere.join(name), root.join(name)).unwrap();
        }
        let storage = Storage::new(vec![root.to_path_buf()]);
        let mut scanner = Scanner::new(&storage);
        let call = Arc::new(());
        storage.mark_hung(elsewhere, Arc::downgrade(&call));
        assert_eq!(scanner.holdings(1000), [3]);
        drop(call);
        assert_eq!(scanner.holdings(1000), [3, 4]);
        add(root, 5);
        let call = Arc::new(());
        storage.mark_hung(elsewhere, Arc::downgrade(&call));
        assert_eq!(scanner.holdings(1000), [3, 4, 5]);
    }

    #[test]
    fn the_miners_of_one_round_share_its_listing() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path();
        let mut scanner = Scanner::new(&Storage::new(vec![root.to_path_buf()]));
        let mut scan = |miner| {
            scanner.refresh(miner, None, Duration::from_secs(600));
            // The round must not end because this machine is slow.
            scanner.scanned_at = Some(Instant::now() + Duration::from_secs(600));
            holdings::sectors(&scanner.storage.contents(miner)).count()
        };
        add(root, 3);
        assert_eq!([scan(1001), scan(1000), scan(1001)], [0, 1, 0]);
        add(root, 4);
        assert_eq!([scan(1000), scan(1001), scan(1000)], [1, 0, 2]);
    }

    #[test]
    fn the_index_files_of_single_miners_are_converted() {
        let index = tempfile::tempdir().unwrap();
        let hash = blake2b_simd::blake2b(b"/no/such/mount").to_hex();
        let old = index.path().join(format!("1000-{}.json", &hash[..16]));
        let directory =
            |names| json!({"names": names, "incomplete": [], "trusted": null, "next_audit": 0});
        let saved = [json!({"0": 8}), json!({"0": 8}), json!({}), json!({})].map(directory);
        fs::write(&old, json!(saved).to_string()).unwrap();
        for _restart in 0..2 {
            let mut scanner = Scanner::new(&Storage::new(vec!["/no/such/mount".into()]));
            scanner.load(Some(index.path()));
            assert_eq!((scanner.holdings(1000), old.exists()), (vec![3], false));
        }
    }

    #[test]
    fn a_restart_with_a_hung_mount_reports_the_saved_sectors_and_the_problem() {
        let [root, index] = [(); 2].map(|()| tempfile::tempdir().unwrap());
        add(root.path(), 3);
        let request = ScanRequest {
            miner_id: 1000,
            since: Some(0),
            copies: false,
            table: None,
            index: Some(index.path().into()),
        };
        let [before, after] = [(); 2].map(|()| Storage::new(vec![root.path().into()]));
        let (header, saved) = Scanner::new(&before).reply(1, &request);
        assert_eq!((&header["problems"], saved.len()), (&json!([]), 18));
        let call = Arc::new(());
        after.mark_hung(root.path(), Arc::downgrade(&call));
        let (header, body) = Scanner::new(&after).reply(1, &request);
        assert_eq!(body, saved);
        assert_eq!(header["problems"][0]["kind"], "unavailable");
        assert_eq!(header["problems"][0]["path"], json!(root.path()));
    }
}
