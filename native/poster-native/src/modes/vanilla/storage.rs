//! State that all threads share: the contents and the health of each storage path.

use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, Weak};
use std::time::{Duration, Instant};

use frames::limits::STUCK_READS_MAX;
use serde::Serialize;

use super::sector_set::SectorSet;

/// How long a slow or failed read is reported. The node retries a failed read every epoch.
const READ_PROBLEM_TTL: Duration = Duration::from_secs(300);
const REASON_CHARS_MAX: usize = 400;

/// One miner's sectors in `sealed`, `cache`, `update` and `update-cache` of one storage path.
#[derive(Default)]
pub struct Contents(pub [SectorSet; 4]);

impl Contents {
    fn contains(&self, sector: u64) -> bool {
        self.0.iter().any(|set| set.contains(sector))
    }

    /// One bitmap word of the sectors that have a sealed or an updated replica.
    pub fn replicas(&self, word: u64) -> u64 {
        let [sealed, _, update, _] = &self.0;
        sealed.word(word) | update.word(word)
    }
}

/// The node raises an alarm for each problem.
#[derive(Clone, Serialize)]
pub struct Problem {
    pub path: String,
    pub kind: ProblemKind,
    reason: String,
}

/// Most severe first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum ProblemKind {
    Unavailable,
    Slow,
}

impl Problem {
    pub fn unavailable(root: &Path, reason: &str) -> Self {
        Self {
            path: root.display().to_string(),
            kind: ProblemKind::Unavailable,
            reason: reason.chars().take(REASON_CHARS_MAX).collect(),
        }
    }

    pub fn slow(root: &Path, reason: &str) -> Self {
        Self {
            kind: ProblemKind::Slow,
            ..Self::unavailable(root, reason)
        }
    }
}

#[derive(Default)]
pub struct Storage {
    /// The storage paths in command-line order.
    pub roots: Vec<PathBuf>,
    /// Held by the thread that probes all paths after one of them timed out.
    pub probe: Mutex<()>,
    /// By miner, in the order of `roots`.
    contents: Mutex<HashMap<u64, Vec<Arc<Contents>>>>,
    hung: Mutex<Vec<HungCall>>,
    /// When a sector was last read from each storage path.
    last_read: Mutex<HashMap<PathBuf, Instant>>,
    /// The latest slow or failed read of each storage path.
    read_problems: Mutex<HashMap<String, (Problem, Instant)>>,
}

/// A file system call that timed out. Its thread keeps `running` alive until the call returns.
struct HungCall {
    paths: Vec<PathBuf>,
    /// The storage path of `paths[0]`. The cache of a hung replica may be on another, healthy disk.
    root: PathBuf,
    running: Weak<()>,
}

impl Storage {
    pub fn new(roots: Vec<PathBuf>) -> Arc<Self> {
        Arc::new(Self {
            roots,
            ..Self::default()
        })
    }

    /// The indexed contents of each path. Empty before the miner's first scan.
    pub fn contents(&self, miner: u64) -> Vec<Arc<Contents>> {
        lock(&self.contents)
            .get(&miner)
            .cloned()
            .unwrap_or_default()
    }

    pub fn set_contents(&self, miner: u64, position: usize, contents: Contents) {
        let mut miners = lock(&self.contents);
        let paths = miners.entry(miner).or_default();
        paths.resize_with(self.roots.len(), Arc::default);
        paths[position] = Arc::new(contents);
    }

    /// The storage path of the sector's replica. The replica dominates the read time.
    pub fn replica_holder(&self, miner: u64, sector: u64) -> Option<PathBuf> {
        let mut paths = self.roots.iter().zip(self.contents(miner));
        let found = paths.find(|(_, held)| held.replicas(sector / 64) >> (sector % 64) & 1 == 1);
        found.map(|(root, _)| root.clone())
    }

    /// The storage paths in which the index has any file of the sector.
    pub fn holders(&self, miner: u64, sector: u64) -> Vec<PathBuf> {
        let paths = self.roots.iter().zip(self.contents(miner));
        let found = paths.filter(|(_, held)| held.contains(sector));
        found.map(|(root, _)| root.clone()).collect()
    }

    pub fn is_indexed(&self, root: &Path, miner: u64, sector: u64) -> bool {
        let mut paths = self.roots.iter().zip(self.contents(miner));
        paths.any(|(path, held)| path == root && held.contains(sector))
    }

    pub fn record_read(&self, paths: &[&Path], now: Instant) {
        let roots = paths.iter().map(|path| self.root_of(path).to_path_buf());
        lock(&self.last_read).extend(roots.map(|root| (root, now)));
    }

    /// Whether the file's storage path delivered a sector recently. A successful lookup would prove
    /// nothing, because the kernel caches the names of a hung disk.
    pub fn was_read_within(&self, path: &Path, within: Duration) -> bool {
        let last = lock(&self.last_read).get(self.root_of(path)).copied();
        last.is_some_and(|last| last.elapsed() < within)
    }

    pub fn report(&self, problem: Problem) {
        lock(&self.read_problems).insert(problem.path.clone(), (problem, Instant::now()));
    }

    /// Calls that are still hung, and recent slow or failed reads.
    pub fn read_problems(&self) -> Vec<Problem> {
        let mut problems = Vec::new();
        for HungCall { paths, root, .. } in self.hung().iter() {
            let reason = format!("{} is not responding", paths[0].display());
            problems.push(Problem::unavailable(root, &reason));
        }
        let mut recent = lock(&self.read_problems);
        recent.retain(|_, (_, at)| at.elapsed() < READ_PROBLEM_TTL);
        problems.extend(recent.values().map(|(problem, _)| problem.clone()));
        problems
    }

    /// Marks the paths as hung while `running` is alive.
    pub fn mark_hung(&self, paths: &[&Path], running: Weak<()>) {
        let mut hung = self.hung();
        let is_known = hung.iter().any(|call| call.covers(paths[0]));
        hung.push(HungCall {
            paths: paths.iter().map(|path| path.to_path_buf()).collect(),
            root: self.root_of(paths[0]).to_path_buf(),
            running,
        });
        drop(hung);
        if !is_known {
            log::warn!("{} is not responding", paths[0].display());
        }
    }

    /// True if a call hangs at the path or above it, or if too many hang in its storage path.
    pub fn is_hung(&self, path: &Path) -> bool {
        let hung = self.hung();
        let root = self.root_of(path);
        let in_root = hung.iter().filter(|call| call.root == root);
        hung.iter().any(|call| call.covers(path)) || in_root.count() >= STUCK_READS_MAX
    }

    /// The storage path that contains `path`, or the parent of a link target outside all of them.
    pub fn root_of<'a>(&'a self, path: &'a Path) -> &'a Path {
        let roots = self.roots.iter().map(PathBuf::as_path);
        let above = roots.filter(|root| path.starts_with(root));
        let nearest = above.max_by_key(|root| root.as_os_str().len());
        nearest.or(path.parent()).unwrap_or(path)
    }

    /// Drops the calls that have returned.
    fn hung(&self) -> MutexGuard<'_, Vec<HungCall>> {
        let mut hung = lock(&self.hung);
        hung.retain(|call| call.running.strong_count() > 0);
        hung
    }
}

impl HungCall {
    fn covers(&self, path: &Path) -> bool {
        self.paths.iter().any(|above| path.starts_with(above))
    }
}

pub fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex
        .lock()
        .expect("no thread panics while it holds a lock")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hung_call_covers_its_subtree_until_it_returns() {
        let storage = Storage::new(vec!["/a".into(), "/ab".into()]);
        let call = Arc::new(());
        storage.mark_hung(&[Path::new("/a")], Arc::downgrade(&call));
        assert!(storage.is_hung(Path::new("/a/cache/s-t01000-1")));
        assert!(!storage.is_hung(Path::new("/ab/cache/s-t01000-1")));
        drop(call);
        assert!(!storage.is_hung(Path::new("/a/cache/s-t01000-1")));
    }

    #[test]
    fn many_hung_reads_mark_the_whole_storage_path_as_hung() {
        let storage = Storage::new(vec!["/a".into(), "/b".into()]);
        let call = Arc::new(());
        for sector in 0..STUCK_READS_MAX {
            assert!(!storage.is_hung(Path::new("/a/cache/other")));
            let path = format!("/a/cache/{sector}");
            storage.mark_hung(&[Path::new(&path)], Arc::downgrade(&call));
            assert!(storage.is_hung(Path::new(&path)));
        }
        assert!(storage.is_hung(Path::new("/a/cache/other")));
        assert!(!storage.is_hung(Path::new("/b/cache/other")));
    }
}
